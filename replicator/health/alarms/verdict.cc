// SPDX-License-Identifier: Apache-2.0
#include "replicator/health/alarms/verdict.h"

#include <algorithm>
#include <functional>
#include <utility>

#include "replicator/schema/items.h"

namespace kembar {
namespace {

// The sentences of the evidence.
constexpr MsgPattern kFedBy = MsgPattern("the log is fed by {}");
constexpr MsgPattern kCapturesNothing =
    MsgPattern("the log captures nothing: only imports and appends feed it");
constexpr MsgPattern kCapturedUntil = MsgPattern("{} is captured up to {}");
constexpr MsgPattern kCapturedLongAgo = MsgPattern("{} is captured only up to {}");
constexpr MsgPattern kHeldUntil = MsgPattern("the records and documents up to {} are in {}");
constexpr MsgPattern kNothingHeld = MsgPattern("no other site is known to hold a complete copy");
constexpr MsgPattern kStandbyWorks = MsgPattern("the warm standby {} works");
constexpr MsgPattern kStandbyBroken = MsgPattern("the warm standby {} does not work as it should");
constexpr MsgPattern kNotifyWorks = MsgPattern("messages from {} reach their receivers");
constexpr MsgPattern kNotifyBroken = MsgPattern("messages from {} do not reach everybody");
constexpr MsgPattern kDrillPassed = MsgPattern("the last restore drill has passed");
constexpr MsgPattern kSampleDrillPassed =
    MsgPattern("the last restore drill has passed, with a sample of the files");
constexpr MsgPattern kDrillNotDue = MsgPattern("no restore drill is overdue");
constexpr MsgPattern kArchiveWritten = MsgPattern("the archive {} holds the log as it was at {}");
constexpr MsgPattern kArchiveBegun = MsgPattern("the first run of the archive {} is not overdue");
constexpr MsgPattern kNoAlarmOpen = MsgPattern("no alarm is open");
constexpr MsgPattern kAlarmsOpen = MsgPattern("an alarm is open");
constexpr MsgPattern kSafeAsOfLastRecord = MsgPattern(
    "all tender data up to {} is stored in {}. That is the last record: this log captures nothing");
constexpr MsgPattern kOnlyRowsAreSafe =
    MsgPattern("the database up to {} is stored in {}, but no uploads");
constexpr MsgPattern kOnlyFilesAreSafe =
    MsgPattern("the uploads up to {} are stored in {}, but no database");
constexpr MsgPattern kUnknownAlarm =
    MsgPattern("a site raises an alarm that this version does not know");

const Alarm* FindAlarmOf(const std::vector<Alarm>& alarms, std::initializer_list<Condition> any) {
  const auto found = std::ranges::find_if(
      alarms, [any](const Alarm& alarm) { return std::ranges::count(any, alarm.condition) > 0; });
  return found == alarms.end() ? nullptr : &*found;
}

// "40 %", or the number of rows or files if nobody knows how many there are.
std::string CopyShareText(const PartProof& capture) {
  if (capture.to_copy == 0) return std::to_string(capture.copied) + " / ?";
  const double share = static_cast<double>(capture.copied) / static_cast<double>(capture.to_copy);
  return std::to_string(static_cast<int>(std::min(share, 0.99) * 100)) + " %";
}

class SafetyJudge {
 public:
  explicit SafetyJudge(const VerdictFacts& facts) : facts_(facts) {}

  LogVerdict Run() {
    verdict_.primary = facts_.primary;
    JudgeSources();
    JudgeSites();
    if (facts_.uncounted) {
      symptoms_.push_back({Condition::kNotCounted});
      AddFailed("packages", 0, symptoms_.back());
    }
    JudgeHelpers();
    for (const ArchiveReport& archive : facts_.archives) JudgeArchive(archive);
    const bool quiet = facts_.alarms.empty() && facts_.other_alarms == Severity::kOk;
    Add("alarms", quiet, 0, quiet ? kNoAlarmOpen : kAlarmsOpen);
    verdict_.safe = std::ranges::all_of(verdict_.evidence, &Evidence::ok);
    // An alarm says better what is wrong than the evidence that is missing because of it.
    if (quiet && reasons_.empty()) reasons_ = symptoms_;
    reasons_.insert(reasons_.end(), facts_.alarms.begin(), facts_.alarms.end());
    verdict_.reasons = WorstFirst(std::move(reasons_));
    // With IsWorse as the order, the minimum is the worse of the two.
    verdict_.severity = std::min(WorstOf(verdict_.reasons), facts_.other_alarms, IsWorse);
    if (!verdict_.safe && verdict_.severity == Severity::kOk)
      verdict_.severity = Severity::kUnknown;
    return std::move(verdict_);
  }

