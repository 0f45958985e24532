// SPDX-License-Identifier: Apache-2.0
#include "tools/restore/repair/repair.h"

#include <algorithm>
#include <map>
#include <optional>
#include <ranges>
#include <utility>

#include "replicator/log/record.h"
#include "replicator/schema/row.h"
#include "tools/common/mapping/mapping.h"
#include "tools/common/postgres/catalog.h"
#include "tools/common/postgres/foreign_keys.h"
#include "tools/common/postgres/standby_names.h"
#include "tools/restore/repair/repair_plan.h"
#include "tools/restore/repair/repair_writer.h"
#include "tools/restore/repair/table_locks.h"
#include "tools/restore/repair/taken_rows.h"
#include "tools/restore/rows/compare.h"
#include "tools/restore/rows/float_text.h"
#include "tools/restore/rows/schema_objects.h"

namespace kembar::restore {
namespace {

using Plan = std::vector<PlannedRow>;

RowNote NoteOf(const PlannedRow& row) {
  return {row.package, row.table->name, ParseItem(row.item).key, row.columns};
}

// Without a key, a deleted row would seem to equal rows that differ from it only in a newer column.
std::vector<std::string> ColumnsToRead(const PlannedRow& row) {
  return row.deleted && row.key.empty() ? sql::PayloadColumns(*row.table) : row.row.columns;
}

// A mapping knows tables by name. So a package's rows belong into the table that has that name now.
std::set<TableName> TablesKnownByName(const history::CapturedDatabase& present,
                                      const RowRules& rules) {
  if (!rules.named.empty()) return rules.named;
  std::set<TableName> names;
  const Result<mapping::Mapping> parsed = mapping::Mapping::Parse(present.mapping, "mapping");
  if (!parsed.ok()) return names;  // a newer agent has written it
  for (const auto& [name, table] : present.tables) {
    if (parsed->Rank(name) != mapping::Mapping::kUnmapped ||
        parsed->attachments().Find(name) != nullptr)
      names.insert(name);
  }
  return names;
}

class Repairer {
 public:
  // `present` has the database's tables.
  Repairer(postgres::Connection* connection, history::LogReader* log,
           const history::CapturedDatabase& present, const Lineage& lineage,
           const FloatText& floats, const RowRules& rules, TableLocker* locker)
      : connection_(connection),
        locker_(locker),
        log_(log),
        present_(present.tables),
        lineage_(lineage),
        floats_(floats),
        rules_(rules),
        by_name_(TablesKnownByName(present, rules)),
        taken_(connection, log, present, keys_, rules),
        report_{.boundary = present.boundary} {}

  Result<RepairReport> Run(const RowHistories& rows) {
    RETURN_IF_ERROR(SetSearchPath(connection_));
    ASSIGN_OR_RETURN(Plan logged, DecodeAndLock(rows));
    ASSIGN_OR_RETURN(keys_, postgres::ListForeignKeys(connection_));
    RETURN_IF_ERROR(Judge(rows, std::move(logged)));
    if (rules_.named.empty()) RETURN_IF_ERROR(LeaveTied());
    // If rows lack their key, CompleteRows must ask for it before a refusal is reported.
    if (!report_.refused.empty() && !rules_.keep_refused && unkeyed_.empty())
      return std::move(report_);
    RETURN_IF_ERROR(AddParents());
    for (const PlannedRow& row : plan_) {
      TableRepair& count = report_.tables[row.table->name];
      ++(row.deleted ? count.deleted : row.columns.empty() ? count.inserted : count.updated);
      if (in_the_way_.contains(row.item)) report_.replaced[in_the_way_.at(row.item)].stays = false;
    }
    RETURN_IF_ERROR(CompleteRows());
    if (rules_.dry_run) return std::move(report_);
    if (const Status written = Write(); !written.ok())
      return WithAdviceFor(connection_->sqlstate(), written);
    return std::move(report_);
  }

 private:
  // ---- What must be written ----

  Result<PlannedRow> Decode(const history::Version& logged, uint64_t until) {
    return PlanRow(&old_rows_, floats_, logged, until);
  }

  void NoteMisfit(const PlannedRow& row, const Misfit& misfit) {
    MisfitRows& known = report_.misfits[misfit];
    known.as_of = ++known.rows == 1 ? row.until : std::min(known.as_of, row.until);
  }

