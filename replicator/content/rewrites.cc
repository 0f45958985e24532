// SPDX-License-Identifier: Apache-2.0
#include "replicator/content/rewrites.h"

#include <algorithm>
#include <functional>
#include <map>
#include <set>
#include <tuple>
#include <utility>
#include <vector>

#include "replicator/content/record_or_empty.h"
#include "replicator/log/items.h"
#include "replicator/schema/document.h"
#include "replicator/schema/history.h"
#include "replicator/schema/other_data.h"
#include "replicator/schema/row_fit.h"

namespace kembar {
namespace {

using MaybeVersion = std::optional<ItemVersion>;

// Beyond so many comparisons in one table of a package, rows with new names count as changes.
constexpr size_t kRenamedRowTriesMax = 100'000;
constexpr size_t kSingleRowSearchesMax = 16;

// A new column says nothing new if it is NULL, or has the value that all older rows got.
bool HasFittedValues(const capture::Row& fitted, const capture::Row& row,
                     const capture::TableShape& shape) {
  for (size_t i = 0; i < shape.columns.size(); ++i) {
    const capture::Value* const now = row.Find(shape.columns[i].name);
    if (now == nullptr) continue;  // it is generated
    const capture::Value* const was = fitted.Find(shape.columns[i].name);
    const auto& known = shape.identity.columns;
    if (*now != (was != nullptr ? *was : i < known.size() ? known[i].fill : capture::Value()))
      return false;
  }
  return true;
}

}  // namespace

class Rewrites::Reader {
 public:
  Reader(const Store& store, std::string log, uint64_t as_of)
      : store_(store), log_(std::move(log)), as_of_(as_of) {}

  // `asked_package` is the package whose history is asked for. The earlier version is looked for
  // under the same item, then in a package that the item has just left, then under the table's old
  // name, and last under the row's old key.
  Result<MaybeVersion> OriginOf(const ItemVersion& put, const ItemVersion* before,
                                const std::string& asked_package) {
    const bool is_row = IsRowItem(put.item);
    if (!is_row && !IsDocument(put.item)) return MaybeVersion();
    MaybeVersion old;
    if (before == nullptr) {
      ASSIGN_OR_RETURN(old, LivingAt(put.package, put.item, put.index - 1));
    } else if (before->kind == RecordKind::kPut) {
      old = *before;
    }
    if (!old) {
      ASSIGN_OR_RETURN(const Record left, RecordAt(put.index - 1));
      if (left.kind == RecordKind::kDelete && left.item == put.item &&
          left.package != put.package) {
        ASSIGN_OR_RETURN(old, LivingAt(left.package, left.item, left.index - 1));
      }
    }
    if (!old && is_row) {
      ASSIGN_OR_RETURN(old, InRenamedTable(put, asked_package));
    }
    if (!old && is_row) return UnderOtherKey(put);
    if (!old) return old;
    ASSIGN_OR_RETURN(const bool equal, AreEqual(*old, put));
    return equal ? old : MaybeVersion();
  }

  // An item moves by a deletion that the next record follows with a put in another package.
  Result<Fate> FateOf(const ItemVersion& deletion) {
    ASSIGN_OR_RETURN(const Record next, RecordAt(deletion.index + 1));
    if (next.item == deletion.item && next.package != deletion.package) {
      ASSIGN_OR_RETURN(const MaybeVersion put, LivingAt(next.package, next.item, next.index));
      if (put) {
        ASSIGN_OR_RETURN(const MaybeVersion origin, OriginOf(*put, nullptr, deletion.package));
        return origin ? Fate::kRewritten : Fate::kMovedAndChanged;
      }
    }
    if (!IsRowItem(deletion.item)) return Fate::kDeleted;
    ASSIGN_OR_RETURN(MaybeVersion heir, InRenamedTable(deletion, deletion.package));
    if (heir) {
      ASSIGN_OR_RETURN(const bool is_lost, IsLostInSwap(deletion, *heir));
      return is_lost ? Fate::kDeleted : Fate::kRewritten;
    }
    ASSIGN_OR_RETURN(heir, UnderOtherKey(deletion));
    return heir ? Fate::kRewritten : Fate::kDeleted;
  }

 private:
  // Empty if it is damaged, or comes after `as_of_`.
  Result<Record> RecordAt(uint64_t index) const {
    Result<Record> record = ReadRecordOrEmpty(store_, log_, index > as_of_ ? 0 : index);
    return record.status().code() == Code::kNotFound ? Record() : std::move(record);
  }

