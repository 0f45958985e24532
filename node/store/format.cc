// SPDX-License-Identifier: Apache-2.0
#include "node/store/format.h"

#include <utility>

#include "replicator/base/check.h"
#include "replicator/log/record_time.h"
#include "replicator/schema/limits.h"

namespace kembar {
namespace {

constexpr char kZero = '\0';
constexpr char kEscapedZero = '\xff';
constexpr char kEndOfString = '\x01';
constexpr uint8_t kVersion = 1;
constexpr uint8_t kHardStateVersion = 2;

void ReadVersion(ByteReader* reader) {
  if (reader->U8() != kVersion) reader->Fail();
}

Digest ReadDigest(ByteReader* reader) {
  std::string_view raw = reader->Raw(sizeof(Digest));
  return reader->ok() ? DigestFromBytes(raw) : Digest{};
}

}  // namespace

namespace keys {

bool IsLogId(std::string_view log) { return !log.empty() && log.size() <= kLogIdBytesMax; }

std::string LogPrefix(std::string_view log) {
  // Ids come from outside. An impossible id must read as an unknown log: no key begins with this.
  if (!IsLogId(log)) return std::string(2, kZero);
  std::string key(1, static_cast<char>(log.size()));
  key.reserve(1 + log.size() + 24);
  key.append(log);
  return key;
}

std::string PrefixEnd(std::string_view prefix) {
  std::string end(prefix);
  while (!end.empty() && end.back() == '\xff') end.pop_back();
  CHECK(!end.empty());
  end.back() = static_cast<char>(static_cast<unsigned char>(end.back()) + 1);
  return end;
}

std::string WithNumber(std::string key, uint64_t number) {
  AppendBigEndian64(&key, number);
  return key;
}

std::string WithText(std::string key, std::string_view text) {
  return WithTextPrefix(std::move(key), text) + kZero + kEndOfString;
}

std::string WithTextPrefix(std::string key, std::string_view text) {
  for (size_t zero = text.find(kZero); zero != text.npos; zero = text.find(kZero)) {
    key.append(text.substr(0, zero + 1));
    key.push_back(kEscapedZero);
    text.remove_prefix(zero + 1);
  }
  key.append(text);
  return key;
}

std::string Parser::Log() {
  const uint8_t size = in_.U8();
  if (size == 0) in_.Fail();
  return std::string(in_.Raw(size));
}

std::string Parser::Str() {
  std::string text;
  while (true) {
    text.append(in_.Raw(in_.rest().find(kZero)));  // fails if there is no zero
    const std::string_view mark = in_.Raw(2);
    if (mark.ends_with(kEndOfString)) return text;
    if (!mark.ends_with(kEscapedZero)) break;
    text.push_back(kZero);
  }
  in_.Fail();
  return {};
}

uint64_t Parser::Number() {
  const std::string_view number = in_.Raw(8);
  return in_.ok() ? ReadBigEndian64(number) : 0;
}

}  // namespace keys

std::string EncodeHardState(const HardState& state) {
  std::string bytes;
  ByteWriter out(&bytes);
  out.U8(kHardStateVersion);
  out.U64(state.promised_epoch);
  out.Str(state.promised_to);
  out.U64(state.seen_epoch);
  out.U64(state.commit_index);
  out.Str(state.alarm);
  out.U64(state.alarm_index);
  return bytes;
}

Result<HardState> DecodeHardState(std::string_view bytes) {
  ByteReader in(bytes);
  if (const uint8_t version = in.U8(); version != kHardStateVersion) {
    return Status(Code::kCorrupt,
                  Msg("stored hard state has unknown version {}", {uint32_t{version}}));
  }
  HardState state;
  state.promised_epoch = in.U64();
  state.promised_to = in.Str();
  state.seen_epoch = in.U64();
  state.commit_index = in.U64();
  state.alarm = in.Str();
  state.alarm_index = in.U64();
  if (!in.AtEnd()) return Status(Code::kCorrupt, Msg("stored hard state is malformed"));
  return state;
}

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
  if (!reader.AtEnd()) return Status(Code::kCorrupt, Msg("stored end of log is malformed"));
  return end;
}

void EncodeItemVersion(const RecordView& record, const Digest& payload_sha256, std::string* out) {
  out->clear();
  ByteWriter writer(out);
  writer.U8(kVersion);
  writer.U8(static_cast<uint8_t>(record.kind));
  writer.U8(record.documents.empty() ? 0 : 1);
  writer.I64(RecordTime(record));
  writer.Varint(record.payload.size());
  writer.Raw(AsBytes(payload_sha256));
  writer.Str(record.title);
  writer.Str(record.value);
  writer.Str(record.unit);
  writer.Varint(record.documents.size());
  for (const std::string_view document : record.documents) writer.Str(document);
}

bool DecodeItemVersion(std::string_view bytes, ItemVersion* version) {
  ByteReader reader(bytes);
  ReadVersion(&reader);
  version->kind = static_cast<RecordKind>(reader.U8());
  version->refers = reader.U8() != 0;
  version->time_us = reader.I64();
  if (bytes.size() == kBriefVersionBytes) return reader.AtEnd();
  version->payload_bytes = reader.Varint();
  version->payload_sha256 = ReadDigest(&reader);
  version->title = reader.Str();
  version->value = reader.Str();
  version->unit = reader.Str();
  version->documents.clear();
  for (uint64_t left = reader.Varint(); left > 0 && reader.ok(); --left) {
    version->documents.emplace_back(reader.Str());
  }
  return reader.AtEnd();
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
  if (reader.AtEnd() && info.first_index <= info.last_index) return info;
  return Status(Code::kCorrupt, Msg("stored quarantine entry is malformed"));
}

}  // namespace kembar
