// SPDX-License-Identifier: Apache-2.0
#include "tools/common/postgres/pgoutput.h"

#include <limits>

#include "replicator/base/bytes.h"

namespace kembar::postgres {
namespace {

constexpr uint8_t kKeyColumn = 1;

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

int64_t ReadTime(WireReader* in) {
  const auto time = static_cast<int64_t>(in->U64());
  if (time > std::numeric_limits<int64_t>::max() - kPostgresEpochUs) in->Fail();
  return in->ok() ? time + kPostgresEpochUs : 0;
}

Tuple ReadTuple(WireReader* in) {
  Tuple tuple;
  for (uint16_t left = in->U16(); left > 0 && in->ok(); --left) {
    switch (in->U8()) {
      case 'n': tuple.push_back({TupleValue::Kind::kNull, {}}); break;
      case 'u': tuple.push_back({TupleValue::Kind::kUnchanged, {}}); break;
      case 't': tuple.push_back({TupleValue::Kind::kText, std::string(in->Raw(in->U32()))}); break;
      default: in->Fail();
    }
  }
  return tuple;
}

CommitMessage ReadCommit(WireReader* in) {
  if (in->U8() != 0) in->Fail();  // flags, unused
  in->U64();                      // where the commit record begins
  const CommitMessage commit{.end_lsn = in->U64()};
  ReadTime(in);  // the Begin message already had it
  return commit;
}

// This function and the next ones rely on C++ evaluating a list in braces from left to right.
RelationMessage ReadRelation(WireReader* in) {
  RelationMessage relation{.id = in->U32(),
                           .name = {in->Text(), in->Text()},
                           .replica_identity = static_cast<char>(in->U8()),
                           .columns = {}};
  if (relation.name.schema.empty()) relation.name.schema = "pg_catalog";
  for (uint16_t left = in->U16(); left > 0 && in->ok(); --left) {
    relation.columns.push_back({.key = (in->U8() & kKeyColumn) != 0,
                                .name = in->Text(),
                                .type_oid = in->U32(),
                                .type_modifier = static_cast<int32_t>(in->U32())});
  }
  return relation;
}

ChangeMessage ReadRowChange(ChangeMessage::Kind kind, WireReader* in) {
  ChangeMessage change{.kind = kind, .relations = {in->U32()}};
  const bool only_new = kind == ChangeMessage::Kind::kInsert ||
                        (kind == ChangeMessage::Kind::kUpdate && in->rest().starts_with('N'));
  if (!only_new) {
    const uint8_t tag = in->U8();
    if (tag != 'K' && tag != 'O') in->Fail();
    change.old_row = tag == 'O' ? OldRow::kFull : OldRow::kKey;
    change.before = ReadTuple(in);
  }
  if (kind == ChangeMessage::Kind::kDelete) return change;
  if (in->U8() != 'N') in->Fail();
  change.row = ReadTuple(in);
  return change;
}

ChangeMessage ReadTruncate(WireReader* in) {
  ChangeMessage truncate{.kind = ChangeMessage::Kind::kTruncate};
  const uint32_t relations = in->U32();
  in->U8();  // CASCADE, RESTART IDENTITY
  for (uint32_t i = 0; i < relations && in->ok(); ++i) truncate.relations.push_back(in->U32());
  return truncate;
}

PgMessage ReadMessage(uint8_t tag, WireReader* in) {
  switch (tag) {
    case 'B': return BeginMessage{in->U64(), ReadTime(in), in->U32()};
    case 'C': return ReadCommit(in);
    case 'R': return ReadRelation(in);
    case 'I': return ReadRowChange(ChangeMessage::Kind::kInsert, in);
    case 'U': return ReadRowChange(ChangeMessage::Kind::kUpdate, in);
    case 'D': return ReadRowChange(ChangeMessage::Kind::kDelete, in);
    case 'T': return ReadTruncate(in);
    case 'O':
    case 'Y':
    case 'M': in->Raw(in->rest().size()); return OtherMessage();
    default: in->Fail(); return BeginMessage{};
  }
}

}  // namespace

Result<PgMessage> DecodePgMessage(std::string_view bytes) {
  WireReader in(bytes);
  const uint8_t tag = in.U8();
  PgMessage message = ReadMessage(tag, &in);
  if (in.AtEnd()) return message;
  return Status(Code::kCorrupt, Msg("pgoutput message of type {} and {} bytes is malformed",
                                    {uint32_t{tag}, bytes.size()}));
}

Result<PgMessage> DecodeStreamData(std::string_view bytes) {
  WireReader in(bytes);
  const uint8_t tag = in.U8();
  const Lsn lsn = in.U64();
  // Skip what we do not need: another LSN and a time in XLogData, or a time in a keepalive.
  in.Raw(tag == 'w' ? 16 : 8);
  if (tag == 'w' && in.ok()) return DecodePgMessage(in.rest());
  const KeepaliveMessage keepalive{lsn, in.U8() != 0};
  if (tag == 'k' && in.AtEnd()) return PgMessage(keepalive);
  return Status(Code::kCorrupt,
                Msg("replication message of {} bytes is malformed", {bytes.size()}));
}

}  // namespace kembar::postgres