  // Handles a row whose table or key is not known.
  Status LeaveOut(const PlannedRow& row) {
    if (row.table != nullptr) {
      unkeyed_.push_back(row);
      return {};
    }
    const TableName table = ParseItem(row.item).table;
    if (!rules_.leaves_dropped_tables || lineage_.IsWhole(table)) {
      return {Code::kNotFound, Msg("{} has no table {}", {connection_->where(), table.Display()}),
              Msg("create it first; {}", {HowToSeeOldRows(row.until)})};
    }
    for (const Misfit& misfit : row.misfits) NoteMisfit(row, misfit);
    return {};
  }

  // Also locks the tables of the rows against other writers.
  Result<Plan> DecodeAndLock(const RowHistories& rows) {
    Plan logged;
    std::set<TableName> tables;
    for (const auto& [item, history] : rows) {
      if (history.put.index == 0) continue;
      const uint64_t end = history.deleted() ? history.newest - 1 : report_.boundary.index;
      ASSIGN_OR_RETURN(PlannedRow row, Decode(history.put, std::min(history.until, end)));
      row.deleted = history.deleted();
      if (row.found_as.empty()) {
        if (!row.deleted) RETURN_IF_ERROR(LeaveOut(row));
        continue;
      }
      // The agent also deletes the former items of rows that live on.
      if (row.deleted && (row.renamed || row.table->key != present_.at(row.table->name).key))
        continue;
      if (!rules_.dry_run) tables.insert(row.table->name);
      logged.push_back(std::move(row));
    }
    SettleRenamed(&logged);
    std::vector<TableLock> locks;
    for (const std::string& table : std::views::transform(tables, postgres::QuoteTable))
      locks.push_back({"LOCK TABLE ONLY " + table + " IN SHARE ROW EXCLUSIVE MODE", table});
    if (!locks.empty()) RETURN_IF_ERROR(locker_->Take(locks));
    return logged;
  }

  // A row that the database lacks needs a value for each column.
  Status CompleteRows() {
    NeededValues needed;
    for (PlannedRow& row : plan_) {
      if (row.deleted) continue;
      if (row.columns.empty()) {
        RETURN_IF_ERROR(old_rows_.Complete(&row));
        needed.Add(row, row.until);
      }
      for (const Misfit& misfit : row.misfits) NoteMisfit(row, misfit);
    }
    return needed.Ask(connection_);
  }

  // Reads the database's version of each row, by item, in the log's encoding; empty: it has none.
  Result<std::map<std::string, std::string>> Find(const Plan& rows) {
    using Reading = std::pair<const capture::TableShape*, std::vector<std::string>>;
    std::map<Reading, std::vector<const PlannedRow*>> groups;
    std::map<std::string, std::string> found;
    std::set<std::string_view> living;
    for (const PlannedRow& row : rows) {
      groups[{row.table, ColumnsToRead(row)}].push_back(&row);
      found[row.item] = "";
      if (!row.deleted) living.insert(row.found_as);
    }
    for (const auto& [group, members] : groups) {
      const capture::TableShape& table = *group.first;
      const std::vector<std::string>& columns = group.second;
      std::vector<sql::RowKey> keys;
      std::map<std::string, std::string> items;  // by found_as
      for (const PlannedRow* const row : members) {
        keys.push_back(row->key);
        // After an upgrade of the source, the log has deleted a row and has it with another text.
        if (!row->deleted || !living.contains(row->found_as)) items[row->found_as] = row->item;
      }
      std::map<Digest, uint64_t> equal;  // the log numbers equal rows of a table without key
      const auto take = [&](sql::FoundRow row) {
        if (table.key.empty()) {
          row.item = KeylessRowItem(table.name, row.Sha256(), ++equal[row.Sha256()]);
        }
        if (!items.contains(row.item)) return Status::Ok();
        const bool twice =
            !std::exchange(found[items.at(row.item)], std::move(row.payload)).empty();
        if (!twice || table.key == present_.at(table.name).key) return Status::Ok();
        return Status(Code::kPrecondition,
                      Msg("the table has another key now, and several rows fit {}", {row.item}),
                      HowToSeeOldRows(report_.boundary.index));
      };
      const auto read = [&](const std::string& condition) {
        return sql::ReadRows(connection_, table, columns, condition, take);
      };
      RETURN_IF_ERROR(table.key.empty() ? read("")
                                        : sql::ForKeys(table.name, table.key, keys, read));
    }
    return found;
  }

