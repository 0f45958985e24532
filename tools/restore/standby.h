// SPDX-License-Identifier: Apache-2.0
// standby.h — a warm standby database: where it stands in the log (kembar.sink_position), how the
// changes of transactions get into it, and how it becomes the one that applications write to.
//
// Thread-safety: none; used by one thread, like its connection.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "tools/postgres/connection.h"
#include "tools/restore/captured.h"
#include "tools/restore/log_reader.h"
#include "tools/restore/objects.h"
#include "tools/restore/row_writer.h"

namespace kembar::restore {

// Where the database stands: a boundary of the log.
struct SinkPosition {
  uint64_t index = 0;
  std::string lsn;

  static SinkPosition Of(const Boundary& boundary);
  bool operator==(const SinkPosition&) const = default;
};

// Triggers and foreign keys do not work on this connection, and no other sink on this database.
// kInvalid: the DSN is wrong.
Result<std::unique_ptr<postgres::Connection>> ConnectStandby(const std::string& dsn);
// Switches triggers off for this connection. Fails if its role has too few rights, or too many.
Status TakeSinkRole(postgres::Connection* connection);

// nullopt: no sink of this source has filled the database, or it was taken away from it.
Result<std::optional<SinkPosition>> ReadPosition(postgres::Connection* connection,
                                                 const std::string& source);
// Keeps the database for the sink until the caller's transaction ends; nobody can take it away
// meanwhile. To be called before anything is written. kPrecondition: the database does not stand at
// `position`, which only this sink moves: it was taken away.
Status HoldPosition(postgres::Connection* connection, const std::string& source,
                    const SinkPosition& position);
// The database stands at `boundary` when the caller's transaction is committed. MakePosition makes
// the tables first, if they are not there, and keeps what the server refused in the filling.
Status MovePosition(postgres::Connection* connection, const Boundary& boundary);
Status MakePosition(postgres::Connection* connection, const Boundary& boundary,
                    const std::vector<Refused>& left_out);
Result<std::vector<Refused>> ReadLeftOut(postgres::Connection* connection);

// Takes away what was filled, `before` and `after` the change, inside the caller's transaction.
// Extensions stay, because only a superuser may create some of them.
Status DropCaptured(postgres::Connection* connection, const Captured& before,
                    const Captured& after);

// Writes the changes of a transaction, inside the caller's.
//
// Changes gather, and only the last one of each row counts: first all changed rows are deleted,
// then those that live are written by COPY. So rows may exchange unique values with each other.
//
// Rows are written with session_replication_role = replica: triggers and foreign keys have done
// their work at the source, and what they did stands in the log as rows of its own.
class SinkApplier {
 public:
  // What the database was filled from: a record that says something else of the schema is a change.
  static Result<std::unique_ptr<SinkApplier>> Load(postgres::Connection* connection, LogReader* log,
                                                   Captured captured);

  // True: the schema has changed, and the database must be filled anew at the next boundary. Added
  // and dropped indexes are applied here. What the server says of a record may come with a later
  // one, or with Flush.
  Result<bool> Apply(const v1::Record& record);
  // To be called before the transaction is committed.
  Status Flush();

  const Captured& captured() const { return captured_; }
  // SQLSTATE of the rows that the server refused; empty: it refused none.
  const std::string& refused() const { return refused_; }

 private:
  struct Row {
    std::vector<std::string> key;
    std::optional<std::string> payload;  // nullopt: it is deleted
  };
  // Equal rows of a table without key.
  struct EqualRows {
    int64_t more = 0;  // to be written; negative: to be deleted
    std::string payload;
  };

  SinkApplier(postgres::Connection* connection, LogReader* log, Captured captured)
      : connection_(connection), log_(log), captured_(std::move(captured)) {}

  bool ChangesSchema(const v1::Record& record, const ItemName& name) const;
  Result<bool> ChangeIndexes(const std::string& post_data);
  Status Gather(const v1::Record& record, const ItemName& name);
  Status AddRows();
  Status DeleteEqualRows(const TableName& table, const capture::Row& row, int64_t count);
  // The payload that a DELETE ends.
  Result<std::string> Before(const v1::Record& record);

  postgres::Connection* const connection_;
  LogReader* const log_;
  Captured captured_;
  std::map<TableName, capture::TableShape> made_;  // as the database has them
  std::unique_ptr<RowWriter> writer_;
  std::string refused_;
  std::map<TableName, std::map<std::string, Row>> rows_;      // by item
  std::map<TableName, std::map<Digest, EqualRows>> keyless_;  // by the payload's digest
  size_t gathered_ = 0;                                       // bytes
};

struct PromoteOptions {
  std::string dsn;
  std::string source;              // empty: the newest
  client::Millis timeout{60'000};  // for the standby to catch up with the log
  bool accept_behind = false;      // take it as it is after that time
  bool trust_schema = false;       // allows a role that CheckRole refuses
  OnRefused on_refused;
};
struct Promoted {
  Boundary boundary;       // the last transaction that the database contains
  uint64_t sequences = 0;  // that were set
};
// Waits until the database has everything that the log has. Then it takes the database away from
// the sink, sets its sequences, tries again what was left out, fills its materialized views, and
// makes roles, owners and privileges as at the source, in one transaction. kPrecondition: the
// database stays behind the log.
Result<Promoted> PromoteStandby(LogReader* log, const PromoteOptions& options);

}  // namespace kembar::restore
