// SPDX-License-Identifier: Apache-2.0
// schema_jobs.h — keeps the log's tables, SQL and sequences as the catalog has them. The stream
// does not show these changes. schema_shapes.cc records what a reader needs to fit rows to the SQL.
//
// A table's record without TableShape::storage is a "mark": the log may lack rows until the table
// is copied again. With `storage`, it is "whole". In the inventory, a table without `storage` is
// not published. AddMark writes another mark, the list of uncopied tables (catalog_watch.h).
#pragma once

#include <future>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "tools/agent/postgres/jobs/catalog_watch.h"
#include "tools/agent/postgres/jobs/sequence_records.h"
#include "tools/agent/postgres/jobs/session_part.h"
#include "tools/agent/postgres/reconcile/reconcile.h"

namespace kembar::agent {

class SchemaJobs : public SessionPart {
 public:
  using SessionPart::SessionPart;
  using Dump = Result<postgres::SchemaTexts>;

  Status LoadShapes(const history::CapturedDatabase& recorded);

  // The side jobs.
  Status CheckSchema();
  Status PublishBusyTables();
  Status Sequences();
  void BeginDump();
  Status TakeSchema();
  bool HasPublished() const;
  bool HasDump() const { return schema_dump_.valid(); }
  // On a slow server one dump follows the other. The first one since this time is enough.
  bool OwesDumpSince(int64_t time_us) const { return HasDump() && recorded_dump_us_ < time_us; }
  bool CanTakeSchema() const;

  // schema_watch.cc
  // Compares the catalog's stamp, and wants the jobs for a change. Returns the confirmed time.
  Result<int64_t> Watch(int64_t now_us);
  // Marks the log before it gets a change of the open transaction, if that is needed.
  Status BeforeChange(bool harms);
  // Checks the schema if a table has come, has gone or has got a new file.
  Status CheckIfFilesDiffer();
  bool HasConfirmedHiddenCommit() const;
  // A dump that began at this time is in the log. So are its tables, unless one awaits its copy.
  void Confirm(int64_t time_us);

  void ListNotCaptured();

  // For a reconciliation, whose snapshot has given the dump.
  bool NoteSchema(const Status& status);
  std::vector<TableShape> Changed() const;
  Status BeginReconciling(const Dump& dump);
  std::map<TableName, Status> TablesWithoutSql(const Dump& dump,
                                               const capture::SchemaHistory& history) const;
  Status EndReconciling(const Dump& dump, const std::vector<TableDifference>& differences);
  void RepeatCorrectionAtNextCheck() { repeats_correction_ = true; }

 private:
  bool AwaitsIdentity(const TableName& refused) const;
  Status CompareTables();
  Result<bool> IsExcused(const Dump& dump);
  bool IsAccepted(const std::string& name) const;
  std::set<TableName> Uncopied() const;
  void AddMark(const std::optional<std::set<TableName>>& tables);
  std::string MappingMistake();
  std::vector<v1::Draft> MarkRefused();
  Status MarkNewTables();
  std::vector<v1::Draft> NewSchema(const Dump& dump);
  void AddSqlTables(const Dump& dump, std::vector<v1::Draft>* drafts);
  Status AddSequences(bool repeat, std::vector<v1::Draft>* drafts);
  void AddSequencesOrWait(bool repeat, std::vector<v1::Draft>* drafts);

  std::string pre_data_, post_data_;      // the SQL that the log has
  std::future<Result<bool>> publishing_;  // an attempt to publish tables that are in use
  size_t publish_attempts_ = 0;
  int dump_failures_ = 0;         // consecutive failures of pg_dump
  int64_t recorded_dump_us_ = 0;  // when the last dump that was recorded had begun
  int torn_dumps_ = 0;            // in a row
  SchemaDump schema_dump_;        // a dump that runs between snapshots
  bool schema_outdated_ = false;  // the log has a newer schema than schema_dump_
  std::string sql_tables_;        // the payload of schema/tables in the log
  SequenceRecords sequence_records_;
  std::set<TableName> mapped_tables_;  // those of the mapping that the log has ever had
  CatalogWatch watch_;
  Clock::time_point probed_at_, failure_counts_at_;  // no failed dump counts before the second
  Lsn harmed_at_ = 0;                                // the commit that has last changed the mark
  int64_t dump_began_us_ = 0;
  bool repeats_correction_ = false;  // see SourceDatabase::RepeatCorrection
};

}  // namespace kembar::agent
