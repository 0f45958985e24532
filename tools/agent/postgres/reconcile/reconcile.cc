// SPDX-License-Identifier: Apache-2.0
#include "tools/agent/postgres/reconcile/reconcile.h"

#include <algorithm>

#include "node/service/log.h"
#include "tools/agent/postgres/reconcile/changed_values.h"
#include "tools/agent/postgres/reconcile/logged_rows.h"
#include "tools/agent/postgres/reconcile/vanished_rows.h"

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
    std::set<std::string> stating;  // the prefixes of the rows that give details of their package
    for (const auto& [name, table] : job.inventory->captured) {
      if (job.mapping->States(job.mapping->RuleTable(table.shape))) stating.insert(RowPrefix(name));
    }
    const auto take = [&](const history::Version& row) -> Status {
      RETURN_IF_ERROR(job.tick());
      job.state->packages.NotePackage(row.package);  // an audit begins with an empty index
      const std::string_view item = row.item;
      const auto count = counts_.find(item.substr(0, item.find('/', sizeof kRowPrefix - 1) + 1));
      if (count == counts_.end() || job.touches->HasRow(row.item, job.lsn)) return {};
      ++count->second;
      auto content = LoggedRows::Content::Of(row.sha256, row.documents);
      // Altering the documents' hash has the row written again, and counts as no difference.
      if (row.index <= job.restate_until && stating.contains(count->first)) ++content.documents;
      rows.Add(row.item, row.package, content);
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
        left_(listed->CountOf(table)),
        table_history_(job.damage != nullptr ? job.damage->heirs.HistoryOf(table)
                                             : CapturedTableHistory()) {}

  // `table` is null if the database no longer has it. An error stops all tables.
  Result<TableDifference> Run(const postgres::TableInfo* table) {
    if (table != nullptr) RETURN_IF_ERROR(ReadDatabase(*table));
    if (difference_.failure.ok()) RETURN_IF_ERROR(FindKeptRows());
    // A row also leaves its package if another package has got its key.
    if (difference_.failure.ok() && left_ + difference_.differing > 0)
      RETURN_IF_ERROR(NoteIfReplaced(table));
    // The incident about rows that cannot stay precedes their deletion, because after an
    // interruption nothing would show the loss. Kept rows are found again, so theirs may follow.
    if (kept_.summary.dropped > 0) RETURN_IF_ERROR(RecordIncident());
    if (difference_.failure.ok() && left_ > 0) RETURN_IF_ERROR(DeleteExtraRows());
    for (const auto& [item, row] : kept_.rows) {
      if (!row.values) continue;  // it was written above, unless it had another name
      Count(&difference_.extra, row.package);
      RETURN_IF_ERROR(KeepRow(item, row, nullptr));
    }
    if (kept_.summary.kept > 0) RETURN_IF_ERROR(RecordIncident());
    for (auto& rest : unrecorded_) job_.damage->found.push_back(std::move(rest));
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
    RETURN_IF_ERROR(Announce());
    return from != nullptr ? job_.batches->AddMove(*from, std::move(draft))
                           : job_.batches->AddChange(std::move(draft));
  }

  Status Attach(const std::string& item, const mapping::Placement& place) {
    for (v1::Draft& draft : job_.state->Attach(item, place)) {
      RETURN_IF_ERROR(Write(std::move(draft)));
    }
    return {};
  }
  // Whether the rows of this table were put into their packages by the rules that hold now.
  bool KeepsRules(const TableName& root) const {
    const mapping::Mapping* before = job_.rewrite_packages ? job_.before : job_.mapping;
    return before != nullptr && job_.mapping->LeadsAlike(*before, root);
  }

  // This row has got its package. The tables of the rows that await it may be in no copy yet.
  void CallChildren(const TableShape& table, const std::string& item) {
    const mapping::Mapping& mapping = *job_.mapping;
    const Orphans& orphans = job_.state->orphans;
    if (!writes() || orphans.empty() || !mapping.IsParent(table)) return;
    if (orphans.Await(Orphans::NameOfParent(mapping, table, item)))
      job_.state->ReconcileMembers(mapping, mapping.Rank(mapping.RuleTable(table)) + 1);
  }

  Status ReadDatabase(const postgres::TableInfo& table) {
    unannounced_ = &table.shape;
    if (job_.damage != nullptr) values_.emplace(job_, table.shape, table_history_);
    // The application may leave little time between its locks, so read the log before.
    if (values_ && job_.state->contested.contains(difference_.table))
      RETURN_IF_ERROR(values_->Prepare());
    // A comparison needs the packages of parents only.
    remembers_ = writes() || job_.mapping->IsParent(table.shape);
    const std::vector<std::string> columns = sql::PayloadColumns(table.shape);
    const auto compare = [&](sql::FoundRow row) {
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
    if (job_.damage == nullptr || difference_.table == common::kCanaryTable) return {};
    const VanishedRows changed = values_ ? values_->found() : VanishedRows();
    const Incident* const incident = job_.damage->IncidentOf(difference_.table);
    if (left_ == 0 && one_name_ && changed.kept == 0 && incident == nullptr) return {};
    ASSIGN_OR_RETURN(kept_, FindVanishedRows(job_, {difference_, table_history_, &logged_,
                                                    std::move(keys_), changed}));
    unrecorded_.emplace_back(incident != nullptr ? std::optional(*incident) : std::nullopt,
                             kept_.summary);
    if (kept_.summary.approved) job_.damage->approved = true;
    if (!repairs_ || !kept_.is_suspect) return {};
    for (const capture::NamePeriod& stay : table_history_.name_periods)
      RETURN_IF_ERROR(NoteSuspect({stay.name, difference_.table, kept_.outside_counts}));
    return {};
  }

  Status NoteSuspect(const SuspectTable& suspect) const {
    return job_.damage->note_suspect({.index = job_.damage->index, .suspect = suspect});
  }

  // A table may be dropped or renamed to make way for another one, now or later. That one must
  // have the rows of the packages. `now` is the table that has the name; null: none has.
  Status NoteIfReplaced(const postgres::TableInfo* now) const {
    if (job_.damage == nullptr || !repairs_) return {};
    const TableName& name = difference_.table;
    const auto records = job_.damage->heirs.history().Current(name);
    if (records.empty()) return {};
    const TableShape was = records.front().shape.value_or(TableShape());
    if (now != nullptr && common::OidOf(was) == now->oid) return {};
    const TableName& ruled = job_.mapping->RuleTable(was);
    const bool has_files = job_.mapping->attachments().Find(ruled) != nullptr;
    if (!has_files && job_.mapping->Rank(ruled) == mapping::Mapping::kUnmapped) return {};
    return NoteSuspect({name, name, has_files});
  }

  Status RecordIncident() { return job_.damage->record(std::exchange(unrecorded_, {})); }

  // Records the shape of the rows that follow, because the copy may end before the table does. Rows
  // without a key cannot be matched with their older versions, so readers must doubt them.
  Status Announce() {
    const TableShape* const now = std::exchange(unannounced_, nullptr);
    if (now == nullptr) return {};
    // The record also tells these rows from those of a table that had the name before.
    if (job_.damage->stream != capture::Continuity::kUnbroken &&
        job_.damage->heirs.HeirsOfName(now->name).empty())
      return {};
    const auto known = job_.state->tables.find(now->name);
    if (known != job_.state->tables.end() && !known->second.storage.empty()) return {};
    TableShape shape = *now;
    shape.storage.clear();
    shape.identity.missed = shape.key.empty();
    return job_.state->Record(shape) ? job_.batches->AddChange(TableDraft(shape)) : Status::Ok();
  }

  // The log gets the damaged row, and directly after it the good one. So nothing is lost if the
  // database was right after all. And a restore knows the damaged row, so it may replace it.
  Status KeepGoodRow(const TableShape& table, sql::FoundRow row, const std::string& package,
                     const ChangedValues::Good& good) {
    Count(&difference_.differing, package);
    ++difference_.damaged;
    mapping::Placement place = job_.state->packages.Place(table, row.item, good.row);
    if (!place.awaits.empty()) place.package = package;
    if (good.is_logged && place.package == package) return {};
    RETURN_IF_ERROR(Announce());
    job_.state->SetPackage(row.item, place.package);
    job_.state->wide.Forget(row.item);
    BatchWriter* const batches = job_.batches;
    RETURN_IF_ERROR(batches->AddParts(good.payload));
    v1::Draft damaged = PutDraft(row.item, std::move(row.payload), place);
    RETURN_IF_ERROR(place.package == package ? batches->AddChange(std::move(damaged))
                                             : batches->AddMove(package, std::move(damaged)));
    batches->Add(PutDraft(row.item, good.payload, place));
    return repairs_ ? Attach(row.item, place) : Status::Ok();
  }

  // Gives a kept row the shape, the name and the package that the other rows of its table have now.
  // `from` is the package in which the log has this item, if any.
  Status KeepRow(const std::string& item, const KeptRows::Row& old, const std::string* from) {
    ++difference_.vanished;
    if (!repairs_ || !old.values) return {};
    const capture::Row& row = *old.values;
    const TableShape& table = job_.inventory->captured.at(difference_.table).shape;
    job_.state->packages.Learn(table);
    mapping::Placement place = job_.state->packages.Place(table, item, row);
    if (!place.awaits.empty()) place.package = old.package;
    job_.state->SetPackage(item, place.package);
    job_.state->wide.Forget(item);
    const std::vector<capture::ValueView> values(row.values.begin(), row.values.end());
    const bool moved = from != nullptr && place.package != *from;
    RETURN_IF_ERROR(Write(PutDraft(item, capture::EncodeRow(row.columns, values), place),
                          moved ? from : nullptr));
    return Attach(item, place);
  }

  // Writes the row if the log lacks it or has it differently, and takes it from logged_.
  Status CompareRow(const TableShape& table, const std::vector<std::string>& columns,
                    sql::FoundRow row) {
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
      item = KeylessRowItem(table.name, row.Sha256(), equal_rows_.Count(row.Sha256()));
    }
    if (!one_name_) keys_.push_back(IdOfName(ParseItem(item).key));
    mapping::Placement place = job_.state->packages.Place(table, item, columns, row.values);
    ASSIGN_OR_RETURN(const std::optional<LoggedRows::Row> known, logged_.Take(item, place.package));
    if (known) --left_;
    if (logged_.was_taken_before()) {  // the log can hold only one row for each key
      if (duplicates_++ == 0) first_duplicate_ = ParseItem(item).key;
      return {};
    }
    const auto content =
        known ? LoggedRows::Content::Of(row.Sha256(), place.documents) : LoggedRows::Content{};
    const bool same = known && known->content.payload == content.payload;
    if (known && values_) {
      ASSIGN_OR_RETURN(const auto good, values_->Check(row, known->package, same));
      if (good) return KeepGoodRow(table, std::move(row), known->package, *good);
    }
    // A row whose parent was deleted stays in its package.
    if (same && !place.awaits.empty() && KeepsRules(job_.mapping->RuleTable(table))) {
      place.package = known->package;
    }
    const bool moved = known && known->package != place.package;
    // A row that a new mapping moves was not wrong in the log. Nor was one that has waited.
    if (!same || (moved && !job_.rewrite_packages && known->package != kNoPackage)) {
      Count(known ? &difference_.differing : &difference_.missing, place.package);
    }
    if (!repairs_) return {};
    if (remembers_) job_.state->SetPackage(item, place.package);
    if (place.package == kNoPackage) job_.state->orphans.Add(place.awaits, item);
    if (place.package != kNoPackage && (!known || moved)) CallChildren(table, item);
    if (!same || moved || known->content.documents != content.documents) {
      job_.state->wide.Forget(item);
      RETURN_IF_ERROR(
          Write(PutDraft(item, std::move(row.payload), place), moved ? &known->package : nullptr));
    }
    return Attach(item, place);
  }

  // Deletes the rows that the log has but the database does not, and those that it has twice.
  Status DeleteExtraRows() {
    const auto visit = [this](const history::Version& row) -> Status {
      RETURN_IF_ERROR(job_.tick());
      ASSIGN_OR_RETURN(const LoggedRows::Left left, logged_.IsLeft(row.item, row.package));
      if (left == LoggedRows::Left::kTaken) return {};
      Count(&difference_.extra, row.package);
      if (const auto kept = kept_.rows.find(row.item); kept != kept_.rows.end()) {
        RETURN_IF_ERROR(KeepRow(row.item, kept->second, &row.package));
        kept->second.values.reset();
        return {};
      }
      if (!repairs_) return {};
      RETURN_IF_ERROR(Write(DeleteDraft(row.item, row.package)));
      if (left == LoggedRows::Left::kTwin) return {};
      job_.state->SetPackage(row.item, kNoPackage);
      job_.state->wide.Forget(row.item);
      return Attach(row.item, {});
    };
    return job_.log->List({.item_prefix = RowPrefix(difference_.table)}, visit);
  }

  // Updates the counts of equal rows in a table without a key. If it could not be read
  // completely, the log keeps its other rows, so they still count.
  void CountKeyless() {
    const RowCounts& before = job_.state->keyless[difference_.table];
    if (!difference_.failure.ok()) equal_rows_.RaiseTo(before);
    for (const Digest& row : job_.touches->KeylessRows(difference_.table, job_.lsn)) {
      equal_rows_.Set(row, before.Of(row));
    }
    job_.state->SetEqualRows(difference_.table, std::move(equal_rows_));
  }

  const Reconciliation& job_;
  const bool repairs_;
  TableDifference difference_;
  LoggedRows& logged_;
  uint64_t left_;  // the table's rows in the log that the database has not shown yet
  const CapturedTableHistory table_history_;
  const bool one_name_ = table_history_.HasOnlyName(difference_.table);
  std::vector<NameId> keys_;  // see CopiedTable
  DamageWatch::Found unrecorded_;
  bool remembers_ = true;  // the packages of its rows
  RowCounts equal_rows_;
  uint64_t duplicates_ = 0;
  std::string first_duplicate_;
  KeptRows kept_;
  std::optional<ChangedValues> values_;
  const TableShape* unannounced_ = nullptr;
};