 private:
  void Add(std::string name, bool ok, int64_t time_us, Msg text) {
    verdict_.evidence.push_back({std::move(name), ok, time_us, std::move(text)});
  }
  void AddNamed(std::string name, bool ok, int64_t time_us, const MsgPattern& pattern,
                const std::string& value) {
    Add(std::move(name), ok, time_us, Msg(pattern, {value}));
  }
  void AddFailed(std::string name, int64_t time_us, const Alarm& why) {
    Add(std::move(name), false, time_us, AlarmMsg(why));
  }

  void JudgeSources() {
    const LogProof& proof = facts_.proof;
    if (const Alarm* const ended = FindAlarmOf(facts_.alarms, {Condition::kNothingCaptured}))
      return AddFailed("source", 0, *ended);
    // The log has neither a capture nor a record with data, or this site cannot see them yet.
    if (proof.captures.empty() && proof.last_record_us == 0) {
      if (const Alarm* const unknown = FindAlarmOf(facts_.alarms, {Condition::kIndexBuilding})) {
        return AddFailed("source", 0, *unknown);
      }
      const Alarm none{Condition::kNoSource};
      AddFailed("source", 0, none);
      // A site that cannot read the log, or has not received it yet, does not know that.
      const bool sure =
          !proof.sites.empty() &&
          FindAlarmOf(facts_.alarms, {Condition::kNoPrimary, Condition::kCatchingUp}) == nullptr;
      (sure ? reasons_ : symptoms_).push_back(none);
      return;
    }
    verdict_.captures_nothing = proof.captures.empty();
    if (verdict_.captures_nothing)
      return Add("source", true, proof.last_record_us, kCapturesNothing);
    std::string names;
    for (const PartProof& one : proof.captures) names += (names.empty() ? "" : ", ") + one.name;
    AddNamed("source", true, 0, kFedBy, names);
    for (const PartProof& capture : proof.captures) JudgeCapture(capture);
  }

  void JudgeCapture(const PartProof& capture) {
    const std::string name = "capture/" + capture.name;
    if (capture.name.starts_with(kDatabaseSources)) verdict_.captures_rows = true;
    if (capture.name.starts_with(kDocumentsSources)) verdict_.captures_files = true;
    if (capture.time_us == 0) {
      reasons_.push_back(
          capture.copied + capture.to_copy == 0
              ? Alarm{Condition::kNoRecoveryPoint, {capture.name}}
              : Alarm{Condition::kNotProtectedYet, {capture.name, CopyShareText(capture)}});
      return AddFailed(name, 0, reasons_.back());
    }
    if (!capture.fresh) {
      symptoms_.push_back({Condition::kSourceStale, {capture.name}});
      symptoms_.back().cause = capture.backlog.cause;
    }
    Add(name, capture.fresh, capture.time_us,
        Msg(capture.fresh ? kCapturedUntil : kCapturedLongAgo,
            {capture.name, TimestampMsg(capture.time_us, 0)}));
  }

