// SPDX-License-Identifier: Apache-2.0
// cmd_source.cc — `source move`, `source leave` and `source resume`: which agent may record a
// source.

#include "replicator/health/conditions/conditions.h"
#include "tools/common/target/handover.h"
#include "tools/kembarctl/setup/setup.h"
#include "tools/office/switching/late_data.h"
#include "tools/office/takeover/leave.h"

namespace kembar::ctl {
namespace {

struct SourceMoveOptions {
  std::string source, host;
  std::string config_dir = common::kConfigDir;
  bool due = false;
};

// Also says who records the source, and which agents wait for it.
Result<common::SourceWriter> FindSourceWriter(Context* context, const std::string& source,
                                              std::vector<std::string>* waiting) {
  ASSIGN_OR_RETURN(const common::SourceWriter writer, common::WriterOf(context->handle, source));
  ASSIGN_OR_RETURN(const client::NodeView* node, context->handle.BestNode());
  for (const v1::Alarm& alarm : node->status.alarms()) {
    const bool waits = alarm.id() == InfoOf(Condition::kWriterRefused).id &&
                       alarm.log() == context->handle.log() && alarm.source() == source;
    // The values are the refused agent's host, and the name of what it reads.
    if (waits && alarm.values_size() == 2) {
      waiting->push_back(alarm.values(0) + " (" + alarm.values(1) + ")");
    }
  }
  // Without a claim, the id is empty. A capture's source still exists if it has ever appended,
  // which gives it a position.
  if (!writer.id.empty()) return writer;
  ASSIGN_OR_RETURN(client::PrimaryFollower * follower, context->handle.Follower());
  ASSIGN_OR_RETURN(const auto last,
                   ReadSourcePosition(follower, source, context->handle.deadline()));
  const bool is_capture =
      source.starts_with(kDatabaseSources) || source.starts_with(kDocumentsSources);
  if (is_capture && last.position() != 0) return writer;
  return Status(Code::kNotFound,
                Msg("the log {} has no source called {}", {context->handle.log(), source}),
                Msg("see kembarctl source list"));
}

common::Json HostOfWriter(const common::SourceWriter& writer) {
  return common::OrNull(!writer.id.empty(), writer.host);
}

struct SourceMoved {
  std::string source;
  common::SourceWriter from;
  std::string to;  // empty: any host

  common::Json Json() const {
    return {
        {"source", source}, {"from", HostOfWriter(from)}, {"to", common::OrNull(!to.empty(), to)}};
  }
  std::string Text() const {
    return to.empty() ? SayLine("The next agent that comes within a week takes {source}.", source)
                      : SayLine("The next agent that comes on {to} within a week takes {source}.",
                                to, source);
  }
};

Result<SourceMoved> RunSourceMove(Context* context, const SourceMoveOptions& options) {
  std::vector<std::string> waiting;
  ASSIGN_OR_RETURN(const common::SourceWriter writer,
                   FindSourceWriter(context, options.source, &waiting));
  if (!writer.id.empty()) {
    Note(Msg("So far the agent on {} records {} from {}.",
             {writer.host, options.source, writer.place}));
  }
  for (const std::string& agent : waiting) {
    Note(Msg("An agent on {} waits, and may take it at once.", {agent}));
  }
  Note(
      Msg("This copies nothing to the new place. If it lacks safe data, an incident opens. To "
          "bring the data there, use kembarctl takeover."));
  RETURN_IF_ERROR(
      context->terminal.Confirm(Msg("Type the name of the source to move it:"), options.source));
  RETURN_IF_ERROR(common::MoveSource(context->handle, options.source, options.host));
  return SourceMoved{options.source, writer, options.host};
}

struct SourceResumed {
  std::string source;
  common::SourceWriter writer;

  common::Json Json() const { return {{"source", source}, {"host", HostOfWriter(writer)}}; }
  std::string Text() const {
    return SayLine("{source} stays with the agent on {host}, which may record it.", source,
                   HostOfWriter(writer));
  }
};

Result<SourceResumed> RunSourceResume(Context* context, const SourceMoveOptions& options) {
  std::vector<std::string> waiting;
  ASSIGN_OR_RETURN(const common::SourceWriter writer,
                   FindSourceWriter(context, options.source, &waiting));
  RETURN_IF_ERROR(common::ResumeSource(context->handle, options.source));
  return SourceResumed{options.source, writer};
}

struct SourcesLeft {
  office::LeaveResult left;
  client::LogHandle handle;

  common::Json Json() const {
    const auto source = [](const office::SourceElsewhere& one) -> common::Json {
      return {{"source", one.source}, {"host", one.host}};
    };
    return {{"sources", common::ListOf(left.sources, source)},
            {"slot", common::OrNull(!left.slot.empty(), left.slot)}};
  }
  std::string Text() const {
    return Say(office::LateText(handle, left.late)) +
           SayLine(
               "This server has no agent any more. If kembard runs here, it goes on as a mirror.");
  }
};

Result<Answer> RunSourceLeave(Context* context, const SourceMoveOptions& options) {
  if (options.due) {
    ASSIGN_OR_RETURN(const bool is_due, office::IsLeaveDue(context->handle, options.config_dir));
    if (!is_due) return Answer();
  }
  ASSIGN_OR_RETURN(
      const office::LeaveResult left,
      office::LeaveSources(context->handle, options.config_dir, context->globals.here));
  return AnswerOf(SourcesLeft{left, context->handle});
}

}  // namespace

void AddSourceMoveCommands(CommandLine* line) {
  const auto o = std::make_shared<SourceMoveOptions>();
  line->Add("source move", Msg("Let another agent take a source, such as one on a new server"),
            RunSourceMove, o)
      .Option("source", &o->source, Msg("Its name, as `source list` prints it"), kRequired)
      .Option("--host", &o->host, Msg("Only an agent on the machine with this name may take it"))
      .Footer(Msg("A source has one writer. Any other agent under its name is refused, unless it "
                  "continues from where the log ends. After this command the next other agent "
                  "takes the source, and the old one records nothing more."));
  line->Add("source leave", Msg("Switch off the agent of a server that SPSE has left"),
            RunSourceLeave, o)
      .Option("--config-dir", &o->config_dir, Msg("Where the configuration is stored"))
      .Option("--due", &o->due, Msg("For the service: only if a planned takeover has ordered it"))
      .Footer(Msg("Stops the agent, drops its replication slot, and renames agent.toml. It refuses "
                  "unless another agent records the sources."));
  line->Add("source resume", Msg("Take back a move, or the stop of a takeover that is given up"),
            RunSourceResume, o)
      .Option("source", &o->source, Msg("Its name, as `source list` prints it"), kRequired);
}

}  // namespace kembar::ctl
