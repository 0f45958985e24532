// SPDX-License-Identifier: Apache-2.0
#include "tools/restore/changes/undo_plan.h"

#include <algorithm>
#include <tuple>
#include <utility>

namespace kembar::changes {
namespace {

using KeyEntry = std::pair<const std::string, KeyHistory>;

constexpr size_t kExamplesMax = 3, kExampleCandidates = 100;

// The plan before any row is held back.
struct DraftPlan : UndoPlan {
  std::map<size_t, capture::Value> first_values;  // for the examples: what an update replaces
  std::vector<RowWithFiles> with_files;
  std::set<NameId> taken_numbers;
};

class TablePlanner {
 public:
  TablePlanner(const capture::TableShape& table, ReferenceChecker* references, DraftPlan* plan)
      : table_(table), references_(references), plan_(plan) {}

  // The rows are planned from the last written to the first. In that order, each finds its earlier
  // unique value free.
  Status Run(postgres::Connection* connection, const TableHistory& history) {
    constexpr size_t kKeysAtOnce = 500;
    if (table_.key.empty()) return PlanEqualRows(connection, history);
    std::vector<std::string> columns = sql::PayloadColumns(table_);
    std::erase_if(columns, [&](const std::string& one) {
      return !history.columns.contains(one) && !links_.contains(one) &&
             !sql::Contains(table_.key, one);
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
    std::vector<sql::RowKey> keys;
    keys.reserve(entries.size());
    for (const KeyEntry* const entry : entries) keys.push_back(entry->second.key);
    std::map<std::string, capture::Row> found;
    const auto take = [&](const sql::FoundRow& row) {
      found[row.item] = {columns,
                         std::vector<capture::Value>(row.values.begin(), row.values.end())};
      return Status();
    };
    RETURN_IF_ERROR(sql::ForKeys(table_.name, table_.key, keys, [&](const std::string& where) {
      return sql::ReadRows(connection, table_, columns, where, take);
    }));
    for (const KeyEntry* const entry : entries) {
      const auto now = found.find(prefix_ + entry->first);
      RETURN_IF_ERROR(PlanOne(*entry, now == found.end() ? nullptr : &now->second));
    }
    return {};
  }

  Status PlanEqualRows(postgres::Connection* connection, const TableHistory& history) {
    if (history.equal_rows.empty()) return {};
    std::map<Digest, uint64_t> counts;
    const auto count = [&](const sql::FoundRow& row) {
      if (history.equal_rows.contains(row.Sha256())) ++counts[row.Sha256()];
      return Status();
    };
    RETURN_IF_ERROR(sql::ReadRows(connection, table_, sql::PayloadColumns(table_), "", count));
    for (const auto& [digest, equal] : history.equal_rows) {
      ASSIGN_OR_RETURN(const capture::Row row, capture::DecodeRow(equal.payload));
      const uint64_t now = counts[digest];
      if (now != 0) AddFiles(row, equal, std::nullopt);
      for (uint64_t n = now + 1; n <= now + equal.undo.Missing(now); ++n) {
        AddFiles(row, equal, plan_->rows.size());
        AddRow(KeylessRowItem(table_.name, digest, n), {}, equal, row, nullptr);
      }
    }
    return {};
  }

  Status PlanOne(const KeyEntry& entry, const capture::Row* now) {
    const KeyHistory& history = entry.second;
    RowChoice choice = history.undo.Choose(now);
    const auto named = [&](std::vector<std::string> columns) {
      return NamedRow{history.package, table_.name, entry.first, std::move(columns)};
    };
    if (!choice.unknown.empty()) return UnknownValue(table_.name, choice.unknown);
    UndoReport& report = plan_->report;
    const bool displaced = !choice.displaced.columns.empty();
    if (displaced) {
      report.held_back.push_back({named({}), {UndoObstacle::Kind::kKeyTaken}});
      const mapping::Mapping& mapping = references_->mapping();
      const auto files = mapping.attachments().Of(mapping.RuleTable(table_), choice.displaced);
      if (files.holder) plan_->taken_numbers.insert(*files.holder);
      references_->AddDisplaced(table_, std::move(choice.displaced));
    } else if (choice.kind == RowChoice::Kind::kDeletedLater) {
      report.deleted_later.push_back(named({}));
    }
    if (!choice.staying.empty()) report.staying.push_back(named(std::move(choice.staying)));
    for (const uint64_t change : choice.overtaken_by) ++report.overtaken[change];
    if (choice.kind == RowChoice::Kind::kInsert) {
      AddFiles(choice.write, history, plan_->rows.size());
    } else if (now != nullptr && history.undo.was_deleted() && !displaced) {
      AddFiles(WithValues(*now, choice.write), history, std::nullopt);
    }
    if (choice.write.columns.empty()) return {};
    if (now != nullptr && plan_->first_values.size() < kExampleCandidates)
      plan_->first_values[plan_->rows.size()] = *now->Find(choice.write.columns.front());
    AddRow(prefix_ + entry.first, history.key, history, std::move(choice.write), now);
    return {};
  }

  void AddFiles(const capture::Row& row, const RowOrigin& origin, std::optional<size_t> planned) {
    if (auto files = FilesNamedBy(references_->mapping(), table_, row, origin)) {
      files->planned = planned;
      plan_->with_files.push_back(*std::move(files));
    }
  }

  void AddRow(const std::string& item, const sql::RowKey& key, const RowOrigin& origin,
              capture::Row write, const capture::Row* now) {
    restore::PlannedRow& row = plan_->rows.emplace_back();
    row.table = &table_;
    row.package = origin.package;
    row.item = row.found_as = item;
    row.index = origin.earlier_index;
    row.key = key;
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
      references_->Add(plan_->rows, now, origin);
  }

  const capture::TableShape& table_;
  ReferenceChecker* const references_;
  DraftPlan* const plan_;
  const std::string prefix_ = RowPrefix(table_.name);
  // The columns by which a row names its parents.
  const std::set<std::string> links_ = references_->ColumnsOf(table_);
};

// Takes the rows with an obstacle out of the plan and names them. It counts the others.
void HoldBack(const UndoObstacles& obstacles, DraftPlan* plan) {
  UndoReport& report = plan->report;
  size_t kept = 0;
  for (size_t at = 0; at < plan->rows.size(); ++at) {
    restore::PlannedRow& row = plan->rows[at];
    const auto named = [&row](std::vector<std::string> columns) {
      return NamedRow{row.package, row.table->name, ParseItem(row.item).key, std::move(columns)};
    };
    if (obstacles.contains(at)) {
      report.held_back.push_back({named(row.columns), obstacles.at(at)});
      continue;
    }
    TableUndo& count = report.tables[row.table->name];
    ++(row.columns.empty() ? count.returned : count.updated);
    count.values += row.columns.size();
    if (report.examples.size() < kExamplesMax && row.columns.empty()) {
      report.examples.push_back({named({})});
    } else if (report.examples.size() < kExamplesMax && plan->first_values.contains(at)) {
      report.examples.push_back(
          {named({row.columns.front()}), plan->first_values.at(at), row.row.values.front()});
    }
    if (kept != at) plan->rows[kept] = std::move(row);
    ++kept;
  }
  plan->rows.resize(kept);
  std::erase_if(plan->with_files, [&obstacles](const RowWithFiles& row) {
    return row.planned && obstacles.contains(*row.planned);
  });
}

}  // namespace

// Plans every row first, and then takes out those with an obstacle. Obstacles, files and references
// name rows by their index in `plan.rows`, so all are found before HoldBack compacts that vector.
Result<UndoPlan> PlanUndo(postgres::Connection* connection,
                          const history::CapturedDatabase& present, UndoHistory* history,
                          UndoFiles* files) {
  ASSIGN_OR_RETURN(ReferenceChecker references,
                   ReferenceChecker::Read(connection, present, history));
  DraftPlan plan;
  size_t keys = 0;
  for (const auto& [name, table] : history->tables()) keys += table.keys.size();
  plan.rows.reserve(keys);
  for (const auto& [name, table] : history->tables())
    RETURN_IF_ERROR(
        TablePlanner(present.tables.at(name), &references, &plan).Run(connection, table));
  RETURN_IF_ERROR(files->Find(references.mapping(), plan.taken_numbers, &plan.with_files));
  UndoObstacles obstacles;
  for (const RowWithFiles& row : plan.with_files) {
    if (row.planned && !row.foreign_path.empty())
      obstacles[*row.planned] = {UndoObstacle::Kind::kFileTaken, row.foreign_path};
  }
  RETURN_IF_ERROR(references.FindObstacles(plan.rows, &obstacles));
  HoldBack(obstacles, &plan);
  RETURN_IF_ERROR(references.Check(plan.rows));
  UndoReport& report = plan.report;
  report.files = files->Choose(plan.with_files);
  report.inserted = history->inserted();
  report.reinserted = history->reinserted();
  report.dropped = history->dropped();
  for (auto* rows :
       {&report.staying, &report.deleted_later, &report.inserted, &report.reinserted}) {
    std::ranges::sort(
        *rows, {}, [](const NamedRow& one) { return std::tie(one.package, one.table, one.key); });
  }
  std::ranges::sort(report.held_back, {}, [](const HeldRow& one) {
    return std::tie(one.obstacle.kind, one.package, one.table, one.key);
  });
  return UndoPlan{std::move(plan.rows), std::move(report)};
}

TableUndo UndoReport::Total() const {
  TableUndo all;
  for (const auto& [name, table] : tables) {
    all.updated += table.updated;
    all.values += table.values;
    all.returned += table.returned;
  }
  return all;
}

}  // namespace kembar::changes