  // The recovery point is that of all mirrors that keep up. If these are too few, it is that of the
  // mirrors which hold the most.
  void JudgeSites() {
    // SiteProof::until_us is a site's recovery point (0: none). It is `fresh`, or keeps up, if it
    // has lacked no record and no document for long.
    std::vector<SiteProof> mirrors;
    bool primary_whole = true;
    for (const SiteProof& site : facts_.proof.sites) {
      const bool primary = site.name == facts_.primary;
      verdict_.sites.insert(primary ? verdict_.sites.begin() : verdict_.sites.end(), site);
      if (primary) primary_whole = site.fresh;
      if (!primary && site.until_us != 0) mirrors.push_back(site);
    }
    std::ranges::stable_sort(mirrors, std::greater<>(), &SiteProof::until_us);
    const size_t needed = std::max<size_t>(facts_.mirrors_needed, 1);
    const auto keeping_up =
        static_cast<size_t>(std::ranges::count(mirrors, true, &SiteProof::fresh));
    if (keeping_up >= needed) {
      std::erase_if(mirrors, [](const SiteProof& site) { return !site.fresh; });
    } else if (mirrors.size() > needed) {
      mirrors.resize(needed);
    }
    const bool ok = keeping_up >= needed && primary_whole;
    if (!ok) symptoms_.push_back({Condition::kNotHeld});
    if (mirrors.empty()) return Add("sites", false, 0, kNothingHeld);
    verdict_.safe_until_us = mirrors.back().until_us;
    for (const SiteProof& site : verdict_.sites) {
      const bool chosen = std::ranges::count(mirrors, site.name, &SiteProof::name) > 0;
      if (chosen) verdict_.mirrors.push_back(site.name);
    }
    if (!ok) return AddFailed("sites", verdict_.safe_until_us, symptoms_.back());
    Add("sites", true, verdict_.safe_until_us,
        Msg(kHeldUntil, {TimestampMsg(verdict_.safe_until_us, 0), InSites(verdict_.mirrors)}));
  }

  // The standbys, the messages, and the drill.
  void JudgeHelpers() {
    for (const PartProof& standby : facts_.proof.standbys) {
      const bool ok =
          standby.fresh && std::ranges::count(facts_.alarms, standby.name, &Alarm::source) == 0;
      if (!standby.fresh) symptoms_.push_back({Condition::kStandbySilent, {standby.name}});
      AddNamed(standby.name, ok, standby.time_us, ok ? kStandbyWorks : kStandbyBroken,
               standby.name);
    }
    for (const PartProof& notifier : facts_.notifiers) {
      if (!notifier.fresh) symptoms_.push_back({Condition::kNotifySilent});
      AddNamed("notify/" + notifier.name, notifier.fresh, notifier.time_us,
               notifier.fresh ? kNotifyWorks : kNotifyBroken, SiteName(notifier.name));
    }
    const int64_t drill_us = facts_.drills.last.time_us;
    const Alarm* const drill =
        FindAlarmOf(facts_.alarms,
                    {Condition::kDrillFailed, Condition::kDrillImpossible, Condition::kDrillLate});
    if (drill != nullptr) return AddFailed("drill", drill_us, *drill);
    const bool sample = facts_.drills.last.kind == DrillKind::kSample;
    const MsgPattern& passed = sample ? kSampleDrillPassed : kDrillPassed;
    Add("drill", true, drill_us, drill_us == 0 ? kDrillNotDue : passed);
  }

  void JudgeArchive(const ArchiveReport& archive) {
    const std::string name = "archive/" + archive.name;
    if (const Alarm* const alarm = FindArchiveAlarm(facts_.alarms, archive.name)) {
      return AddFailed(name, archive.written_us, *alarm);
    }
    if (archive.written_us == 0) return AddNamed(name, true, 0, kArchiveBegun, archive.name);
    Add(name, true, archive.written_us,
        Msg(kArchiveWritten, {archive.name, TimestampMsg(archive.written_us, 0)}));
  }

