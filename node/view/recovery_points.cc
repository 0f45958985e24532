// SPDX-License-Identifier: Apache-2.0
#include "node/view/recovery_points.h"

#include <algorithm>
#include <functional>
#include <map>
#include <optional>
#include <ranges>
#include <set>
#include <utility>
#include <vector>

#include "node/view/newest_report.h"
#include "replicator/health/alarms/site_contacts.h"
#include "replicator/log/items.h"
#include "replicator/log/record_time.h"
#include "replicator/schema/items.h"
#include "replicator/schema/writer.h"

namespace kembar {
namespace {

constexpr int64_t kRecoverySecondUs = 1'000'000;
// A capture reports every 30 s. Its recovery point is too old after this time, or after a twentieth
// of node.source_silence_s.
constexpr int64_t kRecoveryPointStaleMs = 90'000;
constexpr int64_t kSiteStaleUs =
    120 * kRecoverySecondUs;  // for this long, a site may lack a record
constexpr int64_t kRecoveryClockErrorMs = 2'000;
constexpr int64_t kRecoveryStartMs = 60'000;  // a node may need this long to read what it holds
constexpr uint64_t kRecoveryRecordsReadMax = 4'096;  // by any one search
constexpr uint64_t kUncheckedRecordsMax = 64;
constexpr size_t kReadingsKept = 32;

// Returns nothing for a record that is damaged, or was just cut off. Such a record proves nothing,
// and the alarm about it is not raised here.
Result<std::optional<Record>> ReadIfWhole(const Store& store, const std::string& log,
                                          uint64_t index) {
  Result<Record> record = ReadRecord(store, log, index);
  if (record.ok()) return std::optional<Record>(*std::move(record));
  const Code code = record.status().code();
  if (code == Code::kCorrupt || code == Code::kNotFound) return std::optional<Record>();
  return record.status();
}

// The index of the item's newest version up to `as_of`; 0: it has none.
Result<uint64_t> NewestVersionOf(const Store& store, const std::string& log,
                                 const std::string& item, uint64_t as_of) {
  if (as_of == 0) return uint64_t{0};
  return store.NewestIndexOf(log, kNoPackage, item, as_of);
}

// ---- Reading the log ---------------------------------------------------------------------------

// `index` is a record of the source. If the agent's clock is ahead of the primary's, the primary's
// counts, and both times of the report are moved back by the difference.
Result<CaptureReport> ReadCaptureReport(const Store& store, const std::string& log,
                                        const std::string& source, uint64_t index) {
  if (index == 0) return CaptureReport{};
  ASSIGN_OR_RETURN(const std::optional<Record> read, ReadIfWhole(store, log, index));
  if (!read) return CaptureReport{};
  const Record& record = *read;
  std::optional<CaptureReport> report = DecodeReportOf(source, record.item, record.payload);
  if (!report) return CaptureReport{};  // an agent of 0.1.0 names no recovery point
  const int64_t by_primary_us = RecordTime(record) - report->behind_ms * 1'000;
  report->departed_us -=
      std::clamp<int64_t>(report->until_us - by_primary_us, 0, report->departed_us);
  report->until_us = std::max<int64_t>(std::min(report->until_us, by_primary_us), 0);
  return *report;
}

// Gives the newest report of a capture up to a record.
using ReportAt = std::function<Result<CaptureReport>(const std::string& source, uint64_t as_of)>;

// A "departure" is a content that may have left a directory unrecorded, up to `departed_us`. It is
// safe only once the other captures have come that far (`others_us`). Finds the newest report for
// which that holds. It is mostly one of the last, so the steps back double before they halve.
Result<int64_t> RecoveryPointWithin(const ReportAt& read, const std::string& source, uint64_t as_of,
                                    int64_t others_us) {
  int64_t until_us = 0;
  for (uint64_t good = 0, bad = as_of + 1, step = 1; good + 1 < bad;) {
    step = std::min(step, (bad - good) / 2);
    const uint64_t index = bad - step;
    ASSIGN_OR_RETURN(const CaptureReport report, read(source, index));
    const bool fits = report.departed_us <= others_us;
    if (fits) until_us = report.until_us;
    (fits ? good : bad) = index;
    step *= 2;
  }
  return until_us;
}

// The recovery point of all `sources` together. A content that has left a directory unrecorded may
// be in a row, or in another directory. Each round follows it out of one more directory.
Result<int64_t> JointRecoveryPoint(const ReportAt& read, const std::vector<std::string>& sources,
                                   uint64_t as_of) {
  std::map<std::string, int64_t> recovery_points;
  std::vector<std::string> departed;
  for (const std::string& source : sources) {
    ASSIGN_OR_RETURN(const CaptureReport report, read(source, as_of));
    recovery_points[source] = report.until_us;
    if (report.departed_us != 0 && sources.size() > 1) departed.push_back(source);
  }
  const auto earliest_but = [&recovery_points](const std::string& source) {
    int64_t until_us = INT64_MAX;
    for (const auto& [other, its_us] : recovery_points) {
      if (other != source) until_us = std::min(until_us, its_us);
    }
    return until_us;
  };
  constexpr size_t kRoundsMax = 8;  // a primary can name any number of sources
  for (size_t round = 0; round < std::min(departed.size(), kRoundsMax); ++round) {
    std::map<std::string, int64_t> next = recovery_points;
    for (const std::string& source : departed) {
      ASSIGN_OR_RETURN(const int64_t until_us,
                       RecoveryPointWithin(read, source, as_of, earliest_but(source)));
      next[source] = std::min(next[source], until_us);
    }
    if (std::exchange(recovery_points, next) == next) break;
  }
  return earliest_but("");
}

// What Kembar's own programs say about the log is no data.
bool IsDataRecord(const Record& record) {
  if (!IsItem(record.kind) || IsIgnored(record)) return false;
  if (record.package != kNoPackage) return true;
  const ItemKind kind = ParseItem(record.item).kind;
  if (kind == ItemKind::kRow || kind == ItemKind::kDocument || kind == ItemKind::kManual)
    return true;
  const auto is_by = [&record](const char* prefix) { return record.source.starts_with(prefix); };
  return kind == ItemKind::kOther && !record.item.starts_with(kWriterPrefix) && !is_by("agent/") &&
         !is_by("incidents/") && !is_by(kPersonSource);
}

// The newest record with data after the record `after`, up to `as_of`. Behind very many reports, it
// gives the oldest report that it has read: the data before that one is all there is.
Result<RecoveryPoints::DataRecord> FindLastData(const Store& store, const std::string& log,
                                                uint64_t after, uint64_t as_of) {
  RecoveryPoints::DataRecord found;
  for (uint64_t index = as_of; index > after; --index) {
    ASSIGN_OR_RETURN(const std::optional<Record> read, ReadIfWhole(store, log, index));
    if (!read) continue;
    const Record& record = *read;
    if (IsDataRecord(record))
      return RecoveryPoints::DataRecord{index, RecordTime(record), record.source};
    if (as_of - index < kRecoveryRecordsReadMax) continue;
    const ItemRange all{.as_of = index, .brief = true};
    RETURN_IF_ERROR(store.VisitItems(log, all, [&](const ItemVersion& version) {
      if (version.package == kNoPackage) return Visit::kNextPackage;
      found = {index, RecordTime(record)};
      return Visit::kStop;
    }));
    break;
  }
  return found;
}

bool IsCaptureSource(std::string_view source) {
  return source.starts_with(kDatabaseSources) || source.starts_with(kDocumentsSources);
}

}  // namespace

int64_t ReportStaleMs(int64_t source_silence_ms) {
  return std::max(source_silence_ms / 20, kRecoveryPointStaleMs);
}

// A source counts as soon as the log has any sign of its agent, even without a report. Otherwise
// the other sources alone would give too late a time. It stops counting if it was retired after its
// newest report.
Result<int64_t> CapturedUntil(const Store& store, const std::string& log, uint64_t as_of) {
  std::set<std::string> sources;
  for (const std::string prefix :
       {kProgressPrefix, kTroublePrefix, kIdentityPrefix, kWriterPrefix}) {
    const ItemRange range{
        .package = kNoPackage, .item_prefix = prefix, .as_of = as_of, .brief = true};
    RETURN_IF_ERROR(store.VisitItems(log, range, [&](const ItemVersion& version) {
      sources.insert(prefix == kWriterPrefix ? SourceOfWriterItem(version.item, WriterItem::kClaim)
                                             : version.item.substr(prefix.size()));
      return Visit::kNextItem;
    }));
  }
  sources.erase("");
  std::vector<std::string> captures;
  for (const std::string& source : sources) {
    ASSIGN_OR_RETURN(const uint64_t index, NewestReportOf(store, log, source, as_of));
    ASSIGN_OR_RETURN(const uint64_t retired,
                     NewestVersionOf(store, log, kRetiredPrefix + source, as_of));
    if (retired <= index) captures.push_back(source);
  }
  const auto read = [&](const std::string& source, uint64_t up_to) -> Result<CaptureReport> {
    ASSIGN_OR_RETURN(const uint64_t index, NewestReportOf(store, log, source, up_to));
    return ReadCaptureReport(store, log, source, index);
  };
  if (!captures.empty()) return JointRecoveryPoint(read, captures, as_of);
  ASSIGN_OR_RETURN(const RecoveryPoints::DataRecord last, FindLastData(store, log, 0, as_of));
  // Data of a capture that has never reported proves nothing: its initial sync may be unfinished.
  return IsCaptureSource(last.source) && !sources.contains(last.source) ? 0 : last.time_us;
}

Result<uint64_t> GivenUpAt(const Store& store, const std::string& log, const EpochHistory& epochs,
                           uint64_t index, uint64_t as_of) {
  if (SamePrimary(epochs.EpochOf(index), epochs.LastEpoch()) || as_of <= index) return uint64_t{0};
  ASSIGN_OR_RETURN(const std::optional<Record> record, ReadIfWhole(store, log, index));
  if (!record) return uint64_t{0};
  ASSIGN_OR_RETURN(const uint64_t newest,
                   store.NewestIndexOf(log, record->package, record->item, as_of));
  return newest > index ? newest : 0;
}

// One call of Prove.
class RecoveryPoints::Prover {
 public:
  Prover(const Store& store, const std::string& log, const RecoveryPointFacts& node, Log* known,
         LogFacts* facts)
      : store_(store), log_(log), node_(node), known_(known), facts_(facts) {}

