// SPDX-License-Identifier: Apache-2.0
// codec.cc — see codec.h.
#include "node/store/codec.h"

#include "replicator/base/bytes.h"
#include "replicator/base/check.h"

namespace kembar {
namespace {

constexpr uint8_t kVersion = 1;

// Ends a decoding: the value must have been read to its last byte.
template <class T>
Result<T> Finish(const ByteReader& reader, T value, std::string_view what) {
  if (reader.AtEnd()) return value;
  return Status(Code::kCorrupt, "stored " + std::string(what) + " is malformed");
}

void ReadVersion(ByteReader* reader) {
  if (reader->U8() != kVersion) reader->Fail();
}

ItemVersion ReadBriefVersion(ByteReader* reader) {
  ReadVersion(reader);
  ItemVersion version;
  version.kind = static_cast<RecordKind>(reader->U8());
  version.refers = reader->U8() != 0;
  version.time_us = reader->I64();
  return version;
}

Digest ReadDigest(ByteReader* reader) {
  std::string_view raw = reader->Raw(sizeof(Digest));
  return reader->ok() ? DigestFromBytes(raw) : Digest{};
}

}  // namespace

std::string EncodeLogEnd(const LogEnd& end) {
  std::string out;
  ByteWriter writer(&out);
  writer.U8(kVersion);
  writer.U64(end.last_index);
  writer.Raw(AsBytes(end.root));
  return out;
}

Result<LogEnd> DecodeLogEnd(std::string_view bytes) {
  ByteReader reader(bytes);
  ReadVersion(&reader);
  LogEnd end;
  end.last_index = reader.U64();
  end.root = ReadDigest(&reader);
  return Finish(reader, end, "end of log");
}

void EncodeItemVersion(const RecordView& record, std::string* out) {
  out->clear();
  ByteWriter writer(out);
  writer.U8(kVersion);
  writer.U8(static_cast<uint8_t>(record.kind));
  writer.U8(record.documents.empty() ? 0 : 1);
  writer.I64(record.time_us);
  writer.Varint(record.payload.size());
  writer.Raw(AsBytes(Sha256({record.payload})));
  writer.Str(record.title);
  writer.Str(record.value);
  writer.Str(record.unit);
  writer.Varint(record.documents.size());
  for (const std::string_view document : record.documents) writer.Str(document);
}

Result<ItemVersion> DecodeBriefVersion(std::string_view bytes) {
  ByteReader reader(bytes);
  ItemVersion version = ReadBriefVersion(&reader);
  return Finish(reader, std::move(version), "newest version");
}

Result<ItemVersion> DecodeItemVersion(std::string_view bytes) {
  ByteReader reader(bytes);
  ItemVersion version = ReadBriefVersion(&reader);
  version.payload_bytes = reader.Varint();
  version.payload_sha256 = ReadDigest(&reader);
  version.title = reader.Str();
  version.value = reader.Str();
  version.unit = reader.Str();
  for (uint64_t left = reader.Varint(); left > 0 && reader.ok(); --left) {
    version.documents.emplace_back(reader.Str());
  }
  return Finish(reader, std::move(version), "item version");
}

std::string EncodeQuarantineInfo(const QuarantineInfo& info) {
  CHECK(info.first_index <= info.last_index);
  std::string out;
  ByteWriter writer(&out);
  writer.U8(kVersion);
  writer.Str(info.origin);
  writer.I64(info.time_us);
  writer.U64(info.first_index);
  writer.U64(info.last_index);
  writer.U64(info.acknowledged_to);
  return out;
}

Result<QuarantineInfo> DecodeQuarantineInfo(std::string_view bytes) {
  ByteReader reader(bytes);
  ReadVersion(&reader);
  QuarantineInfo info;
  info.origin = reader.Str();
  info.time_us = reader.I64();
  info.first_index = reader.U64();
  info.last_index = reader.U64();
  info.acknowledged_to = reader.U64();
  if (info.first_index > info.last_index) reader.Fail();
  return Finish(reader, std::move(info), "quarantine entry");
}

}  // namespace kembar
