// SPDX-License-Identifier: Apache-2.0
// copy_text.cc — see copy_text.h.
#include "tools/postgres/copy_text.h"

#include <algorithm>

#include "replicator/schema/json_text.h"

namespace kembar::postgres {
namespace {

using capture::ValueView;

// The characters that are escaped, and the letter that follows the backslash for each.
constexpr std::string_view kEscaped = "\b\f\n\r\t\v\\";
constexpr std::string_view kLetters = "bfnrtv\\";

void AppendEscaped(std::string_view text, std::string* out) {
  size_t from = 0;
  for (size_t i = 0; i < text.size(); ++i) {
    const char c = text[i];
    // A restore runs this test for every character of the database, so it must be fast.
    if (c != '\\' && (c < '\b' || c > '\r')) continue;
    out->append(text.substr(from, i - from));
    out->push_back('\\');
    out->push_back(kLetters[kEscaped.find(c)]);
    from = i + 1;
  }
  out->append(text.substr(from));
}

// Copies a JSON string and consumes its closing quote. JSON escapes the same characters as COPY in
// the same way, and also escapes the quote.
bool TakeJsonText(std::string_view* in, std::string* out) {
  while (true) {
    size_t at = 0;
    while (at < in->size() && !MustEscape((*in)[at])) ++at;
    out->append(in->substr(0, at));
    in->remove_prefix(at);
    if (in->starts_with('"')) break;
    const char letter = in->starts_with('\\') && in->size() > 1 ? (*in)[1] : 'u';
    if (letter == 'u' || letter == '/') return false;
    if (letter != '"') out->push_back('\\');
    out->push_back(letter);
    in->remove_prefix(2);
  }
  in->remove_prefix(1);
  return true;
}

}  // namespace

bool AppendPayload(std::string_view payload, std::span<const std::string> keys, std::string* out) {
  const size_t before = out->size();
  const auto take = [&payload](std::string_view text) {
    if (!payload.starts_with(text)) return false;
    payload.remove_prefix(text.size());
    return true;
  };
  bool fits = take("{");
  for (size_t i = 0; fits && i < keys.size(); ++i) {
    if (i > 0) out->push_back('\t');
    fits = (i == 0 || take(",")) && take(keys[i]);
    if (fits && take("null")) {
      out->append("\\N");
    } else {
      fits = fits && take("\"") && TakeJsonText(&payload, out);
    }
  }
  if (fits && payload == "}") {
    out->push_back('\n');
    return true;
  }
  out->resize(before);
  return false;
}

void AppendCopyRow(std::span<const ValueView> values, std::string* out) {
  for (size_t i = 0; i < values.size(); ++i) {
    if (i > 0) out->push_back('\t');
    if (values[i]) {
      AppendEscaped(*values[i], out);
    } else {
      out->append("\\N");
    }
  }
  out->push_back('\n');
}

Result<std::vector<ValueView>> ParseCopyRow(std::string_view line,
                                            std::vector<std::string>* storage) {
  if (line.find('\n') != line.npos || line.find('\r') != line.npos) {
    return Status(Code::kCorrupt, "COPY row: a line end inside the row");
  }
  storage->clear();
  const auto columns = static_cast<size_t>(std::count(line.begin(), line.end(), '\t')) + 1;
  // The vector must never reallocate: views into short strings would dangle.
  storage->reserve(columns);
  std::vector<ValueView> values;
  values.reserve(columns);
  for (size_t at = 0; at <= line.size(); ++at) {
    const size_t from = at;
    while (at < line.size() && line[at] != '\t' && line[at] != '\\') ++at;
    values.emplace_back(line.substr(from, at - from));
    if (at == line.size() || line[at] == '\t') continue;
    // The value has escapes. After a backslash, even a tab belongs to it.
    std::string& text = storage->emplace_back(*values.back());
    for (; at < line.size() && line[at] != '\t'; ++at) {
      const bool escaped = line[at] == '\\';
      if (escaped && ++at == line.size()) {
        return Status(Code::kCorrupt, "COPY row: its last column ends in a backslash");
      }
      const size_t letter = escaped ? kLetters.find(line[at]) : kLetters.npos;
      text.push_back(letter == kLetters.npos ? line[at] : kEscaped[letter]);
    }
    values.back() = line.substr(from, at - from) == "\\N" ? ValueView() : text;
  }
  return values;
}

}  // namespace kembar::postgres
