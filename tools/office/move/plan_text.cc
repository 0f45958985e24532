// SPDX-License-Identifier: Apache-2.0
#include "tools/office/move/plan_text.h"

#include <algorithm>

#include "node/service/language.h"
#include "replicator/base/escape.h"
#include "replicator/text/texts.h"
#include "tools/office/switching/late_data.h"
#include "tools/restore/plan/loss.h"

namespace kembar::office {
namespace {

Msg AmountOfSource(const PlannedSource& source, uint64_t count) {
  if (count == 0) return Msg("nothing");
  return source.is_database() ? RowsAndFilesMsg(count, 0) : RowsAndFilesMsg(0, count);
}

Msg TakeBackText(const MovePlan& plan) {
  const std::string other = SiteName(plan.other_site);
  Msg text;
  if (std::ranges::any_of(plan.sources, &PlannedSource::returns)) {
    const TakeoverHistory displaced = plan.Displaced();
    text +=
        Msg("This takes back the takeover by {}. SPSE there must be stopped, and stay stopped.",
            {other}) +
        "\n" +
        (displaced.Late().empty() ? Msg("SPSE has accepted nothing there.") + "\n"
                                  : Msg("SPSE on this server lacks what it has accepted there:") +
                                        "\n" + LateText(plan.handle, displaced)) +
        Msg("Warning: do not continue if somebody may have broken into this server.") + "\n";
  }
  if (plan.diverged.empty())
    return text + Msg("{} becomes the primary site again.", {SiteName(plan.site)}) + "\n";
  text += Msg("The two logs have diverged (split brain), so the other site's last bids may be "
              "missing above.") +
          "\n";
  if (plan.diverged != plan.site) return text;
  return text +
         Msg("First the records that only {} has go to quarantine. Then Kembar compares and asks "
             "again.",
             {SiteName(plan.site)}) +
         "\n";
}

}  // namespace

Msg DifferencesText(const MovePlan& plan) {
  Msg text;
  for (const PlannedSource& one : plan.sources) {
    const PlaceDifference& found = one.facts.difference;
    text += (one.compared_at == 0 ? Msg("{}, compared with the log:", {one.place})
                                  : Msg("{}, compared with the log as of record {}:",
                                        {one.place, one.compared_at})) +
            "\n  " + Msg("equal: {}", {AmountOfSource(one, found.same)}) + "\n  " +
            Msg("only here: {}", {AmountOfSource(one, found.added)}) + "\n  " +
            Msg("only in the log: {}", {AmountOfSource(one, found.missing)}) + "\n  " +
            Msg("with other contents: {}", {AmountOfSource(one, found.changed)}) + "\n";
    if (!found.packages.empty())
      text +=
          "  " + Msg("affected packages: {}", {restore::AbbreviatedList(found.packages)}) + "\n";
  }
  return text;
}

Msg DoubtsText(const MovePlan& plan) {
  Msg text;
  for (const DoubtEvidence& evidence : plan.doubts) {
    text += DoubtEvidenceText(evidence);
    for (const NextStep& step : StepsToLikelyPlaces(evidence))
      text += Capitalised(StepSentence(step)) + "\n  " + Msg::Plain(step.command) + "\n";
  }
  return text;
}

Msg SynchronousCommitText(const MovePlan& plan) {
  if (plan.unblock_commits.empty()) return {};
  return Msg("Synchronous commit is on, so SPSE waits whenever the agent is not recording. If SPSE "
             "stays blocked, switch it off:") +
         "\n  " + plan.unblock_commits + "\n";
}

Msg MovePlanText(const MovePlan& plan) {
  Msg text;
  if (plan.database && plan.database->local && !plan.database->plan.empty())
    text += PlanText(plan.database->facts, plan.database->plan);
  if (!plan.other_site.empty()) text += TakeBackText(plan);
  if (!plan.diverged.empty()) return text;
  for (const PlannedSource& one : plan.sources) {
    text += (one.moves() ? Msg("The source {} moves to {}.", {one.source, one.place})
                         : Msg("You confirm that SPSE works with {}.", {one.place})) +
            "\n";
    if (one.facts.in_doubt && !one.moves()) {
      text += Msg("Warning: this ends the alarm, but does not recover what is missing. If SPSE "
                  "works somewhere else, Kembar will say Safe while new bids are not recorded. "
                  "Check SPSE's configuration first.") +
              "\n";
    }
    if (one.verdict != MoveVerdict::kMoveWithLoss) continue;
    text += Msg("Warning: it lacks or has changed data that the log has, so an incident may open. "
                "The log keeps that data.") +
            "\n";
  }
  if (plan.DropsOldSlot()) {
    text += Msg("The replication slot {} in the old database is dropped.",
                {plan.file.config.postgres->slot}) +
            "\n";
  }
  if (plan.new_text != plan.file.text)
    text +=
        Msg("{} gets the new place, and the agent is restarted.", {common::AgentFilePath()}) + "\n";
  return text + SynchronousCommitText(plan);
}

// Only the people of a site may move its records to quarantine.
Msg StepsAtOtherSite(const MovePlan& plan) {
  if (plan.other_site.empty()) return {};
  Msg text = Msg("SPSE in {} must stay stopped. Type there:", {SiteName(plan.other_site)}) + "\n";
  if (!plan.diverged.empty())
    text += "  " + Msg::Plain("sudo kembarctl repair --node " + plan.diverged) + "\n";
  return text + "  " + Msg::Plain("sudo kembarctl source leave") + "\n";
}

Status RefusalOfMove(const MovePlan& plan, const PlannedSource& source, MoveVerdict verdict) {
  const WriterInstance writer = source.items.claim.value_or(WriterClaim()).instance;
  const std::string name = ShellWord(source.source);
  const std::string takeover =
      "kembarctl takeover --to " + (plan.site.empty() ? "SITE" : plan.site);
  const auto refuse = [](const Msg& why, const Msg& hint) {
    return Status(Code::kPrecondition, Msg("{}; nothing was changed", {why}), hint);
  };
  switch (verdict) {
    case MoveVerdict::kConfirm:
    case MoveVerdict::kMove:
    case MoveVerdict::kMoveWithLoss: break;
    case MoveVerdict::kOtherWriter:
      return refuse(Msg("another agent, on {}, records {}", {writer.host, source.source}),
                    Msg("a copy of SPSE's server must not take its sources; to bring SPSE here "
                        "with all safe data: {}",
                        {takeover}));
    case MoveVerdict::kUnfinishedTakeover:
      return refuse(Msg("an unfinished takeover has stopped the agent of {}", {source.source}),
                    Msg("to give the takeover up: kembarctl source resume {}", {name}));
    case MoveVerdict::kAfterIncident:
      return refuse(Msg("the takeover has gone back to an earlier state or has closed an incident, "
                        "so the data on this server cannot be trusted"),
                    Msg("after a break-in, reinstall this server first; to bring SPSE here with "
                        "all safe data: {}",
                        {takeover}));
    case MoveVerdict::kStaleServer:
      return refuse(Msg("SPSE has accepted nothing new on this server, but it has in {}",
                        {SiteName(plan.other_site)}),
                    Msg("to bring SPSE here with that data: {}", {takeover}));
    case MoveVerdict::kUnrelated:
      return refuse(
          Msg("{} lacks most of what the log has of {}", {source.place, source.source}),
          Msg("check that this is SPSE's place, and that its data was copied completely"));
    case MoveVerdict::kOpenIncident:
      return refuse(
          Msg("{} has an open incident, and this move would hide that loss", {source.source}),
          Msg("bring the data back or close the incident first; see kembarctl status"));
    case MoveVerdict::kLooksLikeCopy:
      return refuse(Msg("{} lacks safe data, and nothing shows that SPSE has left the old place, "
                        "so it may be only a copy",
                        {source.place}),
                    Msg("copy the missing data there; if SPSE really works there without it, first "
                        "type kembarctl source move {}",
                        {name}));
  }
  return {};
}

Status RefusalOfSynchronousCommit(const MovePlan& plan) {
  return {Code::kPrecondition,
          Msg("synchronous commit is on, so SPSE would be blocked while the agent synchronises "
              "this database; nothing was changed"),
          Msg("switch it off, repeat this command, and switch it on again when the status is Safe. "
              "To switch it off: {}",
              {plan.unblock_commits})};
}

Status RefusalOfWarmStandby(const std::string& place) {
  return {Code::kPrecondition, Msg("{} is a warm standby, which Kembar itself fills", {place}),
          Msg("to let SPSE work with it, use kembarctl takeover")};
}

}  // namespace kembar::office
