// SPDX-License-Identifier: Apache-2.0
#include "tools/agent/postgres/jobs/unseen_deletions_job.h"

#include <algorithm>
#include <map>
#include <ranges>
#include <utility>
#include <vector>

#include "node/service/clock.h"
#include "node/service/log.h"
#include "replicator/log/record.h"
#include "tools/common/history/boundary_search.h"

namespace kembar::agent {

Status UnseenDeletionsJob::Load(bool accepted) {
  constexpr uint32_t kRecordsMax = 1'000;
  accepted_ = accepted;
  std::vector<UnseenNote> logged;  // the newest first
  const auto take = [&logged](const history::Version& version) {
    logged.push_back(DecodeUnseen(version.payload));
    logged.back().time_us = version.time_us;
    return Status();
  };
  const Status listed = log_.List({.package = kNoPackage,
                                   .item_prefix = UnseenItem(source_),
                                   .versions_max = kRecordsMax,
                                   .with_payload = true},
                                  take);
  // The node raises the alarm about a damaged record. It must not stop the capture.
  if (listed.code() != Code::kCorrupt) RETURN_IF_ERROR(listed);
  for (; !logged.empty(); logged.pop_back()) Keep(logged.back());
  // 0: this is the first stream of the process. A later session does not bring back the counted
  // notes that an earlier one has dropped.
  if (context_->began_us != 0) {
    notes_.remove_if([this](const WatchedNote& one) {
      return one.note.is_counted() && !stats_.unseen.contains(one.note.index);
    });
  }
  Show();
  return {};
}

// A later record about a suspect replaces the earlier one.
void UnseenDeletionsJob::Keep(const UnseenNote& note) {
  const auto known =
      std::ranges::find_if(notes_, [&note](const auto& one) { return one.note.IsAbout(note); });
  if (known == notes_.end()) {
    notes_.push_back({note});
  } else {
    const int64_t began_us = known->note.time_us;
    known->note = note;
    known->note.time_us = began_us;
  }
}

Status UnseenDeletionsJob::RecordSuspect(const UnseenNote& note) {
  const auto is_known = [&note](const WatchedNote& one) { return one.note.IsAbout(note); };
  if ((accepted_ && !stream_.complete()) || std::ranges::any_of(notes_, is_known)) return {};
  RETURN_IF_ERROR(batches_.FlushIfFull());
  // The marker must not count it as a change, or a session that resumes would skip the TRUNCATE.
  batches_.Add(PutDraft(UnseenItem(source_), EncodeUnseen(note)));
  notes_.push_back({note});
  notes_.back().note.time_us = WallUs();
  jobs_.Want(SideJob::kIncidents);
  return {};
}

// Each new row is compared with all followed reloads, so their number must not grow.
void UnseenDeletionsJob::LimitFollowing() {
  constexpr size_t kFollowedMax = 4;
  std::map<TableName, std::vector<uint64_t>> later;  // the indexes of the notes, the newest first
  for (WatchedNote& one : notes_ | std::views::reverse) {
    if (!one.note.suspect) continue;
    std::vector<uint64_t>& indexes = later[one.note.suspect->table];
    if (indexes.size() >= kFollowedMax && !one.follows_to)
      one.follows_to = indexes[indexes.size() - kFollowedMax];
    if (one.follows_to && one.note.is_counted()) one.rows.reset();
    indexes.push_back(one.note.index);
  }
}

Status UnseenDeletionsJob::Poll() {
  LimitFollowing();
  const auto can_count = [this](const WatchedNote& one) {
    return one.rows || (one.note.suspect && state_.tables.contains(one.note.suspect->heir));
  };
  if (std::ranges::none_of(notes_, can_count)) {
    Show();
    return {};
  }
  RETURN_IF_ERROR(batches_.Flush());
  const Result<v1::StatusResponse> primary = log_.PrimaryStatus();
  if (!primary.ok()) return {};  // the writer reports that, and the next period asks again
  log_.ReadAsOf(client::ReadableIndex(primary->logs(0)));
  for (WatchedNote& one : notes_) {
    const Status compared = one.rows ? Status() : Compare(&one);
    if (compared.code() != Code::kCorrupt) RETURN_IF_ERROR(compared);
    if (compared.ok()) continue;
    // The node raises the alarm about a damaged record. The next session tries again.
    LogWarning("source={} the rows that have left since record {} cannot be counted: {}", source_,
               one.note.index, compared.ToString());
    one.note.suspect.reset();
  }
  RETURN_IF_ERROR(Follow());
  for (WatchedNote& one : notes_) {
    if (one.rows && one.read_until >= log_.as_of()) RETURN_IF_ERROR(Count(&one));
  }
  Show();
  return batches_.Flush();
}

// It waits until the log has the end of the deletions, and a whole table under the awaited name.
Status UnseenDeletionsJob::Compare(WatchedNote* watched) {
  const UnseenNote& note = watched->note;
  if (!note.suspect || (watched->follows_to && note.is_counted())) return {};
  const SuspectTable& suspect = *note.suspect;
  if (!state_.tables.contains(suspect.heir) || state_.pending.contains(suspect.heir)) return {};
  ASSIGN_OR_RETURN(const capture::SchemaHistory schema, log_.ReadSchemaHistory());
  if (schema.LastCopy(suspect.heir) == nullptr || schema.OpenMark(suspect.heir) != nullptr)
    return {};
  return log_.Read([&](history::LogReader* log, const v1::AsOf& as_of) -> Status {
    ASSIGN_OR_RETURN(const history::TransactionBoundary end,
                     history::FirstBoundaryAfter(log, note.index, as_of.index()));
    if (end.index <= note.index) return {};
    // A transaction that was interrupted names its table again. The first note has all its rows.
    const bool is_repeated = std::ranges::any_of(notes_, [&](const WatchedNote& one) {
      return one.rows && one.until == end.index && one.note.suspect &&
             one.note.suspect->table == suspect.table;
    });
    const history::TableSpan span{suspect.table, suspect.heir, is_repeated ? end.index : note.index,
                                  end.index};
    ASSIGN_OR_RETURN(watched->rows,
                     history::GoneRows::Read(log, schema, span, [this] { return stream_.Tick(); }));
    watched->until = watched->read_until = end.index;
    watched->found_ms = MonoMs();
    return {};
  });
}

// After a restart there may be days to read. The stream must go on in between.
Status UnseenDeletionsJob::Follow() {
  constexpr uint64_t kRecordsAtOnce = 50'000;
  uint64_t from = log_.as_of();
  for (WatchedNote& one : notes_) {
    // Rows never go again, so nothing is left to look for.
    if (one.rows && one.has_news && one.note.suspect &&
        one.note.suspect->Among(one.rows->ByPackage()).rows == 0)
      one.read_until = UINT64_MAX;
    if (one.rows) from = std::min(from, one.read_until);
  }
  uint64_t to = std::min(log_.as_of(), from + kRecordsAtOnce);
  if (from == to) return {};
  const Status read = log_.ReadFrom(from + 1, to, [&](const history::Version& record) {
    from = record.index;
    for (WatchedNote& one : notes_) {
      if (!one.rows || record.index <= one.read_until) continue;
      one.read_until = record.index;
      if (one.follows_to && record.index > *one.follows_to) continue;
      if (one.rows->TakeLater(record)) one.has_news = true;
    }
    return stream_.Tick();
  });
  // The node raises the alarm about a damaged record. The reading goes on after it.
  if (read.code() != Code::kCorrupt) RETURN_IF_ERROR(read);
  if (!read.ok()) to = from + 1;
  for (WatchedNote& one : notes_) one.read_until = std::max(one.read_until, to);
  if (to < log_.as_of()) jobs_.Want(SideJob::kIncidents);
  return {};
}

Status UnseenDeletionsJob::Count(WatchedNote* watched) {
  UnseenNote& note = watched->note;
  if (!note.suspect || !watched->rows) return {};
  const history::GoneRows& rows = *watched->rows;
  if (std::exchange(watched->has_news, false)) {
    UnseenDeletions found = note.suspect->Among(rows.ByPackage());
    if (found.rows != watched->found.rows) watched->found_ms = MonoMs();
    watched->found = std::move(found);
  }
  const uint64_t gone = watched->found.rows;
  if (note.is_counted() && gone == note.deletions.rows) return {};
  // A reload may still bring the rows back, so a loss is reported only when its count is stable.
  const bool is_loading = state_.pending.contains(note.suspect->heir) ||
                          MonoMs() - watched->found_ms < UnseenWaitMs(rows);
  if (gone > 0 && is_loading) return {};
  note.deletions = watched->found;
  if (!std::exchange(note.suspect->counted, true) && gone > 0)
    LogWarning("{}", AlarmText(UnseenAlarms({note}, DsnForPeople(postgres_.dsn)).front()));
  batches_.Add(PutDraft(UnseenItem(source_), EncodeUnseen(note)));
  return batches_.FlushIfFull();
}

void UnseenDeletionsJob::Show() {
  notes_.remove_if([](const WatchedNote& one) {
    return WallUs() - one.note.time_us >= kUnseenShownUs ||
           (one.note.is_counted() && one.note.deletions.rows == 0);
  });
  const auto before = std::exchange(stats_.unseen, {});
  for (const WatchedNote& one : notes_) {
    UnseenDeletions gone = one.note.deletions;
    if (one.note.suspect) gone.reloaded = {one.note.suspect->table};
    stats_.NoteUnseen(gone, one.note.index, one.note.time_us);
  }
  const auto rows = [](const auto& one) { return one.second.deletions.rows; };
  if (!std::ranges::equal(before, stats_.unseen, {}, rows, rows)) context_->Publish();
}

}  // namespace kembar::agent