  // Whether a version of the row has this digest when it is fitted to this server.
  Result<bool> HadInOtherText(const PlannedRow& row, const Digest& digest,
                              const RowHistory& history) {
    if (!floats_.Concerns(row.table->name) && history.digests.contains(row.sha256)) return false;
    const history::ListQuery query{.package = row.package,
                                   .item_prefix = row.item,
                                   .as_of = history::AtIndex(report_.boundary.index),
                                   .versions_max = history::kAllVersions,
                                   .with_payload = true};
    std::vector<history::Version> versions;
    RETURN_IF_ERROR(log_->List(query, [&](history::Version version) {
      if (version.item == row.item) versions.push_back(std::move(version));
      return Status::Ok();
    }));
    uint64_t until = row.until;
    for (const history::Version& version : versions) {
      ASSIGN_OR_RETURN(const PlannedRow old, Decode(version, std::exchange(until, version.index)));
      if (old.sha256 == digest) return true;
    }
    return false;
  }

  // Decides what to do with each row.
  Status Judge(const RowHistories& rows, Plan logged) {
    ASSIGN_OR_RETURN(const auto found, Find(logged));
    Plan contested;
    for (PlannedRow& row : logged) {
      const std::string& there = found.at(row.item);
      for (const std::string& column : row.unknown) {
        if (!there.empty() && !row.deleted)
          NoteMisfit(row, {Misfit::Kind::kKept, row.NameOf(column)});
      }
      if (there.empty()) {
        if (row.deleted) continue;
        (rules_.taken.contains(row.item) ? contested : plan_).push_back(std::move(row));
      } else if (!row.deleted && capture::StoredDigest(there) == row.sha256) {
        ++report_.tables[row.table->name].unchanged;
      } else {
        ASSIGN_OR_RETURN(const capture::Row now, capture::DecodeRow(there));
        if (!row.deleted) row.columns = DifferingColumns(row.row, now);
        contested.push_back(std::move(row));
      }
    }
    return JudgeContested(rows, std::move(contested), found);
  }

  // Decides about the rows that differ from the database's, or whose key another package has taken.
  // A row is written if the database has only an `older` version of it, or with `overwrite`. To
  // delete a row needs both, and a key.
  Status JudgeContested(const RowHistories& rows, Plan contested,
                        const std::map<std::string, std::string>& found) {
    ASSIGN_OR_RETURN(const auto takers, taken_.FindTakers(contested, found));
    const auto is_own = [&](const PlannedRow& row) {
      return rows.at(row.item).digests.contains(capture::StoredDigest(found.at(row.item)));
    };
    // A named table is repaired in all packages.
    const auto is_newer = [&](const PlannedRow& row) {
      return rules_.changed_later.contains(row.item) ||
             (rules_.named.empty() && takers.contains(row.item) &&
              !takers.at(row.item).may_be_older);
    };
    // A row may have come from another package, or may have gone to one.
    std::set<std::string> odd;
    for (const PlannedRow& row : contested) {
      if (row.deleted || (!rules_.overwrite && !is_newer(row) && !is_own(row)))
        odd.insert(row.item);
    }
    ASSIGN_OR_RETURN(const auto all, FindHistories(log_, report_.boundary.index, odd));
    for (PlannedRow& row : contested) {
      if (row.deleted && !all.at(row.item).deleted()) continue;
      bool older = !is_newer(row) && is_own(row);
      if (!older && !is_newer(row) && odd.contains(row.item)) {
        const RowHistory& history = all.at(row.item);
        const Digest digest = capture::StoredDigest(found.at(row.item));
        older = (row.deleted || history.put.index == row.index) && history.digests.contains(digest);
        if (!older) {
          ASSIGN_OR_RETURN(older, HadInOtherText(row, digest, history));
        }
      }
      const bool taken = !row.deleted && takers.contains(row.item) && (rules_.overwrite || !older);
      if (taken) report_.taken.emplace_back(NoteOf(row)).package = takers.at(row.item).package;
      const bool writes =
          row.deleted ? older && rules_.overwrite && !row.key.empty() : older || rules_.overwrite;
      if (writes || !row.deleted) {
        report_.replaced.push_back({taken ? takers.at(row.item).package : row.package, row.item,
                                    writes ? capture::StoredDigest(found.at(row.item)) : Digest(),
                                    older, /*stays=*/true, row.found_as});
      }
      if (writes) {
        in_the_way_[row.item] = report_.replaced.size() - 1;
        plan_.push_back(std::move(row));
        continue;
      }
      (row.deleted ? report_.deleted_in_log : report_.refused).push_back(NoteOf(row));
      if (taken || rules_.ended.contains(row.item)) taken_.StayAway(row);
    }
    return {};
  }

