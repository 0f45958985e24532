// SPDX-License-Identifier: Apache-2.0
// row.cc — see row.h. The parser is written by hand, because every captured change needs it.
#include "replicator/schema/row.h"

#include <algorithm>
#include <nlohmann/json.hpp>

#include "replicator/base/check.h"
#include "replicator/base/decimal.h"
#include "replicator/base/json.h"
#include "replicator/schema/items.h"
#include "replicator/schema/json_text.h"
#include "replicator/schema/limits.h"

namespace kembar::capture {
namespace {

// A PostgreSQL table has at most 1,600 columns; this limits the memory for a forged row.
constexpr size_t kColumnsMax = 4096;

// The characters that COPY escapes, and the letter that follows the backslash for each.
constexpr std::string_view kCopyEscaped = "\b\f\n\r\t\v\\";
constexpr std::string_view kCopyLetters = "bfnrtv\\";

// Reads any JSON object of texts and nulls, whoever wrote it and however it is spaced.
class Parser {
 public:
  explicit Parser(std::string_view in) : in_(in) {}

  Status Read(Row* row) {
    if (!Take("{")) return Odd(Msg("not an object"));
    while (!Take("}")) {
      if (!row->columns.empty() && !Take(",")) return Odd(Msg("',' or '}' was expected"));
      if (row->columns.size() == kColumnsMax) return Odd(Msg("too many columns"));
      if (!Text(&row->columns.emplace_back())) return Odd(Msg("a column's name was expected"));
      if (!Take(":")) return Odd(Msg("':' was expected"));
      Value& value = row->values.emplace_back();
      if (!Take("null") && !Text(&value.emplace())) return Odd(Msg("a text or null was expected"));
    }
    SkipSpace();
    return at_ == in_.size() ? Status::Ok() : Odd(Msg("bytes after the end"));
  }

  // See AppendCopyLine. A restore runs this for every row of the database, so it must be fast.
  bool ReadAsCopyLine(std::span<const std::string> keys, std::string* out) {
    if (!Take("{")) return false;
    for (size_t i = 0; i < keys.size(); ++i) {
      if (i > 0) out->push_back('\t');
      if ((i > 0 && !Take(",")) || !Take(keys[i])) return false;
      if (Take("null")) {
        out->append("\\N");
      } else if (!Text(out, /*for_copy=*/true)) {
        return false;
      }
    }
    out->push_back('\n');
    return Take("}") && at_ == in_.size();
  }

 private:
  Status Odd(const Msg& what) const {
    return {Code::kCorrupt, Msg("row: {} at byte {}", {what, at_})};
  }
  void SkipSpace() {
    const auto is_space = [](char c) { return c == ' ' || c == '\n' || c == '\r' || c == '\t'; };
    while (at_ < in_.size() && is_space(in_[at_])) ++at_;
  }
  bool Take(std::string_view word) {
    SkipSpace();
    if (!in_.substr(at_).starts_with(word)) return false;
    at_ += word.size();
    return true;
  }
  bool Text(std::string* out, bool for_copy = false) {
    if (!Take("\"")) return false;
    while (true) {
      const size_t plain = PlainJsonBytes(in_.substr(at_));
      out->append(in_.substr(at_, plain));
      at_ += plain;
      if (at_ == in_.size()) return false;
      const char c = in_[at_++];
      if (c == '"') return true;
      if (c != '\\' || at_ == in_.size() || !Escape(in_[at_++], out)) return false;
      // JSON escapes every character that COPY escapes, so only this place needs to look for them.
      if (const size_t i = kCopyEscaped.find(out->back()); for_copy && i != kCopyEscaped.npos) {
        out->back() = '\\';
        out->push_back(kCopyLetters[i]);
      }
    }
  }
  // `letter` follows a backslash.
  bool Escape(char letter, std::string* out) {
    constexpr std::string_view kLetters = "\"\\/bfnrt";
    constexpr std::string_view kMeanings = "\"\\/\b\f\n\r\t";
    const size_t found = kLetters.find(letter);
    if (found == std::string_view::npos) return letter == 'u' && Unicode(out);
    out->push_back(kMeanings[found]);
    return true;
  }
  // Reads the character after \u. One above U+FFFF is written as two surrogates. These are rare.
  bool Unicode(std::string* out) {
    for (const size_t size : {size_t{4}, size_t{10}}) {
      const std::string quoted = "\"\\u" + std::string(in_.substr(at_, size)) + "\"";
      const nlohmann::json text = ParseJson(quoted);
      if (!text.is_string()) continue;
      out->append(text.get_ref<const std::string&>());
      at_ += size;
      return true;
    }
    return false;
  }

