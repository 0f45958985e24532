// SPDX-License-Identifier: Apache-2.0
#include "tools/agent/postgres/reconcile/vanished_rows.h"

#include <algorithm>
#include <set>
#include <unordered_map>
#include <utility>

#include "replicator/schema/row_fit.h"
#include "tools/common/sql/row_item.h"

namespace kembar::agent {
namespace {

class VanishedSearch {
 public:
  VanishedSearch(const Reconciliation& job, CopiedTable copied)
      : job_(job), copied_(std::move(copied)) {
    std::ranges::sort(copied_.keys);
    if (job.inventory->captured.contains(name_)) now_ = &job.inventory->captured.at(name_).shape;
  }

  Result<KeptRows> Run() {
    VanishedRows& summary = found_.summary = copied_.changed;
    summary.table = name_;
    summary.good_index = job_.damage->index;
    doubted_ = IsDoubted(job_, table_history_) && !WasReplaced();
    if (!one_name_) RETURN_IF_ERROR(FindNewestVersions());
    if (now_ != nullptr || doubted_) RETURN_IF_ERROR(CountRows());
    if (now_ != nullptr && absent_ == 0) return std::move(found_);
    if (now_ != nullptr) blindness_ = WhatHidesDeletions(table_history_, *now_, facts_);
    if (now_ != nullptr && KeepsKeys(table_history_, *now_) && !MayShowOtherText()) {
      RETURN_IF_ERROR(
          ForEachRow({.in_log_order = true}, std::bind_front(&VanishedSearch::Settle, this)));
      return std::move(found_);
    }
    // No row can stay, because the table may have it under another key.
    if (doubted_ && (incident_ == nullptr || IsOpen())) {
      ASSIGN_OR_RETURN(const uint64_t outdated, CountUnderFormerKeys());
      // So only the net loss counts: each row that is new to the log, and each outdated version,
      // may explain one absent row.
      const uint64_t fewer =
          std::min(of_packages_, absent_ - std::min(absent_, UnknownRows() + outdated));
      summary.dropped += fewer;
      if (fewer > 0) summary.packages.merge(packages_);
    }
    if (absent_ > 0 && (blindness_ == MissedDeletionCause::kOtherKey ||
                        (!doubted_ && IsDoubted(job_, table_history_))))
      found_.is_suspect = found_.outside_counts = true;
    if (IsOpen()) summary.dropped = std::max(summary.dropped, incident_->held);
    return std::move(found_);
  }

 private:
  using EachRow = std::function<Status(const capture::NamePeriod&, const history::Version&)>;

  bool IsOpen() const { return incident_ != nullptr && !incident_->end; }
  static std::string KeyOf(const std::string& item) {
    return item.substr(item.find('/', sizeof kRowPrefix - 1) + 1);
  }
  bool Matters(const history::Version& row) const {
    return IsOfPackage(job_, table_history_.first_shape(), row.package);
  }
  // Those that only the database has.
  uint64_t UnknownRows() const {
    return one_name_ ? copied_.difference.missing
                     : copied_.keys.size() - std::min(copied_.keys.size(), present_);
  }

  // Whether a statement has put another table in its place, so that the old rows do not belong
  // there. A table from a dump has some of them, and a whole dump leaves no table as it was.
  bool WasReplaced() const {
    const TableShape& was = table_history_.first_shape();
    const TableDifference& difference = copied_.difference;
    const uint64_t same_keys = difference.rows - difference.missing;
    if (now_ == nullptr || now_->identity.table <= was.identity.table ||
        now_->identity.database != was.identity.database)
      return false;
    // With other columns no row is equal, so a key in common must do.
    if (same_keys > (now_->columns == was.columns ? difference.differing : 0)) return false;
    return std::ranges::any_of(job_.inventory->captured, [&](const auto& table) {
      for (const capture::TableRecord& record : job_.damage->heirs.history().Of(table.first)) {
        if (record.shape && record.shape->identity.database == was.identity.database)
          return common::OidOf(*record.shape) == table.second.oid;
      }
      return false;
    });
  }

  // A row without a key gets another name by any update. And another version of PostgreSQL may
  // write a floating-point number with other digits.
  bool MayShowOtherText() const {
    const TableShape& table = *now_;
    const auto is_float_key = [&table](const capture::Column& column) {
      return sql::Contains(table.key, column.name) &&
             (column.type == "real" || column.type == "double precision");
    };
    return doubted_ && UnknownRows() > 0 &&
           (table.key.empty() || std::ranges::any_of(table.columns, is_float_key));
  }

  // Lists the table's rows under all its names, as they were before this reconciliation.
  Status ForEachRow(history::ListQuery query, const EachRow& each) const {
    for (const capture::NamePeriod& stay : table_history_.name_periods) {
      query.item_prefix = RowPrefix(stay.name);
      query.as_of = history::AtIndex(std::min(stay.until, job_.damage->index));
      const auto take = [&](const history::Version& row) {
        RETURN_IF_ERROR(job_.tick());
        return row.index > stay.after ? each(stay, row) : Status();
      };
      RETURN_IF_ERROR(job_.log->List(query, take));
    }
    return {};
  }

