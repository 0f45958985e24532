// SPDX-License-Identifier: Apache-2.0
// cmd_failover.cc — the commands that decide whose records count: `failover`, `switchover` and
// `approve`. `repair` gives the primary's log to a node whose records contradict it.
#include <algorithm>

#include "proto/wire/convert.h"
#include "replicator/log/epoch_history.h"
#include "replicator/log/record.h"
#include "tools/kembarctl/base/commands.h"
#include "tools/kembarctl/base/next_step.h"
#include "tools/office/switching/failover.h"
#include "tools/office/takeover/takeover.h"

namespace kembar::ctl {
namespace {

struct FailoverOptions {
  std::string to;  // the node that the command is about
  std::vector<std::string> without;
  bool accept_loss = false, emergency = false;
  bool switchover = false;
  bool remove = false;  // only for `approve`
};

struct LossApproved {
  std::string node, log;
  bool of_removal = false;

  common::Json Json() const { return {{"node", node}, {"log", log}}; }
  std::string Text() const {
    return of_removal
               ? SayLine("within an hour, a colleague may remove log {log} at {node}", log, node)
               : SayLine("within an hour, a colleague may accept one loss of log {log} at {node}",
                         log, node);
  }
};

Result<LossApproved> RunApprove(Context* context, const FailoverOptions& options) {
  RETURN_IF_ERROR(office::Approve(context->handle, options.to, /*ask=*/false, options.remove));
  return LossApproved{options.to, context->handle.log(), options.remove};
}

struct FailoverReport {
  office::FailoverOutcome done;
  std::string primary, log, next;

  common::Json Json() const {
    const auto source = [](const common::AwaitedSource& one) -> common::Json {
      return {{"source", one.source}, {"why", one.why_not}};
    };
    return {{"epoch", EpochNumber(done.epoch)},
            {"primary", primary},
            {"from_index", done.from_index},
            {"lost", done.lossless ? "none" : "unknown"},
            {"assurance", done.assurance},
            {"safe_until", common::TimeOrNull(done.safe_until_us)},
            {"seconds", done.seconds},
            {"not_waited_for", common::ListOf(done.not_waited_for, source)}};
  }
  std::string Text() const {
    std::string text;
    for (const common::AwaitedSource& one : done.not_waited_for) {
      text += SayLine("Warning: the newest data of {source} may not be in the log: {why}.",
                      one.source, one.why_not);
    }
    const Msg loss = !done.assurance.empty() ? Msg("nothing, on your word")
                     : done.lossless         ? Msg("none")
                                             : Msg("unknown");
    return text +
           Say("{} is primary of log {} now, after {} s, lost: {}",
               {primary, log, Msg(Msg::Kind::kNumber, FormatTenths(done.seconds)), loss}) +
           "\n" + next;
  }
};

Result<FailoverReport> RunFailover(Context* context, const FailoverOptions& options) {
  RETURN_IF_ERROR(office::OpenWithout(context->handle, options.to, options.without));
  failover::Request request{
      .to = context->handle.cluster()->NameOf(options.to),
      .accept_loss = options.accept_loss,
      .emergency = options.emergency,
      .switchover = options.switchover,
      .reason = context->ReasonOr(options.switchover ? "switchover" : "failover"),
      .actor = client::Actor()};
  for (const std::string& typed : options.without) {
    request.without.insert(context->handle.cluster()->NameOf(typed));
  }
  const std::string to = request.to;
  ASSIGN_OR_RETURN(const office::FailoverOutcome done,
                   office::FailOver(context->handle, std::move(request)));
  return FailoverReport{done, to, context->handle.log(), NextStatusText(*context)};
}

// ---- repair -------------------------------------------------------------------------------------

// The node checks all this, too. Check it here, so that errors come before the question.
Status CheckRepair(const client::NodeView& node, const client::NodeView* primary,
                   const std::string& log) {
  const Msg name = Msg("node {}", {node.name});
  if (node.Log(log) == nullptr)
    return {Code::kNotFound, Msg("{} does not hold log {}", {name, log})};
  if (primary == &node) {
    return {Code::kPrecondition, Msg("{} is the primary of log {}", {name, log}),
            Msg("repair gives other sites the primary's log; if another site's log is right: "
                "kembarctl failover --to NAME --accept-loss")};
  }
  if (node.Log(log)->hard().alarm().empty()) {
    return {Code::kPrecondition,
            Msg("{} has no alarm in log {}: there is nothing to repair", {name, log}),
            Msg("for a damaged disk, see \"A disk with errors\" in the runbook")};
  }
  if (primary != nullptr) return {};
  return {Code::kUnavailable, Msg("log {} has no reachable primary", {log}),
          Msg("bring it back or fail over first: kembarctl failover --to NAME")};
}

void PrintAccount(client::Cluster* cluster, const std::string& log, const client::NodeView& node,
                  const client::NodeView& primary) {
  const v1::LogStatus& own = *node.Log(log);
  const v1::LogStatus& theirs = *primary.Log(log);
  const uint64_t from = own.hard().alarm_index();  // the first record that differs; 0: not known
  const std::string site = SiteName(node.name);
  Note(Msg("repair of log {} at {}", {log, site}));
  Note(Msg("  Its alarm: {}", {Msg::Finished(own.hard().alarm())}));
  Note(Msg("  {} holds records 1 to {}.", {site, own.durable_index()}));
  Note(Msg("  The primary site {} holds records 1 to {}. They are taken as correct.",
           {SiteName(primary.name), theirs.durable_index()}));
  if (from == 0) {
    Note(
        Msg("  It is not known where they differ, so ALL records of {} go to quarantine.", {site}));
  } else {
    Note(Msg("  The records of {} from {} on go to quarantine.", {site, from}));
  }
  if (own.commit_index() >= std::max<uint64_t>(from, 1)) {
    Note(Msg("  Kembar may have CONFIRMED some of them as stored."));
  }
  for (const client::NodeView* side : {&node, &primary}) {
    const uint64_t to = side->Log(log)->commit_index();
    if (from == 0 || from > to) continue;
    Note(Msg("  Records {} to {} of {} concern these packages:", {from, to, SiteName(side->name)}));
    for (const auto& package :
         office::PackagesOf(cluster->Stubs(side->address).get(), log, from, to)) {
      Note(Msg("    {}", {package}));
    }
  }
}

struct SiteRepaired {
  v1::OrderResponse done;
  std::string node, log, next;