  Result<MaybeVersion> LivingAt(const std::string& package, const std::string& item,
                                uint64_t index) const {
    Result<ItemVersion> found = FindItem(store_, log_, index, package, item);
    if (found.status().code() != Code::kNotFound) RETURN_IF_ERROR(found.status());
    return found.ok() && found->kind == RecordKind::kPut ? MaybeVersion(*std::move(found))
                                                         : MaybeVersion();
  }

  // It has no columns if it cannot be read.
  Result<capture::Row> RowOf(const ItemVersion& put) const {
    ASSIGN_OR_RETURN(Record record, RecordAt(put.index));
    const auto part = [&](const std::string& item) -> Result<std::string> {
      ASSIGN_OR_RETURN(const MaybeVersion found, LivingAt(kNoPackage, item, put.index));
      ASSIGN_OR_RETURN(Record read, RecordAt(found ? found->index : 0));
      return std::move(read.payload);
    };
    if (capture::IsReference(record.payload)) {
      Result<std::string> whole = capture::ReadParts(record.payload, part);
      if (whole.status().code() != Code::kCorrupt) RETURN_IF_ERROR(whole.status());
      if (whole.ok()) record.payload = *std::move(whole);
    }
    Result<capture::Row> row = capture::DecodeRow(record.payload);
    return row.ok() ? std::move(row) : capture::Row();
  }

  Status ListTables() {
    if (std::exchange(listed_, true)) return {};
    const ItemRange range{
        .package = kNoPackage, .item_prefix = kTablePrefix, .as_of = as_of_, .brief = true};
    return store_.VisitItems(log_, range, [this](const ItemVersion& version) {
      const TableName name = ParseItem(version.item).table;
      if (version.kind == RecordKind::kPut) records_[name].insert(version.index);
      if (version.kind == RecordKind::kDelete) ended_.try_emplace(name, version.index);
      return Visit::kNext;
    });
  }

  // What has ever changed under the name of a table.
  struct Changes {
    bool columns = false, row_names = false;
  };
  // Adds the records of this name to `history_`, once.
  Result<Changes> Load(const TableName& name) {
    RETURN_IF_ERROR(ListTables());
    const auto [known, is_new] = loaded_.try_emplace(name);
    Changes& changes = known->second;
    if (!is_new || !records_.contains(name)) return changes;
    for (const uint64_t index : records_.at(name)) {
      ASSIGN_OR_RETURN(const Record record, RecordAt(index));
      const auto next = capture::TableRecord::Of(record.item, record.payload, index, 0);
      if (!next.shape) continue;
      history_.Take(next);
      const capture::TableShape& first = *history_.Of(name).begin()->shape;
      if (!std::ranges::equal(first.columns, next.shape->columns, {}, &capture::Column::name,
                              &capture::Column::name))
        changes.columns = true;
      if (first.key != next.shape->key || (changes.columns && first.key.empty()))
        changes.row_names = true;
    }
    return changes;
  }

  // Whether the put only rewrites the old version. For a file that means the same content. For a
  // row it means the old values, once these are fitted to the table's new columns (row_fit.h).
  Result<bool> AreEqual(const ItemVersion& old, const ItemVersion& put) {
    if (old.payload_sha256 == put.payload_sha256) return true;
    if (IsDocument(put.item)) {
      ASSIGN_OR_RETURN(const Record first, RecordAt(old.index));
      ASSIGN_OR_RETURN(const Record second, RecordAt(put.index));
      const Result<Document> was = DecodeDocument(first.payload),
                             is = DecodeDocument(second.payload);
      return was.ok() && is.ok() && was->sha256 == is->sha256;
    }
    const TableName from = ParseItem(old.item).table, to = ParseItem(put.item).table;
    RETURN_IF_ERROR(Load(from).status());
    ASSIGN_OR_RETURN(const Changes changes, Load(to));
    if (from == to && !changes.columns) return false;
    ASSIGN_OR_RETURN(const capture::Row was, RowOf(old));
    ASSIGN_OR_RETURN(const capture::Row is, RowOf(put));
    if (was.columns == is.columns) return false;
    const auto* const copy = history_.NextEnd(to, put.index);
    const auto* const had = history_.RecordOfRow(from, was.columns, old.index, put.index);
    const auto* const has =
        history_.RecordOfRow(to, is.columns, put.index, copy != nullptr ? copy->index : 0);
    if (had == nullptr || has == nullptr) return false;
    capture::FitNotes notes;
    return HasFittedValues(capture::RowFit(*had->shape, *has->shape).Apply(was, &notes), is,
                           *has->shape);
  }

