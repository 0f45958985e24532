// SPDX-License-Identifier: Apache-2.0
#include "tools/restore/changes/undo_plan.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "tools/restore/changes/references.h"

namespace kembar::changes {
namespace {

using KeyEntry = std::pair<const std::string, KeyHistory>;

class TablePlanner {
 public:
  TablePlanner(const capture::TableShape& table, References* references, UndoPlan* plan)
      : table_(table), references_(references), plan_(plan) {}

  // The rows are planned from the last written to the first. In that order, each finds its earlier
  // unique value free.
  Status Run(postgres::Connection* connection, const TableHistory& history) {
    constexpr size_t kKeysAtOnce = 500;
    std::vector<std::string> columns = restore::PayloadColumns(table_);
    std::erase_if(columns, [&](const std::string& one) {
      return !history.columns.contains(one) && !links_.contains(one) &&
             !restore::Contains(table_.key, one);
    });
    std::vector<const KeyEntry*> entries;
    entries.reserve(history.keys.size());
    for (const KeyEntry& entry : history.keys) entries.push_back(&entry);
    std::ranges::sort(entries, std::greater(),
                      [](const KeyEntry* one) { return one->second.index; });
    for (size_t from = 0; from < entries.size(); from += kKeysAtOnce) {
      const size_t count = std::min(kKeysAtOnce, entries.size() - from);
      RETURN_IF_ERROR(PlanSome(connection, columns, std::span(entries).subspan(from, count)));
    }
    return {};
  }

 private:
  Status PlanSome(postgres::Connection* connection, const std::vector<std::string>& columns,
                  std::span<const KeyEntry*> entries) {
    std::vector<restore::RowKey> keys;
    keys.reserve(entries.size());
    for (const KeyEntry* const entry : entries) keys.push_back(entry->second.key);
    std::map<std::string, capture::Row> found;
    const auto take = [&](const restore::FoundRow& row) {
      found[row.item] = {columns,
                         std::vector<capture::Value>(row.values.begin(), row.values.end())};
      return Status();
    };
    RETURN_IF_ERROR(restore::ForKeys(table_.name, table_.key, keys, [&](const std::string& where) {
      return restore::ReadRows(connection, table_, columns, where, take);
    }));
    for (const KeyEntry* const entry : entries) {
      const auto now = found.find(prefix_ + entry->first);
      RETURN_IF_ERROR(PlanOne(*entry, now == found.end() ? nullptr : &now->second));
    }
    return {};
  }

  Status PlanOne(const KeyEntry& entry, const capture::Row* now) {
    using Kind = RowChoice::Kind;
    constexpr size_t kExamplesMax = 3;
    RowChoice choice = entry.second.undo.Choose(now);
    const auto named = [&](std::vector<std::string> columns) {
      return NamedRow{entry.second.package, table_.name, entry.first, std::move(columns)};
    };
    if (!choice.unknown.empty()) return UnknownValue(table_.name, choice.unknown);
    if (choice.kind == Kind::kKeyTaken) {
      return {Code::kPrecondition,
              Msg("another row has taken the key {} of {}", {entry.first, table_.name.Display()}),
              Msg("restore package --keep-newer brings the other rows of a package back")};
    }
    UndoReport& report = plan_->report;
    if (choice.kind == Kind::kDeletedLater) report.deleted_later.push_back(named({}));
    if (!choice.staying.empty()) report.staying.push_back(named(std::move(choice.staying)));
    if (choice.write.columns.empty()) return {};
    TableUndo& count = report.tables[table_.name];
    ++(now == nullptr ? count.returned : count.updated);
    if (now != nullptr) count.values += choice.write.columns.size();
    if (report.examples.size() < kExamplesMax) {
      const std::string& column = choice.write.columns.front();
      report.examples.push_back(now == nullptr ? UndoExample{named({})}
                                               : UndoExample{named({column}), *now->Find(column),
                                                             choice.write.values.front()});
    }
    AddRow(entry, std::move(choice.write), now);
    return {};
  }

  void AddRow(const KeyEntry& entry, capture::Row write, const capture::Row* now) {
    restore::PlannedRow& row = plan_->rows.emplace_back();
    row.table = &table_;
    row.package = entry.second.package;
    row.item = row.found_as = prefix_ + entry.first;
    row.index = entry.second.earlier_index;
    row.key = entry.second.key;
    if (now != nullptr) {
      row.columns = write.columns;
      write.columns.insert(write.columns.end(), table_.key.begin(), table_.key.end());
      write.values.insert(write.values.end(), row.key.begin(), row.key.end());
    }
    write.columns.shrink_to_fit();
    write.values.shrink_to_fit();
    row.row = std::move(write);
    row.sha256 = capture::StoredDigest(PayloadOf(row.row));
    if (now == nullptr || std::ranges::find_first_of(row.columns, links_) != row.columns.end())
      references_->Add(row, now);
  }

  const capture::TableShape& table_;
  References* const references_;
  UndoPlan* const plan_;
  const std::string prefix_ = RowPrefix(table_.name);
  const std::set<std::string> links_ = references_->ColumnsOf(table_);
};

}  // namespace

Result<UndoPlan> PlanUndo(postgres::Connection* connection, const restore::Captured& present,
                          const UndoHistory& history) {
  ASSIGN_OR_RETURN(References references, References::Read(connection, present));
  UndoPlan plan;
  size_t keys = 0;
  for (const auto& [name, table] : history.tables()) keys += table.keys.size();
  plan.rows.reserve(keys);
  for (const auto& [name, table] : history.tables())
    RETURN_IF_ERROR(
        TablePlanner(present.tables.at(name), &references, &plan).Run(connection, table));
  RETURN_IF_ERROR(references.Check(plan.rows));
  plan.report.inserted = history.inserted();
  plan.report.dropped = history.dropped();
  for (auto* rows : {&plan.report.staying, &plan.report.deleted_later, &plan.report.inserted}) {
    std::ranges::sort(
        *rows, {}, [](const NamedRow& one) { return std::tie(one.package, one.table, one.key); });
  }
  return plan;
}

}  // namespace kembar::changes
