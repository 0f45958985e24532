// SPDX-License-Identifier: Apache-2.0
#include "tools/agent/postgres/reconcile.h"

#include <algorithm>
#include <map>
#include <unordered_map>

#include "tools/restore/sql.h"

namespace kembar::agent {
namespace {

constexpr uint64_t kKnownMax = 1'000'000;  // the most rows of the log that are held in memory
constexpr size_t kPackagesNamedMax = 20;

// Makes the rows of one table in the log equal to those in the snapshot.
class TableReconciler {
 public:
  TableReconciler(const Reconciliation& job, const TableName& table)
      : job_(job), repairs_(!job.unrepaired->contains(table)), difference_{.table = table} {}

  // `table` is null if the database no longer has it. An error stops all tables.
  Result<TableDifference> Run(const postgres::TableInfo* table) {
    for (; slice_ < slices_ && difference_.failure.ok(); ++slice_) {
      RETURN_IF_ERROR(ReadLog());
      if (table != nullptr) RETURN_IF_ERROR(ReadDatabase(*table));
      if (difference_.failure.ok()) RETURN_IF_ERROR(DeleteExtraRows());
    }
    if (repairs_ && table != nullptr && table->shape.key.empty()) CountKeyless();
    return difference_;
  }

 private:
  struct Known {
    std::string package;
    Digest payload{};
    size_t documents = 0;  // a hash of the documents that it names
  };

  static size_t HashOfDocuments(const std::vector<std::string>& documents) {
    size_t hash = 0;
    for (const std::string& item : documents) hash = hash * 31 + std::hash<std::string>()(item);
    return hash;
  }

  bool InSlice(const std::string& item) const {
    return std::hash<std::string>()(item) % slices_ == slice_;
  }
  bool IsNewerInLog(const std::string& item) const { return job_.touches->HasRow(item, job_.lsn); }
  void Count(uint64_t* counter, const std::string& package) {
    ++*counter;
    if (difference_.packages.size() < kPackagesNamedMax) difference_.packages.insert(package);
  }
  Status Delete(const std::string& item, const std::string& package) {
    return job_.batches->AddChange(DeleteDraft(item, package));
  }

  Status Attach(const std::string& item, const capture::Placement& place) {
    for (v1::Draft& draft : job_.state->attachments.Change(item, place)) {
      RETURN_IF_ERROR(job_.batches->AddChange(std::move(draft)));
    }
    return {};
  }
  // Whether the rows of this table were put into their packages by the rules that hold now.
  bool KeepsRules(const TableName& root) const {
    const capture::Mapping* before = job_.rewrite_packages ? job_.before : job_.mapping;
    return before != nullptr && job_.mapping->LeadsAlike(*before, root);
  }

  // Fills known_ with the current slice. The first call also finds out how many slices are needed.
  Status ReadLog() {
    known_.clear();
    uint64_t rows = 0;
    const auto take = [&](const restore::Version& row) -> Status {
      RETURN_IF_ERROR(job_.tick());
      if ((++rows > kKnownMax && slices_ == 1) || !InSlice(row.item)) return {};
      const Known known{row.package, row.sha256, HashOfDocuments(row.documents)};
      if (known_.try_emplace(row.item, known).second) return {};
      // The row exists in two packages.
      if (repairs_) return Delete(row.item, row.package);
      Count(&difference_.extra, row.package);
      return {};
    };
    RETURN_IF_ERROR(job_.log->List({.item_prefix = RowPrefix(difference_.table)}, take));
    if (slices_ > 1 || rows <= kKnownMax) return {};
    slices_ = rows / kKnownMax + 1;
    return ReadLog();
  }

  // Reads inside a savepoint. Rolling back to it releases the table's lock, and keeps the snapshot
  // usable if the server could not read the table.
  Status ReadDatabase(const postgres::TableInfo& table) {
    RETURN_IF_ERROR(job_.snapshot->Execute("SAVEPOINT one_table"));
    equal_rows_.clear();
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
    if (!rewritten.contains(table.oid)) return {};
    return {Code::kUnavailable, Msg("it was rewritten after the snapshot")};
  }

