// SPDX-License-Identifier: Apache-2.0
#include "tools/agent/postgres/reconcile.h"

#include <algorithm>
#include <map>

#include "node/service/log.h"
#include "tools/agent/postgres/logged_rows.h"
#include "tools/agent/postgres/vanished_rows.h"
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
    if (difference_.failure.ok()) RETURN_IF_ERROR(FindKeptRows());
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

  Status ReadDatabase(const postgres::TableInfo& table) {
    // A comparison needs the packages of parents only.
    remembers_ = writes() || job_.mapping->IsParent(table.shape);
    const std::vector<std::string> columns = restore::PayloadColumns(table.shape);
    const auto compare = [&](restore::FoundRow row) {
      return CompareRow(table.shape, columns, std::move(row));
    };
    RETURN_IF_ERROR(ReadSnapshotTable(job_.snapshot, table, compare, &difference_.failure));
    if (duplicates_ == 0 || !difference_.failure.ok()) return {};
    difference_.failure = {
        Code::kDiverged,
        Msg("its index is damaged: it has {} {duplicate key|duplicate keys}, such as {}",
            {duplicates_, first_duplicate_})};
    return {};
  }

  Status FindKeptRows() {
    const std::string name = difference_.table.Display();
    if (job_.damage == nullptr || difference_.table == kCanaryTable) return {};
    if (left_ == 0 && !job_.damage->incidents->contains(name)) return {};
    ASSIGN_OR_RETURN(kept_, FindVanishedRows(job_, difference_, &logged_));
    difference_.failure = kept_.failure;
    if (kept_.failure.ok()) job_.damage->found[name] = kept_.summary;
    return {};
  }

  // Gives a kept row the shape, the name and the package that the other rows of its table have now.
  Status WriteKeptRow(const restore::Version& old, const capture::Row& row) {
    const TableShape& table = *kept_.table;
    const std::string item = RowPrefix(table.name) + ParseItem(old.item).key;
    job_.state->packages.Learn(table);
    capture::Placement place = job_.state->packages.Place(table, item, row);
    if (!place.awaits.empty()) place.package = old.package;
    job_.state->packages.Set(item, place.package);
    job_.state->wide.Forget(item);
    const std::vector<capture::ValueView> values(row.values.begin(), row.values.end());
    const bool moved = item == old.item && place.package != old.package;
    RETURN_IF_ERROR(Write(PutDraft(item, capture::EncodeRow(row.columns, values), place),
                          moved ? &old.package : nullptr));
    return Attach(item, place);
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
    if (logged_.was_taken_before()) {  // the log can hold only one row for each key
      if (duplicates_++ == 0) first_duplicate_ = ParseItem(item).key;
      return {};
    }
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
      const auto kept = kept_.rows.find(row.item);
      if (kept != kept_.rows.end()) ++difference_.vanished;
      if (!repairs_) return {};
      if (kept != kept_.rows.end()) {
        if (kept->second) RETURN_IF_ERROR(WriteKeptRow(row, *kept->second));
        if (kept_.table->name == difference_.table) return {};
      }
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
  uint64_t duplicates_ = 0;
  std::string first_duplicate_;
  KeptRows kept_;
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

Status LockAsInSnapshot(postgres::Connection* snapshot, const postgres::TableInfo& table) {
  const std::string name = postgres::QuoteTable(table.shape.name);
  RETURN_IF_ERROR(snapshot->Execute("LOCK TABLE ONLY " + name + " IN ACCESS SHARE MODE"));
  ASSIGN_OR_RETURN(const std::set<uint32_t> rewritten, postgres::ListRewritten(snapshot));
  if (rewritten.contains(table.oid))
    return {Code::kUnavailable, Msg("it was rewritten after the snapshot")};
  ASSIGN_OR_RETURN(const bool renamed, postgres::HasOtherNames(snapshot, table));
  if (!renamed) return {};
  return {Code::kUnavailable, Msg("it was changed after the snapshot")};
}

// A later attempt must know that the stream was broken. But where the server reports damage, it is
// better to keep some deleted rows than to delete the lost ones.
Status MarkUnread(const Reconciliation& job, TableShape shape, const Status& why) {
  shape.gap = !job.damage->stream_unbroken && why.code() != Code::kCorrupt;
  if (!job.state->MarkPending(shape)) return {};
  return job.batches->AddChange(TableDraft(job.state->tables.at(shape.name)));
}

}  // namespace

// Rolling back to the savepoint also releases the table's lock.
Status ReadSnapshotTable(postgres::Connection* snapshot, const postgres::TableInfo& table,
                         const std::function<Status(restore::FoundRow)>& each, Status* failure) {
  RETURN_IF_ERROR(snapshot->Execute("SAVEPOINT one_table"));
  Status taken;
  const auto take = [&](restore::FoundRow row) {
    taken = each(std::move(row));
    return taken;
  };
  *failure = LockAsInSnapshot(snapshot, table);
  if (failure->ok()) {
    *failure =
        restore::ReadRows(snapshot, table.shape, restore::PayloadColumns(table.shape), "", take);
  }
  RETURN_IF_ERROR(taken);
  // A migration after the snapshot has dropped or renamed the table, a column or the schema.
  const std::string& sqlstate = snapshot->sqlstate();
  if (sqlstate == "42P01" || sqlstate == "42703" || sqlstate == "3F000") {
    *failure = {Code::kUnavailable, Msg("it was changed after the snapshot")};
  } else if (sqlstate.starts_with("XX")) {
    *failure = {Code::kCorrupt, Msg("it is damaged: {}", {failure->what()})};
  }
  return snapshot->Execute("ROLLBACK TO SAVEPOINT one_table; RELEASE SAVEPOINT one_table");
}

Result<std::vector<TableDifference>> Reconcile(const Reconciliation& job,
                                               const std::set<TableName>& tables) {
  const std::vector<TableName> ranked = ByRank(job, tables);
  std::vector<TableName> ended;
  for (const TableName& name : tables) {
    if (job.touches->IsPending(name, job.lsn)) continue;
    job.state->pending.erase(name);
    const bool known =
        job.state->tables.contains(name) || job.damage->incidents->contains(name.Display());
    if (!job.inventory->Has(name) && known) ended.push_back(name);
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
    if (!differences.back().failure.ok()) {
      RETURN_IF_ERROR(MarkUnread(job, shape, differences.back().failure));
      continue;
    }
    job.state->oids[name] = job.inventory->captured.at(name).oid;
    if (job.state->Record(shape)) RETURN_IF_ERROR(job.batches->AddChange(TableDraft(shape)));
  }
  for (const TableName& name : ended) {
    ASSIGN_OR_RETURN(const TableDifference last, TableReconciler(job, name, &listed).Run(nullptr));
    if (!last.failure.ok()) {  // the rows stay until the table can be read under its new name
      differences.push_back(last);
      RETURN_IF_ERROR(MarkUnread(job, job.state->tables.at(name), last.failure));
      continue;
    }
    job.state->oids.erase(name);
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
