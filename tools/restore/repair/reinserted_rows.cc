// SPDX-License-Identifier: Apache-2.0
#include "tools/restore/repair/reinserted_rows.h"

#include <algorithm>
#include <iterator>
#include <set>

#include "replicator/schema/other_data.h"
#include "tools/restore/plan/item_versions.h"
#include "tools/restore/repair/row_tally.h"

namespace kembar::restore {
namespace {

bool LeadsToFiles(const mapping::Mapping& mapping, const TableName& table,
                  const std::string& column) {
  const auto uses = [&column](const mapping::RowTemplate& value) {
    return std::ranges::count(value.Columns(), column) != 0;
  };
  const mapping::NumberedTable* const numbered = mapping.attachments().Find(table);
  if (numbered != nullptr && (uses(numbered->number) || uses(numbered->path))) return true;
  return std::ranges::any_of(
             mapping.attachments().columns(),
             [&](const auto& rule) { return rule.table == table && uses(rule.column); }) ||
         std::ranges::any_of(mapping.document_columns(), [&](const auto& rule) {
           return rule.table == table && rule.column == column;
         });
}

// An identity column has no default, so only the name of its sequence shows it.
Result<bool> HasGeneratedKey(history::LogReader* log, const capture::TableShape& table,
                             const v1::AsOf& as_of, ReinsertedRows::Keys keys) {
  if (table.key.size() != 1 ||
      std::ranges::count(table.columns, false, &capture::Column::generated) < 2)
    return false;
  if (keys == ReinsertedRows::Keys::kPossiblyGenerated) return true;  // Pair looks at the values
  const auto key = std::ranges::find(table.columns, table.key[0], &capture::Column::name);
  const std::set<std::string> types = {"smallint", "integer", "bigint", "numeric", "uuid"};
  if (key == table.columns.end() || !types.contains(key->type.substr(0, key->type.find('('))))
    return false;
  const auto at = static_cast<size_t>(key - table.columns.begin());
  if (at < table.identity.columns.size() && table.identity.columns[at].default_id != 0) return true;
  const TableName sequence{table.root.schema, table.root.table + "_" + key->name + "_seq"};
  ASSIGN_OR_RETURN(const auto found, log->Get(kNoPackage, SequenceItem(sequence), as_of));
  return found.has_value();
}

bool IsNumberOrUuid(const std::string& key) {
  constexpr size_t kUuidDigits = 32;
  const char* const digits = key.size() < kUuidDigits ? "0123456789" : "0123456789abcdefABCDEF-";
  return key.find_first_not_of(digits) == std::string::npos;
}

// A payload is canonical JSON, and a generated key has no character that needs an escape. A payload
// without that column stays as it is.
std::string ReplaceKey(std::string payload, const std::string& column, const std::string& value) {
  for (const char* const before : {"{\"", ",\""}) {
    const std::string label = before + column + "\":\"";
    const size_t at = payload.find(label);
    if (at == std::string::npos) continue;
    const size_t from = at + label.size();
    return payload.replace(from, payload.find('"', from) - from, value);
  }
  return payload;
}

using ReferringColumns = std::map<TableName, std::set<std::string>>;

ReferringColumns ColumnsReferringTo(const capture::TableShape& table,
                                    const std::vector<postgres::ForeignKey>& keys) {
  ReferringColumns columns;
  for (const postgres::ForeignKey& key : keys) {
    if (key.parent != table.name && key.parent != table.root) continue;
    for (size_t i = 0; i < key.parent_columns.size(); ++i) {
      if (key.parent_columns[i] == table.key[0]) columns[key.child].insert(key.child_columns[i]);
    }
  }
  return columns;
}

// The rows that one transaction has deleted from a table for good, and those that it has inserted.
struct RowTurnover {
  std::vector<history::Version> deleted, inserted;
};

// By table and by the time of the transaction. Only transactions that did both are listed.
std::map<std::pair<TableName, int64_t>, RowTurnover> FindTurnovers(
    const std::map<std::string, std::vector<history::Version>>& items) {
  std::map<std::pair<TableName, int64_t>, RowTurnover> found;
  for (const auto& [item, versions] : items) {
    if (!IsRowItem(item) || versions.back().deleted) continue;
    const TableName table = ParseItem(item).table;
    found[{table, versions.back().time_us}].inserted.push_back(versions.back());
    if (versions[0].deleted && !versions[1].deleted)
      found[{table, versions[0].time_us}].deleted.push_back(versions[1]);
  }
  std::erase_if(found, [](const auto& one) {
    return one.second.deleted.empty() || one.second.inserted.empty();
  });
  return found;
}

// For many rows, it is faster to read all versions that the table has in the package.
Status AddPayloads(history::LogReader* log, const std::string& package, const TableName& table,
                   const v1::AsOf& as_of, std::vector<RowTurnover>* turnovers) {
  constexpr size_t kRowsAskedMax = 50;
  std::multimap<uint64_t, history::Version*> lacking;  // a row is inserted, and deleted again
  for (RowTurnover& one : *turnovers) {
    for (auto* const rows : {&one.deleted, &one.inserted}) {
      for (history::Version& row : *rows) {
        if (row.payload.empty()) lacking.emplace(row.index, &row);
      }
    }
  }
  const auto take = [&lacking](const history::Version& row) {
    for (auto [at, end] = lacking.equal_range(row.index); at != end; ++at) *at->second = row;
    return Status();
  };
  const history::ListQuery query{.package = package,
                                 .item_prefix = RowPrefix(table),
                                 .as_of = as_of,
                                 .versions_max = history::kAllVersions,
                                 .with_payload = true,
                                 .deleted = true};
  if (lacking.size() > kRowsAskedMax) return log->List(query, take);
  for (const auto& [index, row] : lacking) {
    ASSIGN_OR_RETURN(const auto found, log->Get(package, row->item, history::AtIndex(index)));
    if (found) *row = *found;
  }
  return {};
}

// Whether the transaction with this record updates a key. Nothing: it is too large to read here.
Result<std::optional<bool>> UpdatesKeysAt(history::LogReader* log, uint64_t index) {
  constexpr uint64_t kRecordsRead = 200;
  ASSIGN_OR_RETURN(const history::TransactionBoundary before,
                   history::FindBoundary(log, history::AtIndex(index), ""));
  RowTally tally;
  std::optional<bool> updates;
  const auto take = [&](const history::Version& record) -> Result<bool> {
    if (IsRowItem(record.item)) tally.Take(record);
    if (record.deleted || !record.item.starts_with(kTransactionPrefix)) return true;
    ASSIGN_OR_RETURN(const history::TransactionBoundary end, history::DecodeBoundary(record));
    if (end.marker.xid != 0) updates = tally.UpdatesKeys(end.marker);
    return false;
  };
  RETURN_IF_ERROR(log->Read(before.index + 1, before.index + kRecordsRead, take));
  return updates;
}

// Drops the pairs that an UPDATE of a key has made. `pairs` has the newest first, and only the
// newest transactions are read. Returns the old items of the pairs for which it is not known.
Result<std::set<std::string>> DropKeyUpdates(history::LogReader* log,
                                             const std::map<std::string, uint64_t>& deletions,
                                             std::vector<ReinsertedRow>* pairs) {
  constexpr size_t kTransactionsRead = 5;
  constexpr uint64_t kDistanceMax = 3;  // two attachments may lie between the deletion and the put
  std::map<int64_t, std::optional<bool>> updates;  // by the time of the transaction
  std::set<std::string> unknown;
  for (ReinsertedRow& pair : std::exchange(*pairs, {})) {
    const uint64_t deletion = deletions.at(pair.deleted.item);
    // An UPDATE of a key is logged as a deletion that its put follows at once.
    if (pair.inserted.index > deletion && pair.inserted.index <= deletion + kDistanceMax) {
      const auto known = updates.try_emplace(pair.inserted.time_us);
      std::optional<bool>& is_update = known.first->second;
      if (known.second && updates.size() <= kTransactionsRead) {
        ASSIGN_OR_RETURN(is_update, UpdatesKeysAt(log, deletion));
      }
      if (is_update.value_or(false)) continue;
      if (!is_update) unknown.insert(pair.deleted.item);
    }
    pairs->push_back(std::move(pair));
  }
  return unknown;
}

}  // namespace

Result<const ReinsertedRows::Table*> ReinsertedRows::Find(const TableName& name) {
  if (const auto known = tables_.find(name); known != tables_.end()) return &known->second;
  if (!mapping_) {
    ASSIGN_OR_RETURN(const auto all, history::ReadItems(log_, kMappingPrefix, as_of_));
    history::Version newest;
    for (const history::Version& one : all) {
      if (ParseItem(one.item).key.starts_with(kDatabaseSources) && one.index > newest.index)
        newest = one;
    }
    Result<mapping::Mapping> parsed = mapping::Mapping::Parse(newest.payload, "mapping");
    if (!parsed.ok()) return &tables_[name];  // a newer agent has written it, so nothing is paired
    mapping_ = *std::move(parsed);
  }
  ASSIGN_OR_RETURN(const auto record, log_->Get(kNoPackage, TableItem(name), as_of_));
  if (!record) return &tables_[name];
  Table table;
  ASSIGN_OR_RETURN(table.shape, capture::DecodeTable(record->payload).Prepend(record->Which()));
  const TableName& ruled = mapping_->RuleTable(table.shape);
  if (mapping_->FindPackage(ruled) != nullptr || mapping_->IsUnitTable(ruled))
    return &tables_[name];
  ASSIGN_OR_RETURN(const bool generated, HasGeneratedKey(log_, table.shape, as_of_, keys_));
  if (generated && !LeadsToFiles(*mapping_, ruled, table.shape.key[0]))
    table.key = table.shape.key[0];
  return &(tables_[name] = std::move(table));
}

Result<std::string> ReinsertedRows::GeneratedKey(const TableName& table) {
  ASSIGN_OR_RETURN(const Table* const found, Find(table));
  return found->key;
}

Result<size_t> ReinsertedRows::Fingerprint(const history::Version& row) {
  ASSIGN_OR_RETURN(const Table* const table, Find(ParseItem(row.item).table));
  if (table->key.empty()) return size_t{0};
  return std::hash<std::string>()(table->shape.name.Display() +
                                  ReplaceKey(row.payload, table->key, ""));
}

Result<std::vector<ReinsertedRow>> ReinsertedRows::Pair(
    const std::vector<history::Version>& deleted, const std::vector<history::Version>& inserted) {
  std::map<std::pair<TableName, std::string>, RowTurnover> equal;
  for (const std::vector<history::Version>* const rows : {&deleted, &inserted}) {
    for (const history::Version& row : *rows) {
      const TableName table = ParseItem(row.item).table;
      ASSIGN_OR_RETURN(const std::string key, GeneratedKey(table));
      if (key.empty() || !IsNumberOrUuid(ParseItem(row.item).key)) continue;
      RowTurnover& group = equal[{table, ReplaceKey(row.payload, key, "")}];
      (rows == &deleted ? group.deleted : group.inserted).push_back(row);
    }
  }
  std::vector<ReinsertedRow> pairs;
  for (auto& [values, group] : equal) {
    if (group.deleted.size() != group.inserted.size()) continue;
    std::ranges::sort(group.deleted, {}, &history::Version::index);
    std::ranges::sort(group.inserted, {}, &history::Version::index);
    for (size_t i = 0; i < group.deleted.size(); ++i) {
      if (group.deleted[i].index < group.inserted[i].index)
        pairs.push_back({std::move(group.deleted[i]), std::move(group.inserted[i])});
    }
  }
  return pairs;
}

Status ReinsertedRows::DropReferenced(const std::vector<postgres::ForeignKey>& keys,
                                      history::ListQuery scope, std::vector<ReinsertedRow>* pairs) {
  if (!mapping_) return {};
  const mapping::Mapping& mapping = *mapping_;
  std::map<TableName, std::set<std::string>> unreferenced;  // the old keys
  for (const ReinsertedRow& pair : *pairs) {
    const ItemName name = ParseItem(pair.deleted.item);
    unreferenced[name.table].insert(name.key);
  }
  for (auto& parent : unreferenced) {
    const capture::TableShape& shape = tables_.at(parent.first).shape;
    ReferringColumns children = ColumnsReferringTo(shape, keys);
    for (const mapping::MemberTable& rule : mapping.members()) {
      if (rule.parent == mapping.RuleTable(shape)) children.try_emplace(rule.table);
    }
    for (const auto& child : children) {
      scope.item_prefix = RowPrefix(child.first);
      RETURN_IF_ERROR(log_->List(scope, [&](const history::Version& version) -> Status {
        ASSIGN_OR_RETURN(const auto row,
                         capture::DecodeRow(version.payload).Prepend(version.Which()));
        for (const mapping::MemberTable& rule : mapping.members()) {
          if (rule.table == child.first && rule.parent == mapping.RuleTable(shape))
            parent.second.erase(rule.KeyIn(row).value_or(""));
        }
        for (const std::string& column : child.second) {
          if (row.Find(column) == nullptr) parent.second.clear();  // it had another name then
          parent.second.erase(std::string(row.Text(column).value_or("")));
        }
        return {};
      }));
    }
  }
  std::erase_if(*pairs, [&unreferenced](const ReinsertedRow& pair) {
    const ItemName name = ParseItem(pair.deleted.item);
    return !unreferenced.at(name.table).contains(name.key);
  });
  return {};
}

Result<std::map<std::string, Successor>> FindSuccessors(
    history::LogReader* log, const std::string& package,
    const std::map<std::string, std::vector<history::Version>>& items, const v1::AsOf& as_of,
    const std::vector<postgres::ForeignKey>& foreign_keys) {
  ReinsertedRows reinserted(log, as_of, ReinsertedRows::Keys::kPossiblyGenerated);
  ReinsertedRows strict(log, as_of);
  std::map<std::string, uint64_t> deletions;
  std::map<TableName, std::string> keys;
  std::vector<ReinsertedRow> pairs;
  for (const auto& [item, versions] : items) deletions[item] = versions[0].index;
  std::map<TableName, std::vector<RowTurnover>> turnovers;
  for (auto& [when, rows] : FindTurnovers(items)) turnovers[when.first].push_back(std::move(rows));
  for (auto& [table, of_table] : turnovers) {
    ASSIGN_OR_RETURN(keys[table], reinserted.GeneratedKey(table));
    if (keys[table].empty()) continue;
    RETURN_IF_ERROR(AddPayloads(log, package, table, as_of, &of_table));
    for (const RowTurnover& one : of_table) {
      ASSIGN_OR_RETURN(auto found, reinserted.Pair(one.deleted, one.inserted));
      std::ranges::move(found, std::back_inserter(pairs));
    }
  }
  RETURN_IF_ERROR(reinserted.DropReferenced({},
                                            {.package = package,
                                             .as_of = as_of,
                                             .versions_max = history::kAllVersions,
                                             .with_payload = true},
                                            &pairs));
  // A form may have been saved many times. Each row leads to the last of its successors.
  std::ranges::sort(pairs, std::greater(), [](const auto& one) { return one.inserted.index; });
  ASSIGN_OR_RETURN(const auto unknown, DropKeyUpdates(log, deletions, &pairs));
  std::map<std::string, Successor> successors;
  for (const ReinsertedRow& pair : pairs) {
    const std::string& item = pair.inserted.item;
    const TableName table = ParseItem(item).table;
    Successor next =
        successors.contains(item) ? successors.at(item) : Successor{item, keys.at(table)};
    ASSIGN_OR_RETURN(const std::string generated, strict.GeneratedKey(table));
    next.as_of = deletions.at(pair.deleted.item) - 1;
    next.doubtful = next.doubtful || generated.empty() || unknown.contains(pair.deleted.item);
    next.referenced = !foreign_keys.empty();  // until the search below has cleared it
    successors[pair.deleted.item] = std::move(next);
  }
  if (foreign_keys.empty()) return successors;
  RETURN_IF_ERROR(reinserted.DropReferenced(
      foreign_keys, {.as_of = as_of, .versions_max = history::kAllVersions, .with_payload = true},
      &pairs));
  for (const ReinsertedRow& pair : pairs) successors.at(pair.deleted.item).referenced = false;
  return successors;
}

Result<std::map<std::string, Successor>> FollowSuccessors(history::LogReader* log,
                                                          const SuccessorSearch& search,
                                                          WantedRows* wanted) {
  const std::string& package = search.package;
  std::map<std::string, Successor> left;
  const auto follow = [&](const std::string& holder, const auto& items) -> Status {
    ASSIGN_OR_RETURN(const auto successors, FindSuccessors(log, holder, items, {}, search.keys));
    for (const auto& [item, next] : successors) {
      if (items.contains(next.item) && items.at(next.item)[0].deleted) continue;
      if (!wanted->contains(item)) {
        if (search.with_deleted && holder == package && (next.doubtful || next.referenced))
          left[item] = next;
        continue;
      }
      if (next.referenced || search.also.contains(ParseItem(item).table)) continue;
      if (next.doubtful) left[item] = next;
      WantedRow row = std::move(wanted->extract(item).mapped());
      row.put.item = next.item;
      row.put.payload = ReplaceKey(row.put.payload, next.key_column, ParseItem(next.item).key);
      row.put.sha256 = capture::StoredDigest(row.put.payload);
      wanted->try_emplace(next.item, std::move(row));
    }
    return {};
  };
  std::set<TableName> tables;  // of the dependents that have changed since
  for (const auto& [item, row] : *wanted) {
    if (row.owner && row.put.package == kNoPackage && row.Until())
      tables.insert(ParseItem(item).table);
  }
  for (const TableName& table : tables) {
    ASSIGN_OR_RETURN(const auto rows, ListVersions(log, kNoPackage, RowPrefix(table), {}, false));
    RETURN_IF_ERROR(follow(kNoPackage, rows));
  }
  RETURN_IF_ERROR(follow(package, search.own));
  return left;
}

}  // namespace kembar::restore
