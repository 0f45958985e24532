// SPDX-License-Identifier: Apache-2.0
// situation_causes.cc — the situations in which one cause raises several alarms; see
// situation_table.h. The table is at the end.
#include <algorithm>

#include "replicator/health/situation_table.h"
#include "replicator/schema/items.h"

namespace kembar::situation_table {
namespace {

using enum At;
using enum Condition;
using enum Runbook;
using Site = SituationFacts::Site;

const std::vector<Condition>& Incidents() {
  static const std::vector kAll = {kDatabaseSetBack, kDatabaseMadeAnew, kDirectoryHidden,
                                   kFilesLost, kRowsLost};
  return kAll;
}

bool HasIncident(const SituationFacts& facts) {
  return std::ranges::any_of(facts.alarms, [](const SituationFacts::Raised& one) {
    return std::ranges::count(Incidents(), one.alarm.condition) > 0;
  });
}

// ---- A site is away ----------------------------------------------------------------------------

constexpr StepRow kCallSite = {kAlways, Words("call the server room in {}"), kAny, "", kLineDown};
constexpr StepRow kWaitForLine = {Words("only the line or the power is cut"),
                                  Words("wait. Nothing is lost")};
constexpr StepRow kTestServer = {Words("the server and its line work"), Words("find the fault"),
                                 kSite, "kembarctl doctor"};
constexpr StepRow kCorrectAddress = {Words("the server has a new address"),
                                     Words("correct it at both sites"), kAny, "", kNewAddress};
constexpr Words kIsLost = Words("the server is lost");
constexpr std::string_view kInvite = "kembarctl invite {site}";
constexpr std::string_view kFailover = "kembarctl failover --to {heir} --without {site}{log}";

// The best mirror that can run SPSE takes over. A hub can only fill a new server.
void AddWaysWithoutSpse(Case* seen, Steps* steps) {
  const std::vector<Site>& sites = seen->facts.sites;
  const auto heir = std::ranges::find_if(
      sites, [](const Site& site) { return site.answers && !site.left_out && !site.hub; });
  if (heir == sites.end()) {
    return Add(*seen, {{kIsLost, Words("install a new one, and fill it"), kHeir, kInvite, kHub}},
               steps);
  }
  seen->heir = heir->name;
  constexpr StepRow kNewest = {kIsLost, Words("have it unplugged, and take over"), kHeir,
                               "kembarctl takeover --to {heir} --without {site}{log}", kServerLost};
  constexpr StepRow kLastGood = {
      Words("the server is lost, or was broken into"),
      Words("have it unplugged, and take over with the data from before the incident"), kHeir,
      "kembarctl takeover --to {heir} --without {site} --as-of last-good{log}", kServerLost};
  Add(*seen, {HasIncident(seen->facts) ? kLastGood : kNewest}, steps);
}

bool RunsSpse(const Case& seen) { return seen.facts.captures && seen.site == seen.Application(); }

void PrimaryAway(Case* seen, Steps* steps) {
  const Site* const primary = seen->Find(seen->facts.primary);
  const auto heir = std::ranges::find(seen->facts.sites, true, &Site::answers);
  if (primary == nullptr || primary->answers || heir == seen->facts.sites.end()) return;
  seen->site = primary->name;
  seen->heir = heir->name;
  Add(*seen, {kCallSite, kWaitForLine, kTestServer, kCorrectAddress}, steps);
  if (RunsSpse(*seen) || heir->hub) return AddWaysWithoutSpse(seen, steps);
  Add(*seen, {{kIsLost, Words("go on without it"), kHeir, kFailover, kMirrorLost}}, steps);
}

// SPSE has left that site. If it started there again, it would take bids that nobody records.
void AddWayHome(const Case& seen, Steps* steps) {
  Add(seen,
      {{kAlways, Words("bring a server back in {}, but do not start SPSE there"), kAny, "",
        kServerBack},
       {Words("it is the old server, and nobody has broken into it"),
        Words("switch it on. It fetches what it lacks")},
       {Words("the server is new"), Words("install Kembar, and join it"), kHeir, kInvite}},
      steps);
}

template <bool kIsLeftOut>
void MirrorAway(Case* seen, Steps* steps) {
  const SituationFacts& facts = seen->facts;
  const auto mirror = std::ranges::find_if(facts.sites, [&facts](const Site& site) {
    return !site.answers && site.left_out == kIsLeftOut && site.name != facts.primary;
  });
  const Site* const primary = seen->Find(facts.primary);
  if (mirror == facts.sites.end() || primary == nullptr || !primary->answers) return;
  seen->site = mirror->name;
  seen->heir = facts.primary;
  if (kIsLeftOut && facts.captures && seen->site == facts.office.home && !RunsSpse(*seen))
    return AddWayHome(*seen, steps);
  Add(*seen, {kCallSite, kWaitForLine}, steps);
  if (!kIsLeftOut) {
    Add(*seen,
        {{Words("that takes days, and the Head of LPSE agrees"), Words("go on without it"), kHeir,
          kFailover}},
        steps);
  }
  Add(*seen, {kTestServer, kCorrectAddress}, steps);
  if (RunsSpse(*seen)) {
    Add(*seen,
        {{Words("SPSE moves to a new server"), Words("install Kembar, and join it"), kHeir, kInvite,
          kMove}},
        steps);
    return AddWaysWithoutSpse(seen, steps);
  }
  Add(*seen,
      {{Words("the server is lost, and is no hub"), Words("install a new one, and fill it"), kHeir,
        kInvite, kMirrorLost}},
      steps);
}

void TwoPrimaries(Case* seen, Steps* steps) {
  Add(*seen,
      {{kAlways, Words("agree where SPSE goes on, and stop it at the other site"), kAny, "",
        kLineDown}},
      steps);
  for (const std::string& site : {seen->facts.primary, seen->cause.alarm.values.front()}) {
    seen->site = site;
    Add(*seen,
        {{Words("it goes on in {}"), Words("make that the only primary site"), kSite,
          "kembarctl failover --to {site}{log}"}},
        steps);
  }
}

void FullSite(Case* seen, Steps* steps) {
  Add(*seen,
      {{kAlways, Words("see what takes the room"), kSite, "kembarctl space --at {site}{log}"},
       {kAlways,
        Words("make room on that disk, enlarge it, or raise the quota. Never delete anything in "
              "Kembar's own folder. Data that waits is then sent by itself"),
        kSite}},
      steps);
}

// ---- SPSE's server has lost data ---------------------------------------------------------------

constexpr Words kRebuild = Words("stop SPSE, and rebuild its server");
constexpr std::string_view kRebuildLastGood =
    "kembarctl takeover --to {spse} --as-of last-good{log}";
constexpr std::string_view kCloseIncident = "kembarctl incident close {value} --reason TEXT{log}";
constexpr StepRow kIntended = {Words("it was intended"), Words("close the incident"), kSpse,
                               kCloseIncident, kMuchLost};
constexpr StepRow kBrokenInto = {
    Words("somebody has broken in"),
    Words("take SPSE's server off the network. Then read the status at the other site"), kSpse};
constexpr StepRow kMountDisk = {Words("the disk of the uploads is not mounted"),
                                Words("stop SPSE, and mount it"), kSpse, "", kMuchLost};
constexpr StepRow kRestoreNewest = {Words("uploads are missing on the right disk"),
                                    Words("bring them back"), kSpse,
                                    "kembarctl restore documents --to {place} --as-of newest{log}"};
constexpr StepRow kOtherFault = {Words("none of this is so"), Words("find the fault"), kSpse,
                                 "kembarctl doctor", kAgentAlarm};

void OldDatabase(Case* seen, Steps* steps) {
  Add(*seen,
      {{Words("SPSE needs the lost rows"), kRebuild, kSpse, kRebuildLastGood, kDataLost},
       {Words("the Head of LPSE gives them up"), Words("keep this database"), kSpse,
        kCloseIncident}},
      steps);
}

void HiddenFiles(Case* seen, Steps* steps) {
  Add(*seen, {kMountDisk, kRestoreNewest, kIntended}, steps);
}

void LostFiles(Case* seen, Steps* steps) {
  Add(*seen,
      {kBrokenInto,
       {Words("it was a mistake"), Words("stop SPSE, and bring the files back"), kSpse,
        "kembarctl restore documents --to {place} --overwrite --as-of last-good{log}"},
       kIntended},
      steps);
}

void LostRows(Case* seen, Steps* steps) {
  constexpr Words kDeleted = Words("rows were deleted by mistake");
  constexpr StepRow kRestore = {
      kDeleted, Words("bring them back"), kSpse,
      "kembarctl restore postgres --dsn {place}{tables} --as-of last-good{log}"};
  constexpr StepRow kUndo = {kDeleted, Words("find the change, and undo it"), kSpse,
                             "kembarctl change list{log}"};
  Add(*seen,
      {kBrokenInto,
       seen->cause.alarm.tables.empty() ? kUndo : kRestore,
       {Words("tables were dropped"), kRebuild, kSpse, kRebuildLastGood},
       kIntended},
      steps);
}

void VanishedRows(Case* seen, Steps* steps) {
  Add(*seen, {{kAlways, Words("stop SPSE, and bring the rows back"), kSpse, "{log}"}}, steps);
  steps->back().command.insert(0, VanishedRowsCommand(seen->cause.alarm));
}

// The agent cannot tell a stopped database from a lost one.
void UnreadSource(Case* seen, Steps* steps) {
  if (seen->Source().starts_with(kDocumentsSources))
    return Add(*seen, {kMountDisk, kRestoreNewest, kOtherFault}, steps);
  if (!seen->Source().starts_with(kDatabaseSources)) return;
  Add(*seen,
      {{Words("PostgreSQL is only stopped"), Words("start it"), kSpse, "", kDataLost},
       {Words("PostgreSQL was upgraded, with all its data"), Words("prepare it"), kSpse,
        "kembarctl protect"},
       {Words("the database is lost"),
        Words("stop SPSE, start an empty PostgreSQL at the same port, and fill it from the log"),
        kSpse, "kembarctl takeover --to {spse}{log}"},
       kOtherFault},
      steps);
}

void SilentSource(Case* seen, Steps* steps) {
  Add(*seen,
      {{Words("SPSE's server is new"), Words("fill it from the log"), kSpse,
        "kembarctl takeover --to {spse}{log}", kDataLost},
       {Words("SPSE still works on its server"), Words("find the fault"), kSpse, "kembarctl doctor",
        kNothingSent},
       {Words("this source has ended for good"), Words("retire it"), kSpse,
        "kembarctl source retire {source}{log}"}},
      steps);
}

std::vector<Condition> Both(std::vector<Condition> some, const std::vector<Condition>& more) {
  some.insert(some.end(), more.begin(), more.end());
  return some;
}

std::vector<CauseRow> MakeCauseRows() {
  using enum Situation::Kind;
  const std::vector<Condition> late = {kSourceSilent,  kSourceLate,       kSourceStale,
                                       kCaptureBehind, kCaptureFarBehind, kCanaryOld,
                                       kWalKept,       kNotCopied,        kFirstCopy};
  const std::vector<Condition> unread =
      Both(late, {kCaptureBlocked, kCaptureFails, kPackagesIncomplete});
  const std::vector<Condition> away = {kNoPrimary, kStalled,    kSolo,       kOneCopy,
                                       kLeftOut,   kNodeSilent, kLagUnknown, kNeededNodeSilent,
                                       kBehind,    kFarBehind};
  const std::vector<Condition> full = {kDiskFull, kDocumentsRefused, kNoRoom, kQuotaFull};
  return {
      {kStandstill, {kCommitsWait, kCommitsWaitForOther, kStatementsWait}, {}, AddStepsOfAlarm},
      {kTwoPrimaries, {kSecondPrimary}, Both(away, {kFailoverUnfinished}), TwoPrimaries},
      // Such a site runs, so the steps for a lost one would be wrong.
      {kVersions, {kVersionsDiffer}, away, AddStepsOfAlarm},
      {kRefusedSite, {kCertificateRefused, kLinkRefused}, away, AddStepsOfAlarm},
      {kPrimaryAway, away, Both(away, Incidents()), PrimaryAway},
      {kMirrorAway, away, away, MirrorAway<false>},
      {kOther, {kDiskNotMounted, kLogStopped, kTwoHistories}, {kStalled}, AddStepsOfAlarm},
      {kFullSite, full, Both(unread, {kStalled, kBehind, kFarBehind}), FullSite},
      {kOther, {kStoreClosed, kWalFillsDisk}, {}, AddStepsOfAlarm},
      {kTakeoverBegun, {kWriterStopped}, Both(unread, Incidents()), AddStepsOfAlarm},
      {kIncident, {kDatabaseSetBack, kDatabaseMadeAnew}, Both(unread, {kRowsLost}), OldDatabase},
      {kIncident, {kDirectoryHidden}, unread, HiddenFiles},
      {kIncident, {kRowsLost}, unread, LostRows},
      {kIncident, {kFilesLost}, unread, LostFiles},
      {kIncident, {kRowsVanished}, late, VanishedRows},
      {kOther, {kWriterRefused}, unread, AddStepsOfAlarm},
      {kOther, {kCopyWaits}, Both(late, {kTablesNotCaptured}), AddStepsOfAlarm},
      {kOther, {kSlotGivenUp}, unread, AddStepsOfAlarm},
      {kUnreadSource, {kCaptureBlocked, kCaptureFails}, unread, UnreadSource},
      // This can last for weeks, so it must hide no new trouble of SPSE's server.
      {kMirrorAway, away, away, MirrorAway<true>},
      {kOther, {kFilesNotRecorded, kTablesNotCaptured, kSchemaNotCaptured}, {}, AddStepsOfAlarm},
      {kOther, {kSourceSilent, kSourceLate, kSourceStale}, late, SilentSource},
      {kOther, {kBeingFilled}, {}, AddStepsOfAlarm},
  };
}

}  // namespace

std::span<const CauseRow> CauseRows() {
  static const std::vector<CauseRow> kRows = MakeCauseRows();
  return kRows;
}

}  // namespace kembar::situation_table
