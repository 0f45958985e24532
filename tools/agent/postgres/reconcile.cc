// SPDX-License-Identifier: Apache-2.0
#include "tools/agent/postgres/reconcile.h"

#include <algorithm>
#include <map>

#include "node/service/log.h"
#include "tools/agent/postgres/logged_rows.h"
#include "tools/restore/sql.h"

namespace kembar::agent {
namespace {

constexpr size_t kPackagesNamedMax = 20;
// A listing looks into each package. So more tables than these share the listing of all rows.
constexpr size_t kListedApartMax = 8;

// The rows of some tables in the log, without those that are newer than the snapshot.
class ListedTables {
 public:
  Status Read(const Reconciliation& job, const std::vector<TableName>& tables) {
    for (const TableName& table : tables) counts_[RowPrefix(table)] = 0;
    const auto take = [&](const restore::Version& row) -> Status {
      RETURN_IF_ERROR(job.tick());
      const std::string_view item = row.item;
      const auto count = counts_.find(item.substr(0, item.find('/', sizeof kRowPrefix - 1) + 1));
      if (count == counts_.end() || job.touches->HasRow(row.item, job.lsn)) return {};
      ++count->second;
      rows.Add(row.item, row.package, LoggedRows::Content::Of(row.sha256, row.documents));
      return {};
    };
    if (tables.size() > kListedApartMax) {
      RETURN_IF_ERROR(job.log->List({.item_prefix = kRowPrefix}, take));
    } else {
      for (const TableName& table : tables) {
        RETURN_IF_ERROR(job.log->List({.item_prefix = RowPrefix(table)}, take));
      }
    }
    RETURN_IF_ERROR(rows.Sort());
    if (!rows.trouble().ok()) {
      LogWarning("the rows of the log are compared in memory: {}", rows.trouble().ToString());
    }
    return {};
  }
  uint64_t CountOf(const TableName& table) const { return counts_.at(RowPrefix(table)); }

  LoggedRows rows;

 private:
  std::map<std::string, uint64_t, std::less<>> counts_;  // by the prefix of the table's rows
};

// Makes the rows of one table in the log equal to those in the snapshot.
class TableReconciler {
 public:
  TableReconciler(const Reconciliation& job, const TableName& table, ListedTables* listed)
      : job_(job),
        repairs_(!job.unrepaired->contains(table)),
        difference_{.table = table},
        logged_(listed->rows),
        left_(listed->CountOf(table)) {}

  // `table` is null if the database no longer has it. An error stops all tables.
  Result<TableDifference> Run(const postgres::TableInfo* table) {
    if (table != nullptr) RETURN_IF_ERROR(ReadDatabase(*table));
    if (difference_.failure.ok() && left_ > 0) RETURN_IF_ERROR(DeleteExtraRows());
    if (writes() && table != nullptr && table->shape.key.empty()) CountKeyless();
    return difference_;
  }

 private:
  bool writes() const { return repairs_ && job_.batches != nullptr; }
  bool IsNewerInLog(const std::string& item) const { return job_.touches->HasRow(item, job_.lsn); }
  void Count(uint64_t* counter, const std::string& package) {
    ++*counter;
    if (difference_.packages.size() < kPackagesNamedMax) difference_.packages.insert(package);
  }
  // `from` is the package that the row leaves; null: none.
  Status Write(v1::Draft draft, const std::string* from = nullptr) {
    ++difference_.records;
    if (!writes()) return {};
    return from != nullptr ? job_.batches->AddMove(*from, std::move(draft))
                           : job_.batches->AddChange(std::move(draft));
  }

  Status Attach(const std::string& item, const capture::Placement& place) {
    for (v1::Draft& draft : job_.state->attachments.Change(item, place)) {
      RETURN_IF_ERROR(Write(std::move(draft)));
    }
    return {};
  }
  // Whether the rows of this table were put into their packages by the rules that hold now.
  bool KeepsRules(const TableName& root) const {
    const capture::Mapping* before = job_.rewrite_packages ? job_.before : job_.mapping;
    return before != nullptr && job_.mapping->LeadsAlike(*before, root);
  }

