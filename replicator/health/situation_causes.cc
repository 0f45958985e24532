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
constexpr std::string_view kTakeover = "kembarctl takeover --to {heir} --without {site}{log}";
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
  constexpr Words kTakeOver = Words("have it unplugged, and take over");
  if (!HasIncident(seen->facts))
    return Add(*seen, {{kIsLost, kTakeOver, kHeir, kTakeover, kServerLost}}, steps);
  Add(*seen,
      {{Words("the server is lost or broken into, and the incident has spoiled its data"),
        Words("have it unplugged, and take over without all later work"), kHeir,
        "kembarctl takeover --to {heir} --without {site} --as-of last-good{log}", kServerLost},
       {Words("the server is lost, and the incident was harmless"), kTakeOver, kHeir,
        "kembarctl takeover --to {heir} --without {site} --as-of newest{log}"}},
      steps);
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
  if (!seen->facts.captures) return;
  // The log does not tell of a move by hand.
  Add(*seen,
      {{Words("SPSE has run on that lost server"), Words("take over"), kHeir, kTakeover,
        kServerLost}},
      steps);
}

// SPSE has left that site. If it started there again, it would take bids that nobody records.
void AddWayHome(const Case& seen, Steps* steps) {
  Add(seen,
      {{kAlways, Words("bring a server back in {}, but do not start SPSE there"), kAny, "",
        kServerBack},
       {Words("it is the old server, and nobody has broken into it"),
        Words("switch it on, and stop SPSE there if it starts by itself")},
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
        kInvite, kMirrorLost},
       {Words("it is a lost hub"), Words("its staff tell you what to type")}},
      steps);
}

// The refusal of a third site does not explain a silent primary.
void RefusedSite(Case* seen, Steps* steps) {
  const Site* const primary = seen->Find(seen->facts.primary);
  const std::vector<std::string>& values = seen->cause.alarm.values;
  const auto names_it = [&](const std::string& value) {
    return (" " + value + " ").find(" " + primary->name + " ") != value.npos;
  };
  if (primary == nullptr || primary->answers || std::ranges::any_of(values, names_it))
    AddStepsOfAlarm(seen, steps);
}

constexpr Words kChooseSite = Words("find out where SPSE works now, and stop it at the other site"),
                kGoesOn = Words("it goes on in {}");

void TwoPrimaries(Case* seen, Steps* steps) {
  Add(*seen, {{kAlways, kChooseSite, kAny, "", kLineDown}}, steps);
  for (const std::string& site : {seen->facts.primary, seen->cause.alarm.values.front()}) {
    seen->site = seen->heir = site;
    Add(*seen,
        {{kGoesOn, Words("make that the only primary site"), kSite,
          "kembarctl failover --to {site}{log}"}},
        steps);
  }
}

