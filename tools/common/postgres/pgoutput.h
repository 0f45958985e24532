// SPDX-License-Identifier: Apache-2.0
// pgoutput.h — messages of PostgreSQL's logical decoding plugin pgoutput, protocol version 1.
// https://www.postgresql.org/docs/15/protocol-logicalrep-message-formats.html
//
// Version 1 sends a whole transaction after its commit: Begin, the changes, and Commit. A Relation
// describes a table before its first change in a session, and again after the table was altered.
//
// The functions are pure. The decoder accepts any bytes: it returns a message or kCorrupt.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "replicator/base/status.h"
#include "replicator/schema/database_items.h"

namespace kembar::postgres {

using capture::Lsn;

struct BeginMessage {
  Lsn commit_lsn = 0;        // where the commit record begins
  int64_t committed_us = 0;  // microseconds since 1970 UTC
  uint32_t xid = 0;
};
struct CommitMessage {
  Lsn end_lsn = 0;  // where the commit record ends
};
struct RelationColumn {
  bool key = false;  // part of the replica identity
  std::string name;
  uint32_t type_oid = 0;
  int32_t type_modifier = -1;
  bool operator==(const RelationColumn&) const = default;
};
// Describes a table. Generated columns are left out.
struct RelationMessage {
  uint32_t id = 0;
  TableName name;
  char replica_identity = 'd';  // d: primary key, n: nothing, f: full, i: an index
  std::vector<RelationColumn> columns;
  bool operator==(const RelationMessage&) const = default;
};
// One column's value as it was sent.
struct TupleValue {
  enum class Kind : uint8_t { kNull, kUnchanged, kText };
  Kind kind = Kind::kNull;
  std::string text;  // only for kText
};
using Tuple = std::vector<TupleValue>;

// What the server sends of the old row: nothing, its key (other columns are NULL), or all of it.
enum class OldRow : uint8_t { kNone, kKey, kFull };
struct ChangeMessage {
  enum class Kind : uint8_t { kInsert, kUpdate, kDelete, kTruncate };
  Kind kind = Kind::kInsert;
  std::vector<uint32_t> relations;  // only a truncate may have several
  OldRow old_row = OldRow::kNone;
  Tuple before;  // the old row of an update or a delete
  Tuple row;     // the new row of an insert or an update
};
// The server itself sends this, not the plugin. It has sent every commit before `end`.
struct KeepaliveMessage {
  Lsn end = 0;
  bool reply_wanted = false;
};
// An origin, a type, or a text of pg_logical_emit_message(). None of these changes a table.
struct OtherMessage {};

using PgMessage = std::variant<BeginMessage, CommitMessage, RelationMessage, ChangeMessage,
                               KeepaliveMessage, OtherMessage>;

// `bytes` is one message, as XLogData carries it. Binary values, streamed transactions and
// two-phase messages give kCorrupt, because we never ask for them.
Result<PgMessage> DecodePgMessage(std::string_view bytes);
// Decodes one CopyData of the stream: XLogData with its message, or a keepalive.
Result<PgMessage> DecodeStreamData(std::string_view bytes);

// PostgreSQL counts microseconds from 2000-01-01.
inline constexpr int64_t kPostgresEpochUs = 946'684'800'000'000;

}  // namespace kembar::postgres
