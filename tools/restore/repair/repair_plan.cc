// SPDX-License-Identifier: Apache-2.0
#include "tools/restore/repair/repair_plan.h"

#include <algorithm>
#include <ranges>
#include <tuple>
#include <utility>

namespace kembar::restore {
namespace {

using KeyEntry = std::pair<const std::string, KeyHistory>;
using ChoiceKind = RowChoice::Kind;

constexpr size_t kExamplesMax = 3, kExampleCandidates = 100;

// The plan before any row is held back.
struct DraftPlan : RepairPlan {
  std::map<size_t, capture::Value> first_values;  // for the examples: what an update replaces
  std::map<size_t, size_t> replacing;             // the rows that have an entry in report.replaced
  std::vector<RowWithFiles> with_files;
  FileNumbers numbers;
  FitAccount account;
};

class TablePlanner {
 public:
  TablePlanner(TableHistory& history, Selection* selection, ReferenceChecker* references,
               bool overwrite, DraftPlan* plan)
      : history_(history),
        selection_(selection),
        references_(references),
        overwrite_(overwrite),
        plan_(plan) {}

  // The rows are planned from the last written to the first. In that order, each finds its earlier
  // unique value free.
  Status Run(postgres::Connection* connection) {
    constexpr size_t kKeysAtOnce = 500;
    if (table_.key.empty()) return PlanEqualRows(connection);
    std::vector<std::string> columns = sql::PayloadColumns(table_);
    std::erase_if(columns, [&](const std::string& one) {
      return !history_.columns.contains(one) && !links_.contains(one) &&
             !sql::Contains(table_.key, one);
    });
    std::vector<KeyEntry*> entries;
    entries.reserve(history_.keys.size());
    for (KeyEntry& entry : history_.keys) {
      if (!entry.second.final_choice) entries.push_back(&entry);
      if (entry.second.final_choice == ChoiceKind::kUnchanged)
        ++report_.tables[table_.name].unchanged;
    }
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
                  std::span<KeyEntry*> entries) {
    std::vector<sql::RowKey> keys;
    keys.reserve(entries.size());
    for (const KeyEntry* const entry : entries) keys.push_back(entry->second.key);
    std::map<std::string, capture::Row> found;
    const auto take = [&](const sql::FoundRow& row) -> Status {
      if (found.emplace(row.item, capture::Row{columns, {row.values.begin(), row.values.end()}})
              .second)
        return {};
      return {Code::kPrecondition,
              Msg("the table has another key now, and several rows fit {}", {row.item}),
              HowToSeeOldRows(selection_->present().boundary.index)};
    };
    RETURN_IF_ERROR(sql::ForKeys(table_.name, table_.key, keys, [&](const std::string& where) {
      return sql::ReadRows(connection, table_, columns, where, take);
    }));
    for (KeyEntry* const entry : entries) {
      const auto now = found.find(prefix_ + entry->first);
      RETURN_IF_ERROR(PlanOne(*entry, now == found.end() ? nullptr : &now->second));
    }
    return {};
  }

  // The rows of different ages may be known by different columns.
  Status PlanEqualRows(postgres::Connection* connection) {
    std::set<std::vector<std::string>> counted;
    std::map<Digest, uint64_t> counts;
    const auto count = [&](const sql::FoundRow& row) {
      if (history_.equal_rows.contains(row.Sha256())) ++counts[row.Sha256()];
      return Status();
    };
    for (const auto& [digest, equal] : history_.equal_rows) {
      ASSIGN_OR_RETURN(const capture::Row known, capture::DecodeRow(equal.payload));
      if (counted.insert(known.columns).second)
        RETURN_IF_ERROR(sql::ReadRows(connection, table_, known.columns, "", count));
      const uint64_t now = counts[digest], wanted = equal.undo.Missing(0);
      if (now != 0 && equal.wanted == nullptr) AddFiles(known, equal, std::nullopt);
      if (now != 0 && equal.wanted != nullptr)
        report_.tables[table_.name].unchanged += std::min(now, wanted);
      for (uint64_t n = wanted + 1; n <= std::min(now, wanted + equal.gone); ++n) {
        report_.deleted_in_log.push_back(
            {equal.package, table_.name, ParseItem(KeylessRowItem(table_.name, digest, n)).key});
      }
      for (uint64_t n = now + 1; n <= now + equal.undo.Missing(now); ++n) {
        ASSIGN_OR_RETURN(capture::Row row, selection_->RowToAdd(equal, &plan_->account));
        AddFiles(row, equal, plan_->rows.size());
        AddRow(KeylessRowItem(table_.name, digest, n), {}, equal, std::move(row), nullptr);
      }
    }
    return {};
  }

  NamedRow Named(const KeyEntry& entry, std::vector<std::string> columns = {}) const {
    return {entry.second.package, table_.name, entry.first, std::move(columns)};
  }

