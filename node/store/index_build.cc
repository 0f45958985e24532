// SPDX-License-Identifier: Apache-2.0
// index_build.cc — the methods of RocksStore that open the index, and fill it from the log.

#include <algorithm>
#include <deque>
#include <optional>
#include <utility>
#include <vector>

#include "node/service/log.h"
#include "node/store/index.h"
#include "node/store/log_scan.h"
#include "node/store/rescue.h"
#include "node/store/rocks_store.h"

namespace kembar {
namespace {

constexpr size_t kRebuildBytes = size_t{4} << 20;  // how many bytes of records are read at once
// After so many records the progress is made durable, and is logged.
constexpr uint64_t kRecordsBetweenReports = 1'000'000;
// If this changes, the index is rebuilt from the log.
constexpr char kIndexFormat[] = "10";
// The index gets 1/kIndexPart of the memory for writes.
constexpr size_t kIndexPart = 4;

// Some consecutive records that can be read, or some that cannot.
struct Stretch {
  std::deque<std::string> frames;
  std::vector<RecordView> records;  // they point into `frames`; none: the stretch is a gap
  uint64_t last = 0;
};

// Adds the spare tree nodes of the records to `entries`.
Result<Stretch> ReadStretch(const DatabaseView& view, const std::string& log, uint64_t from,
                            uint64_t to, IndexEntries* entries) {
  Stretch stretch{.last = from - 1};
  LogScan scan(view, log);
  size_t bytes = 0;
  for (uint64_t index = from; index <= to && bytes < kRebuildBytes; ++index) {
    scan.Seek(index);
    const Status found = scan.Decode(index).status();
    if (found.code() != Code::kCorrupt) RETURN_IF_ERROR(found);
    const bool readable = found.ok() && scan.HasItsLeaf();
    // The stretch ends where readable records turn into a gap, or the reverse.
    if (index > from && readable == stretch.records.empty()) break;
    stretch.last = index;
    if (!readable) continue;
    bytes += scan.frame().size();
    stretch.records.push_back(*ViewRecord(stretch.frames.emplace_back(scan.frame())));
    if (IsOnEdge(index, scan.block_last())) entries->AddSpare(log, index, scan.hashes());
  }
  return stretch;
}

}  // namespace

Status RocksStore::OpenIndex(RocksDatabaseOptions options, uint64_t records_max) {
  options.dir += "/index";
  options.families = kIndexFamilies;
  options.write_buffer_bytes /= kIndexPart;
  options.logged = false;
  ASSIGN_OR_RETURN(std::unique_ptr<RocksDatabase> db, RocksDatabase::Open(std::move(options)));
  RETURN_IF_ERROR(db->CheckFormat(Family::kPositions, keys::NodeKey("format"), kIndexFormat));
  index_ = std::make_unique<IndexWriter>(std::move(db));
  index_files_ =
      std::make_unique<DatabaseRescue>(&index_->db(), [this](RocksDatabase*, Family, bool) {
        index_->Lose();
        return Status();
      });
  if (index_files_->has_lost()) index_->Lose();
  ASSIGN_OR_RETURN(const std::vector<std::string> logs, Logs());
  for (const std::string& log : logs) {
    if (index_->whole()) RETURN_IF_ERROR(FindEndOfIndex(log));
  }
  RETURN_IF_ERROR(IndexLogs(records_max, [] { return true; }));
  // The first call may have met damage in the index. The second one empties it and begins again.
  if (!index_->whole()) RETURN_IF_ERROR(IndexLogs(records_max, [] { return true; }));
  // A damaged table may hide the end of a log, although the end is in another table.
  for (const std::string& log : logs) {
    while (Recover(log).status().code() == Code::kCorrupt && log_files_->Run()) continue;
  }
  return {};
}

// Continues from the record that the index has reached, if that record is still a part of this log.
// Otherwise it starts from the beginning.
Status RocksStore::FindEndOfIndex(const std::string& log) {
  ASSIGN_OR_RETURN(const LogEnd end, ReadEnd(DatabaseView(*db_), Family::kMeta, keys::EndKey(log)));
  ASSIGN_OR_RETURN(LogEnd applied,
                   ReadEnd(DatabaseView(index_->db()), Family::kPositions, keys::AppliedKey(log)));
  // Damage among these would stop the start. Now the index can still be replaced.
  RETURN_IF_ERROR(LastPositions(log).status());
  if (applied == end) return {};
  Result<Digest> root = RootAt(log, applied.last_index);
  if (!root.ok() && log_files_->Run()) root = RootAt(log, applied.last_index);
  if (!root.ok() || *root != applied.root) {
    applied = {.last_index = 0, .root = merkle::EmptyRoot()};
    RETURN_IF_ERROR(index_->Remove(log));
  }
  if (applied.last_index < end.last_index) index_->SetLag(log, IndexLag{applied, end.last_index});
  return {};
}

// Afterwards the index is sound again, and lags in every log.
Status RocksStore::EmptyIndex() {
  const uint64_t losses = index_->losses();
  RETURN_IF_ERROR(index_files_->NoteLoss());
  const MutexLock lock(&writing_);
  ASSIGN_OR_RETURN(const std::vector<std::string> logs, Logs());
  RocksDatabase& db = index_->db();
  rocksdb::WriteBatch changes;
  for (const std::string& log : logs) {
    // The spare tree nodes stay, because the log cannot give those of its gaps again.
    for (const Family family : kIndexFamilies) {
      for (const std::string& prefix :
           {keys::ItemsPrefix(log), keys::StatementsPrefix(log), keys::DeletionsPrefix(log),
            keys::PlacesPrefix(log), keys::PositionsPrefix(log), keys::UnindexedPrefix(log),
            keys::SummariesPrefix(log)}) {
        changes.DeleteRange(db.family(family), prefix, keys::PrefixEnd(prefix));
      }
    }
    const LogEnd none{.last_index = 0, .root = merkle::EmptyRoot()};
    changes.Put(db.family(Family::kPositions), keys::AppliedKey(log), EncodeLogEnd(none));
    ASSIGN_OR_RETURN(const LogEnd end,
                     ReadEnd(DatabaseView(*db_), Family::kMeta, keys::EndKey(log)));
    index_->SetLag(log, IndexLag{none, end.last_index});
  }
  changes.Put(db.family(Family::kPositions), keys::NodeKey("format"), kIndexFormat);
  RETURN_IF_ERROR(index_->Change(&changes));
  index_->Regain(losses);
  return {};
}

// Writes go on while a stretch is read. They wait only for the few records that have come during
// the last one, because otherwise the index would never reach the end of a busy log.
Result<bool> RocksStore::IndexMore(const std::string& log) {
  MutexLock lock(&writing_);
  const std::optional<IndexLag> lag = index_->LagOf(log);
  if (!lag) return false;
  const uint64_t cuts = cuts_;
  const DatabaseView view(*db_);
  ASSIGN_OR_RETURN(const LogEnd end, ReadEnd(view, Family::kMeta, keys::EndKey(log)));
  const uint64_t from = lag->applied.last_index + 1;
  if (from > end.last_index) {
    index_->SetLag(log, std::nullopt);
    return false;
  }
  IndexEntries entries;
  const auto read = [&]() -> Result<bool> {
    ASSIGN_OR_RETURN(const Stretch stretch, ReadStretch(view, log, from, end.last_index, &entries));
    // A damaged table may hide records that are in other tables.
    if (stretch.records.empty() && log_files_->Run()) return false;
    if (stretch.records.empty()) entries.AddGap(log, from, stretch.last);
    // With an unknown root, a crash at this point makes the next start begin again.
    const Result<Digest> root =
        stretch.last == end.last_index ? end.root : RootAt(log, stretch.last);
    entries.Add(log, stretch.records, {stretch.last, root.ok() ? *root : Digest{}});
    return true;
  };
  // Only the records that came during the last stretch are left. These are read under the lock.
  const bool is_rest = from > lag->last_index;
  Result<bool> has_read = false;
  if (is_rest) {
    has_read = read();
  } else {
    lock.Unlock();
    has_read = read();
    lock.Lock();
  }
  RETURN_IF_ERROR(has_read.status());
  // After a rescue, a truncation or a removal, what was read may be stale, so it is read again.
  if (!*has_read || cuts != cuts_) return true;
  RETURN_IF_ERROR(index_->Add(entries));
  const LogEnd applied = entries.ends.at(log);
  const bool more = !is_rest || applied != end;
  index_->SetLag(log, more ? std::optional(IndexLag{applied, end.last_index}) : std::nullopt);
  lock.Unlock();
  RETURN_IF_ERROR(index_->Store());
  const bool saves =
      applied.last_index / kRecordsBetweenReports > (from - 1) / kRecordsBetweenReports;
  if (saves) RETURN_IF_ERROR(index_->db().Flush());
  if (saves || applied == end) {
    LogInfo("index_rebuild log={} records={} of={}", log, applied.last_index, end.last_index);
  }
  return more;
}

// The error of one log does not hold up the others.
Status RocksStore::IndexLogs(uint64_t records_max, const std::function<bool()>& go_on) {
  if (!index_->whole()) RETURN_IF_ERROR(EmptyIndex());
  std::multimap<uint64_t, std::string> logs;  // by the number of records that the index lacks
  for (const auto& [log, lag] : index_->Lags()) {
    logs.emplace(lag.last_index - lag.applied.last_index, log);
  }
  Status status;
  for (const auto& [records, log] : logs) {
    if (records > records_max) break;
    records_max -= records;
    Result<bool> more = true;
    while (more.ok() && *more && index_->whole()) {
      more = go_on() ? IndexMore(log) : Status(Code::kCancelled, Msg("the index is made again"));
    }
    if (status.ok()) status = more.status();
  }
  if (!logs.empty() && index_->Lags().empty()) RETURN_IF_ERROR(index_->db().Flush());
  if (index_files_->has_lost() && index_->whole()) {
    LogWarning("index_rebuilt dir=\"{}\" logs_left={}", index_->db().dir(), index_->Lags().size());
    RETURN_IF_ERROR(index_files_->Surveyed());
  }
  return status;
}

Status RocksStore::RebuildIndex(const std::function<bool()>& go_on) {
  return IndexLogs(UINT64_MAX, go_on);
}

Status RocksStore::CheckIndexed(const std::string& log) const { return index_->CheckIndexed(log); }

std::optional<uint64_t> RocksStore::IndexedTo(const std::string& log) const {
  if (!index_->whole()) return 0;
  const std::optional<IndexLag> lag = index_->LagOf(log);
  return lag ? std::optional(lag->applied.last_index) : std::nullopt;
}

Result<std::map<uint64_t, uint64_t>> RocksStore::Unindexed(const std::string& log) const {
  std::map<uint64_t, uint64_t> gaps;
  RETURN_IF_ERROR(index_->Read(log, [&] {
    PrefixScan scan(index_->db(), Family::kPositions, keys::UnindexedPrefix(log));
    for (scan.SeekToFirst(); scan.Valid(); scan.Next()) {
      gaps[scan.Number()] = keys::Parser(scan.value()).Number();
    }
    return scan.status();
  }));
  return gaps;
}

Status RocksStore::IndexRepaired(const std::string& log) {
  for (uint64_t from = 1;;) {
    const MutexLock lock(&writing_);
    ASSIGN_OR_RETURN(auto gaps, Unindexed(log));
    auto gap = gaps.begin();
    while (gap != gaps.end() && gap->second < from) ++gap;
    if (gap == gaps.end()) return {};
    from = std::max(from, gap->first);
    const uint64_t last = gap->second;
    IndexEntries spares;
    ASSIGN_OR_RETURN(const Stretch stretch,
                     ReadStretch(DatabaseView(*db_), log, from, last, &spares));
    if (!stretch.records.empty()) {
      gap->second = from - 1;
      if (from == gap->first) gaps.erase(gap);
      if (stretch.last < last) gaps[stretch.last + 1] = last;
      RETURN_IF_ERROR(index_->Add(spares));
      RETURN_IF_ERROR(index_->Insert(log, stretch.records, gaps));
    }
    from = stretch.last + 1;
  }
}

}  // namespace kembar