// All sites answer. The primary site has every record, so it can always be chosen again.
void UnfinishedChange(Case* seen, Steps* steps) {
  seen->site = seen->facts.primary;
  Add(*seen,
      {{kAlways, InfoOf(kFailoverUnfinished).advice},
       {Words("that does not end it"), Words("let {} stay the primary site"), kSite,
        "kembarctl failover --to {site}{log}"}},
      steps);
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

// ---- SPSE may work somewhere else than Kembar records ------------------------------------------

constexpr std::string_view kSpseIsHere = "kembarctl protect --spse-is-here";
constexpr std::string_view kLeave = "kembarctl source leave";
constexpr Words kRebuild = Words("stop SPSE, and rebuild its server");
constexpr Words kGoesOnIntact = Words("it goes on in {}, and nobody has broken in there");
constexpr Words kHasLeft = Words("that server is a copy, or SPSE has left it");
constexpr Words kRecordThere = Words("stop any other SPSE, and tell Kembar on that server");
constexpr StepRow kFindDatabase = {kAlways, Words("check which database SPSE uses now"), kAny, "",
                                   kSpseMoved};
constexpr StepRow kDatabaseMoved = {Words("SPSE uses another database, such as a promoted standby"),
                                    Words("give Kembar its connection string"), kSpse,
                                    "kembarctl protect --spse-is-here --dsn DSN"};
constexpr StepRow kFindFolder = {kAlways, Words("check which folder SPSE uses for uploads now"),
                                 kAny, "", kSpseMoved};
constexpr StepRow kFindServer = {
    kAlways, Words("find out where SPSE works now, and which server the bidders reach")};

void DoubtedSource(Case* seen, Steps* steps) {
  const bool is_folder = seen->Source().starts_with(kDocumentsSources);
  Add(*seen,
      {is_folder ? kFindFolder : kFindDatabase,
       is_folder ? kFolderMoved : kDatabaseMoved,
       {Words("SPSE's configuration still names the recorded place"), Words("confirm that"), kSpse,
        kSpseIsHere}},
      steps);
}

// An incident may be a break-in, and a takeover was then the way out of it.
void AddUnlessIncident(const Case& seen, const StepRow& row, Steps* steps) {
  if (!HasIncident(seen.facts) && !seen.facts.office.after_incident) Add(seen, {row}, steps);
}

void RefusedAgent(Case* seen, Steps* steps) {
  Add(*seen, {kFindServer, {kHasLeft, Words("switch its agent off there"), kAny, kLeave}}, steps);
  AddUnlessIncident(*seen,
                    {Words("SPSE goes on there, such as with a promoted standby or a new folder, "
                           "and nobody has broken in"),
                     kRecordThere, kAny, kSpseIsHere},
                    steps);
  Add(*seen,
      {{Words("that is SPSE's server, and an old state was put back"), kRebuild, kSpse,
        "kembarctl takeover --to {spse}{log}", kDataLost}},
      steps);
}

// The alarm names only a host. Empty: its site is not known, or SPSE has stayed at that site.
std::string SiteOfOldAgent(const Case& seen) {
  const std::string& host = seen.cause.alarm.values.front();
  const Site* const site = seen.Find(seen.Find(host) != nullptr ? host : seen.facts.office.home);
  return site == nullptr || site->name == seen.Application() ? "" : site->name;
}

// The old server may still take bids. `source leave` lists them, so it comes before the committees.
void ReplacedAgent(Case* seen, Steps* steps) {
  const std::string old = SiteOfOldAgent(*seen);
  Add(*seen, {{kAlways, kFindServer.text, kAny, "", kTakeBack}}, steps);
  if (old.empty()) {
    Add(*seen,
        {{kHasLeft,
          Words("see that SPSE is stopped on that old server, and switch its agent off there"),
          kAny, kLeave}},
        steps);
    AddUnlessIncident(
        *seen,
        {Words("SPSE goes on there, and nobody has broken in"), kRecordThere, kAny, kSpseIsHere},
        steps);
  } else {
    seen->site = old;
    seen->heir = seen->Application();
    Add(*seen, {{kGoesOn, Words("stop SPSE in {}, and switch off its agent"), kSite, kLeave}},
        steps);
    std::swap(seen->site, seen->heir);
    AddUnlessIncident(
        *seen,
        {kGoesOnIntact, Words("stop SPSE in {}, and take the takeover back"), kHeir, kSpseIsHere},
        steps);
  }
  Add(*seen,
      {{kAlways, Words("tell the committees only after that, because the list of late bids is "
                       "unfinished until then")}},
      steps);
}

// A primary site with an old disk looks the same, but there the stopped site has the right log.
void SplitBrain(Case* seen, Steps* steps) {
  const auto stopped = std::ranges::find(seen->facts.sites, true, &Site::diverged);
  const Site* const primary = seen->Find(seen->facts.primary);
  if (!seen->facts.captures || stopped == seen->facts.sites.end() || primary == nullptr ||
      primary == &*stopped || !primary->answers)
    return;
  constexpr Words kIsRight =
      Words("it goes on in {}, and nobody has broken in or put back an old disk there");
  seen->site = stopped->name;
  seen->heir = primary->name;
  Add(*seen,
      {{kAlways, kChooseSite, kAny, "", kContradiction},
       {kIsRight, Words("move the other records to quarantine"), kSite,
        "kembarctl repair --node {site} --reason TEXT{log}"}},
      steps);
  seen->heir = stopped->name;
  // Only a takeover that the primary's log knows can be taken back.
  const std::string& application = seen->Application();
  const bool is_taken_over = application != seen->facts.office.home && application != stopped->name;
  constexpr StepRow kTakeItBack = {kIsRight, Words("take the takeover back"), kHeir, kSpseIsHere};
  constexpr StepRow kKeepItsLog = {
      kIsRight, Words("keep its log. The command says what a second person must approve"), kHeir,
      "kembarctl failover --to {heir}{log}"};
  if (!stopped->hub) AddUnlessIncident(*seen, is_taken_over ? kTakeItBack : kKeepItsLog, steps);
  Add(*seen,
      {{Words("an old disk was put back, or somebody has broken in"),
        Words("delete nothing, and compare the two logs")}},
      steps);
}

// ---- SPSE's server has lost data ---------------------------------------------------------------

constexpr std::string_view kRebuildLastGood =
    "kembarctl takeover --to {spse} --as-of last-good{log}";
constexpr std::string_view kCloseIncident = "kembarctl incident close {value} --reason TEXT{log}";
constexpr StepRow kIntended = {Words("it was intended"), Words("close the incident"), kSpse,
                               kCloseIncident, kMuchLost};
constexpr StepRow kBrokenInto = {
    Words("somebody has broken in"),
    Words("take SPSE's server off the network. Then read the status at the other site"), kSpse};
constexpr StepRow kMountDisk = {Words("the disk of the uploads is not mounted"),
                                Words("stop SPSE, mount it, and start SPSE again"), kSpse, "",
                                kMuchLost};
constexpr StepRow kRestoreNewest = {Words("SPSE misses uploads on the right disk"),
                                    Words("bring them back"), kSpse,
                                    "kembarctl restore documents --to {place} --as-of newest{log}"};
constexpr StepRow kOtherFault = {Words("none of this is so"),
                                 Words("do what the message says, or find the fault"), kSpse,
                                 "kembarctl doctor", kAgentAlarm};

void OldDatabase(Case* seen, Steps* steps) {
  Add(*seen,
      {{Words("SPSE needs the lost rows"), kRebuild, kSpse, kRebuildLastGood, kDataLost},
       {Words("the Head of LPSE gives them up"), Words("keep this database"), kSpse,
        kCloseIncident}},
      steps);
}

void HiddenFiles(Case* seen, Steps* steps) {
  Add(*seen, {kMountDisk, kFolderMoved, kRestoreNewest, kIntended}, steps);
}

void LostFiles(Case* seen, Steps* steps) {
  Add(*seen,
      {kBrokenInto,
       kMountDisk,
       kFolderMoved,
       {Words("files were deleted by mistake"), Words("bring them back"), kSpse,
        "kembarctl restore documents --to {place} --as-of last-good{log}"},
       {Words("files were overwritten by mistake"),
        Words("set all files back to the last good moment, while SPSE is stopped"), kSpse,
        "kembarctl restore documents --to {place} --overwrite --as-of last-good{log}"},
       kIntended},
      steps);
}

void LostRows(Case* seen, Steps* steps) {
  Add(*seen, {kBrokenInto}, steps);
  if (!seen->cause.alarm.tables.empty()) {
    Add(*seen,
        {{Words("rows were deleted by mistake"),
          Words("bring the rows back, while SPSE is stopped"), kSpse,
          "kembarctl restore postgres --dsn {place}{tables} --as-of last-good{log}"}},
        steps);
  }
  Add(*seen,
      {{Words("a mistake has hit any other table"), Words("find the change, and undo it"), kSpse,
        "kembarctl change list{log}"},
       {Words("tables were dropped"), kRebuild, kSpse, kRebuildLastGood},
       kIntended},
      steps);
}

void VanishedRows(Case* seen, Steps* steps) {
  Add(*seen, {{kAlways, Words("bring the rows back, while SPSE is stopped"), kSpse, "{log}"}},
      steps);
  steps->back().command.insert(0, VanishedRowsCommand(seen->cause.alarm));
}

// The agent cannot tell a stopped database from a lost one, nor from one that SPSE has left.
void UnreadSource(Case* seen, Steps* steps) {
  if (seen->Source().starts_with(kDocumentsSources))
    return Add(*seen, {kFindFolder, kFolderMoved, kMountDisk, kRestoreNewest, kOtherFault}, steps);
  if (!seen->Source().starts_with(kDatabaseSources)) return;
  Add(*seen,
      {{kAlways, kFindDatabase.text, kAny, "", kDataLost},
       kDatabaseMoved,
       {Words("SPSE uses this one, and PostgreSQL is only stopped"), Words("start it"), kSpse},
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
      {{Words("SPSE still works on its server"), Words("find the fault"), kSpse,
        "kembarctl doctor"},
       {Words("this source has ended for good"), Words("retire it"), kSpse,
        "kembarctl source retire {source}{log}"},
       {Words("SPSE's server is new"), Words("fill it from the log"), kSpse,
        "kembarctl takeover --to {spse}{log}", kDataLost}},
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
  const std::vector<Condition> after_takeover = {kPrimaryChanged, kQuarantine};
  const std::vector<Condition> split =
      Both(Both(away, after_takeover), {kLogStopped, kPeerTrouble, kTwoHistories, kNotCosigned});
  const std::vector<Condition> full = {kDiskFull, kDocumentsRefused, kNoRoom, kQuotaFull};
  return {
      {kStandstill, {kCommitsWait, kCommitsWaitForOther, kStatementsWait}, {}, AddStepsOfAlarm},
      {kTwoPrimaries, {kSecondPrimary}, Both(away, {kFailoverUnfinished}), TwoPrimaries},
      // Such a site runs, so the steps for a lost one would be wrong.
      {kVersions, {kVersionsDiffer}, away, RefusedSite},
      {kRefusedSite, {kCertificateRefused, kLinkRefused}, away, RefusedSite},
      {kPrimaryAway, away, Both(away, Incidents()), PrimaryAway},
      {kMirrorAway, away, away, MirrorAway<false>},
      {kOther, {kLogStopped}, split, SplitBrain},
      {kOther, {kDiskNotMounted, kLogStopped, kTwoHistories}, {kStalled}, AddStepsOfAlarm},
      {kFullSite, full, Both(late, {kCaptureFails, kStalled, kBehind, kFarBehind}), FullSite},
      {kOther, {kStoreClosed, kWalFillsDisk}, {}, AddStepsOfAlarm},
      {kOther, {kFailoverUnfinished}, {kNoPrimary, kStalled, kPeerTrouble}, UnfinishedChange},
      {kTakeoverBegun, {kWriterStopped}, Both(unread, Incidents()), AddStepsOfAlarm},
      {kIncident, {kDatabaseSetBack, kDatabaseMadeAnew}, Both(unread, {kRowsLost}), OldDatabase},
      {kIncident, {kDirectoryHidden}, unread, HiddenFiles},
      {kIncident, {kRowsLost}, unread, LostRows},
      {kIncident, {kFilesLost}, unread, LostFiles},
      {kIncident, {kRowsVanished}, late, VanishedRows},
      {kOther, {kWriterRefused}, after_takeover, RefusedAgent},
      {kOther, {kWriterReplaced}, after_takeover, ReplacedAgent},
      {kUnreadSource, {kSourceInDoubt}, Both(late, {kPackagesIncomplete}), DoubtedSource},
      {kOther, {kCopyWaits}, Both(late, {kTablesNotCaptured}), AddStepsOfAlarm},
      {kOther, {kSlotGivenUp}, unread, AddStepsOfAlarm},
      {kUnreadSource, {kCaptureBlocked, kCaptureFails}, unread, UnreadSource},
      {kMirrorAway, away, away, MirrorAway<true>},
      {kOther, {kFilesNotRecorded, kTablesNotCaptured, kSchemaNotCaptured}, {}, AddStepsOfAlarm},
      {kUnreadSource, {kSourceSilent, kSourceLate, kSourceStale}, late, SilentSource},
      {kOther, {kBeingFilled}, {}, AddStepsOfAlarm},
  };
}

}  // namespace

std::span<const CauseRow> CauseRows() {
  static const std::vector<CauseRow> kRows = MakeCauseRows();
  return kRows;
}

}  // namespace kembar::situation_table
