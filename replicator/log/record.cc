// SPDX-License-Identifier: Apache-2.0
#include "replicator/log/record.h"

#include <algorithm>
#include <utility>

#include "replicator/base/bytes.h"
#include "replicator/base/check.h"
#include "replicator/base/decimal.h"
#include "replicator/base/utf8.h"

namespace kembar {
namespace {

constexpr uint8_t kFrameVersion = 1;
constexpr uint8_t kFlagBatchEnd = 1;
constexpr uint8_t kFlagClock = 2;
constexpr uint8_t kFlagDocuments = 4;
constexpr uint8_t kFlagsKnown = kFlagBatchEnd | kFlagClock | kFlagDocuments;

[[gnu::noinline]] Status BadFrame(const Msg& what) {
  return {Code::kCorrupt, Msg("frame: {}", {what})};
}

// The texts of a frame that come before its documents, in their order.
template <class T>
constexpr std::pair<const char*, decltype(&T::source)> kTextFields[7] = {
    {"source", &T::source}, {"package", &T::package}, {"item", &T::item}, {"title", &T::title},
    {"value", &T::value},   {"unit", &T::unit},       {"key", &T::key}};

Status BadText(const ByteReader& in, const char* field) {
  return BadFrame(in.ok() ? Msg("{} too long", {field}) : Msg("{} cut short", {field}));
}

bool ReadText(ByteReader* in, std::string_view* text, size_t bytes_max = kNameBytesMax) {
  *text = in->Str();
  return in->ok() && text->size() <= bytes_max;
}

// Reads the fields that come before the texts.
Status ReadNumbers(ByteReader* in, RecordView* record, bool* has_documents) {
  const uint8_t version = in->U8();
  if (!in->ok()) return BadFrame(Msg("empty"));
  if (version != kFrameVersion) return BadFrame(Msg("unknown version {}", {uint32_t{version}}));
  record->index = in->U64();
  record->epoch = in->U64();
  record->time_us = in->I64();
  const uint8_t kind = in->U8();
  const uint8_t flags = in->U8();
  const bool has_clock = (flags & kFlagClock) != 0;
  if (has_clock) record->clock_us = in->I64();
  record->position = in->Varint();
  if (!in->ok()) return BadFrame(Msg("header cut short"));
  if (record->index == 0) return BadFrame(Msg("index 0"));
  if (kind == 0) return BadFrame(Msg("kind 0"));
  if ((flags & ~kFlagsKnown) != 0) return BadFrame(Msg("unknown flags {}", {uint32_t{flags}}));
  if (has_clock && (record->clock_us == 0 || record->clock_us >= record->time_us)) {
    return BadFrame(Msg("the clock is not behind the time"));
  }
  record->kind = static_cast<RecordKind>(kind);
  record->batch_end = (flags & kFlagBatchEnd) != 0;
  *has_documents = (flags & kFlagDocuments) != 0;
  return {};
}

// Each record is decoded several times, so everything that this function calls is inlined.
[[gnu::flatten]] Status ReadFrame(std::string_view frame, RecordView* record) {
  ByteReader in(frame);
  bool has_documents = false;
  RETURN_IF_ERROR(ReadNumbers(&in, record, &has_documents));
  for (const auto& [field, text] : kTextFields<RecordView>) {
    if (!ReadText(&in, &(record->*text))) return BadText(in, field);
  }
  if (has_documents) {
    const uint64_t count = in.Varint();
    if (count == 0 || count > kRecordDocumentsMax) return BadFrame(Msg("documents are malformed"));
    record->documents.resize(count);
  }
  for (std::string_view& document : record->documents) {
    if (!ReadText(&in, &document)) return BadText(in, "document");
  }
  if (!ReadText(&in, &record->payload, kPayloadBytesMax)) return BadText(in, "payload");
  return in.AtEnd() ? Status() : BadFrame(Msg("bytes after the end"));
}

Status Invalid(std::string_view field, const Msg& why) {
  return {Code::kInvalid, Msg("{} {}", {field, why})};
}

Status ValidateText(std::string_view field, std::string_view text) {
  if (text.size() > kNameBytesMax) {
    return Invalid(field, Msg("is longer than {} bytes", {kNameBytesMax}));
  }
  if (!IsUtf8(text)) return Invalid(field, Msg("is not valid UTF-8"));
  return Status::Ok();
}

Status ValidateName(std::string_view field, std::string_view name) {
  if (name.empty()) return Invalid(field, Msg("is empty"));
  const auto plain = [](char c) { return c >= ' ' && c <= '~'; };
  if (name.size() <= kNameBytesMax && std::all_of(name.begin(), name.end(), plain)) return {};
  RETURN_IF_ERROR(ValidateText(field, name));
  if (HasControlCharacter(name)) return Invalid(field, Msg("contains a control character"));
  return Status::Ok();
}

// T is a draft or a record.
template <class T>
Status ValidateFields(const T& fields) {
  RETURN_IF_ERROR(ValidateName("package", fields.package));
  RETURN_IF_ERROR(ValidateName("item", fields.item));
  RETURN_IF_ERROR(ValidateText("title", fields.title));
  RETURN_IF_ERROR(ValidateText("value", fields.value));
  RETURN_IF_ERROR(ValidateText("unit", fields.unit));
  if (!fields.value.empty() && !IsDecimal(fields.value)) {
    return Invalid("value", Msg("is not an exact decimal"));
  }
  if (fields.documents.size() > kRecordDocumentsMax) {
    return Invalid("documents", Msg("are more than {}", {kRecordDocumentsMax}));
  }
  for (const std::string_view document : fields.documents) {
    RETURN_IF_ERROR(ValidateName("documents", document));
  }
  if (fields.payload.size() > kPayloadBytesMax) {
    return Invalid("payload", Msg("is longer than {} bytes", {kPayloadBytesMax}));
  }
  return Status::Ok();
}

}  // namespace

std::string EncodeRecord(const Record& record) {
  // A record that DecodeRecord refuses must never be written.
  CHECK(record.index > 0);
  CHECK(static_cast<uint8_t>(record.kind) != 0);
  CHECK(record.clock_us == 0 || record.clock_us < record.time_us);
  size_t bytes = record.payload.size();
  for (const auto& [field, text] : kTextFields<Record>) {
    CHECK((record.*text).size() <= kNameBytesMax);
    bytes += (record.*text).size();
  }
  CHECK(record.payload.size() <= kPayloadBytesMax);
  CHECK(record.documents.size() <= kRecordDocumentsMax);

  std::string frame;
  frame.reserve(kFrameOverheadMax + bytes);
  ByteWriter out(&frame);
  out.U8(kFrameVersion);
  out.U64(record.index);
  out.U64(record.epoch);
  out.I64(record.time_us);
  out.U8(static_cast<uint8_t>(record.kind));
  out.U8(static_cast<uint8_t>((record.batch_end ? kFlagBatchEnd : 0) |
                              (record.clock_us != 0 ? kFlagClock : 0) |
                              (record.documents.empty() ? 0 : kFlagDocuments)));
  if (record.clock_us != 0) out.I64(record.clock_us);
  out.Varint(record.position);
  for (const auto& [field, text] : kTextFields<Record>) out.Str(record.*text);
  if (!record.documents.empty()) out.Varint(record.documents.size());
  for (const std::string& document : record.documents) out.Str(document);
  out.Str(record.payload);
  return frame;
}

Result<RecordView> ViewRecord(std::string_view frame) {
  RecordView record;
  RETURN_IF_ERROR(ReadFrame(frame, &record));
  return record;
}

Result<std::vector<RecordView>> ViewRecords(const FrameBatch& batch) {
  std::vector<RecordView> records(batch.frames.size());
  for (size_t i = 0; i < records.size(); ++i) {
    // Another thread has written the frames, so they are not in this CPU's cache.
    if (i + 4 < records.size()) __builtin_prefetch(batch.frames[i + 4].data());
    if (!batch.frames[i].empty()) RETURN_IF_ERROR(ReadFrame(batch.frames[i], &records[i]));
  }
  return records;
}

Record ToRecord(const RecordView& view) {
  return Record{.index = view.index,
                .epoch = view.epoch,
                .time_us = view.time_us,
                .clock_us = view.clock_us,
                .kind = view.kind,
                .batch_end = view.batch_end,
                .source = std::string(view.source),
                .position = view.position,
                .package = std::string(view.package),
                .item = std::string(view.item),
                .title = std::string(view.title),
                .value = std::string(view.value),
                .unit = std::string(view.unit),
                .key = std::string(view.key),
                .documents = {view.documents.begin(), view.documents.end()},
                .payload = std::string(view.payload)};
}

Result<Record> DecodeRecord(std::string_view frame) {
  ASSIGN_OR_RETURN(const RecordView view, ViewRecord(frame));
  return ToRecord(view);
}

Status ValidateSource(std::string_view source) { return ValidateName("source", source); }

Status ValidateDraft(const Draft& draft) {
  if (draft.kind != RecordKind::kPut && draft.kind != RecordKind::kDelete &&
      draft.kind != RecordKind::kNote) {
    return Invalid("kind", Msg("{} can't be appended", {static_cast<int>(draft.kind)}));
  }
  return ValidateFields(draft);
}

Status ValidateRecord(const RecordView& record) {
  if (!record.source.empty()) RETURN_IF_ERROR(ValidateSource(record.source));
  return ValidateFields(record);
}

}  // namespace kembar
