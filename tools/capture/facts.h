// SPDX-License-Identifier: Apache-2.0
// facts.h — the small JSON payloads of a captured database: table shapes, transaction markers,
// sequences (docs/internals/formats.md).
//
// Decoders accept any bytes: they return a value or kCorrupt. They ignore unknown JSON keys.
//
// Thread-safety: pure functions and values.
#pragma once

#include <cstdint>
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

  bool operator==(const TableShape&) const = default;
  // Compares everything except `storage` and `inherits`.
  bool HasFormOf(const TableShape& other) const {
    return name == other.name && root == other.root && columns == other.columns && key == other.key;
  }
};
std::string EncodeTable(const TableShape& table);
Result<TableShape> DecodeTable(std::string_view payload);

// The payload of the last record of each batch. It says which transaction the batch belongs to.
struct Marker {
  Lsn lsn = 0;       // where the commit record ends; for a reconciliation, the LSN of its snapshot
  uint32_t xid = 0;  // the transaction's id; 0: a reconciliation
  int64_t committed_us = 0;  // the server's commit time, microseconds since 1970 UTC; 0: unknown
  uint64_t changes = 0;      // how many changes of this transaction are in the log so far
  uint64_t part = 1;         // the number of this batch in its transaction, from 1
  bool last = true;          // this batch ends the transaction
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
