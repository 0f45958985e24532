// SPDX-License-Identifier: Apache-2.0
// cmd_repair.cc — `repair`: gives a node with contradicting records the primary's log.
#include <fmt/core.h>

#include "replicator/log/epoch_history.h"
#include "tools/kembarctl/commands.h"

namespace kembar::ctl {
namespace {

constexpr char kRepairFooter[] =
    "For a node that has stopped a log because its records and the primary's contradict each "
    "other.\n"
    "The primary's log is taken as correct: what differs on the node goes to quarantine there,\n"
    "can be read and resubmitted, and the node catches up. If the node's log is correct instead:\n"
    "kembarctl failover --to NODE --accept-loss. For a damaged disk: kembard --rebuild.";
// How long we wait until the note about the repair is committed. The repair itself is done before.
constexpr client::Millis kNoteWait{10'000};

struct Parties {
  const client::NodeView* node = nullptr;
  const client::NodeView* primary = nullptr;
  const v1::LogStatus* status = nullptr;  // of the node
};

// The node checks all this, too. Check it here, so that errors come before the question.
Result<Parties> FindParties(Context* context, const std::string& name) {
  Parties parties;
  ASSIGN_OR_RETURN(parties.node, context->Site(name));
  const std::string& log = context->log();
  parties.primary = context->cluster()->Primary(log);
  parties.status = parties.node->Log(log);
  if (parties.status == nullptr) {
    return Status(Code::kNotFound, "node " + name + " does not hold log " + log);
  }
  if (parties.primary == parties.node) {
    return Status(Code::kPrecondition, "node " + name + " is the primary of log " + log,
                  "repair gives other nodes the primary's log; if another node's log is right: "
                  "kembarctl failover --to NAME --accept-loss");
  }
  if (parties.status->hard().alarm().empty()) {
    return Status(Code::kPrecondition,
                  "node " + name + " has no alarm in log " + log + ": there is nothing to repair",
                  "for a damaged disk, restart the node with kembard --config FILE --rebuild");
  }
  if (parties.primary == nullptr) {
    return Status(Code::kUnavailable, "log " + log + " has no reachable primary",
                  "bring it back or fail over first: kembarctl failover --to NAME");
  }
  return parties;
}

// Prints the packages of one node's records, from the first record that differs.
void PrintPackages(client::Cluster* cluster, const std::string& log, const client::NodeView& node,
                   uint64_t from) {
  const uint64_t to = node.Log(log)->commit_index();
  if (from == 0 || from > to) return;
  Note(fmt::format("  records {} to {} of {} concern:", from, to, node.name));
  for (const std::string& package : PackagesOf(cluster->Stubs(node.address).get(), log, from, to)) {
    Note("    " + package);
  }
}

void PrintAccount(client::Cluster* cluster, const std::string& log, const Parties& parties) {
  const v1::LogStatus& own = *parties.status;
  const v1::LogStatus& theirs = *parties.primary->Log(log);
  const uint64_t from = own.hard().alarm_index();
  Note("repair of log " + log + " on " + parties.node->name);
  Note("  alarm: " + own.hard().alarm());
  const std::string& name = parties.node->name;
  Note(fmt::format("  {} holds records 1 to {}, committed {}", name, own.durable_index(),
                   own.commit_index()));
  Note(fmt::format(
      "  primary {}, epoch {}, holds records 1 to {}, committed {}; its log is taken as correct",
      parties.primary->name, EpochText(theirs.epoch()), theirs.durable_index(),
      theirs.commit_index()));
  Note(from == 0 ? "  the first differing record is not known: ALL records of " + name +
                       " go to quarantine"
                 : fmt::format("  records of {} from {} on go to quarantine", name, from));
  if (own.commit_index() >= std::max<uint64_t>(from, 1)) {
    Note("  among them are records that were COMMITTED, perhaps acknowledged to a client");
  }
  PrintPackages(cluster, log, *parties.node, from);
  PrintPackages(cluster, log, *parties.primary, from);
}

std::string NoteText(const Parties& parties, const v1::RepairResponse& done,
                     const std::string& reason) {
  return fmt::format(
      "repair of node {} by {}: {}\nalarm: {}\nquarantined there: {} records from {}",
      parties.node->name, Context::Actor(), reason.empty() ? "no reason given" : reason,
      parties.status->hard().alarm(), done.quarantined(), done.from_index());
}

void AppendNote(client::NodeStubs* primary, const std::string& log, const std::string& text) {
  auto request = client::RequestFor<v1::AppendNoteRequest>(log);
  request.set_text(text);
  const auto noted =
      Call(primary->admin.get(), &v1::Admin::Stub::AppendNote, request, kNoteWait, "the log");
  if (noted.ok()) return;
  const bool refused = noted.status().code() == Code::kDenied;
  Note(std::string("note: the repair is done, but its note in the log is ") +
       (refused ? "refused: " : "not committed yet: ") + noted.status().ToString());
}

Result<Answer> RunRepair(Context* context, const std::string& name) {
  ASSIGN_OR_RETURN(const Parties parties, FindParties(context, name));
  client::Cluster* const cluster = context->cluster();
  const std::string& log = context->log();
  PrintAccount(cluster, log, parties);
  RETURN_IF_ERROR(context->Confirm("type the name of the node to repair:", name));
  auto request = client::RequestFor<v1::RepairRequest>(log);
  request.set_actor(Context::Actor());
  request.set_reason(context->selected.reason);
  ASSIGN_OR_RETURN(const v1::RepairResponse done,
                   Call(cluster->Stubs(parties.node->address)->admin.get(),
                        &v1::Admin::Stub::Repair, request, context->timeout(), "repair " + name));
  AppendNote(cluster->Stubs(parties.primary->address).get(), log,
             NoteText(parties, done, context->selected.reason));
  return Answer{{{"node", name},
                 {"log", log},
                 {"quarantined", done.quarantined()},
                 {"from_index", done.from_index()}},
                Line("{node} follows the primary of log {log} again: {quarantined} records from "
                     "{from_index} on are in quarantine there")};
}

}  // namespace

void AddRepairCommands(CommandLine* line) {
  const auto node = std::make_shared<std::string>();
  line->Add("repair",
            "Give a node with contradicting records the primary's log; its own go to quarantine",
            RunRepair, node)
      .Option("--node", node.get(), "The node with the alarm, by name", kRequired)
      .Shared({"--reason"})
      .Footer(kRepairFooter);
}

}  // namespace kembar::ctl
