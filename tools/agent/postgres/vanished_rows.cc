// SPDX-License-Identifier: Apache-2.0
#include "tools/agent/postgres/vanished_rows.h"

#include <algorithm>
#include <functional>
#include <iterator>
#include <set>
#include <utility>
#include <vector>

#include "tools/agent/postgres/row_migration.h"
#include "tools/restore/objects.h"

namespace kembar::agent {
namespace {

constexpr size_t kMigrationExamplesMax = 32;

class VanishedSearch {
 public:
  VanishedSearch(const Reconciliation& job, const TableDifference& difference, LoggedRows* logged)
      : job_(job),
        name_(difference.table),
        logged_(logged),
        rows_(difference.rows),
        absence_{.stream_unbroken = job.damage->stream_unbroken,
                 .streams_truncate = job.damage->streams_truncate,
                 .unknown = difference.missing} {
    const auto found = job.damage->incidents->find(name_.Display());
    if (found != job.damage->incidents->end()) incident_ = &found->second;
  }

  Result<KeptRows> Run() {
    found_.summary.table = name_;
    found_.summary.good_index = job_.log->as_of();
    ASSIGN_OR_RETURN(past_, ReadTablePast(job_.log, name_));
    FindTable();
    if (now_ == nullptr) return DropAll();
    if (IsRenamed()) RETURN_IF_ERROR(ReadKeysUnderNewName());
    if (!found_.failure.ok()) return std::move(found_);
    RETURN_IF_ERROR(CountRows());
    if (MayBeRenamed(past_, now_->shape, absence_)) {
      const uint64_t rows = rows_ + renamed_keys_.size();
      if (incident_ == nullptr && logged_count_ > rows && KeepsCount(past_, now_->shape, absence_))
        found_.summary.dropped = logged_count_ - rows;
      return DropAll();
    }
    explained_ = IsExplained(past_, now_->shape, absence_);
    if (absence_.absent == 0 || (explained_ && incident_ == nullptr)) return std::move(found_);
    RETURN_IF_ERROR(Collect());
    return std::move(found_);
  }

 private:
  bool IsRenamed() const { return now_->shape.name != name_; }
  bool IsOpen() const { return incident_ != nullptr && !incident_->end; }
  std::string KeyIn(const std::string& item) const { return item.substr(prefix_.size()); }

  void FindTable() {
    for (const auto& [name, table] : job_.inventory->captured) {
      if (past_.IsTable(table.shape) || (name == name_ && now_ == nullptr)) now_ = &table;
    }
    if (now_ == nullptr) return;
    found_.table = &now_->shape;
    found_.summary.table = now_->shape.name;
  }

  // The rows of an incident have no place in the database any more.
  KeptRows DropAll() {
    if (IsOpen()) found_.summary.dropped = incident_->held;
    return std::move(found_);
  }

  Status ReadKeysUnderNewName() {
    RowCounts equal;
    const auto take = [&](restore::FoundRow row) {
      if (now_->shape.key.empty())
        row.item = KeylessRowItem(name_, row.Sha256(), ++equal[row.Sha256()]);
      renamed_keys_.push_back(IdOfName(ParseItem(row.item).key));
      return job_.tick();
    };
    RETURN_IF_ERROR(ReadSnapshotTable(job_.snapshot, *now_, take, &found_.failure));
    std::ranges::sort(renamed_keys_);
    return {};
  }

  Result<bool> IsAbsent(const restore::Version& row) const {
    RETURN_IF_ERROR(job_.tick());
    ASSIGN_OR_RETURN(const LoggedRows::Left left, logged_->IsLeft(row.item, row.package));
    return left == LoggedRows::Left::kAlone &&
           !std::ranges::binary_search(renamed_keys_, IdOfName(KeyIn(row.item)));
  }