// Whether the rows of a captured table find their packages through the rows of one of `tables`.
// A table of packages does not count, because it would hold up the copy of all its members.
bool HasParentAmong(const Reconciliation& job, const TableName& name,
                    const std::set<TableName>& tables) {
  const auto& captured = job.inventory->captured;
  const TableName& child = job.mapping->RuleTable(captured.at(name).shape);
  return std::ranges::any_of(job.mapping->members(), [&](const mapping::MemberTable& rule) {
    if (rule.table != child || job.mapping->FindPackage(rule.parent) != nullptr) return false;
    return std::ranges::any_of(tables, [&](const TableName& other) {
      return other != name && captured.contains(other) &&
             job.mapping->RuleTable(captured.at(other).shape) == rule.parent;
    });
  });
}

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
  // A table that the application locks often must not keep the others from being copied.
  std::set<TableName> late = job.state->contested;
  for (const TableName& name : ranked) {
    if (HasParentAmong(job, name, late)) late.insert(name);
  }
  std::ranges::stable_sort(ranked, {}, [&late](const auto& name) { return late.contains(name); });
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
  using enum capture::Continuity;
  shape.gap = job.damage->stream == kDoubted ||
              (job.damage->stream == kBroken && why.code() != Code::kCorrupt);
  shape.doubt = job.damage->stream == kDoubted;
  if (!job.state->MarkPending(shape)) return {};
  return job.batches->AddChange(TableDraft(job.state->tables.at(shape.name)));
}