  const std::string_view in_;
  size_t at_ = 0;
};

bool HasTwice(const std::vector<std::string>& columns) {
  std::vector<std::string_view> sorted(columns.begin(), columns.end());
  std::sort(sorted.begin(), sorted.end());
  return std::adjacent_find(sorted.begin(), sorted.end()) != sorted.end();
}

std::string PartsPrefix(std::string_view payload) {
  return kPayloadPartPrefix + ToHex(Sha256({payload})) + "/";
}

std::string ReferenceToParts(std::string_view payload) {
  return PartsPrefix(payload) + std::to_string((payload.size() - 1) / kPartBytes + 1);
}

}  // namespace

const Value* Row::Find(std::string_view column) const {
  const auto at = std::find(columns.begin(), columns.end(), column);
  return at == columns.end() ? nullptr : &values[static_cast<size_t>(at - columns.begin())];
}

std::string EncodeRow(std::span<const std::string> columns, std::span<const ValueView> values) {
  CHECK(columns.size() == values.size());
  size_t bytes = 2;
  for (size_t i = 0; i < columns.size(); ++i) {
    bytes += columns[i].size() + (values[i] ? values[i]->size() : 4) + 8;
  }
  std::string out;
  out.reserve(bytes);
  out += '{';
  for (size_t i = 0; i < columns.size(); ++i) {
    if (i > 0) out += ',';
    AppendJsonText(columns[i], &out);
    out += ':';
    if (values[i]) {
      AppendJsonText(*values[i], &out);
    } else {
      out += "null";
    }
  }
  out += '}';
  return out;
}

Result<Row> DecodeRow(std::string_view payload) {
  Row row;
  RETURN_IF_ERROR(Parser(payload).Read(&row));
  if (HasTwice(row.columns)) return Status(Code::kCorrupt, Msg("row: a column appears twice"));
  return row;
}

bool AppendCopyLine(std::string_view payload, std::span<const std::string> keys, std::string* out) {
  const size_t before = out->size();
  if (Parser(payload).ReadAsCopyLine(keys, out)) return true;
  out->resize(before);
  return false;
}

Result<std::vector<ValueView>> ParseCopyLine(std::string_view line,
                                             std::vector<std::string>* storage) {
  if (line.find('\n') != line.npos || line.find('\r') != line.npos) {
    return Status(Code::kCorrupt, Msg("COPY row: a line end inside the row"));
  }
  storage->clear();
  size_t columns = 1;
  for (size_t tab = line.find('\t'); tab != line.npos; tab = line.find('\t', tab + 1)) ++columns;
  // The vector must never reallocate: views into short strings would dangle.
  storage->reserve(columns);
  std::vector<ValueView> values;
  values.reserve(columns);
  size_t backslash = line.find('\\');  // the next one
  for (size_t at = 0; at <= line.size(); ++at) {
    const size_t from = at;
    if (backslash < from) backslash = line.find('\\', from);
    at = std::min({line.find('\t', from), backslash, line.size()});
    values.emplace_back(line.substr(from, at - from));
    if (at == line.size() || line[at] == '\t') continue;
    // The value has escapes. After a backslash, even a tab belongs to it.
    std::string& text = storage->emplace_back(*values.back());
    text.reserve(std::min(line.find('\t', at), line.size()) - from);
    for (; at < line.size() && line[at] != '\t'; ++at) {
      const bool escaped = line[at] == '\\';
      if (escaped && ++at == line.size()) {
        return Status(Code::kCorrupt, Msg("COPY row: its last column ends in a backslash"));
      }
      const size_t letter = escaped ? kCopyLetters.find(line[at]) : kCopyLetters.npos;
      text.push_back(letter == kCopyLetters.npos ? line[at] : kCopyEscaped[letter]);
    }
    values.back() = line.substr(from, at - from) == "\\N" ? ValueView() : text;
  }
  return values;
}

std::string StoredPayload(std::string payload) {
  if (payload.size() <= kPayloadBytesMax) return payload;
  return ReferenceToParts(payload);
}

Digest StoredDigest(std::string_view payload) {
  if (payload.size() <= kPayloadBytesMax) return Sha256({payload});
  return Sha256({ReferenceToParts(payload)});
}

std::vector<std::pair<std::string, std::string_view>> PartsOf(std::string_view payload) {
  if (payload.size() <= kPayloadBytesMax) return {};
  const std::string prefix = PartsPrefix(payload);
  std::vector<std::pair<std::string, std::string_view>> parts;
  for (size_t at = 0; at < payload.size(); at += kPartBytes) {
    parts.emplace_back(prefix + std::to_string(at / kPartBytes), payload.substr(at, kPartBytes));
  }
  return parts;
}

bool IsReference(std::string_view stored) { return stored.starts_with(kPayloadPartPrefix); }

Result<std::string> ReadParts(std::string_view reference, const GetPart& get) {
  const size_t slash = reference.rfind('/') + 1;
  const std::string prefix(reference.substr(0, slash));
  uint64_t parts = 0;
  ReadNumber(reference.substr(slash), &parts);
  std::string payload;
  for (uint64_t part = 0; part < parts; ++part) {
    ASSIGN_OR_RETURN(const std::string bytes, get(prefix + std::to_string(part)));
    payload += bytes;
  }
  if (PartsPrefix(payload) == prefix) return payload;
  return Status(Code::kCorrupt, Msg("the parts of {} are not the right ones", {reference}));
}

}  // namespace kembar::capture
