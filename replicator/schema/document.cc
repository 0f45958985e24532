// SPDX-License-Identifier: Apache-2.0
// document.cc — see document.h. The encoder is written by hand, so that equal documents have equal
// bytes. The decoder handles a parser's events one by one, so that no input can fill the memory.
#include "replicator/schema/document.h"

#include <algorithm>
#include <bitset>
#include <cstring>
#include <format>
#include <nlohmann/json.hpp>
#include <optional>

#include "replicator/base/check.h"
#include "replicator/base/decimal.h"
#include "replicator/schema/items.h"
#include "replicator/schema/json_text.h"
#include "replicator/schema/limits.h"
#include "replicator/schema/percent.h"

namespace kembar {
namespace {

constexpr uint32_t kModeMax = 07777;

// These fields are required. "source" is checked like them. The further ones are skipped if they
// have a wrong form, because the first releases accept such a record.
constexpr std::string_view kRequired[] = {"path", "size", "mode", "mtime_ns", "sha256", "chunks"};

// Receives the parser's events. The parser itself needs only one bit for each open bracket.
class Reader final : public nlohmann::json_sax<nlohmann::json> {
 public:
  Document document;
  std::bitset<std::size(kRequired) + 1> seen;  // the required fields that were read, and "source"
  Msg error;                                   // the first error; empty: none

  bool null() override { return Other(); }
  bool boolean(bool value) override {
    if (depth_ == 1 && key_ == "open") document.open = value;
    return Other();
  }
  bool number_float(double /*value*/, const std::string& /*text*/) override { return Other(); }
  bool number_integer(int64_t /*value*/) override { return Other(); }
  bool binary(binary_t& /*value*/) override { return Other(); }
  bool number_unsigned(uint64_t value) override {
    if (depth_ != 1 || field_ != "size") return Other();
    document.size = value;
    return value <= kDocumentBytesMax || Fail(Msg("size: larger than a document may be"));
  }
  bool string(std::string& value) override {
    if (InChunks()) {
      const std::optional<Digest> chunk = DigestFromHex(value);
      if (chunk) document.chunks.push_back(*chunk);
      return chunk || Fail(Msg("chunks: not a SHA-256 in hexadecimal"));
    }
    if (depth_ == 1 && field_.empty()) Further(value);
    return depth_ == 1 && !field_.empty() ? Text(value) : Other();
  }
  bool start_object(size_t /*size*/) override { return (depth_ == 0 || Other()) && Enter(); }
  bool key(std::string& name) override {
    if (depth_ != 1) return true;
    key_ = name;
    const auto at = static_cast<size_t>(std::ranges::find(kRequired, name) - kRequired);
    field_ = at < std::size(kRequired) || name == "source" ? std::string_view(key_) : "";
    if (field_.empty()) return true;
    if (seen[at]) return Fail(Msg("{}: given twice", {name}));
    seen[at] = true;
    return true;
  }
  bool end_object() override { return Leave(); }
  bool start_array(size_t /*size*/) override {
    return ((depth_ == 1 && field_ == "chunks") || Other()) && Enter();
  }
  bool end_array() override { return Leave(); }
  bool parse_error(size_t position, const std::string& /*token*/,
                   const nlohmann::detail::exception& /*why*/) override {
    return Fail(Msg("not JSON at byte {}", {position}));
  }

