// SPDX-License-Identifier: Apache-2.0
// reconcile.cc — see reconcile.h.
#include "tools/agent/postgres/reconcile.h"

#include <algorithm>

#include "replicator/log/record.h"

namespace kembar::agent {
namespace {

// The most rows of the log that are held in memory.
constexpr uint64_t kKnownMax = 1'000'000;

}  // namespace

Result<std::vector<TableDifference>> Reconciler::Run(std::vector<postgres::TableInfo> tables) {
  std::stable_sort(tables.begin(), tables.end(),
                   [this](const postgres::TableInfo& a, const postgres::TableInfo& b) {
                     return parts_.mapping->Rank(a.shape.root) < parts_.mapping->Rank(b.shape.root);
                   });
  for (const postgres::TableInfo& table : tables) parts_.state->packages.Learn(table.shape);
  std::vector<TableDifference> differences;
  for (const postgres::TableInfo& table : tables) {
    // The log may have a newer shape of this table, so it is reconciled later.
    if (parts_.touches->IsPending(table.shape.name, parts_.lsn)) continue;
    const Status status = RunTable(table);
    if (!log_failure_.ok()) return log_failure_.Prepend("reconcile " + table.shape.name.Display());
    TableShape recorded = table.shape;
    if (status.ok()) {
      differences.push_back(difference_);
    } else {
      recorded.storage.clear();
      parts_.left_out(table.shape.name, status);
    }
    if (!parts_.state->Record(recorded)) continue;
    RETURN_IF_ERROR(writer_->Put(TableItem(recorded.name), EncodeTable(recorded)));
  }
  return differences;
}

Status Reconciler::ReadKnown(const TableName& table) {
  known_.clear();
  uint64_t rows = 0;
  const auto take = [&](restore::Version version) -> Status {
    RETURN_IF_ERROR(Tick());
    if (++rows > kKnownMax && slices_ == 1) return {};
    if (!InSlice(version.item)) return {};
    Known row{.package = std::move(version.package), .payload = version.sha256};
    const auto [there, fresh] = known_.try_emplace(version.item, std::move(row));
    // The row exists in two packages. Delete one copy.
    return fresh ? Status::Ok() : writer_->Delete(row.package, version.item);
  };
  RETURN_IF_ERROR(parts_.log->List({.item_prefix = RowPrefix(table)}, take));
  if (slices_ > 1 || rows <= kKnownMax) return {};
  slices_ = rows / kKnownMax + 1;
  return ReadKnown(table);
}

Status Reconciler::RunTable(const postgres::TableInfo& info) {
  const TableShape& table = info.shape;
  difference_ = {.table = table.name};
  columns_ = restore::PayloadColumns(table);
  Status read;
  slices_ = 1;
  for (slice_ = 0; slice_ < slices_ && read.ok(); ++slice_) {
    equal_rows_.clear();
    log_failure_ = ReadKnown(table.name);
    RETURN_IF_ERROR(log_failure_);
    read = ReadRows(info);
    if (read.ok()) log_failure_ = RowsLeft();
    known_.clear();
    RETURN_IF_ERROR(log_failure_);
  }
  if (table.key.empty()) CountKeyless(table.name, read.ok());
  return read;
}

// Reads inside a savepoint. Rolling back to it releases the table's lock, and keeps the snapshot
// usable if the server could not read the table.
Status Reconciler::ReadRows(const postgres::TableInfo& table) {
  log_failure_ = parts_.snapshot->Execute("SAVEPOINT one_table");
  RETURN_IF_ERROR(log_failure_);
  Status read = ReadLocked(table);
  RETURN_IF_ERROR(log_failure_);
  log_failure_ =
      parts_.snapshot->Execute("ROLLBACK TO SAVEPOINT one_table; RELEASE SAVEPOINT one_table");
  return read;
}

Status Reconciler::ReadLocked(const postgres::TableInfo& info) {
  postgres::Connection* const snapshot = parts_.snapshot;
  const TableName& table = info.shape.name;
  RETURN_IF_ERROR(snapshot->Execute("LOCK TABLE ONLY " + postgres::QuoteTable(table) +
                                    " IN ACCESS SHARE MODE"));
  ASSIGN_OR_RETURN(const std::set<uint32_t> rewritten, postgres::ListRewritten(snapshot));
  if (rewritten.contains(info.oid)) {
    return Status(Code::kUnavailable, "it was rewritten after the snapshot");
  }
  return restore::ReadRows(snapshot, info.shape, columns_, "", [&](restore::FoundRow row) {
    log_failure_ = OneRow(info.shape, std::move(row));
    return log_failure_;
  });
}

// Updates the counts of equal rows in a table without a key. `whole`: all its rows were read.
void Reconciler::CountKeyless(const TableName& table, bool whole) {
  Multiset& keyless = parts_.state->keyless;
  if (whole) {
    keyless.Keep(table,
                 [&](const Digest& row) { return IsNewerInLog(KeylessRowItem(table, row, 1)); });
  }
  for (const auto& [row, count] : equal_rows_) keyless.AtLeast(table, row, count);
}

Status Reconciler::OneRow(const TableShape& table, restore::FoundRow row) {
  RETURN_IF_ERROR(Tick());
  if (slice_ == 0) ++difference_.rows;
  if (IsNewerInLog(row.item)) return Status::Ok();
  if (table.key.empty()) {
    row.item = KeylessRowItem(table.name, row.sha256, ++equal_rows_[row.sha256]);
  }
  const std::string& item = row.item;
  if (!InSlice(item)) return Status::Ok();
  capture::Placement placement;
  if (parts_.mapping->Rank(table.root) != capture::Mapping::kUnmapped) {
    capture::Row values{.columns = columns_, .values = {}};
    for (const postgres::ValueView& value : row.values) values.values.emplace_back(value);
    placement = parts_.state->packages.Place(table, item, values);
  }
  const auto known = known_.find(item);
  const bool there = known != known_.end();
  const bool same = there && known->second.payload == row.sha256;
  // A row whose parent is gone stays where it was.
  if (same && placement.package == kNoPackage) placement.package = known->second.package;
  const bool equal = same && known->second.package == placement.package;
  if (!equal) {
    ++(there ? difference_.differing : difference_.missing);
    Concerns(placement.package);
  }
  if (!equal || (parts_.rewrite_packages && parts_.mapping->States(table.root))) {
    parts_.state->wide.Forget(item);
    if (there && known->second.package != placement.package) {
      RETURN_IF_ERROR(writer_->Delete(known->second.package, item));
    }
    RETURN_IF_ERROR(writer_->Put(item, std::move(row.payload), placement));
  }
  parts_.state->packages.Set(item, placement.package);
  if (there) known_.erase(known);
  return Status::Ok();
}

// Deletes the rows that the log has but the database does not.
Status Reconciler::RowsLeft() {
  std::vector<std::string> items;
  for (const auto& [item, known] : known_) items.push_back(item);
  std::sort(items.begin(), items.end());
  for (const std::string& item : items) {
    const Known& known = known_.at(item);
    if (IsNewerInLog(item)) continue;
    ++difference_.extra;
    Concerns(known.package);
    RETURN_IF_ERROR(Tick());
    RETURN_IF_ERROR(writer_->Delete(known.package, item));
    parts_.state->packages.Set(item, kNoPackage);
    parts_.state->wide.Forget(item);
  }
  return Status::Ok();
}

Status Reconciler::EndTable(const TableName& table) {
  difference_ = {.table = table};
  slices_ = 1;
  for (slice_ = 0; slice_ < slices_; ++slice_) {
    RETURN_IF_ERROR(ReadKnown(table));
    RETURN_IF_ERROR(RowsLeft());
  }
  known_.clear();
  parts_.state->keyless.Clear(table);
  parts_.state->tables.erase(table);
  return writer_->Delete(kNoPackage, TableItem(table));
}

}  // namespace kembar::agent