  common::Json Json() const {
    return {{"node", node},
            {"log", log},
            {"quarantined", done.quarantined()},
            {"from_index", done.index()}};
  }
  std::string Text() const {
    return SayLine(
               "{node} follows the primary of log {log} again: {quarantined} "
               "{record|records} from {from_index} on are in quarantine there",
               node, log, done.quarantined(), done.index()) +
           next;
  }
};

Result<SiteRepaired> RunRepair(Context* context, const FailoverOptions& options) {
  const std::string& name = options.to;
  ASSIGN_OR_RETURN(const client::NodeView* const node, context->handle.Site(name));
  client::Cluster* const cluster = context->handle.cluster();
  const std::string& log = context->handle.log();
  const client::NodeView* const primary = cluster->Primary(log);
  RETURN_IF_ERROR(CheckRepair(*node, primary, log));
  PrintAccount(cluster, log, *node, *primary);
  RETURN_IF_ERROR(context->terminal.Confirm(Msg("type the name of the site to repair:"), name));
  ASSIGN_OR_RETURN(const v1::OrderResponse done,
                   office::RepairSite(context->handle, name, context->selected.reason));
  return SiteRepaired{done, name, log, NextStatusText(*context)};
}

}  // namespace

void AddFailoverCommands(CommandLine* line) {
  const auto o = std::make_shared<FailoverOptions>();
  const auto planned = std::make_shared<FailoverOptions>(FailoverOptions{.switchover = true});
  line->Add("failover", Msg("Make another site primary when the primary site is lost"), RunFailover,
            o)
      .Option("--to", &o->to, Msg("The site that becomes primary"), kRequired)
      .Option("--without", &o->without, Msg("A lost site, left out from now on; may be repeated"),
              {.one_value = true})
      .Option("--accept-loss", &o->accept_loss,
              Msg("Continue although records or documents may be missing; the log records this"))
      .Option("--emergency", &o->emergency,
              Msg("Accept a loss without approval, if no colleague can be reached"))
      .Shared({"--reason"})
      .Footer(Msg(
          "First prints what each site that responds holds, what is provably complete and what\n"
          "could be lost. Then asks for the name of the site. Refuses without --accept-loss when\n"
          "completeness cannot be proven. A site that responds can't be left out.\n"
          "The command takeover also restores the data of SPSE; failover only changes the primary "
          "site after a loss, and switchover does so while both sites work."));
  line->Add("approve", Msg("Allow a colleague to accept a loss of data, once and within an hour"),
            RunApprove, o)
      .Option("node", &o->to, Msg("The site that becomes primary"), kRequired)
      .Option("--remove", &o->remove, Msg("Allow the colleague to remove the log there instead"));
  line->Add("switchover", Msg("Make another site primary, planned; nothing can be lost"),
            RunFailover, planned)
      .Option("--to", &planned->to, Msg("The site that becomes primary"), kRequired)
      .Shared({"--reason"});
  line->Add(
          "repair",
          Msg("Give a site with contradicting records the primary's log; its own go to quarantine"),
          RunRepair, o)
      .Option("--node", &o->to, Msg("The site with the alarm, by name"), kRequired)
      .Shared({"--reason"})
      .Footer(Msg("For a site that has stopped a log because its records contradict those of the "
                  "primary.\nThe primary's log is taken as correct. What differs on the site goes "
                  "to quarantine\nthere, and the site catches up. If the site's log is correct "
                  "instead:\nkembarctl failover --to SITE --accept-loss. For a damaged disk, see "
                  "the runbook."));
}

}  // namespace kembar::ctl