  // The agent puts the rows of a renamed table under the new name. Then it deletes the old rows,
  // and then the old table. This finds the old row for a put, and the new row for a deletion.
  Result<MaybeVersion> InRenamedTable(const ItemVersion& row, const std::string& asked_package) {
    RETURN_IF_ERROR(ListTables());
    const ItemName name = ParseItem(row.item);
    std::vector<TableName> others;
    if (row.kind == RecordKind::kPut) {
      for (const auto& [table, index] : ended_) {
        if (index > row.index) others.push_back(table);
      }
    } else if (ended_.contains(name.table) && ended_.at(name.table) > row.index) {
      for (const auto& table : records_) others.push_back(table.first);
    }
    for (const TableName& other : others) {
      if (!records_.contains(other) || *records_.at(other).begin() > row.index) continue;
      RETURN_IF_ERROR(Load(name.table).status());
      RETURN_IF_ERROR(Load(other).status());
      if (!history_.ShareTable(name.table, other)) continue;
      for (const std::string& package :
           {row.package, asked_package, std::string(kNoPackage), last_found_in_}) {
        ASSIGN_OR_RETURN(MaybeVersion found,
                         LivingAt(package, RowPrefix(other) + name.key, row.index));
        if (found) return found;
      }
      ASSIGN_OR_RETURN(MaybeVersion far, InAnyPackage(RowPrefix(other), name.key, row.index));
      if (far) return far;
    }
    return MaybeVersion();
  }

  // A table may be renamed only to make way for another one of its name. `heir` is the row under
  // the new name. If it has a package, the mapping has followed the rename. Otherwise the row goes
  // on only if the first copy of that other table has the same values.
  Result<bool> IsLostInSwap(const ItemVersion& deletion, const ItemVersion& heir) {
    const TableName table = ParseItem(deletion.item).table;
    const auto* const was = history_.LastCopy(table, deletion.index);
    const auto* next = history_.NextEnd(table, deletion.index);
    while (next != nullptr && !next->shape) next = history_.NextEnd(table, next->index);
    if (heir.package != kNoPackage || was == nullptr || next == nullptr ||
        capture::IdOf(*was->shape) == capture::IdOf(*next->shape))
      return false;
    const uint64_t copied = next->index;
    ASSIGN_OR_RETURN(MaybeVersion found, LivingAt(deletion.package, deletion.item, copied));
    if (found) {
      ASSIGN_OR_RETURN(const bool equal, AreEqual(heir, *found));
      return !equal;
    }
    if (deletion.package == kNoPackage) return !loaded_.at(table).row_names;  // too many to pair
    ASSIGN_OR_RETURN(found, LivingAt(deletion.package, heir.item, copied));
    if (found) return false;
    ASSIGN_OR_RETURN(found, UnderOtherKey(deletion, copied));
    return !found;
  }

  // A new mapping may come together with the new name. The first rows are searched one by one. If
  // more are asked for, the whole table is listed once.
  Result<MaybeVersion> InAnyPackage(const std::string& prefix, const std::string& key,
                                    uint64_t index) {
    const std::string item = prefix + key;
    const std::string& asked = ++searches_ > kSingleRowSearchesMax ? prefix : item;
    if (searched_.insert(asked).second) {
      const ItemRange range{.item_prefix = asked, .as_of = as_of_, .brief = true};
      RETURN_IF_ERROR(store_.VisitItems(log_, range, [this](const ItemVersion& version) {
        homes_.emplace(std::hash<std::string>()(version.item), version.package);
        return Visit::kNextItem;
      }));
    }
    for (auto [at, end] = homes_.equal_range(std::hash<std::string>()(item)); at != end; ++at) {
      ASSIGN_OR_RETURN(MaybeVersion found, LivingAt(at->second, item, index));
      if (!found) continue;
      last_found_in_ = at->second;
      return found;
    }
    return MaybeVersion();
  }

