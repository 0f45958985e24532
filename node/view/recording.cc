// SPDX-License-Identifier: Apache-2.0
#include "node/view/recording.h"

#include <algorithm>

#include "node/view/newest_report.h"
#include "replicator/base/cause.h"
#include "replicator/health/evidence/reports.h"
#include "replicator/log/items.h"
#include "replicator/log/record_time.h"
#include "replicator/schema/items.h"

namespace kembar {
namespace {

constexpr int64_t kUsualDelayMaxUs = kCaptureStoppedMs * 1'000;
// A doubt sets the recovery point back, so a search that skips reports can miss an alarm that was
// shorter than the threshold. It skips none of the newest ones.
constexpr size_t kReportsNeverSkipped = 3'000;

// A doubt holds the recovery point back even after its alarm has ended, until the other capture has
// come as far (SourceDoubt::ended_us).
bool IsDoubted(const SourceDoubt& doubt) {
  return doubt.level == SourceDoubt::Level::kAlarm || doubt.ended_us != 0;
}

}  // namespace

RecordingState RecordingStateOf(const PartProof& capture) {
  if (capture.time_us == 0) return RecordingState::kNoRecoveryPoint;
  if (capture.fresh) return RecordingState::kCurrent;
  return IsBacklog(capture.backlog.cause) && !IsDoubted(capture.doubt)
             ? RecordingState::kBacklog
             : RecordingState::kInterrupted;
}

// The newest report up to `as_of`. A damaged one proves nothing, and has an alarm of its own.
Result<RecordingHistory::Progress> RecordingHistory::ReadProgress(const Store& store,
                                                                  const std::string& log,
                                                                  const std::string& source,
                                                                  uint64_t as_of) {
  for (;;) {
    ASSIGN_OR_RETURN(const uint64_t index, NewestReportOf(store, log, source, as_of));
    if (index == 0) return Progress{};
    as_of = index - 1;
    const Result<Record> record = ReadRecord(store, log, index);
    const Code code = record.status().code();
    if (code == Code::kCorrupt || code == Code::kNotFound) continue;
    RETURN_IF_ERROR(record.status());
    Progress progress{index, RecordTime(*record), RecordTime(*record)};
    const auto report = DecodeReportOf(source, record->item, record->payload);
    if (!report || report->until_us == 0) return progress;
    progress.doubted = IsDoubted(report->doubt);
    if (IsBacklog(report->backlog.cause) && !progress.doubted) {
      progress.backlog_ms = report->behind_ms;
      return progress;
    }
    // A source that is only scanned now and then is not late before its next scan is due.
    const int64_t slack_us = report->slack_s * 1'000'000;
    const int64_t excused_us = slack_us > kUsualDelayMaxUs && !progress.doubted ? slack_us : 0;
    progress.recorded_us =
        std::min(progress.time_us, RecoveryPointIn(*report, progress.time_us) + excused_us);
    return progress;
  }
}

// Walks back through the reports of one capture. It skips those between two reports that prove
// that nothing has happened in between.
class RecordingHistory::Search {
 public:
  Search(const Store& store, const std::string& log, const GapQuery& query)
      : store_(store), log_(log), query_(query) {}

  // The gap that has not ended before the record `end`.
  Result<std::optional<RecordingGap>> OpenGap(uint64_t end) {
    next_ = {end, kOutageLasts};
    ASSIGN_OR_RETURN(const Progress last, Back(1));
    if (last.index == 0) return std::optional<RecordingGap>();
    ASSIGN_OR_RETURN(const RecordingGap gap, GapAfter(last));
    return std::optional(gap);
  }

  // The latest gap that has ended with `end`, or earlier. A galloping search: the stride grows
  // while the delay across a step is within the threshold, and halves until it finds the two
  // neighbouring reports between which it is not. `known` answers for what was searched before.
  Result<std::optional<RecordingGap>> EndedGap(const Progress& end, const Searched& known) {
    next_ = end;
    for (uint64_t stride = 1, reads = 0; next_.time_us >= query_.since_us; ++reads) {
      if (next_.index == known.to) return known.gap;
      if (next_.index > known.to) stride = std::min(stride, next_.index - known.to);
      ASSIGN_OR_RETURN(const Progress report, Back(stride));
      const bool failover = HasFailoverAfter(report);
      if (report.index != 0 && !failover && DelayAfter(report) <= query_.threshold_us) {
        if (reads >= kReportsNeverSkipped) stride = (next_.index - report.index) * 5 / 4 + 1;
        next_ = report;
      } else if (stride > 1) {
        stride /= 2;
      } else if (report.index == 0) {
        break;
      } else {
        ASSIGN_OR_RETURN(const RecordingGap gap, GapAfter(report));
        if (failover || gap.end_us - gap.start_us > query_.threshold_us) return std::optional(gap);
      }
    }
    return std::optional<RecordingGap>();
  }

