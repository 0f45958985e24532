// SPDX-License-Identifier: Apache-2.0
// catalog.h — what a database holds: tables, keys, sequences, and the SQL that recreates them.
//
// Thread-safety: functions use the given connection, on its thread. Inside a transaction with a
// snapshot, they read that snapshot. DumpSchema is the exception: pg_dump opens its own connection
// and gets the snapshot's name.
#pragma once

#include <functional>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "replicator/schema/database_items.h"
#include "tools/common/postgres/connection.h"

namespace kembar::postgres {

// The application_name of the sessions that dump the schema.
inline constexpr char kSchemaReader[] = "kembar-agent schema";

struct TableInfo {
  capture::TableShape shape;
  uint32_t oid = 0;
  // pg_class.relreplident: d(efault), f(ull), i(ndex), n(othing). Also 'n' when the index is
  // not the primary key.
  char replica_identity = 'd';
  bool has_rows = true;   // false: it is partitioned, so its partitions hold the rows
  bool unlogged = false;  // such a table cannot be captured
};

// Returns an SQL condition: the schema with this OID is not that of pg_repack. Its tables and types
// exist only while it works, and hold copies of the application's rows.
std::string OutsideRepack(const std::string& schema);

// Lists tables, partitions and partitioned parents (has_rows is false), sorted by name. Leaves out
// system schemas, the tables of extensions, and those with which pg_repack works.
Result<std::vector<TableInfo>> ListTables(Connection* connection);

struct Sequences {
  std::map<TableName, capture::SequenceState> readable;  // with their current values
  // Sequences that this role may not read. Each maps to the table that owns it, or to itself.
  std::map<TableName, TableName> refused;
  std::map<TableName, uint32_t> oids;  // of both kinds
  std::set<TableName> descending;
};
// Reads only the sequences for which `wanted` returns true.
Result<Sequences> ListSequences(Connection* connection,
                                const std::function<bool(const TableName&)>& wanted);

// Lists the tables that were truncated, rewritten or dropped after the transaction's snapshot. They
// look empty in that snapshot. The answer stays valid for tables that the caller has locked.
Result<std::set<uint32_t>> ListRewritten(Connection* connection);
// Whether the table or one of its columns has lost its name after the transaction's snapshot. A
// statement would then read whatever has that name now.
Result<bool> HasOtherNames(Connection* connection, const TableInfo& table);

// Tells whether the schema has changed. Temporary objects, VACUUM and ANALYZE leave it as it is.
struct CatalogStamp {
  std::string files;  // its cheap part: the answer to kTableFilesQuery
  // It sums up the catalog's rows by the transactions that wrote them, without those of `excluded`.
  std::string all;
  // The same for each table that is not captured, with its indexes, types and sequences.
  std::map<TableName, std::string> excluded = {};
  int64_t sum = 0;  // of all these rows
  bool operator==(const CatalogStamp&) const = default;
};
using IsCaptured = std::function<bool(const TableName&)>;
Result<CatalogStamp> ReadCatalogStamp(Connection* connection, const IsCaptured& is_captured);
// Brings a stamp up to date. That costs less, because `files` and `sum` show whether it still
// holds.
Status RenewCatalogStamp(Connection* connection, const IsCaptured& is_captured,
                         CatalogStamp* stamp);
// Its answer changes when a table is created, dropped, truncated or rewritten.
inline constexpr char kTableFilesQuery[] =
    "SELECT concat(count(*), '/', sum(hashoid(relfilenode))) FROM pg_class"
    " WHERE relkind = 'r' AND relpersistence = 'p' AND oid >= 16384";

// These settings of ALTER DATABASE and ALTER ROLE are captured, because they change how an
// application reads and writes its data. Others may hold secrets, or belong to the server.
inline constexpr std::string_view kCapturedSettings =
    " SEARCH_PATH TIMEZONE DATESTYLE INTERVALSTYLE BYTEA_OUTPUT EXTRA_FLOAT_DIGITS"
    " DEFAULT_TEXT_SEARCH_CONFIG LC_MONETARY LC_NUMERIC LC_TIME ";

struct SchemaTexts {
  // The SQL that comes before the rows. It begins with the roles that it needs and with
  // kCapturedSettings, in which the database is called "current".
  std::string pre_data;
  std::string post_data;                         // the SQL that comes after the rows
  std::vector<TableInfo> tables = {};            // as they were in the snapshot of the SQL
  capture::Lsn lsn = 0;                          // the end of the server's WAL after the dump
  std::map<uint32_t, TableName> sequences = {};  // their names in the SQL, by OID
  CatalogStamp stamp = {};                       // of the snapshot of the SQL
  std::set<TableName> left_out = {};             // see DumpSchema; with their sequences
};
// Returns a pg_dump that knows a server of this version, such as 100023: the one in PATH if it is
// new enough, and otherwise the newest that is installed.
Result<std::string> FindPgDump(int server_version);
// Runs pg_dump, which must be at least as new as the server. An empty `snapshot` means a new one.
// Leaves out publications, subscriptions, tablespaces, psql commands, and the tables that this role
// may not read. The same database always gives the same texts. `cancel` ends it at once.
//
// pg_dump cannot describe what is dropped or renamed meanwhile (kDiverged). But such a table is
// left out if it is not captured, and if nothing else needs it.
Result<SchemaTexts> DumpSchema(const std::string& dsn, std::string snapshot,
                               const IsCaptured& is_captured, const std::stop_token& cancel);

// Whether this error of DumpSchema says that it gave way to a lock.
bool HasMetLock(const Status& failure);

}  // namespace kembar::postgres