// Reconciles a captured table, unless it must wait for the next snapshot.
Result<TableDifference> ReconcileIfPossible(const Reconciliation& job, const TableName& name,
                                            ListedTables* listed) {
  if (job.withheld.contains(name))
    return TableDifference{.table = name, .failure = job.withheld.at(name)};
  CapturedState& state = *job.state;
  if (job.snapshot->is_lost() || HasParentAmong(job, name, state.interrupted)) {
    state.interrupted.insert(name);
    return TableDifference{.table = name, .failure = CopyInterrupted()};
  }
  ASSIGN_OR_RETURN(TableDifference difference, ReconcileTable(job, name, listed));
  for (std::set<TableName>* tables : {&state.interrupted, &state.contested}) {
    if (difference.failure.code() != Code::kUnavailable) tables->erase(name);
    if (job.snapshot->is_lost()) tables->insert(name);
  }
  return difference;
}

// Adds the other names of the tables, and marks all names of such a table.
Status AddOtherNames(const Reconciliation& job, std::set<TableName>* tables) {
  std::vector<std::pair<TableName, TableName>> pairs;
  for (const auto& [name, shape] : job.state->tables) {
    if (job.inventory->refused.contains(name)) continue;
    for (const TableName& heir : job.damage->heirs.HeirsOfName(name))
      pairs.emplace_back(name, heir);
  }
  // Repeats until no name is added, because renames may form a chain.
  for (size_t known = 0; std::exchange(known, tables->size()) != tables->size();) {
    for (const auto& [old, heir] : pairs) {
      if (!tables->contains(old) && !tables->contains(heir)) continue;
      for (const TableName& name : {old, heir}) {
        tables->insert(name);
        if (job.state->tables.contains(name) && job.state->MarkPending(job.state->tables.at(name)))
          RETURN_IF_ERROR(job.batches->AddChange(TableDraft(job.state->tables.at(name))));
      }
    }
  }
  return {};
}

