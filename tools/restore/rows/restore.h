// SPDX-License-Identifier: Apache-2.0
// restore.h — restores a whole database from a log, as of a transaction boundary of the source, in
// one database transaction. Only a database that nobody uses yet may be restored in parallel.
//
// Rows come first, in any order; then indexes, constraints and triggers. An object or a row that
// the server refuses does not stop the others: it is reported.
//
// Thread-safety: functions use the reader and the connection they are given.
#pragma once

#include <set>
#include <string>

#include "tools/restore/rows/owners.h"
#include "tools/restore/rows/row_writer.h"
#include "tools/restore/rows/value_trial.h"

namespace kembar::restore {

struct RestoreOptions {
  std::string dsn;
  bool roles = false;         // also creates roles, and sets owners and privileges
  bool trust_schema = false;  // allows a role that CheckRole refuses
  OnRefused on_refused;
  // It becomes a warm standby. So owners, privileges, FORCE ROW LEVEL SECURITY and the margin of
  // the sequences are applied only when the standby is promoted.
  bool standby = false;
  MadeRoles made_roles = {};  // with `roles`
  bool strict = false;        // no refused value is emptied, so its row is refused
};

struct Restored {
  RowCounts rows;
  uint64_t sequences = 0;
  uint64_t large_objects = 0;
  RefusedValues values = {};
};

// Restores into an empty database. After any failure, the database is unchanged.
Result<Restored> RestoreDatabase(LogReader* log, const Captured& captured,
                                 const Migration& migration, const RestoreOptions& options,
                                 const OnProgress& progress);

// The same over up to `connections` further connections, if the server has them to spare. After a
// failure or a kill, the database may be half filled. So the caller must keep it from being used.
Result<Restored> RestoreDatabaseInParallel(LogReader* log, const Captured& captured,
                                           const Migration& migration,
                                           const RestoreOptions& options, size_t connections,
                                           const OnProgress& progress);

// Checks that the schemas to restore are empty. kExists: the error names what they hold.
Status CheckEmpty(postgres::Connection* connection, const Captured& captured);

// Fills the database inside the caller's transaction, and counts what it wrote. Afterwards the
// connection finds names without a schema (schema_objects.h).
Result<Restored> FillDatabase(postgres::Connection* connection, LogReader* log,
                              const Captured& captured, const Migration& migration,
                              const RestoreOptions& options, const OnProgress& progress);

}  // namespace kembar::restore
