// SPDX-License-Identifier: Apache-2.0
#include "replicator/health/diagnosis/situation_sites.h"

#include <algorithm>

#include "replicator/health/alarms/incident_alarms.h"
#include "replicator/health/conditions/condition_table.h"
#include "replicator/health/diagnosis/steps.h"

namespace kembar {
namespace site_diagnosis {
namespace {

using condition_table::Do;
using condition_table::kAlways;
using condition_table::kFindFault;
using condition_table::kSpseIsHere;
using condition_table::kTypeDoctor;
using enum At;
using enum Runbook;
using Kind = Situation::Kind;
using Site = SituationFacts::Site;
using Steps = std::vector<NextStep>;

// A step is {condition, text, where, command, page} (StepRow in remedy.h). kSite and {site} are
// StepContext::site, the site with the problem. kOther and {other} are the one that goes on, the
// *heir*. Swapped() exchanges the two.
constexpr MsgPattern kIsLost = MsgPattern("the server is lost");
constexpr std::string_view kInvite = "kembarctl invite {site}";
constexpr std::string_view kTakeover = "kembarctl takeover --to {other} --without {site}{log}";
constexpr std::string_view kFailover = "kembarctl failover --to {other} --without {site}{log}";

// A site that is refused runs, so the steps for a lost one would be wrong.
bool IsAway(const SituationFacts& facts, const Site& site) {
  const auto refuses_it = [&site](const SituationFacts::Raised& one) {
    return one.alarm.Has(trait::kRefusal) && (one.alarm.Get(Field::kSite) == site.name ||
                                              std::ranges::count(one.alarm.peers, site.name) > 0);
  };
  return !site.answers && !site.refused && std::ranges::none_of(facts.alarms, refuses_it);
}

bool RunsSpse(const StepContext& away) {
  return away.facts.captures && away.site == away.facts.Application();
}

// A refused connection proves nothing about the server, because a router may have sent that.
void AddCall(const StepContext& away, Steps* steps) {
  away.Add({{kAlways, MsgPattern("call the server room in {}"), kAny, "", kLinkDown},
            {MsgPattern("only the network or the power is cut"),
             MsgPattern("wait. New data has no second copy")}},
           steps);
}

// `doctor` has found this server in order. If it says the same there, the fault is between them.
void AddSearch(const StepContext& away, Steps* steps) {
  constexpr MsgPattern kOrFirewall = MsgPattern(
      "find the fault there. If it has none, open Kembar's port, usually TCP 7401, in each "
      "firewall "
      "between the sites");
  away.Add({{MsgPattern("the server and its network link work"),
             away.facts.probed ? kOrFirewall : kFindFault, kSite, kTypeDoctor}},
           steps);
  away.Add({{MsgPattern("the server has a new address"), MsgPattern("correct it at both sites"),
             kAny, "", kNewAddress}},
           steps);
}

// The earliest open incident, whose number is the first record after its last good time. Null: an
// incident has damaged rows.
const Alarm* FirstIncidentOfFiles(const SituationFacts& facts) {
  // An id is a decimal text, so a shorter one is smaller.
  const auto number = [](const Alarm& alarm) {
    return std::pair(alarm.Get(Field::kIncident).size(), alarm.Get(Field::kIncident));
  };
  const Alarm* first = nullptr;
  for (const SituationFacts::Raised& one : facts.alarms) {
    const Alarm& alarm = one.alarm;
    if (!alarm.Has(trait::kSpoilsNewest)) continue;
    if (alarm.condition != Condition::kFilesLost && alarm.condition != Condition::kDirectoryHidden)
      return nullptr;
    if (first == nullptr || number(alarm) < number(*first)) first = &alarm;
  }
  return first;
}

// The best mirror that can run SPSE takes over. A hub can only fill a new server.
void AddWaysWithoutSpse(StepContext away, Steps* steps) {
  const std::vector<Site>& sites = away.facts.sites;
  const auto heir = std::ranges::find_if(
      sites, [](const Site& site) { return site.answers && !site.left_out && !site.hub; });
  if (heir == sites.end())
    return away.Add(
        {{kIsLost, MsgPattern("install a new one, and fill it"), kOther, kInvite, kHub}}, steps);
  away.other = heir->name;
  constexpr MsgPattern kTakeOver = MsgPattern("have it unplugged, and take over");
  if (!NewestIsSpoiled(away.facts))
    return away.Add({{kIsLost, kTakeOver, kOther, kTakeover, kServerLost}}, steps);
  MsgPattern goes_back =
      MsgPattern("the server is lost or broken into, and the incident has spoiled its data");
  if (const Alarm* const of_files = FirstIncidentOfFiles(away.facts)) {
    away.alarm = *of_files;
    away.Add(
        {{MsgPattern("somebody has broken in"), MsgPattern("the rows are unchecked, so read them"),
          kOther, "kembarctl change list --since {name}{log}", kServerLost},
         {MsgPattern(
              "the server is lost or broken into, the incident has spoiled its data, and you "
              "trust the rows"),
          MsgPattern(
              "have it unplugged, and take over with the later bids. Overwritten and deleted "
              "files go back"),
          kOther, "kembarctl takeover --to {other} --without {site} --as-of last-good-files{log}"}},
        steps);
    goes_back = MsgPattern("the server is lost or broken into, and you distrust the rows");
  }
  const auto harms_packages = [](const SituationFacts::Raised& one) {
    return one.alarm.Has(trait::kSpoilsNewest) && !TouchesNoPackage(one.alarm);
  };
  constexpr std::string_view kWithNewest =
      "kembarctl takeover --to {other} --without {site} --as-of newest{log}";
  if (std::ranges::none_of(away.facts.alarms, harms_packages))
    return away.Add({{kIsLost, kTakeOver, kOther, kWithNewest, kServerLost}}, steps);
  away.Add(
      {{goes_back, MsgPattern("have it unplugged, and take over without all later work"), kOther,
        "kembarctl takeover --to {other} --without {site} --as-of last-good{log}", kServerLost},
       {MsgPattern("the server is lost, and the incident was harmless"), kTakeOver, kOther,
        kWithNewest}},
      steps);
}

// The reader types on that server, so it is neither lost nor cut off.
bool AddOwnNodeDown(const StepContext& away, const Site& site, Steps* steps) {
  if (site.name != away.facts.here || site.left_out) return false;
  away.Add({{kAlways, MsgPattern("the node on this server does not respond. Find the fault"), kSite,
             kTypeDoctor, kStopAndStart}},
           steps);
  return true;
}

Situation PrimaryAway(const SituationFacts& facts) {
  const Site* const primary = facts.Find(facts.primary);
  const auto heir = std::ranges::find(facts.sites, true, &Site::answers);
  if (primary == nullptr || !IsAway(facts, *primary) || heir == facts.sites.end()) return {};
  const StepContext away{.facts = facts, .site = primary->name, .other = heir->name};
  Situation found{Kind::kPrimaryAway, Layer::kLink, away.site};
  Steps* const steps = &found.steps;
  if (AddOwnNodeDown(away, *primary, steps)) return found;
  AddCall(away, steps);
  AddSearch(away, steps);
  if (RunsSpse(away) || heir->hub) return AddWaysWithoutSpse(away, steps), found;
  away.Add({{kIsLost, MsgPattern("go on without it"), kOther, kFailover, kMirrorLost}}, steps);
  // The log does not tell of a move by hand.
  if (facts.captures) {
    away.Add({{MsgPattern("SPSE has run on that lost server"), MsgPattern("take over"), kOther,
               kTakeover, kServerLost}},
             steps);
  }
  return found;
}

// SPSE has left that site. If it started there again, it would take bids that nobody records.
void AddFailback(const StepContext& away, Steps* steps) {
  away.Add({{kAlways, MsgPattern("bring a server back in {}, but do not start SPSE there"), kAny,
             "", kServerBack},
            {MsgPattern("it is the old server, and nobody has broken into it"),
             MsgPattern("switch it on, and stop SPSE there if it starts automatically")},
            {MsgPattern("the server is new"), MsgPattern("install Kembar, and join it"), kOther,
             kInvite}},
           steps);
}

void AddWaysWithoutMirror(const StepContext& away, const Site& mirror, Steps* steps) {
  if (AddOwnNodeDown(away, mirror, steps)) return;
  if (mirror.left_out && away.facts.captures && away.site == away.facts.office.original_site &&
      !RunsSpse(away))
    return AddFailback(away, steps);
  AddCall(away, steps);
  if (!mirror.left_out) {
    away.Add({{MsgPattern("synchronous commits or an import wait for it"),
               MsgPattern("go on without it"), kOther, kFailover}},
             steps);
  }
  AddSearch(away, steps);
  if (RunsSpse(away)) {
    away.Add({{MsgPattern("SPSE moves to a new server"), MsgPattern("install Kembar, and join it"),
               kOther, kInvite, kMove}},
             steps);
    return AddWaysWithoutSpse(away, steps);
  }
  away.Add({{MsgPattern("the server is lost, and is no hub"),
             MsgPattern("install a new one, and fill it"), kOther, kInvite, kMirrorLost},
            {MsgPattern("it is a lost hub"), MsgPattern("its staff tell you what to type")}},
           steps);
}

// Nothing waits for a mirror that is left out, so no other layer depends on it.
Situation MirrorAway(const SituationFacts& facts, bool left_out) {
  const auto mirror = std::ranges::find_if(facts.sites, [&](const Site& site) {
    return IsAway(facts, site) && site.left_out == left_out && site.name != facts.primary;
  });
  const Site* const primary = facts.Find(facts.primary);
  if (mirror == facts.sites.end() || primary == nullptr || !primary->answers) return {};
  Situation found{Kind::kMirrorAway, left_out ? Layer::kUpkeep : Layer::kLink, mirror->name};
  AddWaysWithoutMirror({.facts = facts, .site = mirror->name, .other = facts.primary}, *mirror,
                       &found.steps);
  return found;
}

// SPSE stays where it is, and its agent sends to the new primary site.
Situation PrimaryLostData(const SituationFacts& facts) {
  if (!facts.primary_lost_data || facts.sites.empty()) return {};
  const auto& [to, complete] = *facts.primary_lost_data;
  const std::string& best_mirror = facts.sites.front().name;
  const StepContext lost{.facts = facts,
                         .site = facts.primary,
                         .other = to.empty() ? best_mirror : to,
                         .page = kWrongDirectory};
  Situation found{Kind::kPrimaryLostData, Layer::kPrimary, facts.primary};
  if (to.empty()) {
    lost.Add(
        {Do(MsgPattern("choose another primary site. The command says first what that site has"),
            kOther, "kembarctl failover --to {other}{log}")},
        &found.steps);
  } else if (complete) {
    lost.Add({StepRow{kAlways,
                      MsgPattern("make {} the primary site. It has all the data, and SPSE stays "
                                 "where it is"),
                      kSite, "kembarctl failover --to {site}{log}"}
                  .Swapped()},
             &found.steps);
  } else {
    lost.Add(
        {{MsgPattern("the right disk is only not mounted"),
          MsgPattern("stop the node in {}, mount that disk, and start the node"), kSite},
         {MsgPattern("that disk is lost, and the Head of LPSE accepts that its last records may be "
                     "missing"),
          MsgPattern("change the primary site. The command says what a second person must approve"),
          kOther, "kembarctl failover --to {other} --accept-loss{log}"}},
        &found.steps);
  }
  return found;
}

// A primary site with an old disk looks the same, but there the stopped site has the right log.
Situation SplitBrain(const SituationFacts& facts) {
  const auto stopped = std::ranges::find(facts.sites, true, &Site::diverged);
  const Site* const primary = facts.Find(facts.primary);
  if (!facts.captures || stopped == facts.sites.end() || primary == nullptr ||
      primary == &*stopped || !primary->answers)
    return {};
  constexpr MsgPattern kIsRight =
      MsgPattern("it goes on in {}, and nobody has broken in or put back an old disk there");
  const StepContext split{.facts = facts, .site = stopped->name, .other = primary->name};
  Situation found{Kind::kSplitBrain, Layer::kPrimary, split.site};
  split.Add({{kAlways, MsgPattern("find out where SPSE works now, and stop it at the other site"),
              kAny, "", kContradiction},
             {kIsRight, MsgPattern("move the other records to quarantine"), kSite,
              "kembarctl repair --node {site} --reason TEXT{log}"}},
            &found.steps);
  // Only a takeover that the primary's log knows can be taken back.
  const std::string& application = facts.Application();
  const bool is_taken_over =
      application != facts.office.original_site && application != stopped->name;
  constexpr StepRow kTakeItBack = {kIsRight, MsgPattern("take the takeover back"), kOther,
                                   kSpseIsHere};
  constexpr StepRow kKeepItsLog = {
      kIsRight, MsgPattern("keep its log. The command says what a second person must approve"),
      kOther, "kembarctl failover --to {other}{log}"};
  const StepRow& keep = is_taken_over ? kTakeItBack : kKeepItsLog;
  if (!stopped->hub) split.Add({keep.If(Only::kNoBreakIn).Swapped()}, &found.steps);
  split.Add({{MsgPattern("an old disk was put back, or somebody has broken in"),
              MsgPattern("delete nothing, and compare the two logs")}},
            &found.steps);
  return found;
}

}  // namespace
}  // namespace site_diagnosis

std::vector<Situation> SituationsOfSites(const SituationFacts& facts) {
  namespace sites = site_diagnosis;
  std::vector<Situation> found = {sites::PrimaryAway(facts), sites::MirrorAway(facts, false),
                                  sites::PrimaryLostData(facts), sites::SplitBrain(facts),
                                  sites::MirrorAway(facts, true)};
  std::erase_if(found, [](const Situation& one) { return one.steps.empty(); });
  return found;
}

// A site that is left out may have no node any more, although people work on its server.
std::string AwaitedSite(const SituationFacts& facts, const std::vector<Situation>& all,
                        const Situation& one) {
  using enum Situation::Kind;
  if (one.kind != kAlarm) return {};
  for (const Situation& away : all) {
    if (away.kind != kPrimaryAway && away.kind != kMirrorAway) continue;
    if (away.site == facts.here || facts.Find(away.site)->left_out) continue;
    if (std::ranges::count(one.steps, away.site, &NextStep::at) > 0) return away.site;
  }
  return {};
}

bool SitesExplain(Situation::Kind kind, const Alarm& alarm) {
  using enum Condition;
  constexpr Condition kOfTwoLogs[] = {kLogStopped,  kPeerTrouble,    kTwoHistories,
                                      kNotCosigned, kPrimaryChanged, kQuarantine};
  if (alarm.Has(trait::kSiteSilent)) return true;
  if (kind == Situation::Kind::kPrimaryLostData)
    return alarm.condition == kPeerTrouble || alarm.condition == kFailoverUnfinished;
  return kind == Situation::Kind::kSplitBrain && alarm.cause == Cause::kNone &&
         std::ranges::count(kOfTwoLogs, alarm.condition) > 0;
}

}  // namespace kembar