// Why the rows of a name that has ended must stay: they may be in a table that is not copied yet.
Status WhyNameStays(const Reconciliation& job, const TableName& name,
                    const std::vector<TableDifference>& done) {
  if (!job.state->tables.contains(name)) return {};
  if (job.withheld.contains(name)) return job.withheld.at(name);
  for (const TableName& heir : job.damage->heirs.HeirsOfName(name)) {
    const auto copied = std::ranges::find(done, heir, &TableDifference::table);
    RETURN_IF_ERROR(copied != done.end() ? copied->failure : CopyInterrupted());
  }
  return job.snapshot->is_lost() ? CopyInterrupted() : Status();
}

}  // namespace

void DamageWatch::Assign(const KeepingIncidents& keeping) {
  for (const auto& [shown, incident] : keeping) {
    const auto& all = heirs.history().by_name();
    const auto known =
        std::ranges::find(all, shown, [](const auto& one) { return one.first.Display(); });
    if (known == all.end()) {
      incidents.emplace(shown, incident);
    } else if (const TableName now = heirs.NameNow(known->first, incident.index);
               !incidents.emplace(now.Display(), incident).second) {
      // A table has only one. The rows of a second one count as having left the newest state.
      found.emplace_back(incident, VanishedRows{.table = now,
                                                .dropped = incident.end ? 0 : incident.held,
                                                .good_index = index});
    }
  }
}

