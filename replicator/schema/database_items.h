// SPDX-License-Identifier: Apache-2.0
// database_items.h — the small JSON payloads of a captured database: table shapes, transaction
// markers, sequences (docs/internals/formats.md).
//
// Decoders accept any bytes: they return a value or kCorrupt. They ignore unknown JSON keys.
//
// Thread-safety: pure functions and values.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "replicator/base/status.h"
#include "replicator/schema/items.h"

namespace kembar::capture {

// A position in the server's WAL, in bytes. It is shown as "0/16B3748".
using Lsn = uint64_t;
std::string FormatLsn(Lsn lsn);
Result<Lsn> ParseLsn(std::string_view text);

struct Column {
  std::string name;
  std::string type;        // as format_type() prints it: "character varying(120)"
  bool generated = false;  // a generated column is never in a row's payload
  bool operator==(const Column&) const = default;
};

// What stays when a column gets another name, and what tells whether its values have changed.
struct ColumnIdentity {
  uint32_t number = 0;  // attnum; 0: not known
  uint32_t type = 0;    // the OID of the type
  int32_t modifier = -1;
  uint32_t altered_by = 0;  // the transaction that has last changed the column's definition
  bool required = false;    // NOT NULL
  // The value in rows that are older than the column. A rewrite of the table forgets it.
  std::optional<std::string> fill = {};
  std::string labels = {};  // a fingerprint of the names that its values may show, as in an enum
  bool outdated = false;    // the source may have converted its values, in the same type
  uint32_t default_id = 0;  // the OID of its default, which each conversion replaces; 0: not known
  bool required_if_new = false;  // NOT NULL … NOT VALID, so only older rows may have NULL
  bool operator==(const ColumnIdentity&) const = default;
};

// The numbers by which one database knows a table. They mean nothing in another database.
struct TableIdentity {
  std::string database = {};
  uint32_t table = 0;  // the OID; 0: the whole identity is not known
  uint32_t file = 0;   // it changes when the table is rewritten or truncated
  // The highest number that a column has ever had. 0: only the stream has described the table, so
  // nothing is known except its OID and the types.
  uint32_t width = 0;
  std::string published = {};  // it changes when the server may have stopped sending changes
  bool missed = false;         // the agent could not record a change of a row
  std::vector<ColumnIdentity> columns = {};  // one for each column of the shape
  // The next rows may have other numbers: the catalog did not show their transaction yet.
  bool unseen = false;
  bool operator==(const TableIdentity&) const = default;
};

// What a reader must know of a table to write its rows. The full DDL is in schema/pre-data.
struct TableShape {
  TableName name;
  TableName root;  // for a partition, the topmost partitioned table; otherwise `name`
  std::vector<Column> columns;
  std::vector<std::string> key;  // primary key, in key order; empty: none
  // A fingerprint of how the server stores the rows. It changes after DDL that may change rows
  // without changing a column's name or type: ALTER … TYPE … USING, a column dropped and added
  // again, a renamed enum label, a changed composite type, a renamed target of a regclass. It also
  // changes after TRUNCATE and VACUUM FULL. The log keeps the value from the time when it had all
  // rows. Empty: the log may lack rows until the agent reads the table again.
  std::string storage = {};
  // The tables from which it inherits with INHERITS, the nearest first.
  std::vector<TableName> inherits = {};
  TableIdentity identity = {};
  // Only without `storage`: the stream may have missed deletions in this table.
  bool gap = false;
  bool doubt = false;  // only with `gap`: the server may have lost commits meanwhile

  // `identity` does not count, because it also changes when all rows stay as they are.
  bool operator==(const TableShape& other) const {
    return HasFormOf(other) && storage == other.storage && inherits == other.inherits &&
           gap == other.gap && doubt == other.doubt;
  }
  // Compares everything except `storage`, `inherits`, `identity`, `gap` and `doubt`.
  bool HasFormOf(const TableShape& other) const {
    return name == other.name && root == other.root && columns == other.columns && key == other.key;
  }
};
std::string EncodeTable(const TableShape& table);
Result<TableShape> DecodeTable(std::string_view payload);

// Says which tables the SQL of schema/pre-data creates. The SQL itself has only their names.
inline constexpr char kSqlTablesItem[] = "schema/tables";
struct SqlTables {
  std::string sql;  // the SHA-256 of that SQL, in hex
  std::string database;
  std::vector<uint32_t> tables;     // the OIDs of all of them
  std::vector<TableShape> changed;  // those that are not as the log has last had them completely
  std::map<uint32_t, TableName> sequences = {};  // those that it creates, by OID
};
std::string EncodeSqlTables(const SqlTables& tables);
Result<SqlTables> DecodeSqlTables(std::string_view payload);

// Rows were replaced or deleted while these tables awaited their initial sync. So what the log had
// may now be only there. A name that is not known is "?". An empty list ends the mark.
std::string UncopiedItem(const std::string& source);
std::string EncodeUncopied(const std::set<TableName>& tables);
Result<std::set<TableName>> DecodeUncopied(std::string_view payload);

// What has become of the stream before a reconciliation.
enum class Continuity : uint8_t {
  kBroken,    // changes are missing, and the database is taken as right
  kUnbroken,  // the log has every change
  kDoubted,   // changes are missing, and the server may have lost commits
};

// The payload of the last record of each batch. It says which transaction the batch belongs to.
struct Marker {
  Lsn lsn = 0;       // where the commit record ends; for a reconciliation, the LSN of its snapshot
  uint32_t xid = 0;  // the transaction's id; 0: a reconciliation
  int64_t committed_us = 0;  // the server's commit time, microseconds since 1970 UTC; 0: unknown
  uint64_t changes = 0;      // how many changes of this transaction are in the log so far
  uint64_t part = 1;         // the number of this batch in its transaction, from 1
  bool last = true;          // this batch ends the transaction
  Continuity stream = Continuity::kBroken;  // only in a reconciliation that has not ended
  bool operator==(const Marker&) const = default;
};
std::string EncodeMarker(const Marker& marker);
Result<Marker> DecodeMarker(std::string_view payload);

struct SequenceState {
  std::string last_value;  // a decimal number
  bool is_called = false;
  bool operator==(const SequenceState&) const = default;
};
std::string EncodeSequence(const SequenceState& state);
Result<SequenceState> DecodeSequence(std::string_view payload);

}  // namespace kembar::capture