  // Reads inside a savepoint. Rolling back to it releases the table's lock, and keeps the snapshot
  // usable if the server could not read the table.
  Status ReadDatabase(const postgres::TableInfo& table) {
    RETURN_IF_ERROR(job_.snapshot->Execute("SAVEPOINT one_table"));
    // A comparison needs the packages of parents only.
    remembers_ = writes() || job_.mapping->IsParent(table.shape);
    const std::vector<std::string> columns = restore::PayloadColumns(table.shape);
    Status written;
    const auto compare = [&](restore::FoundRow row) {
      written = CompareRow(table.shape, columns, std::move(row));
      return written;
    };
    difference_.failure = Lock(table);
    if (difference_.failure.ok()) {
      difference_.failure = restore::ReadRows(job_.snapshot, table.shape, columns, "", compare);
    }
    RETURN_IF_ERROR(written);
    // A migration after the snapshot has dropped or renamed the table, a column or the schema.
    const std::string& sqlstate = job_.snapshot->sqlstate();
    if (sqlstate == "42P01" || sqlstate == "42703" || sqlstate == "3F000") {
      difference_.failure = {Code::kUnavailable, Msg("it was changed after the snapshot")};
    }
    return job_.snapshot->Execute("ROLLBACK TO SAVEPOINT one_table; RELEASE SAVEPOINT one_table");
  }

  Status Lock(const postgres::TableInfo& table) const {
    const std::string name = postgres::QuoteTable(table.shape.name);
    RETURN_IF_ERROR(job_.snapshot->Execute("LOCK TABLE ONLY " + name + " IN ACCESS SHARE MODE"));
    ASSIGN_OR_RETURN(const std::set<uint32_t> rewritten, postgres::ListRewritten(job_.snapshot));
    if (rewritten.contains(table.oid))
      return {Code::kUnavailable, Msg("it was rewritten after the snapshot")};
    ASSIGN_OR_RETURN(const bool renamed, postgres::HasOtherNames(job_.snapshot, table));
    if (!renamed) return {};
    return {Code::kUnavailable, Msg("it was changed after the snapshot")};
  }

  // Writes the row if the log lacks it or has it differently, and takes it from logged_.
  Status CompareRow(const TableShape& table, const std::vector<std::string>& columns,
                    restore::FoundRow row) {
    RETURN_IF_ERROR(job_.tick());
    ++difference_.rows;
    std::string& item = row.item;
    if (IsNewerInLog(item)) {
      // The stream has placed it beside its parent, which the new mapping may have moved since.
      const bool member = job_.mapping->FindMember(job_.mapping->RuleTable(table)) != nullptr;
      if (job_.rewrite_packages && member) job_.state->pending.insert(table.name);
      return {};
    }
    if (table.key.empty()) {
      item = KeylessRowItem(table.name, row.Sha256(), ++equal_rows_[row.Sha256()]);
    }
    capture::Placement place = job_.state->packages.Place(table, item, columns, row.values);
    ASSIGN_OR_RETURN(const std::optional<LoggedRows::Row> known, logged_.Take(item, place.package));
    if (known) --left_;
    const auto content =
        known ? LoggedRows::Content::Of(row.Sha256(), place.documents) : LoggedRows::Content{};
    const bool same = known && known->content.payload == content.payload;
    // A row whose parent was deleted stays in its package.
    if (same && !place.awaits.empty() && KeepsRules(job_.mapping->RuleTable(table))) {
      place.package = known->package;
    }
    const bool moved = known && known->package != place.package;
    // A row that a new mapping moves was not wrong in the log.
    if (!same || (moved && !job_.rewrite_packages)) {
      Count(known ? &difference_.differing : &difference_.missing, place.package);
    }
    if (!repairs_) return {};
    if (remembers_) job_.state->packages.Set(item, place.package);
    if (place.package == kNoPackage) job_.state->orphans.Add(place.awaits, item);
    if (!same || moved || known->content.documents != content.documents ||
        (job_.rewrite_packages && job_.mapping->States(job_.mapping->RuleTable(table)))) {
      job_.state->wide.Forget(item);
      RETURN_IF_ERROR(
          Write(PutDraft(item, std::move(row.payload), place), moved ? &known->package : nullptr));
    }
    return Attach(item, place);
  }

  // Deletes the rows that the log has but the database does not, and those that it has twice.
  Status DeleteExtraRows() {
    const auto look = [this](const restore::Version& row) -> Status {
      RETURN_IF_ERROR(job_.tick());
      ASSIGN_OR_RETURN(const LoggedRows::Left left, logged_.IsLeft(row.item, row.package));
      if (left == LoggedRows::Left::kTaken) return {};
      Count(&difference_.extra, row.package);
      if (!repairs_) return {};
      RETURN_IF_ERROR(Write(DeleteDraft(row.item, row.package)));
      if (left == LoggedRows::Left::kTwin) return {};
      job_.state->packages.Set(row.item, kNoPackage);
      job_.state->wide.Forget(row.item);
      return Attach(row.item, {});
    };
    return job_.log->List({.item_prefix = RowPrefix(difference_.table)}, look);
  }