  Status FindNewestVersions() {
    return ForEachRow({.deleted = true}, [this](const auto&, const history::Version& row) {
      if (row.index <= table_history_.whole_index) return Status();
      uint64_t& newest = newest_[IdOfName(KeyOf(row.item))];
      newest = std::max(newest, row.index);
      return Status();
    });
  }

  bool WasWrittenAfter(NameId key, uint64_t index) const {
    const auto newest = newest_.find(key);
    return newest != newest_.end() && newest->second > index;
  }

  // kTaken: the database has the row. kAlone: it lacks it. kTwin: this version does not count,
  // because it is a deletion, a duplicate, or outdated, or the row is newer than the snapshot.
  Result<LoggedRows::Left> Classify(const history::Version& row) const {
    using enum LoggedRows::Left;
    if (row.deleted || job_.touches->HasRow(row.item, job_.lsn)) return kTwin;
    if (one_name_) return copied_.logged->IsLeft(row.item, row.package);
    const NameId key = IdOfName(KeyOf(row.item));
    if (WasWrittenAfter(key, row.index)) return kTwin;
    return std::ranges::binary_search(copied_.keys, key) ? kTaken : kAlone;
  }

  // It also finds the rows of the incident that a TRUNCATE has taken along.
  Status CountRows() {
    const bool marked = job_.damage->marks_in_time && !table_history_.marks.empty();
    const uint64_t old_until =
        marked ? table_history_.marks.front()->index : table_history_.whole_index;
    uint64_t old_rows = 0, old_present = 0;
    std::set<uint64_t> gone = IsOpen() ? incident_->rows : std::set<uint64_t>();
    std::map<uint64_t, uint64_t> deleted_at;
    const auto count = [&](const capture::NamePeriod& stay, const history::Version& row) -> Status {
      const bool changed = IsOpen() && incident_->rows.contains(IdOfChangedRow(row.item));
      if (const uint64_t id = changed ? IdOfChangedRow(row.item) : IdOfName(row.item);
          !row.deleted) {
        gone.erase(id);
        // Under the table's new name, the log has the damaged value.
        if (changed && stay.name != name_) ++found_.summary.dropped;
      } else if (gone.contains(id)) {
        deleted_at[id] = std::max(deleted_at[id], row.index);
      }
      ASSIGN_OR_RETURN(const LoggedRows::Left left, Classify(row));
      if (left == LoggedRows::Left::kTwin) return {};
      if (row.index <= old_until) ++old_rows;
      if (left == LoggedRows::Left::kTaken) {
        ++present_;
        if (row.index <= old_until) ++old_present;
        return {};
      }
      ++absent_;
      if (Matters(row)) ++of_packages_;
      if (Matters(row) && row.package != kNoPackage) packages_.insert(row.package);
      return {};
    };
    RETURN_IF_ERROR(ForEachRow({.deleted = IsOpen()}, count));
    // Without a key, a new row stands in for an equal old one.
    facts_.has_old_row =
        old_present > 0 && (!table_history_.whole.key.empty() || absent_ < old_rows);
    // A row that was restored may be deleted like any other. A TRUNCATE takes all of them.
    if (gone.empty() || gone != incident_->rows) return {};
    found_.summary.dropped = incident_->held;
    for (const auto& [id, index] : deleted_at) {
      found_.summary.good_index = std::min(found_.summary.good_index, index - 1);
    }
    return {};
  }

  // A row that the stream has changed or deleted under a new key is still in the log under its
  // former one. Counts these outdated versions.
  Result<uint64_t> CountUnderFormerKeys() {
    uint64_t outdated = 0;
    if (!table_history_.AnyMark(
            [this](const auto& mark) { return mark.key != table_history_.first_shape().key; }))
      return outdated;
    if (one_name_) RETURN_IF_ERROR(FindNewestVersions());
    const auto count = [&](const capture::NamePeriod& stay,
                           const history::Version& version) -> Status {
      ASSIGN_OR_RETURN(const LoggedRows::Left left, Classify(version));
      if (left == LoggedRows::Left::kTwin) return {};
      ASSIGN_OR_RETURN(const capture::Row row, capture::DecodeRow(version.payload));
      const TableShape& then = table_history_.ShapeAt(stay.name, version.index);
      const auto has_newer = [&](const capture::TableRecord* mark) {
        if (mark->index < version.index || mark->shape->key == then.key) return false;
        capture::FitNotes notes;
        const auto item =
            sql::ItemByKey(*mark->shape, capture::RowFit(then, *mark->shape).Apply(row, &notes));
        return item && WasWrittenAfter(IdOfName(KeyOf(*item)), mark->index);
      };
      if (std::ranges::any_of(table_history_.marks, has_newer)) ++outdated;
      return {};
    };
    RETURN_IF_ERROR(ForEachRow({.in_log_order = true}, count));
    return outdated;
  }

