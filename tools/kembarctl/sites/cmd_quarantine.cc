// SPDX-License-Identifier: Apache-2.0
// cmd_quarantine.cc — `quarantine list|show|export|resubmit`: records that a failover left behind.
#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <set>

#include "node/service/files.h"
#include "proto/wire/convert.h"
#include "replicator/base/cause.h"
#include "replicator/base/escape.h"
#include "replicator/log/record_time.h"
#include "tools/kembarctl/base/commands.h"
#include "tools/kembarctl/base/losses.h"
#include "tools/kembarctl/base/next_step.h"
#include "tools/office/switching/late_data.h"
#include "tools/restore/plan/package_names.h"

namespace kembar::ctl {
namespace {

// A person ends the warning of each site that has one.
std::string AfterQuarantineList(const Context& context) {
  Msg commands;
  bool only_clones = true;
  for (const client::NodeView& node : context.handle.cluster()->nodes()) {
    const auto warns = [&context](const v1::Alarm& one) {
      return one.id() == "quarantine" && one.log() == context.handle.log();
    };
    const auto& alarms = node.status.alarms();
    const auto warning = std::find_if(alarms.begin(), alarms.end(), warns);
    if (warning == alarms.end()) continue;
    only_clones = only_clones && CauseNamed(warning->cause()) == Cause::kClone;
    commands += "\n  " + Msg::Plain(CommandForLog(
                             context, "acknowledge " + ShellWord(node.name) + " --id quarantine"));
  }
  if (commands.empty()) return "";
  const Msg step =
      only_clones
          ? Msg("end this warning") + ":"
          : Msg("tell the committees what is missing or late. Then end the warning at its site:");
  return NextText(Say(step + commands));
}

struct QuarantineList {
  client::LogHandle handle;
  std::string package;      // empty: all
  TakeoverHistory history;  // includes what these quarantines hold
  std::string next;
  std::vector<office::QuarantineSummary> quarantines = {};

  common::Json Json() const {
    return common::ListOf(quarantines, [](const office::QuarantineSummary& one) -> common::Json {
      return {{"node", one.node},
              {"id", one.entry.id()},
              {"origin", one.entry.origin()},
              {"time", JsonTime(one.entry.time_us())},
              {"first_index", one.entry.first_index()},
              {"last_index", one.entry.last_index()},
              {"acknowledged_to", one.entry.acknowledged_to()},
              {"records", one.records},
              {"resubmitted", one.present},
              {"superseded", one.superseded},
              {"missing", one.missing},
              {"packages", one.packages}};
    });
  }
  std::string Text() const {
    std::string text = SayTable(
        "SITE {node} | ID {id} | SINCE {time:time} | RECORDS {records} | RESUBMITTED "
        "{resubmitted} | SUPERSEDED {superseded} | MISSING {missing} | PACKAGES {packages}",
        quarantines, [](const office::QuarantineSummary& one) {
          return Columns(one.node, one.entry.id(), one.entry.time_us(), one.records, one.present,
                         one.superseded, one.missing, one.packages);
        });
    std::set<std::string> not_late;  // the list of late data names the other tenders
    for (const auto& one : quarantines) not_late.insert(one.packages.begin(), one.packages.end());
    for (const auto& [key, late] : history.Late()) not_late.erase(key);
    for (const auto& [key, label] : LabelSource::Ask({not_late.begin(), not_late.end()}))
      text += Say(TenderListItem(label));
    text += Say(office::LateText(handle, history, package));
    text += SayLine("{:size} in quarantine", quarantines.size());
    if (package.empty()) text += Say(office::LateAboveText(history));
    const Msg unfinished = office::UnfinishedListText(handle, history);
    return text + (unfinished.empty() ? next : Say(unfinished));
  }
};

Result<QuarantineList> RunQuarantineList(Context* context,
                                         const office::QuarantineOptions& options) {
  ASSIGN_OR_RETURN(const std::vector<office::QuarantinedRecords> quarantines,
                   office::ReadQuarantines(context->handle, options));
  // If there is no primary, compare with the node that has the longest log.
  ASSIGN_OR_RETURN(const std::shared_ptr<client::NodeStubs> node, context->handle.Reader());
  ASSIGN_OR_RETURN(const office::NewestItems items,
                   office::JudgeQuarantine(context->handle, quarantines, node.get()));
  ASSIGN_OR_RETURN(TakeoverHistory history, office::ReadTakeoverHistory(context->handle));
  for (const LateFind& find : office::FindsOfQuarantines(quarantines, items))
    history.finds[find.Item()] = find;
  QuarantineList list{context->handle, options.package, std::move(history),
                      AfterQuarantineList(*context)};
  for (const office::QuarantinedRecords& quarantine : quarantines)
    list.quarantines.push_back(office::SummaryOfQuarantine(quarantine, items));
  return list;
}

struct QuarantineContents {
  std::vector<office::QuarantinedRecords> quarantines;