  // The same for a table that gets another key. Without a key, all values make the name of a row.
  // The new row comes before the deletion of the old one, or else before the record `until`.
  Result<MaybeVersion> UnderOtherKey(const ItemVersion& row, uint64_t until = 0) {
    const TableName table = ParseItem(row.item).table;
    ASSIGN_OR_RETURN(const Changes changes, Load(table));
    if (!changes.row_names || row.package == kNoPackage) return MaybeVersion();
    const auto [known, is_new] = partners_.try_emplace({row.package, table, until});
    Partners& partners = known->second;
    if (is_new) RETURN_IF_ERROR(PairRows(row.package, table, until, &partners));
    const auto found = partners.find(row.index);
    return found == partners.end() ? MaybeVersion() : MaybeVersion(found->second);
  }

  using Partners = std::map<uint64_t, ItemVersion>;  // by record
  // Pairs each deleted row with a row of equal values that was created during its life, or before
  // `until`. Each is paired once, and `partners` gets both directions.
  Status PairRows(const std::string& package, const TableName& table, uint64_t until,
                  Partners* partners) {
    std::vector<ItemVersion> all;
    const ItemRange range{.package = package, .item_prefix = RowPrefix(table), .as_of = as_of_};
    RETURN_IF_ERROR(store_.VisitItems(log_, range, [&all](const ItemVersion& version) {
      all.push_back(version);
      return Visit::kNext;
    }));
    std::map<uint64_t, const ItemVersion*> born, died;  // each with its put
    for (size_t i = 0; i < all.size(); ++i) {
      // An item's versions come newest first, so the next entry is the version before this one.
      const bool lived = i + 1 < all.size() && all[i + 1].item == all[i].item &&
                         all[i + 1].kind == RecordKind::kPut;
      if (all[i].kind == RecordKind::kPut && !lived) born[all[i].index] = &all[i];
      if (all[i].kind == RecordKind::kDelete && lived) died[all[i].index] = &all[i + 1];
    }
    const auto is_keyless = [](const ItemVersion& one) {
      return ParseKeylessKey(ParseItem(one.item).key).has_value();
    };
    size_t tries = 0;
    for (const auto& [index, old] : died) {
      const uint64_t end = std::max(index, until);
      for (auto at = born.upper_bound(old->index); at != born.end() && at->first < end; ++at) {
        if (++tries > kRenamedRowTriesMax) return {};
        const ItemVersion& put = *at->second;
        // A table without a key may have two equal rows.
        if (put.payload_sha256 == old->payload_sha256 && is_keyless(put) && is_keyless(*old))
          continue;
        ASSIGN_OR_RETURN(const bool equal, AreEqual(*old, put));
        if (!equal) continue;
        (*partners)[put.index] = *old;
        (*partners)[index] = put;
        born.erase(at);
        break;
      }
    }
    return {};
  }

  const Store& store_;
  const std::string log_;
  const uint64_t as_of_;

  size_t searches_ = 0;
  std::set<std::string> searched_;
  std::multimap<size_t, std::string> homes_;  // the packages of a row, by the hash of its item
  std::string last_found_in_ = kNoPackage;
  bool listed_ = false;
  std::map<TableName, std::set<uint64_t>> records_;  // those that describe each table
  std::map<TableName, uint64_t> ended_;              // the newest deletion of a table
  capture::SchemaHistory history_;
  std::map<TableName, Changes> loaded_;
  std::map<std::tuple<std::string, TableName, uint64_t>, Partners> partners_;  // of UnderOtherKey
};

Rewrites::Rewrites(const Store& store, std::string log, uint64_t as_of)
    : reader_(std::make_unique<Reader>(store, std::move(log), as_of)) {}

Rewrites::~Rewrites() = default;

Result<MaybeVersion> Rewrites::OriginOf(const ItemVersion& put, const ItemVersion* before) {
  return reader_->OriginOf(put, before, put.package);
}

Result<ItemVersion> Rewrites::FirstOf(ItemVersion put) {
  const std::string asked_package = put.package;
  while (true) {
    ASSIGN_OR_RETURN(MaybeVersion origin, reader_->OriginOf(put, nullptr, asked_package));
    if (!origin) return put;
    put = *std::move(origin);
  }
}

Result<Rewrites::Fate> Rewrites::FateOf(const ItemVersion& deletion) {
  return reader_->FateOf(deletion);
}

}  // namespace kembar
