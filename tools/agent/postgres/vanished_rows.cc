// SPDX-License-Identifier: Apache-2.0
#include "tools/agent/postgres/vanished_rows.h"

#include <algorithm>
#include <functional>
#include <iterator>
#include <set>
#include <utility>
#include <vector>

#include "tools/agent/postgres/refilled_rows.h"
#include "tools/agent/postgres/renamed_rows.h"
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
        equal_rows_(difference.rows - difference.missing - difference.differing),
        absence_(StreamOf(job)) {
    absence_.unknown = difference.missing;
    const auto found = job.damage->incidents->find(name_.Display());
    if (found != job.damage->incidents->end()) incident_ = &found->second;
  }

  Result<KeptRows> Run(const VanishedRows& changed) {
    found_.summary = changed;
    found_.summary.table = name_;
    found_.summary.good_index = job_.damage->index;
    ASSIGN_OR_RETURN(past_, ReadTablePast(job_, name_));
    doubted_ = IsDoubted(job_, past_);
    FindTable();
    replaced_ = doubted_ && WasReplaced();
    if (replaced_) doubted_ = false;
    if (now_ != nullptr && IsRenamed()) RETURN_IF_ERROR(ReadKeysUnderNewName());
    if (!found_.failure.ok()) return std::move(found_);
    if (now_ != nullptr || doubted_) RETURN_IF_ERROR(CountRows());
    if (now_ != nullptr) {
      ASSIGN_OR_RETURN(absence_.new_names, StreamShowsNewNames(job_, past_, now_->shape, absence_));
    }
    if (now_ == nullptr || MayBeRenamed(past_, now_->shape, absence_) || MayShowOtherText()) {
      RETURN_IF_ERROR(CountRenamed());
      // The rows of an incident have no place in the database any more.
      if (IsOpen()) found_.summary.dropped = std::max(found_.summary.dropped, incident_->held);
      return std::move(found_);
    }
    explained_ = IsExplained(past_, now_->shape, absence_);
    if (absence_.absent == 0) return std::move(found_);
    const bool emptied = explained_ && MayLackOnlyTruncate(past_, now_->shape, absence_);
    if (emptied && KeepsNames(past_, now_->shape) && absence_.older_present) {
      RETURN_IF_ERROR(FindRefilledRows());
    } else if (explained_ && !doubted_ && incident_ == nullptr) {
      if ((emptied && !KeepsNames(past_, now_->shape)) || HadOtherKey(past_, now_->shape)) {
        RETURN_IF_ERROR(CountRenamed());
      } else if (WasUnseen()) {
        found_.unseen = absent_;
      }
      return std::move(found_);
    }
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
    // pg_upgrade keeps the OID of a table, and nothing else of its identity.
    for (const auto& [name, table] : job_.inventory->captured) {
      if (now_ == nullptr && doubted_ && table.oid == OidOf(past_.whole) &&
          table.shape.columns == past_.whole.columns)
        now_ = &table;
    }
    if (now_ == nullptr) return;
    found_.table = &now_->shape;
    found_.summary.table = now_->shape.name;
  }

  // Whether a statement has put another table in its place, so that the old rows do not belong
  // there. A table from a dump has some of them, and a whole dump leaves no table as it was.
  bool WasReplaced() const {
    const capture::TableIdentity& was = past_.ShapeAt(0).identity;
    if (now_ == nullptr || equal_rows_ > 0 || now_->oid <= was.table ||
        now_->shape.identity.database != was.database)
      return false;
    // With other columns no row is equal, so a key in common must do.
    if (rows_ > absence_.unknown && now_->shape.columns != past_.ShapeAt(0).columns) return false;
    std::map<TableName, uint32_t> first_oids;  // the oldest record of a name comes last
    for (const TableRecord& record : job_.damage->records.value()) {
      if (record.shape && record.shape->identity.database == was.database)
        first_oids[record.name] = OidOf(*record.shape);
    }
    return std::ranges::any_of(job_.inventory->captured, [&](const auto& table) {
      return first_oids[table.first] == table.second.oid;
    });
  }

  // Whether the stream could not show deletions. A table that was created anew needs none, unless
  // the server is in doubt.
  bool WasUnseen() const {
    if (replaced_) return true;
    const uint32_t oid = OidOf(past_.ShapeAt(0));
    return !WasStreamed(past_, now_->shape, absence_) && (oid == 0 || oid == now_->oid);
  }

  // A row without a key gets another name by any update. And another version of PostgreSQL may
  // write a floating-point number with other digits.
  bool MayShowOtherText() const {
    const TableShape& table = now_->shape;
    const auto is_float_key = [&table](const capture::Column& column) {
      return restore::Contains(table.key, column.name) &&
             (column.type == "real" || column.type == "double precision");
    };
    return doubted_ && absence_.unknown > 0 &&
           (table.key.empty() || std::ranges::any_of(table.columns, is_float_key));
  }

  // Counts the lost rows of a table whose rows may have other names now. They cannot be kept.
  Status CountRenamed() {
    if (incident_ != nullptr && !IsOpen()) return {};
    VanishedRows& summary = found_.summary;
    const uint64_t fewer = absence_.absent - std::min(absence_.absent, absence_.unknown);
    absent_.rows = std::min(absent_.rows, fewer);
    if (doubted_ && absent_.rows > 0) {
      summary.dropped += absent_.rows;
      summary.packages.merge(absent_.packages);
    }
    if (doubted_ || now_ == nullptr) return {};
    if (WasUnseen() && absent_.rows > 0) found_.unseen = absent_;
    RETURN_IF_ERROR(TraceRenamedRows(job_, past_, *now_, absence_, &found_));
    const uint64_t rows = rows_ + renamed_keys_.size();
    if (logged_count_ > rows && KeepsCount(past_, now_->shape, absence_))
      summary.dropped = std::max(summary.dropped, logged_count_ - rows);
    return {};
  }

  Status ReadKeysUnderNewName() {
    RowCounts equal;
    const auto take = [&](restore::FoundRow row) {
      if (now_->shape.key.empty())
        row.item = KeylessRowItem(name_, row.Sha256(), equal.Count(row.Sha256()));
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
      const bool changed = IsOpen() && incident_->rows.contains(IdOfChangedRow(row.item));
      if (const uint64_t id = changed ? IdOfChangedRow(row.item) : IdOfName(row.item);
          !row.deleted) {
        gone.erase(id);
        // Under the table's new name, the log has the damaged value.
        if (changed && now_ != nullptr && IsRenamed()) ++found_.summary.dropped;
      } else if (gone.contains(id)) {
        deleted_at[id] = std::max(deleted_at[id], row.index);
      }
      if (row.deleted || job_.touches->HasRow(row.item, job_.lsn)) return job_.tick();
      ASSIGN_OR_RETURN(const bool absent, IsAbsent(row));
      ++(absent ? absence_.absent : present);
      if (!absent && !absence_.streams_truncate) {
        // After a TRUNCATE, the same key may have come again in another package.
        ASSIGN_OR_RETURN(const LoggedRows::Left left, logged_->IsLeft(row.item, row.package));
        if (left == LoggedRows::Left::kTwin) return {};
      }
      if (row.index <= old_until) ++absence_.old_rows;
      if (row.index <= old_until && !absent) ++absence_.old_present;
      if (absent && Matters(row)) absent_.AddRow(row.package, found_.summary.table.Display());
      if (absent) newest_absent = std::max(newest_absent, row.index);
      if (!absent) oldest_present = std::min(oldest_present, row.index);
      return {};
    };
    RETURN_IF_ERROR(job_.log->List({.item_prefix = prefix_, .deleted = IsOpen()}, count));
    logged_count_ = present + absence_.absent;
    absence_.newest_absent = newest_absent;
    absence_.old_until = old_until;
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

  Status FindRefilledRows() {
    RETURN_IF_ERROR(later_.Read(job_, past_, past_.whole_index));
    const auto take = [&](const restore::Version& row) -> Status {
      if (row.deleted && row.index > past_.whole_index)
        refilled_.TakeDeleted(KeyIn(row.item), row.index);
      if (row.deleted || job_.touches->HasRow(row.item, job_.lsn)) return job_.tick();
      ASSIGN_OR_RETURN(const LoggedRows::Left left, logged_->IsLeft(row.item, row.package));
      refilled_.Take(KeyIn(row.item), row.index, left == LoggedRows::Left::kTaken,
                     later_.IsMove(row.index));
      return job_.tick();
    };
    RETURN_IF_ERROR(job_.log->List({.item_prefix = prefix_, .deleted = true}, take));
    refilled_.Finish();
    return {};
  }

  bool Matters(const restore::Version& row) const {
    return IsOfPackage(job_, past_.ShapeAt(row.index), row.package);
  }

  bool IsUnexplained(const restore::Version& row) {
    if (later_.Deletes(KeyIn(row.item), row.index)) return false;
    if (doubted_ && Matters(row)) return true;
    if (doubted_ || (Matters(row) && WasUnseen()))
      found_.unseen.AddRow(row.package, found_.summary.table.Display());
    return !doubted_ && (!explained_ || refilled_.MustBePresent(KeyIn(row.item), row.index,
                                                                later_.IsMove(row.index)));
  }

  bool HasVanished(const restore::Version& row) {
    if (!row.source.starts_with(kDatabaseSources)) return false;  // the database never had it
    if (incident_ == nullptr) return IsUnexplained(row);
    const bool named = incident_->rows.contains(IdOfName(row.item));
    // The stream may have counted a restored row without a key as a second one.
    const auto keyless = ParseKeylessKey(KeyIn(row.item));
    if (!named && keyless && keyless->n > 1 && row.index > incident_->index) return false;
    // An incident that cannot name all its rows is about every row that the table lacks.
    if (!named && incident_->held <= incident_->rows.size()) return IsUnexplained(row);
    if (!IsOpen()) found_.summary.released = true;
    return IsOpen();
  }

  Status Collect() {
    if (!past_.elsewhere.empty()) RETURN_IF_ERROR(later_.Read(job_, past_, past_.whole_index));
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
  const uint64_t rows_;        // how many the database has under this name
  const uint64_t equal_rows_;  // those of them that the log has alike
  uint64_t logged_count_ = 0;
  Absence absence_;
  const Incident* incident_ = nullptr;
  TablePast past_;
  const postgres::TableInfo* now_ = nullptr;
  std::vector<uint64_t> renamed_keys_;  // the sorted ids of the keys, if the table has a new name
  bool explained_ = false, doubted_ = false, replaced_ = false;
  UnseenDeletions absent_;  // the absent rows of packages
  LaterChanges later_;
  RefilledRows refilled_;
  KeptRows found_;
};

}  // namespace