 private:
  Result<Progress> Back(uint64_t records) const {
    return ReadProgress(store_, log_, query_.source, next_.index - std::min(records, next_.index));
  }

  int64_t DelayAfter(const Progress& report) const { return next_.time_us - report.recorded_us; }

  bool HasFailoverAfter(const Progress& report) const {
    return std::ranges::any_of(query_.failovers, [&](uint64_t last) {
      return report.index <= last && last < next_.index;
    });
  }

  // The gap that `next_` ends, and whose last report is `last`. It moves `next_` to its beginning.
  // Going back, the gap grows until a report has a moving backlog, or an earlier recovery point
  // with only the usual delay. Reports with the same recovery point are skipped in doubling
  // strides.
  Result<RecordingGap> GapAfter(const Progress& last) {
    RecordingGap gap{last.recorded_us, next_.time_us, last.index};
    bool doubted = last.doubted;
    next_ = last;
    for (uint64_t stride = 1; next_.backlog_ms < 0;) {
      ASSIGN_OR_RETURN(const Progress report, Back(stride));
      const bool same_point = report.index != 0 && report.recorded_us == next_.recorded_us;
      // A backlog may lie between two reports with the same recovery point, unless it is doubted.
      const bool may_skip =
          same_point && (doubted || !query_.source.starts_with(kDocumentsSources));
      if (stride > 1 && !may_skip) {
        stride /= 2;
        continue;
      }
      if (report.index == 0) break;
      if (report.backlog_ms >= 0 && !doubted) {
        gap = {report.time_us, gap.end_us, report.index};
      } else if (!same_point && std::min(DelayAfter(report), DelayAfter(next_)) <=
                                    std::min(kUsualDelayMaxUs, query_.threshold_us)) {
        break;  // even one timely report separates two gaps
      } else if (report.recorded_us <= gap.start_us) {
        gap = {report.recorded_us, gap.end_us, report.index};
      }
      if (may_skip) stride *= 2;
      doubted = doubted || report.doubted;
      next_ = report;
    }
    return gap;
  }

  const Store& store_;
  const std::string& log_;
  const GapQuery& query_;
  Progress next_;  // the earliest report that the walk has passed
};

Result<std::optional<RecordingGap>> RecordingHistory::LatestGap(const Store& store,
                                                                const std::string& log,
                                                                const LogFacts& facts,
                                                                const GapQuery& query) {
  ASSIGN_OR_RETURN(Progress end, ReadProgress(store, log, query.source, facts.local_index()));
  if (end.index == 0) return std::optional<RecordingGap>();
  const auto capture = std::ranges::find(facts.proof.captures, query.source, &PartProof::name);
  if (capture == facts.proof.captures.end()) {  // it has held the recovery point until it retired
    const std::string item = kRetiredPrefix + query.source;
    const ItemRange range{
        .package = kNoPackage, .item_prefix = item, .as_of = facts.local_index(), .brief = true};
    RETURN_IF_ERROR(store.VisitItems(log, range, [&](const ItemVersion& retired) {
      if (retired.item == item && retired.index > end.index) end = {retired.index, retired.time_us};
      return Visit::kStop;
    }));
  } else if (RecordingStateOf(*capture) == RecordingState::kInterrupted ||
             std::ranges::any_of(query.failovers,
                                 [&end](uint64_t last) { return end.index <= last; })) {
    return Search(store, log, query).OpenGap(facts.local_index() + 1);
  }
  // Committed records are cut off only for another primary's, and then they go to quarantine.
  const std::string history = facts.control.log_uuid + "/" + std::to_string(facts.epoch) + "/" +
                              std::to_string(facts.quarantines) + "/" +
                              std::to_string(query.threshold_us);
  MutexLock reading(&mutex_);
  Searched known = searched_[{log, query.source}];
  reading.Unlock();
  if (known.history != history || known.since_us > query.since_us)
    known = {history, query.since_us};
  // The new reports are searched as far back as the known ones were, so that the result stays
  // valid.
  GapQuery whole = query;
  whole.since_us = known.since_us;
  ASSIGN_OR_RETURN(known.gap, Search(store, log, whole).EndedGap(end, known));
  known.to = end.index;
  const MutexLock writing(&mutex_);
  return (searched_[{log, query.source}] = std::move(known)).gap;
}

}  // namespace kembar