 private:
  void Further(const std::string& value) {
    const auto is_hex = [&value] {
      return std::strspn(value.c_str(), "0123456789abcdef") == value.size();
    };
    if (key_ == "md5" && value.size() == 32 && is_hex()) document.md5 = value;
    if (key_ == "sha1" && value.size() == 40 && is_hex()) document.sha1 = value;
    if (key_ == "left_by" && value.size() <= kNameBytesMax) document.left_by = value;
    if (int64_t time_us = 0; key_ == "received_us" && ReadNumber(value, &time_us)) {
      document.received_us = time_us;
    }
    if (int64_t time_ns = 0; key_ == "ctime_ns" && ReadNumber(value, &time_ns)) {
      document.ctime_ns = time_ns;
    }
  }
  bool Text(const std::string& value) {
    if (field_ == "path") {
      std::optional<std::string> path = DecodePath(value);
      if (path) document.path = *std::move(path);
      return !document.path.empty() || Fail(Msg("path: not a correctly encoded relative path"));
    }
    if (field_ == "mode") {
      return (ReadNumber(value, &document.mode, 8) && document.mode <= kModeMax) ||
             Fail(Msg("mode: not an octal number up to 7777"));
    }
    if (field_ == "mtime_ns") {
      return ReadNumber(value, &document.mtime_ns) || Fail(Msg("mtime_ns: not digits"));
    }
    if (field_ == "sha256") {
      const std::optional<Digest> digest = DigestFromHex(value);
      document.sha256 = digest.value_or(Digest());
      return digest || Fail(Msg("sha256: not a SHA-256 in hexadecimal"));
    }
    if (field_ != "source") return Other();
    document.source = value;
    return value.size() <= kNameBytesMax || Fail(Msg("source: too long"));
  }
  // A value whose type no known field has.
  bool Other() {
    if (depth_ == 0) return Fail(Msg("not a JSON object"));
    if (InChunks()) return Fail(Msg("chunks: contains a value that is not a text"));
    return depth_ != 1 || field_.empty() || Fail(Msg("a field has a value of the wrong type"));
  }
  bool InChunks() const { return depth_ == 2 && field_ == "chunks"; }
  bool Enter() {
    ++depth_;
    return true;
  }
  bool Leave() {
    --depth_;
    return true;
  }
  bool Fail(Msg why) {
    if (error.empty()) error = std::move(why);
    return false;
  }

  size_t depth_ = 0;
  std::string key_;         // the last key at depth 1
  std::string_view field_;  // the same, but empty unless it is required or "source"
};

}  // namespace

bool Document::IsFromDirectory() const {
  return source.empty() || source.starts_with(kDocumentsSources);
}

uint64_t Document::ChunkBytes(size_t number) const {
  CHECK(number < ChunkCount(size));
  return std::min<uint64_t>(size - number * kChunkBytesMax, kChunkBytesMax);
}

uint64_t ChunkCount(uint64_t size) {
  return size / kChunkBytesMax + (size % kChunkBytesMax > 0 ? 1 : 0);
}

std::string EncodeDocument(const Document& document) {
  CHECK(document.size <= kDocumentBytesMax);
  CHECK(document.chunks.size() == ChunkCount(document.size));
  CHECK(document.source.size() <= kNameBytesMax);
  const std::string mode = std::format("{:04o}", document.mode & kModeMax);
  std::string out = "{\"path\":";
  AppendJsonText(EncodePath(document.path), &out);
  out += ",\"size\":" + std::to_string(document.size) + ",\"mode\":\"" + mode +
         "\",\"mtime_ns\":\"" + std::to_string(document.mtime_ns) + "\",\"sha256\":\"" +
         ToHex(document.sha256) + "\",\"chunks\":[";
  for (const Digest& chunk : document.chunks) {
    if (&chunk != &document.chunks.front()) out += ',';
    out += '"' + ToHex(chunk) + '"';
  }
  out += ']';
  if (!document.source.empty()) {
    out += ",\"source\":";
    AppendJsonText(document.source, &out);
  }
  if (!document.md5.empty()) out += ",\"md5\":\"" + document.md5 + '"';
  if (!document.sha1.empty()) out += ",\"sha1\":\"" + document.sha1 + '"';
  if (document.received_us != 0) {
    out += ",\"received_us\":\"" + std::to_string(document.received_us) + '"';
  }
  if (document.ctime_ns != 0) out += ",\"ctime_ns\":\"" + std::to_string(document.ctime_ns) + '"';
  if (!document.left_by.empty()) {
    out += ",\"left_by\":";
    AppendJsonText(document.left_by, &out);
  }
  return out + (document.open ? ",\"open\":true}" : "}");
}

Result<Document> DecodeDocument(std::string_view payload) {
  const auto corrupt = [](const Msg& what) {
    return Status(Code::kCorrupt, Msg("document: {}", {what}));
  };
  if (payload.size() > kDocumentPayloadMax) {
    return corrupt(Msg("payload longer than {} bytes", {kDocumentPayloadMax}));
  }
  Reader reader;
  if (!nlohmann::json::sax_parse(payload, &reader)) return corrupt(reader.error);
  // The last bit is that of "source", which is optional.
  if (!reader.seen.set(std::size(kRequired)).all()) {
    return corrupt(Msg("path, size, mode, mtime_ns, sha256 and chunks are required"));
  }
  const Document& document = reader.document;
  if (document.chunks.size() != ChunkCount(document.size)) {
    return corrupt(Msg("{} {chunk|chunks} for {} bytes", {document.chunks.size(), document.size}));
  }
  return std::move(reader.document);
}

}  // namespace kembar