  const VerdictFacts& facts_;
  LogVerdict verdict_;
  std::vector<Alarm> reasons_;   // missing evidence that is always told
  std::vector<Alarm> symptoms_;  // missing evidence that is told if nothing else explains it
};

}  // namespace

int64_t LogVerdict::UntilAt(const std::string& site) const {
  const auto found = std::ranges::find(sites, site, &SiteProof::name);
  return found == sites.end() ? 0 : found->until_us;
}

int64_t LogVerdict::SafeUntil() const {
  const Alarm* const lack = FindAlarmOf(
      reasons, {Condition::kNoDocuments, Condition::kNoDatabase, Condition::kNothingCaptured});
  return lack == nullptr ? safe_until_us : 0;
}

LogVerdict JudgeSafety(const VerdictFacts& facts) { return SafetyJudge(facts).Run(); }

std::optional<int64_t> StaleRecoveryPoint(const LogFacts& log, const LogVerdict& verdict) {
  const auto answering = std::ranges::count_if(
      log.peers, [](const PeerStatus& peer) { return peer.member && peer.connected; });
  const bool mirror = log.role == Role::kMirror;
  const bool cut_off = mirror ? log.state == LogState::kNoPrimary
                              : std::cmp_less(answering, log.control.config.MirrorsOfQuorum());
  const bool alone = !mirror && std::ranges::none_of(log.peers, &PeerStatus::member);
  return StaleRecoveryPoint(verdict, cut_off, alone);
}

std::optional<int64_t> StaleRecoveryPoint(const LogVerdict& verdict, bool cut_off, bool alone) {
  const auto is_old = [alone](const Evidence& one) {
    return !one.ok && (one.name.starts_with("capture/") || (one.name == "sites" && !alone));
  };
  const bool old = !verdict.captures_nothing && std::ranges::any_of(verdict.evidence, is_old);
  const bool ended = FindAlarmOf(verdict.reasons, {Condition::kNothingCaptured}) != nullptr;
  if (!cut_off && !old && !ended) return std::nullopt;
  return verdict.safe_until_us;
}

bool IsGap(Condition condition) { return InfoOf(condition).Has(trait::kEvidence); }

PartProof NotifierProof(const std::string& site, int64_t ran_us, const std::vector<Alarm>& alarms) {
  const Alarm* const broken = FindAlarmOf(
      alarms, {Condition::kNotifySilent, Condition::kUndelivered, Condition::kNoNotifier});
  return {.name = site, .time_us = ran_us, .fresh = broken == nullptr};
}

LogVerdict VerdictOf(const NodeFacts& node, const std::string& log,
                     const std::vector<Alarm>& alarms) {
  const LogFacts& known = node.logs.at(log);
  const bool primary = known.role == Role::kPrimary;
  // A mirror knows nothing of the other mirrors.
  VerdictFacts facts{.proof = known.proof,
                     .primary = primary ? node.node : known.primary,
                     .mirrors_needed = primary ? known.control.config.MirrorsOfQuorum() : 1U,
                     .drills = known.drills};
  facts.archives = known.archives;
  facts.uncounted = known.uncounted;
  for (const Alarm& alarm : alarms) {
    if (CountsFor(alarm, log)) facts.alarms.push_back(alarm);
  }
  const PartProof notifier = NotifierProof(node.node, node.notified_us, facts.alarms);
  if (notifier.time_us != 0 || !notifier.fresh) facts.notifiers.push_back(notifier);
  LogVerdict verdict = JudgeSafety(facts);
  for (Alarm& reason : verdict.reasons) {
    if (IsGap(reason.condition)) reason.log = log;
  }
  return verdict;
}

std::string VerdictSentence(const LogVerdict& verdict, int64_t now_us, Language language) {
  if (!verdict.safe) {
    if (verdict.reasons.empty()) return std::string(PatternIn(language, kUnknownAlarm));
    return AlarmText(verdict.reasons.front(), language);
  }
  std::vector<std::string> names;
  for (const SiteProof& site : verdict.sites) {
    if (site.name == verdict.primary || std::ranges::count(verdict.mirrors, site.name) > 0) {
      names.push_back(site.name);
    }
  }
  const std::vector<std::string> values = {TimestampText(verdict.safe_until_us, now_us, language),
                                           TextIn(language, InSites(names))};
  if (verdict.captures_nothing) return Fill(PatternIn(language, kSafeAsOfLastRecord), values);
  if (verdict.captures_rows != verdict.captures_files)
    return Fill(PatternIn(language, verdict.captures_rows ? kOnlyRowsAreSafe : kOnlyFilesAreSafe),
                values);
  return Fill(PatternIn(language, MsgPattern("all tender data up to {} is stored in {}")), values);
}

std::string SafeUntilSentence(const LogVerdict& verdict, int64_t now_us, Language language) {
  if (verdict.SafeUntil() == 0) return {};
  return Fill(PatternIn(language, MsgPattern("Data up to {} is safe in {}.")),
              {TimestampText(verdict.safe_until_us, now_us, language),
               TextIn(language, InSites(verdict.mirrors))});
}

}  // namespace kembar