  // Fills absence_, and finds the rows of the incident that a TRUNCATE has taken along.
  Status CountRows() {
    const uint64_t old_until =
        std::max(past_.whole_index, job_.damage->marks_in_time ? past_.marked_index : 0);
    uint64_t present = 0, oldest_present = UINT64_MAX, newest_absent = past_.whole_index;
    std::set<uint64_t> gone = IsOpen() ? incident_->rows : std::set<uint64_t>();
    std::map<uint64_t, uint64_t> deleted_at;
    const auto count = [&](const restore::Version& row) -> Status {
      if (const uint64_t id = IdOfName(row.item); !row.deleted) {
        gone.erase(id);
      } else if (gone.contains(id)) {
        deleted_at[id] = std::max(deleted_at[id], row.index);
      }
      if (row.deleted || job_.touches->HasRow(row.item, job_.lsn)) return job_.tick();
      ASSIGN_OR_RETURN(const bool absent, IsAbsent(row));
      ++(absent ? absence_.absent : present);
      if (row.index <= old_until) ++absence_.old_rows;
      if (row.index <= old_until && !absent) ++absence_.old_present;
      if (absent) newest_absent = std::max(newest_absent, row.index);
      if (!absent) oldest_present = std::min(oldest_present, row.index);
      return {};
    };
    RETURN_IF_ERROR(job_.log->List({.item_prefix = prefix_, .deleted = IsOpen()}, count));
    logged_count_ = present + absence_.absent;
    absence_.older_present = oldest_present < newest_absent;
    if (renamed_keys_.size() > present) absence_.unknown = renamed_keys_.size() - present;
    // A row that was restored may be deleted like any other. A TRUNCATE takes all of them.
    if (gone.empty() || gone != incident_->rows) return {};
    found_.summary.dropped = incident_->held;
    for (const auto& [id, index] : deleted_at) {
      found_.summary.good_index = std::min(found_.summary.good_index, index - 1);
    }
    return {};
  }

  bool HasVanished(const restore::Version& row) {
    if (!row.source.starts_with(kDatabaseSources)) return false;  // the database never had it
    if (incident_ == nullptr) return true;
    const bool named = incident_->rows.contains(IdOfName(row.item));
    // The stream may have counted a restored row without a key as a second one.
    const auto keyless = ParseKeylessKey(KeyIn(row.item));
    if (!named && keyless && keyless->n > 1 && row.index > incident_->index) return false;
    // An incident that cannot name all its rows is about every row that the table lacks.
    if (!named && incident_->held <= incident_->rows.size()) return !explained_;
    if (!IsOpen()) found_.summary.released = true;
    return IsOpen();
  }

  Status Collect() {
    const bool changed = past_.whole != now_->shape;
    RowMigration migration(past_.whole, now_->shape, std::bind_front(&VanishedSearch::Cast, this));
    bool known = true;
    if (changed && !now_->shape.key.empty()) {
      ASSIGN_OR_RETURN(const auto examples, ReadExamples());
      if (!found_.failure.ok()) return {};
      ASSIGN_OR_RETURN(known, migration.Learn(examples));
    }
    const auto take = [&](const restore::Version& version) -> Status {
      ASSIGN_OR_RETURN(const bool absent, IsAbsent(version));
      if (!absent || !HasVanished(version)) return {};
      VanishedRows& summary = found_.summary;
      summary.packages.insert(version.package);
      ASSIGN_OR_RETURN(const capture::Row row, capture::DecodeRow(version.payload));
      ASSIGN_OR_RETURN(std::optional<capture::Row> migrated, migration.Apply(row));
      if (!known || !migrated) {
        ++summary.dropped;
        return {};
      }
      if (migrated == row && !IsRenamed() && !job_.rewrite_packages) migrated.reset();
      found_.rows[version.item] = std::move(migrated);
      summary.Keep(IdOfName(RowPrefix(summary.table) + KeyIn(version.item)));
      return {};
    };
    return job_.log->List({.item_prefix = prefix_, .in_log_order = true}, take);
  }

