// SPDX-License-Identifier: Apache-2.0
// cmd_repair.cc — `repair`: gives a node with contradicting records the primary's log.
#include <fmt/core.h>

#include "replicator/log/epoch_history.h"
#include "tools/kembarctl/commands.h"

namespace kembar::ctl {
namespace {

constexpr char kRepairFooter[] =
    "For a node that has stopped a log because its records contradict those of the primary.\n"
    "The primary's log is taken as correct: what differs on the node goes to quarantine there,\n"
    "can be read and resubmitted, and the node catches up. If the node's log is correct instead:\n"
    "kembarctl failover --to NODE --accept-loss. For a damaged disk: kembard --rebuild.";
// How long we wait until the note about the repair is committed. The repair itself is done before.
constexpr client::Millis kNoteWait{10'000};

// The node checks all this, too. Check it here, so that errors come before the question.
Status CheckRepair(const client::NodeView& node, const client::NodeView* primary,
                   const std::string& log) {
  const std::string name = "node " + node.name;
  if (node.Log(log) == nullptr) return {Code::kNotFound, name + " does not hold log " + log};
  if (primary == &node) {
    return {Code::kPrecondition, name + " is the primary of log " + log,
            "repair gives other nodes the primary's log; if another node's log is right: "
            "kembarctl failover --to NAME --accept-loss"};
  }
  if (node.Log(log)->hard().alarm().empty()) {
    return {Code::kPrecondition,
            name + " has no alarm in log " + log + ": there is nothing to repair",
            "for a damaged disk, restart the node with kembard --config FILE --rebuild"};
  }
  if (primary != nullptr) return {};
  return {Code::kUnavailable, "log " + log + " has no reachable primary",
          "bring it back or fail over first: kembarctl failover --to NAME"};
}

void PrintAccount(client::Cluster* cluster, const std::string& log, const client::NodeView& node,
                  const client::NodeView& primary) {
  const v1::LogStatus& own = *node.Log(log);
  const v1::LogStatus& theirs = *primary.Log(log);
  const uint64_t from = own.hard().alarm_index();
  Note(fmt::format("repair of log {} on {}\n  alarm: {}\n  {} holds records 1 to {}, committed {}",
                   log, node.name, own.hard().alarm(), node.name, own.durable_index(),
                   own.commit_index()));
  Note(fmt::format(
      "  primary {}, epoch {}, holds records 1 to {}, committed {}; its log is taken as correct",
      primary.name, EpochText(theirs.epoch()), theirs.durable_index(), theirs.commit_index()));
  Note(from == 0 ? "  the first differing record is not known: ALL records of " + node.name +
                       " go to quarantine"
                 : fmt::format("  records of {} from {} on go to quarantine", node.name, from));
  if (own.commit_index() >= std::max<uint64_t>(from, 1)) {
    Note("  among them are records that were COMMITTED, perhaps acknowledged to a client");
  }
  for (const client::NodeView* side : {&node, &primary}) {
    const uint64_t to = side->Log(log)->commit_index();
    if (from == 0 || from > to) continue;
    Note(fmt::format("  records {} to {} of {} concern:", from, to, side->name));
    for (const auto& package : PackagesOf(cluster->Stubs(side->address).get(), log, from, to)) {
      Note("    " + package);
    }
  }
}

Result<Answer> RunRepair(Context* context, const std::string& name) {
  ASSIGN_OR_RETURN(const client::NodeView* const node, context->Site(name));
  client::Cluster* const cluster = context->cluster();
  const std::string& log = context->log();
  const client::NodeView* const primary = cluster->Primary(log);
  RETURN_IF_ERROR(CheckRepair(*node, primary, log));
  PrintAccount(cluster, log, *node, *primary);
  RETURN_IF_ERROR(context->Confirm("type the name of the node to repair:", name));
  auto request = client::RequestFor<v1::RepairRequest>(log);
  request.set_actor(Context::Actor());
  request.set_reason(context->selected.reason);
  ASSIGN_OR_RETURN(const v1::OrderResponse done,
                   Call(cluster->Stubs(node->address)->admin.get(), &v1::Admin::Stub::Repair,
                        request, context->timeout(), "repair " + name));
  auto note = client::RequestFor<v1::AppendNoteRequest>(log);
  note.set_text(
      fmt::format("repair of node {} by {}: {}\nalarm: {}\nquarantined there: {} records from {}",
                  node->name, Context::Actor(), context->ReasonOr("no reason given"),
                  node->Log(log)->hard().alarm(), done.quarantined(), done.index()));
  const auto noted = Call(cluster->Stubs(primary->address)->admin.get(),
                          &v1::Admin::Stub::AppendNote, note, kNoteWait, "the log");
  if (!noted.ok()) {
    const std::string why =
        noted.status().code() == Code::kDenied ? "refused" : "not committed yet";
    Note("note: the repair is done, but its note in the log is " + why + ": " +
         noted.status().ToString());
  }
  return Answer{{{"node", name},
                 {"log", log},
                 {"quarantined", done.quarantined()},
                 {"from_index", done.index()}},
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
