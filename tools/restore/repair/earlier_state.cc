// SPDX-License-Identifier: Apache-2.0
#include "tools/restore/repair/earlier_state.h"

#include <algorithm>
#include <iterator>
#include <ranges>
#include <utility>

#include "replicator/schema/other_data.h"
#include "tools/common/postgres/heirs.h"

namespace kembar::restore {
namespace {

using history::AtIndex, history::Version;

// The node searches all packages for each key. So for more keys, it is faster to read the table.
constexpr size_t kKeysSearchedMax = 16;

// The record that has ended the row. Null: it lives on, or has come back as it was. A move to
// another package is a deletion that a put follows at once.
const Version* EndOfRow(const ItemVersions& versions, uint64_t put) {
  const Version* end = VersionAfter(versions, LastOwnVersion(versions, put));
  while (end != nullptr) {
    const Version* const moved = VersionAfter(versions, end->index);
    if (moved == nullptr || moved->index != end->index + 1 || moved->deleted) break;
    end = VersionAfter(versions, LastOwnVersion(versions, moved->index));
  }
  return end;
}

// Adds the rows that the log had by `index`. False: there are none.
Result<bool> AddRows(history::LogReader* log, uint64_t index, const std::string& package,
                     const std::string& prefix, WantedRows* rows) {
  ASSIGN_OR_RETURN(auto items, ListVersions(log, package, prefix, {}, true));
  bool found = false;
  for (auto& [item, versions] : items) {
    const Version* const put = NewestPut(versions, AtIndex(index));
    if (put == nullptr || !IsRowItem(item) || (item != prefix && !prefix.ends_with('/'))) continue;
    found = true;
    const Version* const next = VersionAfter(versions, put->index);
    WantedRow row{.put = *put, .is_gone = next != nullptr && next->index <= index};
    row.versions = std::move(versions);
    // It may have moved from one of the packages to another.
    if (!rows->contains(item) || rows->at(item).put.index < row.put.index)
      rows->insert_or_assign(item, std::move(row));
  }
  return found;
}

// The names that each table and its heirs had at the boundary, also those of dropped partitions.
Result<std::map<TableName, std::set<TableName>>> FamiliesAsTheyWere(
    history::LogReader* log, postgres::Connection* connection,
    const history::CapturedDatabase& captured, std::set<TableName> tables) {
  ASSIGN_OR_RETURN(postgres::Heirs heirs, postgres::ListHeirs(connection));
  ASSIGN_OR_RETURN(const TableShapes present, ReadTableShapes(connection));
  for (const auto& [name, shape] : captured.tables) {
    if (shape.root != name && !present.contains(name)) heirs[shape.root].insert(name);
  }
  ASSIGN_OR_RETURN(const Lineage lineage, Lineage::Read(log));
  std::set<TableName> former, followed;
  for (const TableEvolution& way : lineage.FollowAll(captured.boundary.index, present)) {
    if (!tables.contains(way.back().shape.name)) continue;
    former.insert(way.front().shape.name);
    followed.insert(way.back().shape.name);
  }
  std::erase_if(tables, [&followed](const TableName& one) { return followed.contains(one); });
  tables.merge(former);
  std::map<TableName, std::set<TableName>> families;
  for (const TableName& table : tables) (families[table] = heirs[table]).insert(table);
  return families;
}

// A mapping knows tables by name. So a package's rows belong into the table that has that name now.
std::set<TableName> MappedTables(const mapping::Mapping& mapping, const TableShapes& tables) {
  std::set<TableName> names;
  for (const TableName& name : std::views::keys(tables)) {
    if (mapping.Rank(name) != mapping::Mapping::kUnmapped ||
        mapping.attachments().Find(name) != nullptr)
      names.insert(name);
  }
  return names;
}

std::vector<std::string> ColumnsThatDiffer(const capture::Row& wanted, const capture::Row& now) {
  std::vector<std::string> columns = wanted.columns;
  std::erase_if(columns, [&](const std::string& one) { return wanted.Text(one) == now.Text(one); });
  return columns;
}

}  // namespace

std::optional<uint64_t> WantedRow::Until() const {
  const Version* const next = VersionAfter(versions, put.index);
  return next != nullptr ? std::optional(next->index - 1) : std::nullopt;
}

Result<WantedRows> ReadWantedRows(history::LogReader* log, postgres::Connection* connection,
                                  const history::CapturedDatabase& captured,
                                  const std::vector<std::string>& packages,
                                  const std::set<TableName>& tables) {
  const uint64_t index = captured.boundary.index;
  WantedRows rows;
  for (const std::string& package : packages) {
    ASSIGN_OR_RETURN(const bool found, AddRows(log, index, package, kRowPrefix, &rows));
    if (found) continue;
    return Status(Code::kNotFound,
                  Msg("package {} has no rows in the log at that recovery point", {package}),
                  Msg("see kembarctl package list"));
  }
  if (!packages.empty()) {
    for (WantedRow& row : std::views::values(rows)) row.owner = row.put.package;
    ASSIGN_OR_RETURN(const client::Needs needs, log->NeedsOf(AtIndex(index), packages));
    for (const auto& [item, package] : needs.rows)
      RETURN_IF_ERROR(AddRows(log, index, package, item, &rows).status());
    return rows;
  }
  ASSIGN_OR_RETURN(const auto families, FamiliesAsTheyWere(log, connection, captured, tables));
  for (const auto& [table, family] : families) {
    bool found = false;
    for (const TableName& one : family) {
      ASSIGN_OR_RETURN(const bool has_rows, AddRows(log, index, "", RowPrefix(one), &rows));
      found = found || has_rows;
    }
    if (found) continue;
    return Status(Code::kNotFound,
                  Msg("table {} has no rows in the log at that recovery point", {table.Display()}),
                  Msg("name it as SCHEMA.TABLE"));
  }
  return rows;
}

Result<std::unique_ptr<EarlierState>> EarlierState::Select(history::LogReader* log,
                                                           postgres::Connection* connection,
                                                           history::CapturedDatabase captured,
                                                           WantedRows rows, Takers* takers,
                                                           Options options) {
  std::vector<uint64_t> recovery_points = {captured.boundary.index};
  if (options.earlier) {
    recovery_points.push_back(*options.earlier);
    ASSIGN_OR_RETURN(
        const history::CapturedDatabase then,
        history::ReadCaptured(log, AtIndex(*options.earlier), captured.boundary.source));
    captured.mapping = then.mapping;
  }
  ASSIGN_OR_RETURN(auto fitter, RowFitter::Open(log, connection, captured, options.given));
  ASSIGN_OR_RETURN(auto mapping, mapping::Mapping::Parse(captured.mapping, "mapping"));
  fitter->KnowByName(options.named.empty() ? MappedTables(mapping, fitter->present().tables)
                                           : options.named);
  auto state = std::make_unique<EarlierState>(log, std::move(fitter), takers, std::move(options));
  state->mapping_ = std::move(mapping);
  state->recovery_points_ = std::move(recovery_points);
  state->rows_ = std::move(rows);
  RETURN_IF_ERROR(connection->Execute("BEGIN READ ONLY"));
  for (WantedRow& row : std::views::values(state->rows_)) RETURN_IF_ERROR(state->Add(&row));
  RETURN_IF_ERROR(connection->Execute("ROLLBACK"));
  return state;
}

uint64_t EarlierState::AsOf(const WantedRow& row) const {
  return std::min(row.Until().value_or(kNewestRecord), present().boundary.index);
}

RowOrigin EarlierState::OriginOf(const WantedRow& row) const {
  RowOrigin origin{.package = row.put.package,
                   .earlier_index = row.put.index,
                   .before = AsOf(row),
                   .owner = row.owner,
                   .may_be_orphan = true};
  if (options_.earlier && row.put.index <= *options_.earlier && row.Until())
    origin.before = std::min(origin.before, *options_.earlier);
  if (const Version* const end = EndOfRow(row.versions, row.put.index))
    origin.held = {end->index - 1, end->time_us};
  return origin;
}

capture::Row EarlierState::OwnValues(const FittedRow& row) const {
  return OnlyColumns(row.row, [&](const std::string& column) {
    if (!row.given.contains(column)) return row.path->FirstName(column) != nullptr;
    return options_.overwrite || sql::Contains(row.path->today().key, column);
  });
}

Status EarlierState::Add(WantedRow* row) {
  ASSIGN_OR_RETURN(row->fitted, fitter_->Fit(row->put, AsOf(*row)));
  // A row may be very large, so only the fitted one is kept, and what is still to be read.
  const std::string logged_payload = std::exchange(row->put.payload, {});
  if (options_.given.empty()) row->fitted.logged = {};
  for (Version& version : row->versions) {
    if (options_.named.empty()) std::string().swap(version.payload);
  }
  const TableName logged = ParseItem(row->put.item).table;
  if (row->fitted.path == nullptr) {
    if (row->is_gone) return {};
    account_.Note({Misfit::Kind::kNoTable, logged.Display()}, AsOf(*row));
    if (options_.leaves_dropped_tables && !fitter_->lineage().IsWhole(logged)) return {};
    return {Code::kNotFound, Msg("the database has no table {}", {logged.Display()}),
            Msg("create it first; {}", {HowToSeeOldRows(AsOf(*row))})};
  }
  const capture::TableShape& table = row->fitted.path->today();
  // The agent also deletes the former items of rows that live on.
  if (row->is_gone && (table.name != logged || !row->fitted.path->keeps_key())) return {};
  if (table.key.empty()) {
    const std::string payload = PayloadOf(OwnValues(row->fitted));
    if (row->is_gone && payload != logged_payload) return {};
    EqualRowsHistory& equal = HistoryOf(table).equal_rows[capture::StoredDigest(payload)];
    if (equal.wanted == nullptr || equal.wanted->is_gone)
      equal = {OriginOf(*row), payload, equal.undo, 0, row, equal.gone};
    if (row->is_gone) ++equal.gone;
    const KeylessKey number =
        ParseKeylessKey(ParseItem(row->put.item).key).value_or(KeylessKey{.n = 1});
    if (!row->is_gone) equal.undo.TakeChosenDeletion(number.n);
    return {};
  }
  const Result<sql::RowKey> key = sql::KeyOf(row->fitted.row, table.key);
  if (!key.ok()) {
    row->fitted.unknown.insert_range(table.key | std::views::filter([&](const std::string& one) {
                                       return !row->fitted.row.Text(one);
                                     }));
    return row->is_gone ? Status() : WholeRow(*row, &account_).status();
  }
  const std::string item = ItemOfKey(table.name, *key);
  if (row->is_gone && item != row->put.item) return {};
  TableHistory& rows = HistoryOf(table);
  if (rows.columns.empty()) rows.columns.insert_range(sql::PayloadColumns(table));
  // In the middle of a migration the log has a row under several names. Its newest record counts.
  KeyHistory& history = rows.keys[ParseItem(item).key];
  const uint64_t index = row->is_gone ? AsOf(*row) + 1 : row->put.index;
  if (index > history.index) history = {OriginOf(*row), *key, index, {}, {}, row};
  return {};
}

Result<capture::Row> EarlierState::WholeRow(const WantedRow& row, FitAccount* account) {
  FittedRow fitted = row.fitted;
  RETURN_IF_ERROR(fitter_->Complete(&fitted));
  account->NoteWhole(fitted, AsOf(row));
  return std::move(fitted.row);
}

Result<capture::Row> EarlierState::RowToAdd(const EqualRowsHistory& history, FitAccount* account) {
  return WholeRow(*history.wanted, account);
}

// A row may have come from another package, or may have gone to one.
Result<const ItemVersions*> EarlierState::VersionsInAllPackages(const WantedRow& row) {
  const std::string& item = row.put.item;
  if (!options_.named.empty()) return &row.versions;
  const TableName table = ParseItem(item).table;
  if (!in_all_packages_.contains(item) && searches_[table] <= kKeysSearchedMax) {
    const bool whole = ++searches_[table] > kKeysSearchedMax;
    ASSIGN_OR_RETURN(auto found, ListVersions(log_, "", whole ? RowPrefix(table) : item, {}, true));
    in_all_packages_.merge(found);
  }
  return &in_all_packages_[item];
}

Result<bool> EarlierState::IsOlder(const WantedRow& row, const ItemVersions& versions,
                                   const capture::Row& now) {
  for (const Version& version : versions) {
    if (version.deleted || version.index <= row.put.index || version.sha256 == row.detached)
      continue;
    // The agent's copy of a table only tells what the database has, such as an old dump.
    ASSIGN_OR_RETURN(const auto* const copy, fitter_->lineage().CopyOf(log_, version));
    if (copy == nullptr) return false;
  }
  for (const Version& version : versions) {
    if (version.deleted || (version.index > row.put.index && version.sha256 != row.detached))
      continue;
    const Version* const next = VersionAfter(versions, version.index);
    ASSIGN_OR_RETURN(const FittedRow was,
                     fitter_->Fit(version, next != nullptr ? next->index - 1 : AsOf(row)));
    // It must have all the values that would be overwritten.
    if (was.path != nullptr && std::ranges::includes(row.fitted.unknown, was.unknown) &&
        ColumnsThatDiffer(row.fitted.path == was.path ? OwnValues(was) : was.row, now).empty())
      return true;
  }
  return false;
}

Result<RowChoice> EarlierState::ChooseForGone(const WantedRow& row, const capture::Row& now) {
  ASSIGN_OR_RETURN(const ItemVersions* const versions, VersionsInAllPackages(row));
  const Version* const last = NewestPut(*versions, AtIndex(present().boundary.index));
  if (last == nullptr) return RowChoice();
  const Version* const end = VersionAfter(*versions, last->index);
  if (end == nullptr || end->index > present().boundary.index) return RowChoice();  // it has moved
  RowChoice choice{.kind = RowChoice::Kind::kGone, .item = row.put.item};
  ASSIGN_OR_RETURN(choice.is_older, IsOlder({.put = *last, .fitted = row.fitted}, *versions, now));
  return choice;
}

// What the log knows of the row that has this key now.
Status EarlierState::FindTaker(const KeyHistory& history, const ItemVersions& versions,
                               RowChoice* choice) {
  const WantedRow& row = *history.wanted;
  if (const Version* const end = EndOfRow(versions, row.put.index)) {
    ASSIGN_OR_RETURN(const Lineage::Cause cause, fitter_->lineage().CauseOf(log_, *end));
    choice->is_another_row = cause != Lineage::Cause::kMigration;
  }
  if (versions.empty() || versions[0].deleted || versions[0].index == row.put.index) return {};
  const std::string& package = versions[0].package;
  if (package != kNoPackage && package != row.put.package && package != row.owner) {
    choice->taker = package;
  } else if (mapping_.attachments().Find(mapping_.RuleTable(row.fitted.path->today())) != nullptr) {
    ASSIGN_OR_RETURN(choice->taker, takers_->Of(row.put.item, history.before));
  }
  return {};
}

Result<RowChoice> EarlierState::Choose(const KeyHistory& history, const capture::Row* now,
                                       FitAccount* account) {
  const WantedRow& row = *history.wanted;
  if (row.is_gone) return now == nullptr ? RowChoice{.is_final = true} : ChooseForGone(row, *now);
  if (row.is_parent && now != nullptr) return RowChoice();
  if (now == nullptr) {
    ASSIGN_OR_RETURN(capture::Row whole, WholeRow(row, account));
    return RowChoice{RowChoice::Kind::kInsert, std::move(whole)};
  }
  const std::string table = row.fitted.path->today().name.Display();
  for (const std::string& column : row.fitted.unknown) {
    if (row.fitted.path->FirstName(column) != nullptr)
      account->Note({Misfit::Kind::kKept, table + "." + column}, AsOf(row));
  }
  RowChoice choice{RowChoice::Kind::kDiffers, OwnValues(row.fitted)};
  choice.staying = ColumnsThatDiffer(choice.write, *now);
  if (choice.staying.empty())
    return RowChoice{.kind = RowChoice::Kind::kUnchanged, .is_final = row.fitted.unknown.empty()};
  choice.item = row.put.item;
  account->NoteOldValues(row.fitted, AsOf(row));
  ASSIGN_OR_RETURN(const ItemVersions* const versions, VersionsInAllPackages(row));
  ASSIGN_OR_RETURN(choice.is_older, IsOlder(row, *versions, *now));
  if (!choice.is_older) RETURN_IF_ERROR(FindTaker(history, *versions, &choice));
  return choice;
}

Result<bool> EarlierState::AddParents(const MissingRows& missing) {
  const size_t had = rows_.size();
  for (auto [parent, keys] : missing) {
    for (const uint64_t index : recovery_points_) {
      for (const TableEvolution& way : fitter_->lineage().FollowAll(index, present().tables)) {
        const capture::TableShape &then = way.front().shape, &today = way.back().shape;
        if (keys.empty() || (today.name != parent.first && today.root != parent.first)) continue;
        const auto columns = FormerColumns(way, parent.second);
        if (!columns) continue;
        const auto take = [&](const Version& version) -> Status {
          ASSIGN_OR_RETURN(const capture::Row row, capture::DecodeRow(version.payload));
          const Result<sql::RowKey> values = sql::KeyOf(row, *columns);
          if (!values.ok() || keys.erase(*values) == 0 || Has(version.item)) return {};
          // It counts as it was at `index`.
          const Version end{.item = version.item, .index = index + 1, .deleted = true};
          return Add(&(rows_[version.item] = {
                           .put = version, .versions = {end, version}, .is_parent = true}));
        };
        std::vector<std::string> prefixes = {RowPrefix(then.name)};
        if (*columns == then.key && keys.size() <= kKeysSearchedMax) {
          prefixes.assign_range(keys | std::views::transform([&](const sql::RowKey& key) {
                                  return ItemOfKey(then.name, key);
                                }));
        }
        for (const std::string& prefix : prefixes) {
          RETURN_IF_ERROR(log_->List(
              {.item_prefix = prefix, .as_of = AtIndex(index), .in_log_order = true}, take));
        }
      }
    }
  }
  return rows_.size() > had;
}

}  // namespace kembar::restore