  // Takes the oldest rows. It reads the whole table, because its indexes may be damaged too.
  Result<std::vector<RowMigration::Example>> ReadExamples() {
    std::map<uint64_t, restore::Version> oldest;
    RETURN_IF_ERROR(
        job_.log->List({.item_prefix = prefix_}, [&](const restore::Version& row) -> Status {
          ASSIGN_OR_RETURN(const bool absent, IsAbsent(row));
          if (!absent && !job_.touches->HasRow(row.item, job_.lsn)) oldest[row.index] = row;
          if (oldest.size() > kMigrationExamplesMax) oldest.erase(std::prev(oldest.end()));
          return {};
        }));
    std::map<std::string, capture::Row> logged;  // by the item that the row has now
    for (const auto& [index, version] : oldest) {
      ASSIGN_OR_RETURN(const auto payload, job_.log->Get(version.package, version.item));
      // A person may have appended something that is no row. That is no example.
      const Result<capture::Row> row = capture::DecodeRow(payload.value_or(""));
      if (row.ok()) logged[RowPrefix(now_->shape.name) + KeyIn(version.item)] = *row;
    }
    std::vector<RowMigration::Example> examples;
    const auto take = [&](const restore::FoundRow& row) -> Status {
      if (const auto old = logged.find(row.item); old != logged.end()) {
        ASSIGN_OR_RETURN(capture::Row now, capture::DecodeRow(row.payload));
        examples.push_back({old->second, std::move(now)});
      }
      return job_.tick();
    };
    RETURN_IF_ERROR(ReadSnapshotTable(job_.snapshot, *now_, take, &found_.failure));
    return examples;
  }

  // A type of the application could run its code with the agent's rights, so it is not asked.
  Result<capture::Value> Cast(const std::string& text, const std::string& type) const {
    if (type.find('.') != std::string::npos) return capture::Value(text);
    capture::Value value;
    const auto ask = [&]() -> Status {
      ASSIGN_OR_RETURN(value, job_.snapshot->QueryValue("SELECT $1::" + type, {text}));
      return {};
    };
    ASSIGN_OR_RETURN(const auto refusal, restore::Try(job_.snapshot, ask));
    // The server cuts a text that is too long without a word.
    const bool cut = value && type.starts_with("character") && !value->starts_with(text);
    return refusal || cut ? capture::Value() : value;
  }

  const Reconciliation& job_;
  const TableName name_;
  const std::string prefix_ = RowPrefix(name_);
  LoggedRows* const logged_;
  const uint64_t rows_;  // how many the database has under this name
  uint64_t logged_count_ = 0;
  Absence absence_;
  const Incident* incident_ = nullptr;
  TablePast past_;
  const postgres::TableInfo* now_ = nullptr;
  std::vector<uint64_t> renamed_keys_;  // the sorted ids of the keys, if the table has a new name
  bool explained_ = false;
  KeptRows found_;
};

}  // namespace

Result<TablePast> ReadTablePast(LogClient* log, const TableName& table) {
  TablePast past;
  bool ended = false;  // older records are about another table, or cannot be trusted
  const std::string item = TableItem(table);
  const auto take = [&](const restore::Version& version) {
    if (version.item != item || ended) return Status();
    const Result<TableShape> shape = capture::DecodeTable(version.payload);
    ended = version.deleted || !shape.ok();
    if (!ended) past.TakeOlder(*shape, version.index);
    return Status();
  };
  constexpr uint32_t kRecordsMax = 256;
  RETURN_IF_ERROR(log->List({.package = kNoPackage,
                             .item_prefix = item,
                             .versions_max = kRecordsMax,
                             .with_payload = true,
                             .deleted = true},
                            take));
  return past;
}

Result<KeptRows> FindVanishedRows(const Reconciliation& job, const TableDifference& difference,
                                  LoggedRows* logged) {
  return VanishedSearch(job, difference, logged).Run();
}

}  // namespace kembar::agent