  // Takes out the rows that would lead to another package's row or file. They count as refused,
  // unless there is a conflict already, or an option lets the other rows come back without them.
  Status LeaveTied() {
    ASSIGN_OR_RETURN(const Plan tied, taken_.TakeTied(&plan_));
    for (const PlannedRow& row : tied) report_.tied.push_back(NoteOf(row));
    const bool has_conflict = !report_.refused.empty() || !rules_.files_away.empty();
    if (!has_conflict && !rules_.overwrite && !rules_.keep_refused) report_.refused = report_.tied;
    return {};
  }

  // Adds the rows that the planned rows refer to and that the database lacks, and their parents.
  Status AddParents() {
    for (size_t from = 0; from < plan_.size() || !unkeyed_.empty();) {
      for (PlannedRow& row : std::exchange(unkeyed_, {})) plan_.push_back(std::move(row));
      const size_t next = plan_.size();
      for (const auto& key : keys_) RETURN_IF_ERROR(AddParentsBy(key, from, next));
      from = next;
    }
    return {};
  }

  // Adds the parents of the planned rows with the numbers [from, to).
  Status AddParentsBy(const postgres::ForeignKey& key, size_t from, size_t to) {
    const auto is_parent = [&key](const capture::TableShape& table) {
      return table.name == key.parent || table.root == key.parent;
    };
    std::set<sql::RowKey> wanted;
    for (const PlannedRow& row : std::span(plan_).subspan(from, to - from)) {
      if (row.deleted || row.table->name != key.child) continue;
      const Result<sql::RowKey> values = sql::KeyOf(row.row, key.child_columns);
      if (values.ok()) wanted.insert(*values);  // a column that is NULL refers to nothing
    }
    // Removes a row from `wanted`. Returns whether it was there.
    const auto take = [&](const capture::Row& parent) {
      const Result<sql::RowKey> values = sql::KeyOf(parent, key.parent_columns);
      return values.ok() && wanted.erase(*values) > 0;
    };
    if (wanted.empty()) return {};
    for (const PlannedRow& row : plan_) {
      if (!row.deleted && is_parent(*row.table)) take(row.row);
    }
    const std::string select = "SELECT " + sql::QuoteColumns(key.parent_columns) + " FROM " +
                               postgres::QuoteTable(key.parent) + " WHERE ";
    const auto take_existing = [&](const std::string& condition) -> Status {
      ASSIGN_OR_RETURN(const postgres::Rows there, connection_->Query(select + condition));
      for (const auto& values : there) take({key.parent_columns, values});
      return {};
    };
    const std::vector<sql::RowKey> keys(wanted.begin(), wanted.end());
    RETURN_IF_ERROR(sql::ForKeys(key.parent, key.parent_columns, keys, take_existing));
    for (const uint64_t index : {report_.boundary.index, rules_.earlier}) {
      if (index == 0 || wanted.empty()) continue;
      if (!evolutions_.contains(index)) evolutions_[index] = lineage_.FollowAll(index, present_);
      for (const TableEvolution& evolution : evolutions_.at(index)) {
        if (is_parent(evolution.back().shape))
          RETURN_IF_ERROR(AddLoggedParents(evolution, key.parent_columns, index, &wanted));
      }
    }
    return {};
  }

  // Adds the rows that had one of the `wanted` values at `index`, and removes these values.
  Status AddLoggedParents(const TableEvolution& evolution, const std::vector<std::string>& columns,
                          uint64_t index, std::set<sql::RowKey>* wanted) {
    const auto former = FormerColumns(evolution, columns);
    if (!former || wanted->empty()) return {};
    const auto take = [&](const history::Version& version) -> Status {
      ASSIGN_OR_RETURN(const capture::Row parent, capture::DecodeRow(version.payload));
      const Result<sql::RowKey> values = sql::KeyOf(parent, *former);
      if (!values.ok() || wanted->erase(*values) == 0) return {};
      ASSIGN_OR_RETURN(PlannedRow row, Decode(version, index));
      // Rows without a known key are not recognised in the plan, and may refer to each other.
      const bool again = row.table != nullptr && !report_.parents.insert(version.item).second;
      if (row.found_as.empty()) return again ? Status() : LeaveOut(row);
      plan_.push_back(std::move(row));
      return {};
    };
    for (const std::string& prefix : PrefixesOf(evolution.front().shape, *former, *wanted)) {
      RETURN_IF_ERROR(log_->List(
          {.item_prefix = prefix, .as_of = history::AtIndex(index), .in_log_order = true}, take));
    }
    return {};
  }

  // ---- Writing ----