  // Writes the row if the log lacks it or has it differently, and removes it from known_.
  Status CompareRow(const TableShape& table, const std::vector<std::string>& columns,
                    restore::FoundRow row) {
    RETURN_IF_ERROR(job_.tick());
    if (slice_ == 0) ++difference_.rows;
    std::string& item = row.item;
    if (IsNewerInLog(item)) {
      // The stream has placed it beside its parent, which the new mapping may have moved since.
      const bool member = job_.mapping->FindMember(job_.mapping->RuleTable(table)) != nullptr;
      if (job_.rewrite_packages && member) job_.state->pending.insert(table.name);
      return {};
    }
    if (table.key.empty()) item = KeylessRowItem(table.name, row.sha256, ++equal_rows_[row.sha256]);
    if (!InSlice(item)) return {};
    capture::Placement place = job_.state->packages.Place(table, item, columns, row.values);
    const auto known = known_.extract(item);
    const bool same = known && known.mapped().payload == row.sha256;
    // A row whose parent was deleted stays in its package.
    if (same && !place.awaits.empty() && KeepsRules(job_.mapping->RuleTable(table))) {
      place.package = known.mapped().package;
    }
    const bool moved = known && known.mapped().package != place.package;
    // A row that a new mapping moves was not wrong in the log.
    if (!same || (moved && !job_.rewrite_packages)) {
      Count(known ? &difference_.differing : &difference_.missing, place.package);
    }
    if (!repairs_) return {};
    job_.state->packages.Set(item, place.package);
    if (place.package == kNoPackage) job_.state->orphans.Add(place.awaits, item);
    if (!same || moved || known.mapped().documents != HashOfDocuments(place.documents) ||
        (job_.rewrite_packages && job_.mapping->States(job_.mapping->RuleTable(table)))) {
      job_.state->wide.Forget(item);
      v1::Draft put = PutDraft(item, std::move(row.payload), place);
      RETURN_IF_ERROR(moved ? job_.batches->AddMove(known.mapped().package, std::move(put))
                            : job_.batches->AddChange(std::move(put)));
    }
    return Attach(item, place);
  }

  // Deletes the rows that the log has but the database does not.
  Status DeleteExtraRows() {
    for (const auto& [item, known] : known_) {
      if (IsNewerInLog(item)) continue;
      Count(&difference_.extra, known.package);
      RETURN_IF_ERROR(job_.tick());
      if (!repairs_) continue;
      RETURN_IF_ERROR(Delete(item, known.package));
      RETURN_IF_ERROR(Attach(item, {}));
      job_.state->packages.Set(item, kNoPackage);
      job_.state->wide.Forget(item);
    }
    return {};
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
  uint64_t slices_ = 1;  // number of passes; rows are divided by the hash of their names
  uint64_t slice_ = 0;   // the current pass
  std::unordered_map<std::string, Known> known_;  // the rows of this slice in the log, by item
  RowCounts equal_rows_;
};

}  // namespace

Result<std::vector<TableDifference>> Reconcile(const Reconciliation& job,
                                               const std::set<TableName>& tables) {
  std::multimap<size_t, const postgres::TableInfo*> by_rank;
  std::vector<TableName> ended;
  for (const TableName& name : tables) {
    const auto table = job.inventory->captured.find(name);
    const bool captured = table != job.inventory->captured.end();
    if (captured) job.state->packages.Learn(table->second.shape);
    if (job.touches->IsPending(name, job.lsn)) continue;
    job.state->pending.erase(name);
    if (captured)
      by_rank.emplace(job.mapping->Rank(job.mapping->RuleTable(table->second.shape)),
                      &table->second);
    if (!job.inventory->Has(name) && job.state->tables.contains(name)) ended.push_back(name);
  }
  for (v1::Draft& draft : job.state->attachments.DropThoseWithoutRow()) {
    RETURN_IF_ERROR(job.batches->AddChange(std::move(draft)));
  }
  std::vector<TableDifference> differences;
  for (const auto& [rank, table] : by_rank) {
    const TableName& name = table->shape.name;
    ASSIGN_OR_RETURN(differences.emplace_back(), TableReconciler(job, name).Run(table).Prepend(
                                                     Msg("reconcile {}", {name.Display()})));
    const bool changed = differences.back().failure.ok() ? job.state->Record(table->shape)
                                                         : job.state->MarkPending(table->shape);
    if (changed) RETURN_IF_ERROR(job.batches->AddChange(TableDraft(job.state->tables.at(name))));
  }
  for (const TableName& name : ended) {
    RETURN_IF_ERROR(TableReconciler(job, name).Run(nullptr).status());
    job.state->keyless.erase(name);
    job.state->tables.erase(name);
    RETURN_IF_ERROR(job.batches->AddChange(DeleteDraft(TableItem(name))));
  }
  return differences;
}

}  // namespace kembar::agent
