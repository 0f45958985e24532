// SPDX-License-Identifier: Apache-2.0
#include "replicator/health/alarms/alarms.h"

#include <algorithm>
#include <format>
#include <span>
#include <utility>

#include "replicator/base/cause.h"
#include "replicator/health/alarms/damage_alarms.h"
#include "replicator/health/alarms/disk_alarms.h"
#include "replicator/health/alarms/peers.h"
#include "replicator/health/alarms/place_alarms.h"
#include "replicator/schema/items.h"
#include "replicator/text/texts.h"

namespace kembar {
namespace {

constexpr int64_t kDayS = 86'400;
// kembar-notify runs every minute, and one run may take more than a minute.
constexpr int64_t kNotifySilentMs = 240'000;
constexpr uint64_t kNearQuotaPercent = 80;
// Many tables of SPSE belong to no package, such as those of its users. Few documents do.
constexpr uint64_t kLooseRowsPercent = 90;
constexpr uint64_t kLooseDocumentsPercent = 10;

std::string Mebibytes(uint64_t bytes) { return std::to_string(bytes >> 20); }

uint64_t PercentOf(uint64_t part, uint64_t all) { return all == 0 ? 0 : part * 100 / all; }

// Whether this site is still fetching a backlog of documents, as a new mirror does. A few new files
// in transit are daily work. Damage and a lack of disk space have their own alarms.
bool IsBeingFilled(const NodeFacts& node, const LogFacts& log) {
  if (node.documents_refused || !log.space.refused.empty()) return false;
  const auto site = std::ranges::find(log.proof.sites, node.node, &SiteProof::name);
  if (site == log.proof.sites.end() || log.damage.here.documents > 0) return false;
  const bool incomplete = log.packages && log.packages->incomplete > 0;
  // A new mirror gets the rows long before the records of their files.
  const bool gets_records = log.role == Role::kMirror && log.state == LogState::kCatchingUp;
  // `until_us` is the site's recovery point, and 0 until it has one. `coming`: a linked site has
  // documents that this one lacks. `fresh`: it has lacked nothing for long.
  if (site->until_us == 0) return log.filling.coming || (gets_records && incomplete);
  return log.filling.coming &&
         (!site->fresh || (incomplete && log.filling.documents > kDocumentsUnderWayMax));
}

// A new or returning mirror reads old reports until it has caught up with its primary once. Later
// records may end them, so it leaves their alarms to the primary, and says that it is catching up.
bool ReadsOldReports(const LogFacts& log) {
  return log.role == Role::kMirror && log.state == LogState::kCatchingUp && log.in_sync_ms_ago < 0;
}

// A log that has ever had a capture needs both a database and uploads that are not retired. A
// person can accept the lack of one. That does not cover a source which is retired afterwards.
std::vector<Alarm> LackingSourceAlarms(const std::vector<SourceSeen>& sources) {
  struct Half {
    std::string live, retired;
  } rows, files;
  for (const SourceSeen& one : sources) {
    const bool is_database = one.source.starts_with(kDatabaseSources);
    if (!is_database && !one.source.starts_with(kDocumentsSources)) continue;
    Half& half = is_database ? rows : files;
    if (one.retired) half.retired += std::format(" {}@{}", one.source, one.index);
    if (!one.retired) half.live = one.source;
  }
  if (rows.live.empty() != files.live.empty()) {
    const std::string live = rows.live + files.live;
    const Half& lacking = rows.live.empty() ? rows : files;
    return {{.condition = rows.live.empty() ? Condition::kNoDatabase : Condition::kNoDocuments,
             .values = {live},
             .subjects = {MarkedSubject("", live + lacking.retired)}}};
  }
  if (!rows.live.empty() || (rows.retired.empty() && files.retired.empty())) return {};
  return {{Condition::kNothingCaptured}};
}

class AlarmJudge {
 public:
  explicit AlarmJudge(const NodeFacts& facts) : facts_(facts) {}

