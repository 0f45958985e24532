// SPDX-License-Identifier: Apache-2.0
// pgoutput.cc — see pgoutput.h.
#include "tools/postgres/pgoutput.h"

#include <limits>

namespace kembar::postgres {
namespace {

constexpr uint8_t kKeyColumn = 1;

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

Tuple ReadNewRow(WireReader* in) {
  if (in->U8() != 'N') in->Fail();
  return ReadTuple(in);
}

OldRow ReadOldKind(WireReader* in) {
  const uint8_t tag = in->U8();
  if (tag != 'K' && tag != 'O') in->Fail();
  return tag == 'O' ? OldRow::kFull : OldRow::kKey;
}

CommitMessage ReadCommit(WireReader* in) {
  if (in->U8() != 0) in->Fail();  // flags, unused
  in->U64();                      // where the commit record begins
  const CommitMessage commit{.end_lsn = in->U64()};
  ReadTime(in);  // the Begin message already had it
  return commit;
}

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

UpdateMessage ReadUpdate(WireReader* in) {
  const uint32_t relation = in->U32();
  if (in->rest().starts_with('N')) return {relation, OldRow::kNone, {}, ReadNewRow(in)};
  return {relation, ReadOldKind(in), ReadTuple(in), ReadNewRow(in)};
}

TruncateMessage ReadTruncate(WireReader* in) {
  TruncateMessage truncate;
  const uint32_t relations = in->U32();
  in->U8();  // CASCADE, RESTART IDENTITY
  for (uint32_t i = 0; i < relations && in->ok(); ++i) truncate.relations.push_back(in->U32());
  return truncate;
}

// The fields of each message are declared in the order in which the server sends them. C++ reads
// what stands in braces from left to right.
PgMessage ReadMessage(uint8_t tag, WireReader* in) {
  switch (tag) {
    case 'B': return BeginMessage{in->U64(), ReadTime(in), in->U32()};
    case 'C': return ReadCommit(in);
    case 'R': return ReadRelation(in);
    case 'I': return InsertMessage{in->U32(), ReadNewRow(in)};
    case 'U': return ReadUpdate(in);
    case 'D': return DeleteMessage{in->U32(), ReadOldKind(in), ReadTuple(in)};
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
  return Status(Code::kCorrupt, "pgoutput message of type " + std::to_string(tag) + " and " +
                                    std::to_string(bytes.size()) + " bytes is malformed");
}

}  // namespace kembar::postgres