  Status Run() {
    for (const SourceSeen& source : facts_->sources) {
      if (!source.retired) RETURN_IF_ERROR(AddCapture(source));
    }
    if (proof_.captures.empty()) RETURN_IF_ERROR(AddLastData());
    for (const PartProof& capture : proof_.captures)
      until_us_ = std::min(until_us_, capture.time_us);
    // The minimum is too late if a content has left a directory after it; see JointRecoveryPoint.
    if (proof_.captures.size() > 1 && until_us_ != 0 && departed_us_ > until_us_) {
      ASSIGN_OR_RETURN(until_us_, UntilAt(needed_));
    }

    const DocumentsHere& here = node_.here;
    const PackedIndices none;
    RETURN_IF_ERROR(AddSite(node_.node, facts_->local_index(), here.checked_to,
                            here.missing == nullptr ? none : *here.missing,
                            facts_->in_sync_ms_ago));
    if (facts_->role != Role::kPrimary && !facts_->primary.empty() && facts_->primary != node_.node)
      RETURN_IF_ERROR(AddOtherSite(facts_->primary, facts_->commit_index, facts_->in_sync_ms_ago));
    for (const PeerStatus& peer : facts_->peers) {
      RETURN_IF_ERROR(AddOtherSite(peer.name, peer.durable_index, peer.in_sync_ms_ago));
    }
    return {};
  }

