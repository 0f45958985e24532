// SPDX-License-Identifier: Apache-2.0
#include "tools/restore/changes/undo_history.h"

#include <algorithm>

#include "tools/common/sql/row_item.h"
#include "tools/restore/changes/capture_wait.h"

namespace kembar::changes {
namespace {

using capture::TableRecord;
using capture::TableShape;
using restore::ItemOfKey, restore::PayloadOf, restore::TableHistory, restore::UnknownValue;

// The undo gives it its hint.
Status CannotKnow(Msg why) { return {Code::kPrecondition, std::move(why)}; }

// An update can move a row between the partitions or the heirs of one table.
const TableName& HeadOfFamily(const TableShape& table) {
  return table.inherits.empty() ? table.root : table.inherits.back();
}

// Whether the stream has brought each change of the table's rows since its copy, under one name.
// `published` changes if the server may have stopped sending. A record with `width` 0 comes from
// the stream, and does not know that value.
bool ContinuesCopy(const TableShape& copy, const TableShape& later) {
  return !later.gap && !later.identity.missed && IsOneTable(copy, later) &&
         later.name == copy.name && later.key == copy.key &&
         (later.identity.width == 0 || later.identity.published == copy.identity.published);
}

// A transaction that the agent could not record has left only the mark of its table.
Status CheckRecorded(const capture::SchemaHistory& history, const Transaction& change) {
  for (const auto& [name, records] : history.by_name()) {
    const auto then = history.Of(name, change.end.index);
    if (then.empty() || then.back().index < change.before.index) continue;
    if (then.back().is_mark() && then.back().shape->identity.missed)
      return CannotKnow(Msg("the agent could not record what it did to {}", {name.Display()}));
  }
  return {};
}

void NoteOrigin(const Version& version, const Transaction& change, RowOrigin* origin) {
  origin->earlier_index = version.index;
  if (origin->before != 0) return;
  origin->package = version.package;
  origin->before = change.before.index;
  origin->held = {change.before.index, change.end.time_us};
}

}  // namespace

// Without its copy, the log may lack a row or its last version. An update then looks like an
// insert.
Status UndoHistory::CheckCopied(const TableName& table, const Transaction& change) const {
  const capture::SchemaHistory& history = lineage_.history();
  const TableRecord* const copy = history.LastCopy(table, change.before.index);
  const auto continues = [&](const TableRecord* record) {
    return record->index <= copy->index || record->index > change.end.index ||
           (record->shape && ContinuesCopy(*copy->shape, *record->shape));
  };
  if (copy != nullptr && std::ranges::all_of(history.RecordsOf(IdOf(*copy->shape)), continues) &&
      std::ranges::all_of(history.Of(table), [&](const auto& one) { return continues(&one); }))
    return {};
  return CannotKnow(Msg("the log had no complete copy of {} at that time", {table.Display()}));
}

Status UndoHistory::CheckEarlier(const Version& before, const FittedRow& fitted) {
  const ItemName name = ParseItem(before.item);
  if (fitted.path == nullptr)
    return CannotKnow(Msg("the database has no table {} any more", {name.table.Display()}));
  if (fitted.path->evolution().front().index == 0)
    return CannotKnow(Msg("the log does not describe the columns of {}", {before.Which()}));
  const TableShape& today = fitted.path->today();
  for (const std::string& column : today.key) {
    if (fitted.path->keeps_key() && !fitted.row.Text(column))
      return UnknownValue(today.name, column);
  }
  if (!fitted.path->keeps_key() ||
      (today.key.empty()
           ? !ParseKeylessKey(name.key)
           : ParseItem(sql::ItemByKey(today, fitted.row).value_or("")).key != name.key))
    return CannotKnow(Msg("the table {} has got another key since", {name.table.Display()}));
  // A copy has compared all older versions with the database. A newer one may have been appended by
  // a person. LastCopy is not null, because Add has called CheckCopied.
  if (before.index < lineage_.history().LastCopy(name.table, read_.index)->index) return {};
  ASSIGN_OR_RETURN(const bool captured, IsCaptured(log_, before));
  if (captured) return {};
  return CannotKnow(Msg("the earlier row does not come from the database: {}", {before.Which()}));
}

// An unknown value does no harm in a column that the change has left as it was.
Status UndoHistory::CheckUpdate(const FittedRow& before, const FittedRow& after) {
  const TableName& table = before.path->today().name;
  if (after.path == nullptr || after.path->today().name != table)
    return CannotKnow(Msg("the log had no complete copy of {} at that time", {table.Display()}));
  capture::FitNotes notes;
  std::optional<capture::Row> carried;
  if (before.path != after.path)
    carried =
        capture::RowFit(before.path->first(), after.path->first()).Apply(before.logged, &notes);
  const capture::Row& was = carried ? *carried : before.logged;
  for (size_t i = 0; i < after.logged.columns.size(); ++i) {
    const std::string& column = after.logged.columns[i];
    if (!notes.unknown.contains(column) && was.Text(column) == after.logged.values[i]) continue;
    const std::string* const name = after.path->NameToday(column);
    if (after.path->IsDropped(column)) {
      account_.NoteLost(*after.path, column, read_.index);
    } else if (name == nullptr || before.row.Find(*name) == nullptr ||
               after.row.Find(*name) == nullptr) {
      return UnknownValue(table, name != nullptr ? *name : column);
    }
  }
  return {};
}

Status UndoHistory::TrackTable(const MigrationPath* path) {
  if (!checked_.insert(path).second) return {};
  const TableShape& today = path->today();
  const TableShape* const logged = lineage_.history().ShapeAt(today.name);
  if (!lineage_.IsWhole(today.name) || !logged->HasFormOf(present().tables.at(today.name))) {
    return {Code::kUnavailable,
            Msg("the agent has not finished its copy of {}", {today.name.Display()}),
            Msg("try again when kembarctl status says Safe")};
  }
  for (const restore::TableStage& stage : path->evolution()) {
    for (const TableName& name : lineage_.history().NamesOf(IdOf(stage.shape)))
      names_[name].insert(today.name);
  }
  HistoryOf(today);
  return {};
}

Result<KeyHistory*> UndoHistory::Track(const FittedRow& fitted, const Version& version) {
  const TableShape& today = fitted.path->today();
  KeyHistory& history = HistoryOf(today).keys[ParseItem(version.item).key];
  if (history.key.empty()) {
    ASSIGN_OR_RETURN(history.key, sql::KeyOf(fitted.row, today.key));
  }
  return &history;
}

TableHistory* UndoHistory::TrackedTable(const TableName& today) {
  const auto found = tables_.lower_bound({today, {}});
  return found == tables_.end() || found->first.first != today ? nullptr : &found->second;
}

// A deletion has no payload, so this also notes the name under which the log has these rows.
EqualRowsHistory* UndoHistory::TrackedEqual(const FittedRow& fitted, const KeylessKey& key) {
  TableHistory* const table =
      fitted.path == nullptr ? nullptr : TrackedTable(fitted.path->today().name);
  if (table == nullptr) return nullptr;
  const auto found = table->equal_rows.find(capture::StoredDigest(PayloadOf(fitted.row)));
  if (found == table->equal_rows.end()) return nullptr;
  return equal_rows_[{fitted.path->first().name, key.digest}] = &found->second;
}

KeyHistory* UndoHistory::Tracked(const MigrationPath* path, const std::string& key) {
  TableHistory* const table = path == nullptr ? nullptr : TrackedTable(path->today().name);
  if (table == nullptr) return nullptr;
  const auto found = table->keys.find(key);
  return found == table->keys.end() ? nullptr : &found->second;
}

Status UndoHistory::TakeInserted(const Version& after) {
  ItemName name = ParseItem(after.item);
  if (names_.contains(name.table)) {
    ASSIGN_OR_RETURN(const FittedRow fitted, fitter_->Fit(after, after.index));
    if (KeyHistory* const history = Tracked(fitted.path, name.key)) {
      const bool refills = history->undo.is_waiting();
      if (refills && !fitted.unknown.empty())
        return UnknownValue(fitted.path->today().name, *fitted.unknown.begin());
      history->undo.TakeChosen(nullptr, &fitted.row);
      history->last_package = after.package;
      if (refills) return {};
    } else if (const auto key = ParseKeylessKey(name.key)) {
      EqualRowsHistory* const equal = TrackedEqual(fitted, *key);
      if (equal != nullptr) equal->undo.TakePresent(key->n);
      if (equal != nullptr && key->n <= equal->highest) return {};
    }
  }
  inserted_.push_back({after.package, std::move(name.table), std::move(name.key)});
  return {};
}

Status UndoHistory::TakeDeleted(const Version& version, FittedRow* before,
                                const Transaction& change) {
  const TableShape& table = before->path->today();
  RETURN_IF_ERROR(fitter_->Complete(before));
  account_.NoteWhole(*before, change.before.index);
  TableHistory& rows = HistoryOf(table);
  rows.columns.insert_range(before->row.columns);
  const std::optional<KeylessKey> key = ParseKeylessKey(ParseItem(version.item).key);
  if (!table.key.empty() || !key) return {};
  const std::string payload = PayloadOf(before->row);
  EqualRowsHistory& equal = rows.equal_rows[capture::StoredDigest(payload)];
  equal_rows_[{before->path->first().name, key->digest}] = &equal;
  equal.payload = payload;
  equal.undo.TakeChosenDeletion(key->n);
  equal.highest = std::max(equal.highest, key->n);
  NoteOrigin(version, change, &equal);
  return {};
}

Status UndoHistory::TakeChanged(const ChangedKey& key, const Transaction& change) {
  if (key.before == nullptr && key.after == nullptr)
    return CannotKnow(Msg("the log lacks the earlier version of {}", {key.last->item}));
  if (key.before == nullptr) return TakeInserted(*key.after);
  ASSIGN_OR_RETURN(FittedRow before, fitter_->Fit(*key.before, change.before.index));
  RETURN_IF_ERROR(CheckEarlier(*key.before, before));
  RETURN_IF_ERROR(TrackTable(before.path));
  if (key.after == nullptr) RETURN_IF_ERROR(TakeDeleted(*key.before, &before, change));
  if (before.path->today().key.empty()) return {};
  ASSIGN_OR_RETURN(KeyHistory* const history, Track(before, *key.before));
  NoteOrigin(*key.before, change, history);
  history->last_package = key.last->package;
  history->index = key.last->index;
  std::set<std::string>& columns = HistoryOf(before.path->today()).columns;
  if (key.after == nullptr) {
    history->undo.TakeChosen(&before.row, nullptr);
    return {};
  }
  ASSIGN_OR_RETURN(const FittedRow after, fitter_->Fit(*key.after, key.after->index));
  RETURN_IF_ERROR(CheckUpdate(before, after));
  for (size_t i = 0; i < after.row.columns.size(); ++i) {
    const std::string& column = after.row.columns[i];
    if (before.row.Text(column) != after.row.values[i]) columns.insert(column);
  }
  history->undo.TakeChosen(&before.row, &after.row);
  return {};
}

// The log is replayed once, in order, and `read_` is the cursor. Follow takes the transactions
// between the chosen changes, but only for the keys that an earlier chosen change has written.
Status UndoHistory::Add(const Transaction& change, const std::vector<postgres::ForeignKey>& keys) {
  RETURN_IF_ERROR(Follow(change.before.index));
  read_ = change.before;
  std::set<std::string> paired;
  if (!change.mixed_tables.empty()) {
    ASSIGN_OR_RETURN(const Reinsertions reinsertions, FindReinsertions(log_, change, keys, ""));
    for (const restore::ReinsertedRow& pair : reinsertions.reinserted) {
      paired.insert({pair.deleted.item, pair.inserted.item});
      const ItemName name = ParseItem(pair.inserted.item);
      reinserted_.push_back({pair.inserted.package, name.table, name.key});
    }
    RETURN_IF_ERROR(FollowNewKeys(reinsertions));
  }
  // The log shows an update of a key as a deletion and an insertion. Undoing only the deletion
  // would double the row. So a change that does both in one family of tables is refused, except for
  // the pairs that are recognised as reinserted.
  std::map<TableName, TableName> heads;
  std::set<TableName> adds, removes;
  const auto take = [&](const ChangedKey& key) -> Status {
    const TableName table = ParseItem(key.last->item).table;
    if (!heads.contains(table)) {
      RETURN_IF_ERROR(CheckCopied(table, change));
      heads[table] = HeadOfFamily(*lineage_.history().LastCopy(table, read_.index)->shape);
    }
    if (paired.contains(key.last->item)) return {};
    RETURN_IF_ERROR(TakeChanged(key, change));
    const TableName& head = heads.at(table);
    if (key.before == nullptr) adds.insert(head);
    if (key.after == nullptr) removes.insert(head);
    if (!adds.contains(head) || !removes.contains(head)) return {};
    if (ParseKeylessKey(ParseItem(key.last->item).key)) {
      return CannotKnow(
          Msg("it may have updated rows of {}, which has no primary key", {table.Display()}));
    }
    return CannotKnow(Msg("it both removes and adds keys of {}, and a changed key looks the same",
                          {head.Display()}));
  };
  Status taken = CheckRecorded(lineage_.history(), change);
  if (taken.ok()) taken = ForEachChangedKey(log_, change, take);
  read_ = change.end;
  recovery_points_.insert(recovery_points_.begin() + 1, change.before.index);
  return taken.Prepend(Msg("cannot undo change {}", {change.end.index}));
}

// A row that a form has saved again keeps its wrong values, so its history goes to the new key.
Status UndoHistory::FollowNewKeys(const Reinsertions& reinsertions) {
  for (const restore::ReinsertedRow& pair : reinsertions.reinserted) {
    const ItemName was = ParseItem(pair.deleted.item), name = ParseItem(pair.inserted.item);
    if (!names_.contains(name.table)) continue;
    ASSIGN_OR_RETURN(const FittedRow fitted, fitter_->Fit(pair.inserted, pair.inserted.index));
    if (Tracked(fitted.path, was.key) == nullptr || Tracked(fitted.path, name.key) != nullptr)
      continue;
    const TableShape& today = fitted.path->today();
    std::map<std::string, KeyHistory>& keys = HistoryOf(today).keys;
    KeyHistory& history = keys[name.key] = std::move(keys.extract(was.key).mapped());
    ASSIGN_OR_RETURN(history.key, sql::KeyOf(fitted.row, today.key));
  }
  return {};
}

// `rows` has the last record of each item. After a rename, one key has two items.
Status UndoHistory::TakeOthers(const std::map<std::string, Version>& rows,
                               const Transaction& other) {
  const auto saved = std::ranges::find_if(rows, [&other](const auto& one) {
    return one.second.deleted && other.mixed_tables.contains(ParseItem(one.first).table);
  });
  if (other.is_change && saved != rows.end()) {
    ASSIGN_OR_RETURN(const Reinsertions reinsertions,
                     FindReinsertions(log_, other, {}, saved->second.package));
    RETURN_IF_ERROR(FollowNewKeys(reinsertions));
  }
  for (const auto& [item, row] : rows) {
    const ItemName name = ParseItem(item);
    const std::optional<KeylessKey> keyless = ParseKeylessKey(name.key);
    if (!row.deleted) {
      ASSIGN_OR_RETURN(const FittedRow fitted, fitter_->Fit(row, other.end.index));
      if (EqualRowsHistory* const equal = keyless ? TrackedEqual(fitted, *keyless) : nullptr)
        equal->undo.TakePresent(keyless->n);
      KeyHistory* const history = Tracked(fitted.path, name.key);
      if (history == nullptr) continue;
      history->undo.TakeOther(&fitted.row, other.is_change ? other.end.index : 0);
      if (std::exchange(history->last_package, row.package) != row.package)
        history->package = row.package;
      continue;
    }
    if (!other.is_change) {
      ASSIGN_OR_RETURN(const restore::Lineage::Cause cause, lineage_.CauseOf(log_, row));
      if (cause == restore::Lineage::Cause::kMigration) continue;
    }
    if (keyless && equal_rows_.contains({name.table, keyless->digest}))
      equal_rows_.at({name.table, keyless->digest})->undo.TakeOtherDeletion(keyless->n);
    const auto records = lineage_.history().Current(name.table, row.index);
    KeyHistory* const history =
        records.empty() ? nullptr : Tracked(fitter_->PathFrom(records.back()), name.key);
    if (history != nullptr) history->undo.TakeOther(nullptr);
  }
  return {};
}

Status UndoHistory::Follow(uint64_t until) {
  if (tables_.empty()) return {};
  std::map<std::string, Version> rows;
  TransactionScan scan{.after = read_, .until = until};
  std::unordered_set<size_t> ended;
  scan.on_row = [&](const Version& row) {
    const size_t hash = std::hash<std::string>()(row.item);
    if (row.deleted) ended.insert(hash);
    if (!row.deleted) ended.erase(hash);
    const ItemName name = ParseItem(row.item);
    const auto tables = names_.find(name.table);
    const auto has_key = [&](const TableName& one) {
      const TableHistory* const table = TrackedTable(one);
      return table->keys.contains(name.key) || !table->equal_rows.empty();
    };
    if (tables == names_.end() || std::ranges::none_of(tables->second, has_key)) return;
    // A copy may put a row into its new package before it deletes it from the old one.
    Version& last = rows[row.item];
    if (!row.deleted || last.index == 0 || last.package == row.package) last = row;
  };
  scan.on_end = [&](const Transaction& other) {
    read_ = other.end;
    if (other.is_change) ended_.merge(ended);
    ended = std::unordered_set<size_t>();
    return TakeOthers(std::exchange(rows, {}), other);
  };
  return ScanTransactions(log_, scan);
}

Status UndoHistory::FollowLog() {
  ASSIGN_OR_RETURN(const TransactionBoundary newest, history::FindBoundary(log_, {}, ""));
  RETURN_IF_ERROR(connection_->Execute("BEGIN READ ONLY"));
  RETURN_IF_ERROR(Follow(newest.index));
  return connection_->Execute("ROLLBACK");
}

Status UndoHistory::CatchUp() {
  RETURN_IF_ERROR(AwaitCapture(handle_, log_, connection_));
  return FollowLog();
}

Result<bool> UndoHistory::Existed(const TableName& table, const sql::RowKey& key,
                                  const RowOrigin& child) {
  if (!evolutions_.contains(child.before))
    evolutions_[child.before] = lineage_.FollowAll(child.before, present().tables);
  const std::vector<restore::TableEvolution>& evolutions = evolutions_.at(child.before);
  const auto evolution = std::ranges::find(
      evolutions, table, [](const restore::TableEvolution& one) { return one.back().shape.name; });
  if (evolution == evolutions.end() || !MigrationPath(*evolution).keeps_key()) return true;
  const std::string item = ItemOfKey(evolution->front().shape.name, key);
  if (existed_.contains({item, child.before})) return existed_.at({item, child.before});
  const v1::AsOf then = history::AtIndex(child.before);
  ASSIGN_OR_RETURN(const auto beside, log_->Get(child.package, item, then));
  bool found = beside.has_value();
  const auto take = [&](const Version& one) {
    found = found || one.item == item;
    return Status();
  };
  if (!found) RETURN_IF_ERROR(log_->List({.item_prefix = item, .as_of = then}, take));
  return existed_[{item, child.before}] = found;
}

// `ended_` is a prefilter, like a Bloom filter: a miss is certain, and a hit is checked in the log.
Result<bool> UndoHistory::IsReplaced(const TableName& table, const sql::RowKey& key,
                                     uint64_t boundary) {
  const std::string item = ItemOfKey(table, key);
  if (!ended_.contains(std::hash<std::string>()(item))) return false;
  if (const TableHistory* const rows = TrackedTable(table)) {
    const auto own = rows->keys.find(ParseItem(item).key);
    if (own != rows->keys.end() && own->second.undo.was_deleted()) return false;
  }
  ASSIGN_OR_RETURN(auto items, restore::ListVersions(log_, "", item, {}, false));
  const restore::ItemVersions& versions = items[item];
  return !versions.empty() && restore::LastOwnVersion(versions, boundary) != versions.front().index;
}

}  // namespace kembar::changes