  common::Json Json() const { return office::RecordsInQuarantine(quarantines); }
  std::string Text() const {
    std::vector<std::pair<const office::QuarantinedRecords*, const v1::Record*>> rows;
    for (const office::QuarantinedRecords& quarantine : quarantines) {
      for (const v1::Record& record : quarantine.records) rows.emplace_back(&quarantine, &record);
    }
    return SayTable(
        "SITE {node} | ID {quarantine} | RECORD {index} | TIME {time:time} | KIND "
        "{kind} | PACKAGE {package} | ITEM {item}",
        rows, [](const auto& row) {
          const auto& [quarantine, record] = row;
          return Columns(quarantine->node, quarantine->entry.id(), record->index(),
                         RecordTime(*record), KindText(record->kind()), record->package(),
                         record->item());
        });
  }
};

Result<QuarantineContents> RunQuarantineShow(Context* context,
                                             const office::QuarantineOptions& options) {
  ASSIGN_OR_RETURN(auto quarantines, office::ReadQuarantines(context->handle, options));
  return QuarantineContents{std::move(quarantines)};
}

Result<Answer> RunQuarantineExport(Context* context, const office::QuarantineOptions& options) {
  ASSIGN_OR_RETURN(const std::vector<office::QuarantinedRecords> quarantines,
                   office::ReadQuarantines(context->handle, options));
  const std::string lines = office::QuarantineLines(quarantines);
  if (options.file.empty()) {
    Print(lines);
    return Answer();
  }
  const Status written = WriteFile(options.file, lines, {.must_be_new = true});
  RETURN_IF_ERROR(written.code() == Code::kExists ? written.WithHint(Msg("--file needs a new file"))
                                                  : written);
  Note(Msg("{} records exported", {std::ranges::count(lines, '\n')}));
  return Answer();
}

struct ResubmitReport {
  office::ResubmitResult done;
  std::string next_command;

  common::Json Json() const {
    return {{"resubmitted", done.appended},    {"already_present", done.present},
            {"superseded", done.superseded},   {"missing", RecordNames(done.missing)},
            {"control_records", done.control}, {"left_out", RecordNames(done.left_out)}};
  }
  std::string Text() const {
    std::string text;
    if (!done.missing.empty()) {
      text += SayLine(
          "SPSE and the log lack these rows and files. They stay too, "
          "because only SPSE can take them again. Tell the committees; "
          "kembarctl quarantine export prints the rows.");
    }
    text += SayTable(
        "MISSING {index:plain} | PACKAGE {package} | ITEM {item}", done.missing,
        [](const v1::Record& one) { return Columns(one.index(), one.package(), one.item()); });
    if (!done.left_out.empty()) {
      text += SayLine(
          "These stay too, because they would gain an authority that they did not "
          "have. If one is still wanted, type its command again.");
    }
    text += SayTable("LEFT OUT {index:plain} | SOURCE {source} | PACKAGE {package} | ITEM {item}",
                     done.left_out, [](const v1::Record& one) {
                       return Columns(one.index(), one.source(), one.package(), one.item());
                     });
    text += SayLine(
        "{resubmitted} {record|records} resubmitted, {already_present} were in the log "
        "already, {superseded} stay in quarantine because the log has newer data",
        done.appended, done.present, done.superseded);
    return text + NextText(Say(Msg::Plain(next_command)));
  }
};

Result<ResubmitReport> RunResubmit(Context* context, const office::QuarantineOptions& options) {
  ASSIGN_OR_RETURN(const office::ResubmitResult done, office::Resubmit(context->handle, options));
  if (!done.missing.empty()) office::RecordQuarantines(context->handle, options.node);
  return ResubmitReport{done, CommandForLog(*context, "quarantine list")};
}

}  // namespace

void AddQuarantineCommands(CommandLine* line) {
  line->Add("quarantine", Msg("Records that a failover removed from a log and kept"));
  const auto o = std::make_shared<office::QuarantineOptions>();
  const auto add = [line, o](const std::string& name, MsgPattern about, auto run) {
    const auto with_key = [run, o](Context* context) -> Result<Answer> {
      office::QuarantineOptions options = *o;
      ASSIGN_OR_RETURN(options.package, restore::PackageOrTyped(context->handle, o->package));
      return AnswerOf(run(context, options));
    };
    line->Add("quarantine " + name, about, with_key)
        .Option("--of", &o->node, Msg("The site that keeps them (default: all)"))
        .Option("--id", &o->id, Msg("The quarantine's number there (default: all)"))
        .Option("--package", &o->package, Msg("Only records of this package"));
  };
  add("list", MsgPattern("List the quarantines, and the data that came too late for a takeover"),
      RunQuarantineList);
  add("show", MsgPattern("List the records, with package and origin"), RunQuarantineShow);
  add("export", MsgPattern("Print the records with their contents, as JSON lines"),
      RunQuarantineExport);
  line->Option("--file", &o->file, Msg("A new file to write to (default: standard output)"));
  add("resubmit", MsgPattern("Append the records again, once, unless the log has newer data"),
      RunResubmit);
}

}  // namespace kembar::ctl