  Status Write() {
    ASSIGN_OR_RETURN(const std::vector<TableLock> locks, LocksToWrite(connection_, plan_));
    RETURN_IF_ERROR(locker_->Take(locks));
    RETURN_IF_ERROR(WritePlanned(connection_, plan_));
    RETURN_IF_ERROR(
        AddLargeObjects(connection_, log_, plan_, {report_.boundary.index, rules_.earlier})
            .status());
    std::vector<NumberedRow> written;
    uint64_t then = report_.boundary.index;
    for (const PlannedRow& row : plan_) {
      if (row.deleted) continue;
      written.push_back({row.table->root, &row.row, row.index});
      then = std::min(then, row.until);
    }
    ASSIGN_OR_RETURN(report_.sequences, FindSequencesToRaise(connection_, log_, written, then));
    return {};
  }

  postgres::Connection* const connection_;
  TableLocker* const locker_;
  history::LogReader* const log_;
  const TableShapes& present_;
  const Lineage& lineage_;
  const FloatText& floats_;
  const RowRules& rules_;
  const std::set<TableName> by_name_;
  OldRowFitter old_rows_{connection_,  log_,     lineage_,        present_,
                         rules_.given, by_name_, rules_.overwrite};
  std::map<uint64_t, std::vector<TableEvolution>> evolutions_;  // from each index to today
  std::vector<postgres::ForeignKey> keys_;  // taken_ refers to it, and Run fills it
  TakenRows taken_;
  Plan plan_;
  Plan unkeyed_;  // they join the plan only so that CompleteRows asks for all values at once
  std::map<std::string, size_t> in_the_way_;  // of planned rows: their indexes in report_.replaced
  RepairReport report_;
};

}  // namespace

Result<RepairReport> RepairRows(postgres::Connection* connection, history::LogReader* log,
                                const history::CapturedDatabase& captured, const RowHistories& rows,
                                const RowRules& rules) {
  ASSIGN_OR_RETURN(const std::string standbys, connection->CommitLikeApplication());
  ASSIGN_OR_RETURN(const Lineage lineage, Lineage::Read(log));
  history::CapturedDatabase present{.boundary = captured.boundary, .mapping = captured.mapping};
  if (rules.earlier != 0) {
    ASSIGN_OR_RETURN(
        const history::CapturedDatabase then,
        history::ReadCaptured(log, history::AtIndex(rules.earlier), captured.boundary.source));
    present.mapping = then.mapping;
  }
  TableLocker locker(connection);
  RepairReport report;
  const auto attempt = [&]() -> Status {
    RETURN_IF_ERROR(connection->Execute(rules.dry_run ? "BEGIN READ ONLY" : "BEGIN"));
    RETURN_IF_ERROR(connection->Execute("SET LOCAL lock_timeout = '5s'"));  // for reading
    ASSIGN_OR_RETURN(present.tables, ReadTableShapes(connection));
    RETURN_IF_ERROR(CheckGivenColumns(rules.given, present.tables));
    ASSIGN_OR_RETURN(const FloatText floats, FloatText::Find(connection, present));
    auto made = Repairer(connection, log, present, lineage, floats, rules, &locker).Run(rows);
    if (!made.ok()) return sql::RolledBack(made.status());
    report = *std::move(made);
    return {};
  };
  RETURN_IF_ERROR(rules.rehearses ? attempt()
                                  : locker.Retry(client::Deadline::After(rules.patience),
                                                 rules.on_wait, attempt));
  const bool written =
      !rules.dry_run && !rules.rehearses && (report.refused.empty() || rules.keep_refused);
  if (written && rules.before_commit) {
    if (const Status done = rules.before_commit(); !done.ok()) return sql::RolledBack(done);
  }
  // A rollback does not undo setval, so sequences are raised only just before the commit.
  for (const LowSequence& low : report.sequences) {
    if (written) RETURN_IF_ERROR(RaiseSequence(connection, low.name, low.needed));
  }
  if (written && !standbys.empty() && rules.on_wait) rules.on_wait(postgres::WaitsFor(standbys));
  RETURN_IF_ERROR(connection->Execute(written ? "COMMIT" : "ROLLBACK").Prepend(Msg("commit")));
  return report;
}

bool RepairReport::LeavesRows() const {
  return std::ranges::any_of(
      misfits, [](const auto& one) { return one.first.kind == Misfit::Kind::kNoTable; });
}

uint64_t RepairReport::Written() const {
  uint64_t rows = 0;
  for (const auto& [name, table] : tables) rows += table.inserted + table.updated + table.deleted;
  return rows;
}

}  // namespace kembar::restore
