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
#include "tools/restore/rows/value_probe.h"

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

struct RestoredDatabase {
  RowCounts rows;
  uint64_t sequences = 0;
  uint64_t large_objects = 0;
  RefusedValues values = {};
};

// Restores into an empty database. After any failure, the database is unchanged.
Result<RestoredDatabase> RestoreDatabase(history::LogReader* log,
                                         const history::CapturedDatabase& captured,
                                         const Migration& migration, const RestoreOptions& options,
                                         const history::OnProgress& progress);

// The same over up to `connections` further connections, if the server has them to spare. After a
// failure or a kill, the database may be half filled. So the caller must keep it from being used.
Result<RestoredDatabase> RestoreDatabaseInParallel(
    history::LogReader* log, const history::CapturedDatabase& captured, const Migration& migration,
    const RestoreOptions& options, size_t connections, const history::OnProgress& progress);

// Checks that the schemas to restore are empty. kExists: the error names what they hold.
Status CheckEmpty(postgres::Connection* connection, const history::CapturedDatabase& captured);

// Fills the database inside the caller's transaction, and counts what it wrote. Afterwards the
// connection finds names without a schema (schema_objects.h).
Result<RestoredDatabase> FillDatabase(postgres::Connection* connection, history::LogReader* log,
                                      const history::CapturedDatabase& captured,
                                      const Migration& migration, const RestoreOptions& options,
                                      const history::OnProgress& progress);

}  // namespace kembar::restore
