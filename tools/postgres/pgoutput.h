// SPDX-License-Identifier: Apache-2.0
// pgoutput.h — messages of PostgreSQL's logical decoding plugin pgoutput, protocol version 1.
// https://www.postgresql.org/docs/15/protocol-logicalrep-message-formats.html
//
// Version 1 sends a transaction as a whole, after its commit: Begin, for each change a Relation
// (once a session, and again when it changed) and the change, Commit.
//
// Pure. The decoder accepts any bytes: it returns a message or kCorrupt.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "replicator/base/bytes.h"
#include "replicator/base/status.h"
#include "tools/capture/facts.h"

namespace kembar::postgres {

// Reads integers and texts as PostgreSQL's protocol writes them: big-endian, texts end with a zero
// byte. After a failure it behaves as ByteReader.
class WireReader : private ByteReader {
 public:
  using ByteReader::AtEnd, ByteReader::Fail, ByteReader::ok, ByteReader::Raw, ByteReader::rest,
      ByteReader::U8;
  using ByteReader::ByteReader;

  uint16_t U16() { return static_cast<uint16_t>(BigEndian(2)); }
  uint32_t U32() { return static_cast<uint32_t>(BigEndian(4)); }
  uint64_t U64() { return BigEndian(8); }
  std::string Text() {
    const std::string_view text = Raw(rest().find('\0'));  // fails if there is no zero byte
    Raw(1);
    return std::string(text);
  }

 private:
  uint64_t BigEndian(size_t bytes) {
    uint64_t value = 0;
    for (const char c : Raw(bytes)) value = value << 8 | static_cast<uint8_t>(c);
    return value;
  }
};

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
// Generated columns are left out.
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
  std::string text;  // kText
  bool operator==(const TupleValue&) const = default;
};
using Tuple = std::vector<TupleValue>;

struct InsertMessage {
  uint32_t relation = 0;
  Tuple row;
};
// What the server sends of the old row: nothing, its key (other columns are NULL), or all of it.
enum class OldRow : uint8_t { kNone, kKey, kFull };
struct UpdateMessage {
  uint32_t relation = 0;
  OldRow old_row = OldRow::kNone;
  Tuple before;
  Tuple row;
};
struct DeleteMessage {
  uint32_t relation = 0;
  OldRow old_row = OldRow::kKey;
  Tuple before;
};
struct TruncateMessage {
  std::vector<uint32_t> relations;
};
// Origins, types and what pg_logical_emit_message() says: nothing that changes a table.
struct OtherMessage {};

using PgMessage = std::variant<BeginMessage, CommitMessage, RelationMessage, InsertMessage,
                               UpdateMessage, DeleteMessage, TruncateMessage, OtherMessage>;

// `bytes` is one message, as XLogData carries it. Binary values, streamed transactions and
// two-phase messages give kCorrupt, because we never ask for them.
Result<PgMessage> DecodePgMessage(std::string_view bytes);

// PostgreSQL counts microseconds from 2000-01-01.
inline constexpr int64_t kPostgresEpochUs = 946'684'800'000'000;

}  // namespace kembar::postgres