  Status PlanOne(KeyEntry& entry, const capture::Row* now) {
    const KeyHistory& history = entry.second;
    ASSIGN_OR_RETURN(RowChoice choice, selection_->Choose(history, now, &plan_->account));
    if (!choice.unknown.empty()) return UnknownValue(table_.name, choice.unknown);
    if (choice.is_final) entry.second.final_choice = choice.kind;
    if (choice.kind == ChoiceKind::kUnchanged) ++report_.tables[table_.name].unchanged;
    if (choice.kind == ChoiceKind::kGone) PlanGone(entry, choice);
    if (choice.kind == ChoiceKind::kDiffers)
      RETURN_IF_ERROR(SettleDifference(entry, *now, &choice));
    const bool displaced = !choice.displaced.columns.empty();
    if (displaced) {
      report_.held_back.push_back({Named(entry), {Obstacle::Kind::kKeyTaken}, /*is_taken=*/true});
      NoteNumber(choice.displaced, &plan_->numbers.taken);
      references_->AddDisplaced(table_, std::move(choice.displaced));
    } else if (choice.kind == ChoiceKind::kDeletedLater) {
      report_.deleted_later.push_back(Named(entry));
    }
    if (!choice.staying.empty()) report_.staying.push_back(Named(entry, std::move(choice.staying)));
    for (const uint64_t change : choice.overtaken_by) ++report_.overtaken[change];
    if (choice.kind == ChoiceKind::kInsert) {
      if (overwrite_) NoteNumber(choice.write, &plan_->numbers.taken_back);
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

  // To delete a row needs both: `overwrite`, and that the log has had its values.
  void PlanGone(const KeyEntry& entry, const RowChoice& choice) {
    if (!overwrite_ || !choice.is_older) {
      report_.deleted_in_log.push_back(Named(entry));
      return;
    }
    const KeyHistory& history = entry.second;
    report_.replaced.push_back({history.package, choice.item, prefix_ + entry.first});
    const capture::Row key{table_.key, {history.key.begin(), history.key.end()}};
    plan_->rows.push_back({&table_,
                           history.package,
                           prefix_ + entry.first,
                           history.earlier_index,
                           history.key,
                           key,
                           {},
                           /*deleted=*/true});
  }

  // Turns a row that differs into an update, into values that stay, or into a displaced row.
  Status SettleDifference(const KeyEntry& entry, const capture::Row& now, RowChoice* choice) {
    const KeyHistory& history = entry.second;
    std::optional<std::string> taker;
    if (!choice->is_older || overwrite_) {
      ASSIGN_OR_RETURN(
          taker, references_->OtherPackageOf(table_, now, history.owner.value_or(history.package)));
    }
    if (!taker) taker = choice->taker;  // the mapping may not fit today's tables
    if (taker) report_.taken.push_back({*taker, table_.name, entry.first, choice->staying});
    report_.replaced.push_back(
        {taker.value_or(history.package), choice->item, prefix_ + entry.first});
    capture::Row wanted = std::exchange(choice->write, {});
    if (choice->is_older || overwrite_) {
      if (!choice->is_older) plan_->replacing[plan_->rows.size()] = report_.replaced.size() - 1;
      if (overwrite_) NoteNumber(wanted, &plan_->numbers.taken_back);
      const std::vector<std::string> columns = std::exchange(choice->staying, {});
      choice->write = OnlyColumns(wanted, std::bind_front(sql::Contains, columns));
    } else if (taker || choice->is_another_row) {
      choice->displaced = std::move(wanted);
    }
    return {};
  }

  void NoteNumber(const capture::Row& row, std::set<NameId>* numbers) const {
    const mapping::Mapping& mapping = references_->mapping();
    const auto files = mapping.attachments().Of(mapping.RuleTable(table_), row);
    if (files.holder) numbers->insert(*files.holder);
  }

  void AddFiles(const capture::Row& row, const RowOrigin& origin, std::optional<size_t> planned) {
    if (auto files = FilesNamedBy(references_->mapping(), table_, row, origin)) {
      files->planned = planned;
      plan_->with_files.push_back(*std::move(files));
    }
  }

  void AddRow(const std::string& item, const sql::RowKey& key, const RowOrigin& origin,
              capture::Row write, const capture::Row* now) {
    std::vector<std::string> columns;
    if (now != nullptr) {
      columns = write.columns;
      write.columns.append_range(table_.key);
      write.values.append_range(key);
    } else {
      plan_->before = std::min(plan_->before, origin.before);
    }
    write.columns.shrink_to_fit();
    write.values.shrink_to_fit();
    const bool has_new_parents =
        now == nullptr || std::ranges::find_first_of(columns, links_) != columns.end();
    plan_->rows.push_back({&table_, origin.package, item, origin.earlier_index, key,
                           std::move(write), std::move(columns)});
    if (has_new_parents) references_->Add(plan_->rows, now, origin);
  }

  TableHistory& history_;
  Selection* const selection_;
  ReferenceChecker* const references_;
  const bool overwrite_;
  DraftPlan* const plan_;
  RepairReport& report_ = plan_->report;
  const capture::TableShape& table_ = *history_.shape;
  const std::string prefix_ = RowPrefix(table_.name);
  // The columns by which a row names its parents.
  const std::set<std::string> links_ = references_->ColumnsOf(table_);
};

// Takes the rows with an obstacle out of the plan and names them. It counts the others.
void HoldBack(const Obstacles& obstacles, DraftPlan* plan) {
  RepairReport& report = plan->report;
  std::map<size_t, std::string> takers;
  for (const RowWithFiles& row : plan->with_files) {
    if (row.planned && row.taker) takers[*row.planned] = *row.taker;
  }
  size_t kept = 0;
  for (size_t at = 0; at < plan->rows.size(); ++at) {
    PlannedRow& row = plan->rows[at];
    const auto named = [&row](std::vector<std::string> columns) {
      return NamedRow{row.package, row.table->name, ParseItem(row.item).key, std::move(columns)};
    };
    if (takers.contains(at)) report.taken.emplace_back(named({})).package = takers.at(at);
    if (obstacles.contains(at)) {
      report.held_back.push_back({named(row.columns), obstacles.at(at), takers.contains(at)});
      continue;
    }
    if (plan->replacing.contains(at)) report.replaced[plan->replacing.at(at)].loses_work = true;
    TableRepair& count = report.tables[row.table->name];
    ++(row.deleted ? count.deleted : row.columns.empty() ? count.inserted : count.updated);
    count.values += row.columns.size();
    if (report.examples.size() < kExamplesMax && row.columns.empty() && !row.deleted) {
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

// Plans every row first, and then takes out those with an obstacle. Obstacles, files and references
// name rows by their index in `plan.rows`, so all are found before HoldBack compacts that vector.
Result<DraftPlan> PlanRows(postgres::Connection* connection, Selection* selection,
                           FilePlanner* files, bool overwrite) {
  while (true) {
    ASSIGN_OR_RETURN(ReferenceChecker references, ReferenceChecker::Read(connection, selection));
    DraftPlan plan;
    plan.account = selection->account();
    size_t keys = 0;
    for (const auto& table : selection->tables()) keys += table.second.keys.size();
    plan.rows.reserve(keys);
    for (TableHistory& table : std::views::values(selection->tables()))
      RETURN_IF_ERROR(
          TablePlanner(table, selection, &references, overwrite, &plan).Run(connection));
    RETURN_IF_ERROR(files->Find(references.mapping(), plan.numbers, &plan.with_files));
    Obstacles obstacles;
    for (const RowWithFiles& row : plan.with_files) {
      if (row.planned && !row.foreign_path.empty())
        obstacles[*row.planned] = {Obstacle::Kind::kFileTaken, row.foreign_path};
    }
    ASSIGN_OR_RETURN(const auto missing, references.FindObstacles(plan.rows, &obstacles));
    ASSIGN_OR_RETURN(const bool has_more, selection->AddParents(missing));
    if (has_more) continue;
    HoldBack(obstacles, &plan);
    RETURN_IF_ERROR(references.Check(plan.rows));
    return plan;
  }
}

}  // namespace

Result<RepairPlan> PlanRepair(postgres::Connection* connection, Selection* selection,
                              FilePlanner* files, AtConflict at_conflict) {
  DraftPlan plan;
  if (selection != nullptr) {
    ASSIGN_OR_RETURN(plan,
                     PlanRows(connection, selection, files, at_conflict == AtConflict::kOverwrite));
  }
  RepairReport& report = plan.report;
  report.files = files->Choose(plan.with_files);
  report.refused = at_conflict == AtConflict::kRefuse && report.HasConflict();
  // A conflict is told first, unless rows could not even be looked for.
  if (!report.refused || (selection != nullptr && selection->account().needs_values()))
    RETURN_IF_ERROR(plan.account.Ask(connection));
  report.misfits = plan.account.misfits();
  if (report.refused) {
    report.tables.clear();
    report.examples.clear();
    report.files.brought.clear();
    for (ReplacedRow& row : report.replaced) row.loses_work = false;
  }
  for (auto* rows : {&report.staying, &report.taken, &report.deleted_later, &report.deleted_in_log})
    std::ranges::sort(*rows);
  std::ranges::sort(report.held_back, {}, [](const HeldRow& one) {
    return std::tie(one.obstacle.kind, static_cast<const NamedRow&>(one));
  });
  return RepairPlan{std::move(plan.rows), std::move(report), plan.before};
}

TableRepair RepairReport::Total() const {
  TableRepair all;
  for (const TableRepair& table : std::views::values(tables)) {
    all.inserted += table.inserted;
    all.updated += table.updated;
    all.values += table.values;
    all.deleted += table.deleted;
  }
  return all;
}

bool RepairReport::LeavesRows() const {
  return std::ranges::contains(std::views::keys(misfits), Misfit::Kind::kNoTable, &Misfit::kind) ||
         std::ranges::contains(held_back, Obstacle::Kind::kParentMissing,
                               [](const HeldRow& row) { return row.obstacle.kind; });
}

}  // namespace kembar::restore