Result<std::vector<TableRecord>> ReadTableRecords(LogClient* log, const std::string& prefix) {
  std::vector<TableRecord> records;
  const auto take = [&](const restore::Version& version) {
    records.push_back({ParseItem(version.item).table, version.index, std::nullopt});
    Result<TableShape> shape = capture::DecodeTable(version.payload);
    if (!version.deleted && shape.ok()) records.back().shape = *std::move(shape);
    return Status();
  };
  RETURN_IF_ERROR(log->List({.package = kNoPackage,
                             .item_prefix = prefix,
                             .versions_max = kTableRecordsMax,
                             .with_payload = true,
                             .deleted = true},
                            take));
  return records;
}

Result<TablePast> ReadTablePast(const Reconciliation& job, const TableName& table) {
  std::optional<std::vector<TableRecord>>& records = job.damage->records;
  if (!records) {
    ASSIGN_OR_RETURN(records, ReadTableRecords(job.log, kTablePrefix));
  }
  TablePast past = TablePast::Of(*records, table);
  if (job.inventory->captured.contains(table))
    past.BeginWith(job.inventory->captured.at(table).shape);
  return past;
}

Absence StreamOf(const Reconciliation& job) {
  return {.stream_unbroken = job.damage->stream == capture::Continuity::kUnbroken,
          .streams_truncate = job.damage->streams_truncate};
}

bool IsDoubted(const Reconciliation& job, const TablePast& past) {
  return job.damage->stream == capture::Continuity::kDoubted || past.AnySince(&TableShape::doubt);
}

bool IsOfPackage(const Reconciliation& job, const TableShape& table, const std::string& package) {
  return package != kNoPackage || job.mapping->packages().empty() ||
         job.mapping->attachments().Find(job.mapping->RuleTable(table)) != nullptr;
}

Result<KeptRows> FindVanishedRows(const Reconciliation& job, const TableDifference& difference,
                                  const VanishedRows& changed, LoggedRows* logged) {
  return VanishedSearch(job, difference, logged).Run(changed);
}

}  // namespace kembar::agent