  // False: the copy is right, and a note may name the row. A job may empty or recreate a table
  // outside the packages each night. The reconciliation itself names any other recreated table.
  bool IsUnexplained(const history::Version& row) {
    if (doubted_ ? Matters(row) : blindness_ == MissedDeletionCause::kNone) return true;
    const bool is_work = blindness_ == MissedDeletionCause::kOtherTable ||
                         (blindness_ == MissedDeletionCause::kTruncate && !Matters(row));
    if (is_work && !IsDoubted(job_, table_history_)) return false;
    found_.is_suspect = true;
    if (row.package == kNoPackage) found_.outside_counts = true;
    return false;
  }

  bool HasVanished(const history::Version& row) {
    if (!row.source.starts_with(kDatabaseSources)) return false;  // the database never had it
    if (incident_ == nullptr) return IsUnexplained(row);
    const bool named =
        std::ranges::any_of(table_history_.name_periods, [&](const capture::NamePeriod& stay) {
          return incident_->rows.contains(IdOfName(RowPrefix(stay.name) + KeyOf(row.item)));
        });
    // The stream may have counted a restored row without a key as a second one.
    const auto keyless = ParseKeylessKey(KeyOf(row.item));
    if (!named && keyless && keyless->n > 1 && row.index > incident_->index) return false;
    // An incident that cannot name all its rows is about every row that the table lacks.
    if (!named && incident_->held <= incident_->rows.size()) return IsUnexplained(row);
    if (!IsOpen()) found_.summary.approved = true;
    return IsOpen();
  }

  // A vanished row stays only if it fits exactly. An UPDATE may have saved the values of a dropped
  // column in the other rows, so it must not lose one either.
  Status Settle(const capture::NamePeriod& stay, const history::Version& version) {
    ASSIGN_OR_RETURN(const LoggedRows::Left left, Classify(version));
    if (left != LoggedRows::Left::kAlone || !HasVanished(version)) return {};
    found_.summary.packages.insert(version.package);
    ASSIGN_OR_RETURN(const capture::Row row, capture::DecodeRow(version.payload));
    const TableShape then = capture::WithNumbers(table_history_.ShapeAt(stay.name, version.index),
                                                 table_history_.whole, *now_);
    capture::FitNotes notes;
    capture::Row fitted = capture::RowFit(then, *now_).Apply(row, &notes);
    if (!notes.unknown.empty() || !notes.dropped.empty()) {
      ++found_.summary.dropped;
      return {};
    }
    const std::string item = RowPrefix(name_) + KeyOf(version.item);
    KeptRows::Row& kept = found_.rows[item] = {version.package, std::nullopt};
    if (fitted != row || !one_name_ || job_.rewrite_packages) kept.values = std::move(fitted);
    found_.summary.Keep(IdOfName(item));
    return {};
  }

  const Reconciliation& job_;
  CopiedTable copied_;
  const CapturedTableHistory& table_history_ = copied_.table_history;
  const TableName name_ = copied_.difference.table;
  const bool one_name_ = table_history_.HasOnlyName(name_);
  const Incident* const incident_ = job_.damage->IncidentOf(name_);
  const TableShape* now_ = nullptr;  // null: the database has no such table
  std::unordered_map<NameId, uint64_t>
      newest_;  // the index of each key that changed since the copy
  CopyFacts facts_ = StreamOf(job_);
  // Why the stream may have missed deletions. Run sets it if the table still exists.
  MissedDeletionCause blindness_ = MissedDeletionCause::kOtherTable;
  bool doubted_ = false;
  uint64_t present_ = 0, absent_ = 0;
  uint64_t of_packages_ = 0;        // the absent rows that matter
  std::set<std::string> packages_;  // theirs
  KeptRows found_;
};

}  // namespace

CopyFacts StreamOf(const Reconciliation& job) {
  return {.stream_unbroken = job.damage->stream == capture::Continuity::kUnbroken,
          .streams_truncate = job.damage->streams_truncate};
}

bool IsDoubted(const Reconciliation& job, const CapturedTableHistory& table_history) {
  return job.damage->stream == capture::Continuity::kDoubted ||
         table_history.AnyMark(&TableShape::doubt);
}

bool IsOfPackage(const Reconciliation& job, const TableShape& table, const std::string& package) {
  return package != kNoPackage || job.mapping->packages().empty() ||
         job.mapping->attachments().Find(job.mapping->RuleTable(table)) != nullptr;
}

Result<KeptRows> FindVanishedRows(const Reconciliation& job, CopiedTable copied) {
  return VanishedSearch(job, std::move(copied)).Run();
}

}  // namespace kembar::agent