 private:
  Status AddOtherSite(const std::string& site, uint64_t records, int64_t in_sync_ms_ago) {
    const auto said = node_.holdings.find(site);
    const Holding& holding = said == node_.holdings.end() ? no_holding_ : *said->second;
    return AddSite(site, records, holding.known_to, holding.missing, in_sync_ms_ago);
  }

  // See GivenUpAt. 0: the contents of this missing document are still awaited.
  Result<uint64_t> ReplacementOf(uint64_t index) {
    if (!std::ranges::binary_search(node_.held_nowhere, index)) return uint64_t{0};
    uint64_t& at = known_->given_up[index];
    if (at == 0) {
      ASSIGN_OR_RETURN(at, GivenUpAt(store_, log_, facts_->history, index, needed_));
    }
    return at;
  }

  // The last index up to `whole` whose state has none of these missing documents.
  Result<uint64_t> BeforeMissing(const auto& missing, uint64_t whole) {
    std::vector<std::pair<uint64_t, uint64_t>> given_up;
    for (const uint64_t index : missing) {
      if (index > whole) break;
      ASSIGN_OR_RETURN(const uint64_t replaced_at, ReplacementOf(index));
      if (replaced_at == 0) whole = index - 1;
      given_up.emplace_back(index, replaced_at);
    }
    for (const auto& [index, replaced_at] : given_up | std::views::reverse) {
      if (index <= whole && replaced_at > whole) whole = index - 1;
    }
    return whole;
  }