const Incident* DamageWatch::IncidentOf(const TableName& table) const {
  const auto known = incidents.find(table.Display());
  return known != incidents.end() ? &known->second : nullptr;
}

Status CopyInterrupted() { return {Code::kUnavailable, Msg("its copy was interrupted")}; }

// Rolling back to the savepoint also releases the table's lock.
Status ReadSnapshotTable(postgres::Connection* snapshot, const postgres::TableInfo& table,
                         const std::function<Status(sql::FoundRow)>& each, Status* failure) {
  Status taken;
  const auto take = [&](sql::FoundRow row) {
    taken = each(std::move(row));
    return taken;
  };
  *failure = snapshot->Execute("SAVEPOINT one_table");
  if (failure->ok()) *failure = LockAsInSnapshot(snapshot, table);
  if (failure->ok()) {
    *failure = sql::ReadRows(snapshot, table.shape, sql::PayloadColumns(table.shape), "", take);
  }
  RETURN_IF_ERROR(taken);
  // A migration after the snapshot has dropped or renamed the table, a column or the schema.
  const std::string& sqlstate = snapshot->sqlstate();
  if (sqlstate == "42P01" || sqlstate == "42703" || sqlstate == "3F000") {
    *failure = {Code::kUnavailable, Msg("it was changed after the snapshot")};
  } else if (sqlstate.starts_with("XX")) {
    *failure = {Code::kCorrupt, Msg("it is damaged: {}", {failure->what()})};
  }
  Status approved =
      snapshot->Execute("ROLLBACK TO SAVEPOINT one_table; RELEASE SAVEPOINT one_table");
  if (!snapshot->is_lost()) return approved;
  *failure = CopyInterrupted();
  return {};
}