  // Updates the counts of equal rows in a table without a key. If it could not be read
  // completely, the log keeps its other rows, so they still count.
  void CountKeyless() {
    RowCounts& counts = job_.state->keyless[difference_.table];
    std::erase_if(counts, [this](const auto& row) {
      return difference_.failure.ok() &&
             !IsNewerInLog(KeylessRowItem(difference_.table, row.first, 1));
    });
    for (const auto& [row, count] : equal_rows_) counts[row] = std::max(counts[row], count);
  }

  const Reconciliation& job_;
  const bool repairs_;
  TableDifference difference_;
  LoggedRows& logged_;
  uint64_t left_;          // the table's rows in the log that the database has not shown yet
  bool remembers_ = true;  // the packages of its rows
  RowCounts equal_rows_;
};

// The captured ones of `tables`, parents before their children.
std::vector<TableName> ByRank(const Reconciliation& job, const std::set<TableName>& tables) {
  std::vector<TableName> ranked;
  for (const TableName& name : tables) {
    const auto table = job.inventory->captured.find(name);
    if (table == job.inventory->captured.end()) continue;
    job.state->packages.Learn(table->second.shape);
    if (!job.touches->IsPending(name, job.lsn)) ranked.push_back(name);
  }
  std::ranges::stable_sort(ranked, {}, [&job](const TableName& name) {
    return job.mapping->Rank(job.mapping->RuleTable(job.inventory->captured.at(name).shape));
  });
  return ranked;
}

Result<TableDifference> ReconcileTable(const Reconciliation& job, const TableName& name,
                                       ListedTables* listed) {
  return TableReconciler(job, name, listed)
      .Run(&job.inventory->captured.at(name))
      .Prepend(Msg("reconcile {}", {name.Display()}));
}

}  // namespace

Result<std::vector<TableDifference>> Reconcile(const Reconciliation& job,
                                               const std::set<TableName>& tables) {
  const std::vector<TableName> ranked = ByRank(job, tables);
  std::vector<TableName> ended;
  for (const TableName& name : tables) {
    if (job.touches->IsPending(name, job.lsn)) continue;
    job.state->pending.erase(name);
    if (!job.inventory->Has(name) && job.state->tables.contains(name)) ended.push_back(name);
  }
  std::vector<TableName> all = ranked;
  all.insert(all.end(), ended.begin(), ended.end());
  ListedTables listed;
  RETURN_IF_ERROR(listed.Read(job, all));
  for (v1::Draft& draft : job.state->attachments.DropThoseWithoutRow()) {
    RETURN_IF_ERROR(job.batches->AddChange(std::move(draft)));
  }
  std::vector<TableDifference> differences;
  for (const TableName& name : ranked) {
    ASSIGN_OR_RETURN(differences.emplace_back(), ReconcileTable(job, name, &listed));
    const TableShape& shape = job.inventory->captured.at(name).shape;
    const bool changed =
        differences.back().failure.ok() ? job.state->Record(shape) : job.state->MarkPending(shape);
    if (changed) RETURN_IF_ERROR(job.batches->AddChange(TableDraft(job.state->tables.at(name))));
  }
  for (const TableName& name : ended) {
    RETURN_IF_ERROR(TableReconciler(job, name, &listed).Run(nullptr).status());
    job.state->keyless.erase(name);
    job.state->tables.erase(name);
    RETURN_IF_ERROR(job.batches->AddChange(DeleteDraft(TableItem(name))));
  }
  return differences;
}

Result<std::vector<TableDifference>> CompareTables(const Reconciliation& job,
                                                   const std::set<TableName>& tables) {
  const std::vector<TableName> ranked = ByRank(job, tables);
  ListedTables listed;
  RETURN_IF_ERROR(listed.Read(job, ranked));
  std::vector<TableDifference> differences;
  for (const TableName& name : ranked) {
    ASSIGN_OR_RETURN(differences.emplace_back(), ReconcileTable(job, name, &listed));
  }
  return differences;
}

}  // namespace kembar::agent