  // By how much the clock of a site differed from this one when the two were last linked.
  int64_t ClocksApartUs(const std::string& site) {
    int64_t& apart_ms = known_->clocks_apart_ms[site];
    if (node_.clocks_apart_ms.contains(site)) apart_ms = node_.clocks_apart_ms.at(site);
    return apart_ms > kRecoveryClockErrorMs ? apart_ms * 1'000 : 0;
  }

  Result<CaptureReport> Read(const std::string& source, uint64_t index) {
    if (const auto known = known_->readings.find({index, source});
        known != known_->readings.end()) {
      return known->second;
    }
    ASSIGN_OR_RETURN(const CaptureReport report, ReadCaptureReport(store_, log_, source, index));
    if (report.until_us == 0) return report;  // it may be repaired
    if (known_->readings.size() >= kReadingsKept) known_->readings.clear();
    return known_->readings[{index, source}] = report;
  }

  // The recovery point is never later than it can be by this node's own clock.
  Status AddCapture(const SourceSeen& source) {
    ASSIGN_OR_RETURN(const CaptureReport report, Read(source.source, source.index));
    const int64_t age_ms = source.silent_ms + report.behind_ms;
    const int64_t limit_ms = ReportStaleMs(node_.source_silence_ms);
    const bool stale = source.silent_ms > limit_ms || age_ms > limit_ms + report.slack_s * 1'000;
    int64_t until_us = std::min(report.until_us, node_.now_us - age_ms * 1'000);
    if (source.time_us > node_.now_us - (source.silent_ms - kRecoveryClockErrorMs) * 1'000) {
      // The report came from the future. If it was there at the start, nobody knows its age.
      clock_ahead_ = true;
      until_us = std::min(until_us, report.until_us - ClocksApartUs(facts_->primary));
      if (source.silent_ms + kRecoveryStartMs >= node_.uptime_ms) until_us = 0;
      // Nor does a primary know it whose clock was set back after it had taken the report.
      const int64_t taken_us = report.until_us + report.behind_ms * 1'000;
      if (facts_->role == Role::kPrimary && taken_us > node_.now_us + kRecoveryClockErrorMs * 1'000)
        until_us = 0;
    }
    proof_.captures.push_back({.name = source.source,
                               .time_us = std::max<int64_t>(until_us, 0),
                               .fresh = until_us > 0 && (!stale || node_.source_silence_ms == 0) &&
                                        report.doubt.level != SourceDoubt::Level::kAlarm,
                               .copied = report.copied,
                               .to_copy = report.to_copy,
                               .wrote = report.wrote,
                               .doubt = report.doubt});
    AddBacklog(source, report, &proof_.captures.back());
    needed_ = std::max(needed_, source.index);
    departed_us_ = std::max(departed_us_, report.departed_us);
    return {};
  }

  // After a takeover, nothing that waited on the old server is on its way.
  void AddBacklog(const SourceSeen& source, const CaptureReport& report, PartProof* capture) const {
    const EpochHistory& epochs = facts_->history;
    if (!source.source.starts_with(kDocumentsSources) ||
        !SamePrimary(epochs.EpochOf(source.index), epochs.LastEpoch()))
      return;
    const bool flows = TakesRecords(facts_->state) || facts_->runs_ahead;
    capture->backlog = report.backlog.Aged(source.silent_ms, flows);
    capture->stalled = !capture->backlog.moving && (!capture->fresh || report.backlog.bytes != 0);
    if (flows) capture->waits_for = report.waits_for;
  }

  Status AddLastData() {
    ASSIGN_OR_RETURN(DataRecord found,
                     FindLastData(store_, log_, known_->searched_to, facts_->commit_index));
    if (found.index != 0) known_->last_data = std::move(found);
    known_->searched_to = std::max(known_->searched_to, facts_->commit_index);
    const DataRecord& last = known_->last_data;
    needed_ = last.index;
    until_us_ = proof_.last_record_us = std::min(last.time_us, node_.now_us);
    // A capture that has begun, and has not reported yet.
    if (IsCaptureSource(last.source) &&
        std::ranges::count(facts_->sources, last.source, &SourceSeen::source) == 0) {
      proof_.captures.push_back({.name = last.source});
    }
    return {};
  }

  // The index up to which a site holds all records, and has checked their documents. It does that
  // shortly after it has got the records. Other records need no such check.
  Result<uint64_t> CheckedUpTo(uint64_t records, uint64_t known_to) const {
    records = std::min(records, needed_);
    uint64_t whole = std::min(records, known_to);
    if (records - whole > kUncheckedRecordsMax) return whole;
    for (; whole < records; ++whole) {
      ASSIGN_OR_RETURN(const std::optional<Record> record, ReadIfWhole(store_, log_, whole + 1));
      if (!record || IsDocument(record->item)) break;
    }
    return whole;
  }

  // The recovery point that the records up to `index` prove, which is at most needed_.
  Result<int64_t> UntilAt(uint64_t index) {
    if (index == 0) return int64_t{0};
    if (proof_.captures.empty()) {
      ASSIGN_OR_RETURN(const std::optional<Record> record, ReadIfWhole(store_, log_, index));
      return record ? std::min(until_us_, RecordTime(*record)) : int64_t{0};
    }
    std::vector<std::string> captures(std::from_range,
                                      std::views::transform(proof_.captures, &PartProof::name));
    const auto read = [this](const std::string& source, uint64_t as_of) -> Result<CaptureReport> {
      ASSIGN_OR_RETURN(const uint64_t report, NewestReportOf(store_, log_, source, as_of));
      return Read(source, report);
    };
    ASSIGN_OR_RETURN(const int64_t until_us, JointRecoveryPoint(read, captures, index));
    return std::min(until_us_, until_us);
  }

  Status AddSite(const std::string& name, uint64_t records, uint64_t known_to, const auto& missing,
                 int64_t in_sync_ms_ago) {
    SiteProof site{
        .name = name, .until_us = until_us_, .missing_documents = missing.size(), .fresh = true};
    ASSIGN_OR_RETURN(const uint64_t checked_to, CheckedUpTo(records, known_to));
    ASSIGN_OR_RETURN(const uint64_t whole, BeforeMissing(missing, checked_to));
    if (whole < needed_) {
      ASSIGN_OR_RETURN(site.until_us, UntilAt(whole));
      ASSIGN_OR_RETURN(const std::optional<Record> lacked, ReadIfWhole(store_, log_, whole + 1));
      site.fresh = lacked && node_.now_us - RecordTime(*lacked) < kSiteStaleUs;
    }
    if (clock_ahead_ && in_sync_ms_ago > 0) {
      site.until_us = std::min(site.until_us, node_.now_us - in_sync_ms_ago * 1'000);
    }
    // Nobody knows which of two clocks is wrong. So the primary assumes that its own is ahead.
    if (facts_->role == Role::kPrimary) {
      site.until_us = std::max<int64_t>(site.until_us - ClocksApartUs(name), 0);
    }
    proof_.sites.push_back(std::move(site));
    return {};
  }

  const Store& store_;
  const std::string& log_;
  const RecoveryPointFacts& node_;
  Log* const known_;
  LogFacts* const facts_;
  LogProof& proof_ = facts_->proof;
  const Holding no_holding_{};
  int64_t until_us_ = INT64_MAX;  // the recovery point of a site with the records up to needed_
  // The newest report of any capture, or without captures the last record with data.
  uint64_t needed_ = 0;
  int64_t departed_us_ = 0;   // the latest of all captures
  bool clock_ahead_ = false;  // a report had a time that had not come yet
};

Status RecoveryPoints::Prove(const std::string& log, const RecoveryPointFacts& node,
                             LogFacts* facts) {
  const MutexLock lock(&mutex_);
  Log& known = logs_[log];
  // Committed records are cut off only for another primary's, and then they go to quarantine.
  const std::string history = facts->control.log_uuid + "/" + std::to_string(facts->epoch) + "/" +
                              std::to_string(facts->quarantines);
  if (known.history != history) known = Log{.history = history};
  return Prover(*store_, log, node, &known, facts).Run();
}

}  // namespace kembar