Result<std::vector<TableDifference>> Reconcile(const Reconciliation& job,
                                               std::set<TableName> tables) {
  RETURN_IF_ERROR(AddOtherNames(job, &tables));
  const std::vector<TableName> ranked = ByRank(job, tables);
  std::vector<TableName> ended;
  for (const TableName& name : tables) {
    if (job.touches->IsPending(name, job.lsn)) continue;
    job.state->pending.erase(name);
    const bool known = job.state->tables.contains(name) || job.damage->IncidentOf(name) != nullptr;
    if (!job.inventory->Has(name) && known) ended.push_back(name);
  }
  std::vector<TableName> all = ranked;
  all.insert(all.end(), ended.begin(), ended.end());
  ListedTables listed;
  RETURN_IF_ERROR(listed.Read(job, all));
  for (v1::Draft& draft : job.state->attachments.DropThoseWithoutRow(&job.state->undo)) {
    RETURN_IF_ERROR(job.batches->AddChange(std::move(draft)));
  }
  std::vector<TableDifference> differences;
  for (const TableName& name : ranked) {
    if (!job.unrepaired->contains(name)) job.state->pending.erase(name);  // see CallChildren
    ASSIGN_OR_RETURN(differences.emplace_back(), ReconcileIfPossible(job, name, &listed));
    const TableShape& shape = job.inventory->captured.at(name).shape;
    if (!differences.back().failure.ok()) {
      RETURN_IF_ERROR(MarkUnread(job, shape, differences.back().failure));
      continue;
    }
    if (job.state->Record(shape)) RETURN_IF_ERROR(job.batches->AddChange(TableDraft(shape)));
  }
  for (const TableName& name : ended) {
    TableDifference last{.table = name, .failure = WhyNameStays(job, name, differences)};
    if (last.failure.ok()) {
      ASSIGN_OR_RETURN(last, TableReconciler(job, name, &listed).Run(nullptr));
    }
    if (!last.failure.ok()) {
      differences.push_back(last);
      RETURN_IF_ERROR(MarkUnread(job, job.state->tables.at(name), last.failure));
      continue;
    }
    job.state->interrupted.erase(name);
    if (job.state->keyless.contains(name)) job.state->SetEqualRows(name, {});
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
    if (job.snapshot->is_lost()) return CopyInterrupted();
  }
  return differences;
}

}  // namespace kembar::agent
