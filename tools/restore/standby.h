// SPDX-License-Identifier: Apache-2.0
// standby.h — a warm standby database: its position in the log (kembar.sink_position), how
// transactions are applied to it, and how it is promoted so that applications can write to it.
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

// The boundary of the log up to which the database is complete.
struct SinkPosition {
  uint64_t index = 0;
  std::string lsn;

  static SinkPosition Of(const Boundary& boundary);
  bool operator==(const SinkPosition&) const = default;
};

// Connects with triggers and foreign keys switched off, and locks other sinks out of this database.
// kInvalid: the DSN is wrong.
Result<std::unique_ptr<postgres::Connection>> ConnectStandby(const std::string& dsn);
// Switches triggers off for this connection. Fails if its role has too few rights, or too many.
Status TakeSinkRole(postgres::Connection* connection);

// nullopt: no sink of this source has filled the database, or the database was promoted.
Result<std::optional<SinkPosition>> ReadPosition(postgres::Connection* connection,
                                                 const std::string& source);
// Reserves the database for the sink until the caller's transaction ends. Call it before you write
// anything. kPrecondition: the database is not at `position`. Only this sink moves the position, so
// the database was taken away from it.
Status HoldPosition(postgres::Connection* connection, const std::string& source,
                    const SinkPosition& position);
// Set the position to `boundary`, inside the caller's transaction. MakePosition first creates the
// tables if necessary, and saves what the server refused while the database was filled.
Status MovePosition(postgres::Connection* connection, const Boundary& boundary);
Status MakePosition(postgres::Connection* connection, const Boundary& boundary,
                    const std::vector<Refused>& left_out);
Result<std::vector<Refused>> ReadLeftOut(postgres::Connection* connection);

// Drops the captured schemas of both `before` and `after`, inside the caller's transaction.
// Extensions stay, because only a superuser may create some of them.
Status DropCaptured(postgres::Connection* connection, const Captured& before,
                    const Captured& after);

// Applies the changes of a source transaction, inside the caller's transaction.
//
// The applier collects changes and keeps only the last one of each row. It deletes all changed
// rows, and then writes those that still exist with COPY. So rows may exchange unique values.
//
// Rows are written with session_replication_role = replica. Triggers and foreign keys have already
// run at the source, and the log holds their effects as separate rows.
class SinkApplier {
 public:
  // `captured` is what the database was filled from. Records are compared with its schema.
  static Result<std::unique_ptr<SinkApplier>> Load(postgres::Connection* connection, LogReader* log,
                                                   Captured captured);

  // True: the schema has changed, and the database must be filled again at the next boundary. Added
  // and dropped indexes are applied directly. The server's error for a record may be returned by a
  // later Apply, or by Flush.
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
  // Returns the payload of the row that this DELETE removes.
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
  bool accept_behind = false;      // promote it even if it is still behind after that time
  bool trust_schema = false;       // allows a role that CheckRole refuses
  OnRefused on_refused;
};
struct Promoted {
  Boundary boundary;       // the last transaction that the database contains
  uint64_t sequences = 0;  // that were set
};
// Waits until the database has everything that the log has. Then it takes the database away from
// the sink, sets its sequences, tries again what was left out, fills its materialized views, and
// creates roles, owners and privileges as at the source, in one transaction. kPrecondition: the
// database stays behind the log.
Result<Promoted> PromoteStandby(LogReader* log, const PromoteOptions& options);

}  // namespace kembar::restore
