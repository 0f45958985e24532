// SPDX-License-Identifier: Apache-2.0
#include "tools/restore/warm/standby_applier.h"

#include <algorithm>

#include "tools/restore/rows/float_text.h"
#include "tools/restore/rows/sequences.h"
#include "tools/restore/rows/unlinker.h"

namespace kembar::restore {
namespace {

constexpr size_t kGatheredBytesMax = size_t{64} << 20;

// Returns the objects of `a` that `b` lacks, or has in another form. Skips roles and privileges:
// they are created when the standby is promoted.
std::vector<SchemaObject> Without(const std::string& a, const std::string& b) {
  std::vector<SchemaObject> rest = SplitSchema(a).objects;
  for (const SchemaObject& other : SplitSchema(b).objects) std::erase(rest, other);
  return rest;
}

}  // namespace

DatabaseStandby::Applier::Applier(postgres::Connection* connection, history::LogReader* log,
                                  history::CapturedDatabase captured, Migration migration,
                                  const std::vector<postgres::TableInfo>& tables)
    : connection_(connection),
      log_(log),
      captured_(std::move(captured)),
      migration_(std::move(migration)),
      pool_(connection),
      writer_(&pool_, tables, captured_, [this](const RefusedPart& refused) {
        refused_ = refused.sqlstate;
        return Status(Code::kInvalid, Msg("rows of {}: {}", {refused.object.name, refused.reason}));
      }) {
  for (const postgres::TableInfo& table : tables) made_.emplace(table.shape.name, table.shape);
}

Result<bool> DatabaseStandby::Applier::Apply(const history::Version& record, const ItemName& name) {
  const bool put = !record.deleted;
  // SQL counts only if the capture itself has appended it.
  const bool sql = put && record.source == captured_.boundary.source;
  // `moved`: the last filling has fitted this table's rows to a migration, and only a filling can
  // do that. New rows of a `current` table need no fitting. The copy that ends a migration also
  // deletes rows by former names.
  const bool moved = migration_.moved.contains(name.table);
  switch (name.kind) {
    case ItemKind::kRow:
      if (moved && (!put || !migration_.current.contains(name.table))) return true;
      if (!captured_.tables.contains(name.table)) return put;
      // A table that the server refused is missing until the database is filled again.
      if (made_.contains(name.table)) RETURN_IF_ERROR(Gather(record, name));
      return false;
    case ItemKind::kTable:
      if (moved) return true;
      return put ? ChangeTable(name.table, record.payload) : captured_.tables.contains(name.table);
    case ItemKind::kPreData:
      return sql && (!Without(record.payload, captured_.pre_data).empty() ||
                     !Without(captured_.pre_data, record.payload).empty());
    case ItemKind::kPostData: return sql ? ChangeIndexes(record.payload) : false;
    case ItemKind::kSequence: {
      // A new sequence is a schema change, even if its SQL comes a little later.
      if (!put || !captured_.sequences.contains(name.table)) return put;
      ASSIGN_OR_RETURN(const auto state, capture::DecodeSequence(record.payload));
      RETURN_IF_ERROR(SetSequences(connection_, {{name.table, state}}).status());
      return false;
    }
    case ItemKind::kLargeObject: RETURN_IF_ERROR(ChangeLargeObject(record, name)); return false;
    default: return false;
  }
}

Status DatabaseStandby::Applier::Flush() {
  for (const auto& [table, rows] : rows_) {
    std::vector<sql::RowKey> keys;
    for (const auto& [name, row] : rows) {
      if (!row.key.empty()) keys.push_back(row.key);
      if (row.copies < 0) RETURN_IF_ERROR(DeleteEqualRows(table, row.payload, -row.copies));
    }
    RETURN_IF_ERROR(sql::DeleteRows(connection_, captured_.tables.at(table), keys));
  }
  const Status added = AddRows();
  rows_.clear();
  gathered_ = 0;
  // The writer uses the connection until Flush returns, also after an error.
  const Status written = writer_.Flush();
  return added.ok() ? written : added;
}

Status DatabaseStandby::Applier::AddRows() {
  for (const auto& [table, rows] : rows_) {
    for (const auto& [name, row] : rows) {
      for (int64_t i = 0; i < row.copies; ++i) RETURN_IF_ERROR(writer_.Add(table, row.payload));
    }
  }
  return {};
}

Status DatabaseStandby::Applier::ChangeLargeObject(const history::Version& part,
                                                   const ItemName& name) {
  const std::string oid = name.key.substr(0, name.key.find('/'));
  // The key is "OID/N" for part N. The deletion of part 0 deletes the object.
  if (part.deleted && name.key.ends_with("/0")) {
    unlinked_.insert(oid);
    return EmptyLargeObject(connection_, oid);
  }
  if (!part.deleted) unlinked_.erase(oid);
  return sql::WriteLargeObject(connection_, part);
}

bool DatabaseStandby::Applier::ChangeTable(const TableName& name, const std::string& payload) {
  const Result<capture::TableShape> shape = capture::DecodeTable(payload);
  if (!shape.ok()) return true;
  const auto has = [&](const std::map<TableName, capture::TableShape>& tables) {
    return tables.contains(name) && tables.at(name).HasFormOf(*shape);
  };
  const auto moves = [&](const auto& known) { return MovesRows(known.second, *shape); };
  if (std::ranges::any_of(captured_.tables, moves)) return true;
  // `storage` is empty until the agent has read the table. A new table's SQL comes with its rows.
  const bool unread = shape->storage.empty() && !captured_.tables.contains(name);
  // The SQL may have come first, and the database was filled from it.
  if (!unread && !has(captured_.tables) && !has(made_)) return true;
  captured_.tables[name] = *shape;
  if (!shape->storage.empty()) captured_.incomplete.erase(name);
  return false;
}

Result<bool> DatabaseStandby::Applier::ChangeIndexes(const std::string& post_data) {
  const std::vector<SchemaObject> gone = Without(captured_.post_data, post_data);
  if (std::ranges::any_of(gone, [](const auto& old) { return old.drop.empty(); })) return true;
  RETURN_IF_ERROR(Flush());
  for (const SchemaObject& object : gone) RETURN_IF_ERROR(connection_->Execute(object.drop));
  bool made = true;
  const auto note = [&made](const RefusedPart& refused) {
    made = made && refused.not_valid;
    return Status::Ok();
  };
  RETURN_IF_ERROR(MakeObjects(connection_, Without(post_data, captured_.post_data), note));
  if (made) captured_.post_data = post_data;
  return !made;
}

Status DatabaseStandby::Applier::Gather(const history::Version& record, const ItemName& name) {
  const std::optional<KeylessKey> keyless = ParseKeylessKey(name.key);
  const std::optional<sql::RowKey> key = keyless ? std::nullopt : RowKeyValues(name.key);
  RowChange& row = rows_[name.table][keyless ? ToHex(keyless->digest) : name.key];
  if (!record.deleted) row.payload = record.payload;
  // If the name has only a digest, only the row itself tells what must be deleted.
  if (!key && row.payload.empty()) {
    ASSIGN_OR_RETURN(const auto before,
                     log_->Get(record.package, record.item, history::AtIndex(record.index - 1)));
    if (!before) return {Code::kCorrupt, Msg("the log does not have the row that it deletes")};
    row.payload = before->payload;
  }
  if (keyless) {
    row.copies += record.deleted ? -1 : 1;
  } else {
    row.copies = record.deleted ? 0 : 1;
    ASSIGN_OR_RETURN(row.key, key ? *key : KeyIn(name.table, row.payload));
  }
  gathered_ += record.item.size() + record.payload.size();
  return gathered_ < kGatheredBytesMax ? Status::Ok() : Flush();
}

Result<sql::RowKey> DatabaseStandby::Applier::KeyIn(const TableName& table,
                                                    const std::string& payload) const {
  ASSIGN_OR_RETURN(const capture::Row row, capture::DecodeRow(payload));
  return sql::KeyOf(row, captured_.tables.at(table).key);
}

Status DatabaseStandby::Applier::DeleteEqualRows(const TableName& table, const std::string& payload,
                                                 int64_t count) {
  ASSIGN_OR_RETURN(const int64_t deleted, DeleteRowsLike(connection_, table, payload, count));
  if (deleted == count) return {};
  refused_ = kRowNotFound;
  return {Code::kDiverged, Msg("table {} has only {} of {} rows that the log deletes",
                               {table.Display(), deleted, count})};
}

}  // namespace kembar::restore