  // Returns the alarms and the notes.
  std::vector<Alarm> Run() {
    JudgeNode();
    for (const auto& [name, log] : facts_.logs) {
      log_ = name;
      accepted_ = log.accepted.get();
      JudgeLog(log);
      JudgeMembers(log);
      if (log.indexed_to) {
        JudgeWithoutIndex(log);
        continue;
      }
      JudgeContents(log);
      RaiseAll(DiskSpaceNotes(facts_));
      if (!facts_.no_notifier) continue;
      // A new server of the same name does not inherit the acceptance.
      RaiseAll({{.condition = Condition::kNoNotifier,
                 .values = {facts_.node},
                 .subjects = {MarkedSubject("", facts_.node_uuid)}}});
    }
    return WorstFirst(std::move(alarms_));
  }

 private:
  Alarm& Raise(Condition condition, std::vector<std::string> values = {}) {
    return alarms_.emplace_back(Alarm{condition, std::move(values), log_});
  }
  // Of these, what a person has accepted becomes a note.
  void RaiseAll(const std::vector<Alarm>& alarms) {
    for (const Alarm& alarm : alarms) RaiseUnlessAccepted(alarm);
  }
  // An alarm may have a subject for each file of an office, so it is moved.
  void RaiseUnlessAccepted(Alarm alarm) {
    alarm.log = log_;
    if (accepted_ == nullptr || accepted_->empty()) return alarms_.push_back(std::move(alarm));
    for (Alarm& part : accepted_->Split(alarm)) alarms_.push_back(std::move(part));
  }
  // For a gap whose sentence counts its subjects. Null: there is none.
  void RaiseForSubjects(Condition condition, const std::vector<std::string>* subjects) {
    if (subjects == nullptr) return;
    Alarm alarm{condition, {std::to_string(subjects->size())}};
    alarm.subjects = *subjects;
    RaiseUnlessAccepted(std::move(alarm));
  }
  // Raises an alarm that lasts until a person at this site acknowledges it for this occasion.
  void RaiseUntilAcknowledged(const LogFacts& log, Condition condition, const std::string& value,
                              const std::string& occasion, Cause cause = {}) {
    const std::string key = std::string(InfoOf(condition).id) + "/" + occasion;
    if (log.acknowledged.contains(key)) return;
    RaiseAll({{.condition = condition, .values = {value}, .key = key, .cause = cause}});
  }
  // For Alarm::since_us. A negative `ms_ago` is not known.
  int64_t Since(int64_t ms_ago) const { return ms_ago < 0 ? 0 : facts_.wall_us - ms_ago * 1'000; }

  void JudgeNode() {
    if (!facts_.store_error.empty()) Raise(Condition::kStoreClosed, {facts_.store_error});
    if (!facts_.unreadable.empty()) Raise(Condition::kStatusUnreadable, {facts_.unreadable});
    RaiseAll(DiskSpaceAlarms(facts_));
    if (const auto& bucket = facts_.bucket; bucket && bucket->local_full) {
      Raise(Condition::kDocumentsWait, {Mebibytes(bucket->local_limit_bytes), bucket->fault});
    } else if (bucket && !bucket->fault.empty()) {
      Raise(Condition::kBucketAway, {bucket->fault});
    } else if (bucket && !bucket->not_erased.empty()) {
      Raise(Condition::kNotErased, {bucket->not_erased});
    }
    RaiseAll(CertificateAlarms(facts_.certificate_s));
    RaiseAll(RenewalAlarmsOfNode(facts_));
    RaiseAll(DiskHealthAlarms(facts_));
    if (!facts_.access_unreadable.empty()) {
      Raise(Condition::kAccessUnreadable, {facts_.access_unreadable});
    }
    if (!facts_.access_mistake.empty()) Raise(Condition::kAccessMistaken, {facts_.access_mistake});
    if (!facts_.revocation_mistake.empty()) {
      Raise(Condition::kRevocationUnreadable, {facts_.revocation_mistake});
    }
    if (!facts_.config_mistake.empty()) Raise(Condition::kConfigMistaken, {facts_.config_mistake});
    if (facts_.stopping) Raise(Condition::kStopping);
    if (facts_.no_connections) {
      Raise(Condition::kNoConnections).cause =
          facts_.no_descriptors ? Cause::kTooManyFiles : Cause::kNone;
    }
    if (facts_.no_threads) Raise(Condition::kNoThreads);
    if (!facts_.page_fault.empty()) Raise(Condition::kPageFault, {facts_.page_fault});
    for (const auto& [hook, why] : facts_.failed_hooks) Raise(Condition::kHookFailed, {hook, why});
    if (!facts_.undelivered.empty()) Raise(Condition::kUndelivered, {facts_.undelivered});
    if (facts_.notify_silent_ms > kNotifySilentMs) {
      Raise(Condition::kNotifySilent).since_us = facts_.notified_us;
    }
    for (const auto& [name, log] : facts_.logs) {
      if (!log.undelivered.empty())
        Raise(Condition::kUndelivered, {log.undelivered}).only_logs = {name};
    }
    RaiseAll(PeerAlarms(facts_));
  }

  void JudgeLog(const LogFacts& status) {
    if (!status.hard.alarm.empty()) Raise(Condition::kLogStopped, {status.hard.alarm});
    // `hard.alarm` is the stored reason for a stop. A lack of space is raised by JudgeQuota.
    if (!status.trouble.empty() && status.trouble != status.hard.alarm &&
        status.trouble_cause != Cause::kNoSpace) {
      Raise(Condition::kLogStopped, {status.trouble});
    }
    switch (status.state) {
      case LogState::kProtected: break;
      case LogState::kCatchingUp: Raise(Condition::kCatchingUp); break;
      case LogState::kStalled: Raise(Condition::kStalled); break;
      case LogState::kSolo: Raise(Condition::kSolo); break;
      case LogState::kNoPrimary:
        Raise(Condition::kNoPrimary).since_us = Since(status.primary_contact_ms_ago);
        alarms_.back().command = LostSiteCommand(
            status.primary, facts_.node, !status.sources.empty() || !status.followed, status.hub);
        break;
    }
    for (const PeerStatus& peer : status.peers) {
      if (peer.trouble.empty()) continue;
      Raise(Condition::kPeerTrouble, {peer.name, peer.trouble}).cause = peer.trouble_cause;
    }
    if (status.paused) Raise(Condition::kPaused);
  }

  // A mirror that has not received a control record yet knows no members.
  void JudgeMembers(const LogFacts& log) {
    const Config& config = log.control.config;
    if (config.members.size() == 1) Raise(Condition::kOneCopy);
    for (const Member& member : config.left_out) Raise(Condition::kLeftOut, {member.name});
    if (log.indexed_to) return;
    for (const EpochEntry& entry : log.history.LatestLosses()) {
      const std::string key = LossKey(entry.epoch);
      if (log.losses_by_one_person.contains(entry.epoch)) {
        Raise(Condition::kLossByOnePerson, {EpochText(entry.epoch)}).key = key;
      } else if (!log.acknowledged.contains(key)) {
        Raise(Condition::kLossAccepted, {EpochText(entry.epoch)}).key = key;
      }
    }
  }

  // Only the index knows what people have acknowledged, and no such alarm may come back.
  void JudgeWithoutIndex(const LogFacts& log) {
    Raise(Condition::kIndexBuilding,
          {facts_.node, std::to_string(*log.indexed_to),
           std::to_string(std::max(*log.indexed_to, log.durable_index))});
    std::vector<Alarm> damage = DamageAlarms(facts_, log);
    // An alarm with a key is one that a person can acknowledge.
    std::erase_if(damage, [](const Alarm& alarm) { return !alarm.key.empty(); });
    RaiseAll(damage);
    JudgeQuota(log.space);
  }

  void JudgeContents(const LogFacts& log) {
    if (!ReadsOldReports(log)) RaiseAll(log.incidents);
    RaiseAll(log.erasures);
    RaiseAll(log.signing.alarms);
    // The occasion holds both counts, so that more data raises an acknowledged alarm again.
    if (log.quarantines > 0 || log.late > 0) {
      // Each data directory counts its quarantine sets from the beginning.
      std::string occasion = facts_.node_uuid + "/" + std::to_string(log.quarantines);
      if (log.late > 0) occasion += "-" + std::to_string(log.late);
      const bool only_clones = log.quarantines == 0 && log.late == log.late_in_clones;
      RaiseUntilAcknowledged(log, Condition::kQuarantine,
                             std::to_string(std::max<uint64_t>(log.quarantines, 1)), occasion,
                             only_clones ? Cause::kClone : Cause::kNone);
    }
    if (const std::optional<LostEnd>& end = log.lost_end) {
      RaiseUntilAcknowledged(log, end->settled ? Condition::kEndWasLost : Condition::kEndLost,
                             std::to_string(end->last_index), std::to_string(end->found_us));
    }
    if (log.packs_read_percent) {
      Raise(Condition::kPacksUnread, {facts_.node, std::to_string(*log.packs_read_percent)});
    } else {
      JudgeIncomplete(log);
    }
    if (log.packages) {
      RaiseForSubjects(Condition::kFilesUnassigned, log.packages->unassigned.get());
      RaiseForSubjects(Condition::kFilesMissing, log.packages->loose_lacks.get());
    }
    if (!log.began_empty.empty()) {
      RaiseUntilAcknowledged(log, Condition::kBeganEmpty, log.began_empty, facts_.node_uuid);
    }
    RaiseAll(DamageAlarms(facts_, log));
    JudgeQuota(log.space);
    if (!log.followed || ReadsOldReports(log)) return;
    if (log.packages) JudgeCoverage(*log.packages);
    RaiseAll(LackingSourceAlarms(log.sources));
    const bool holds_packages = log.packages && log.packages->all() > 0;
    RaiseAll(DrillAlarms(log.drills, holds_packages, facts_.wall_us));
    for (const ArchiveReport& one : log.archives) RaiseAll(ArchiveAlarms(one, facts_.wall_us));
    RaiseAll(log.refused_writers);
    if (log.fill_left) JudgeFill(*log.fill_left);
    for (const SourceSeen& source : log.sources) {
      if (!source.retired) JudgeSource(log, source);
    }
    RaiseAll(PlaceAlarms(log.proof.captures));
    JudgeReports(log);
  }

  // A site that is being filled cannot tell which gaps will stay, so nobody can accept them there:
  // its subjects get the suffix kLackedHere, which GapsOf and AcceptedGaps::Split never accept.
  void JudgeIncomplete(const LogFacts& log) {
    const bool is_filled = IsBeingFilled(facts_, log);
    if (is_filled) Raise(Condition::kBeingFilled, {facts_.node});
    if (!log.packages || log.packages->incomplete == 0) return;
    Alarm alarm{Condition::kPackagesIncomplete, {std::to_string(log.packages->incomplete)}};
    if (log.packages->lacks) alarm.subjects = *log.packages->lacks;
    const size_t first = alarms_.size();
    RaiseUnlessAccepted(std::move(alarm));
    for (Alarm& part : std::span(alarms_).subspan(first)) {
      if (!is_filled || IsNote(part)) continue;
      part.subjects = SubjectNames(part.subjects);
      for (std::string& subject : part.subjects) subject = MarkedSubject(subject, kLackedHere);
    }
  }

  void JudgeFill(const FillProgress& left) {
    const Msg time = left.seconds == 0 ? Msg("not known") : DurationMsg(left.seconds * 1'000);
    if (left.files > 0)
      Raise(Condition::kOldFilesComing, {std::to_string(left.files), time.English()});
    if (left.lacks_space) Raise(Condition::kOldFilesLackSpace);
  }

  void JudgeQuota(const LogSpace& space) {
    if (!space.refused.empty())
      Raise(Condition::kNoSpace, {facts_.node, space.refused}).cause = CauseOfFullDisk(facts_);
    if (space.quota_bytes != 0 && space.bytes > space.quota_bytes) {
      Raise(Condition::kQuotaFull, {Mebibytes(space.quota_bytes)});
      return;
    }
    const uint64_t percent = space.bytes / std::max<uint64_t>(space.quota_bytes / 100, 1);
    if (space.quota_bytes == 0 || percent < kNearQuotaPercent || !space.refused.empty()) return;
    Raise(Condition::kQuotaNear, {std::to_string(percent), Mebibytes(space.quota_bytes)});
  }

  // With a missing or wrong mapping, all data is at both sites, but no package tells of it.
  void JudgeCoverage(const PackageCounts& counts) {
    if (counts.all() == 0) {
      if (counts.loose_rows + counts.loose_documents > 0) Raise(Condition::kNoPackages);
      return;
    }
    const uint64_t rows = PercentOf(counts.loose_rows, counts.rows);
    if (rows >= kLooseRowsPercent) Raise(Condition::kLooseRows, {std::to_string(rows)});
    const uint64_t files = PercentOf(counts.loose_documents, counts.documents);
    if (files >= kLooseDocumentsPercent) Raise(Condition::kLooseDocuments, {std::to_string(files)});
  }

  void JudgeSource(const LogFacts& log, const SourceSeen& source) {
    // The log keeps an agent's last alarms, even when its files have stopped arriving. So a backlog
    // stays the cause, with the advice to wait, only while the capture's report still proves one.
    const auto capture = std::ranges::find(log.proof.captures, source.source, &PartProof::name);
    std::vector<Alarm> reported = source.alarms;
    for (Alarm& alarm : reported) {
      if (!IsBacklog(alarm.cause)) continue;
      alarm.cause = capture == log.proof.captures.end() ? Cause::kNone : capture->backlog.cause;
    }
    RaiseAll(reported);
    RaiseAll(source.notes);
    const int64_t limit_ms = facts_.source_silence_ms;
    if (limit_ms == 0 || source.silent_ms < limit_ms / 3) return;
    const Condition condition =
        source.silent_ms >= limit_ms ? Condition::kSourceSilent : Condition::kSourceLate;
    Raise(condition, {source.source}).since_us = Since(source.silent_ms);
  }

  // While the log takes no records, nobody can report. Its own alarm says so.
  void JudgeReports(const LogFacts& log) {
    for (const PartProof& standby : log.proof.standbys) RaiseAll(standby.alarms);
    if (log.state != LogState::kProtected && log.state != LogState::kSolo) return;
    for (const PartProof& standby : log.proof.standbys) {
      if (!standby.fresh)
        Raise(Condition::kStandbySilent, {standby.name}).since_us = standby.time_us;
    }
    for (const PartProof& capture : log.proof.captures) {
      if (!capture.waits_for.empty()) {
        Raise(Condition::kRecoveryPointWaits, {capture.waits_for, capture.name});
      }
      const auto seen = std::ranges::find(log.sources, capture.name, &SourceSeen::source);
      if (capture.fresh || capture.time_us == 0 || seen == log.sources.end()) continue;
      if (seen->silent_ms >= facts_.source_silence_ms / 3) continue;  // JudgeSource has told it
      // Such a capture doubts the other source (cross_check.h), which PlaceAlarms has raised.
      if (capture.doubt.level == SourceDoubt::Level::kAlarm) continue;  // it works, and holds back
      Raise(Condition::kSourceStale, {capture.name}).since_us = capture.time_us;
      alarms_.back().cause = capture.backlog.cause;
    }
  }

  const NodeFacts& facts_;
  std::string log_;                         // the log that is judged; empty: the node itself
  const AcceptedGaps* accepted_ = nullptr;  // in that log
  std::vector<Alarm> alarms_;
};

}  // namespace

std::string LossKey(uint64_t epoch) { return "loss-accepted/" + std::to_string(epoch); }

std::vector<Alarm> CertificateAlarms(int64_t seconds_left) {
  if (seconds_left >= kRenewSoonDays * kDayS) return {};
  return {{seconds_left < kRenewNowDays * kDayS ? Condition::kCertificateExpires
                                                : Condition::kCertificateExpiresSoon,
           {std::to_string(seconds_left / kDayS)}}};
}

std::vector<Alarm> NodeAlarms(const NodeFacts& facts) {
  std::vector<Alarm> alarms = AlarmJudge(facts).Run();
  std::erase_if(alarms, IsNote);
  return alarms;
}

std::vector<Alarm> NodeNotes(const NodeFacts& facts) {
  std::vector<Alarm> notes = AlarmJudge(facts).Run();
  std::erase_if(notes, [](const Alarm& alarm) { return !IsNote(alarm); });
  return notes;
}

}  // namespace kembar
