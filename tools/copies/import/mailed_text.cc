// SPDX-License-Identifier: Apache-2.0
#include "tools/copies/import/mailed_text.h"

#include <algorithm>
#include <utility>

#include "replicator/base/utf8.h"
#include "tools/copies/import/text.h"

namespace kembar::import {
namespace {

constexpr size_t kLinesOfKeyMax = 4;

// Takes the first line off the text, and trims it.
std::string_view CutMailedLine(std::string_view* text) {
  const std::string_view line = text->substr(0, text->find_first_of("\r\n"));
  text->remove_prefix(line.size());
  text->remove_prefix(text->starts_with("\r\n") ? 2 : std::min<size_t>(text->size(), 1));
  return Trim(line);
}

// Undoes what a word processor makes of a hyphen.
std::string KeyCharacters(std::string_view line) {
  const std::string squeezed = Squeeze(line);
  std::string key;
  for (std::string_view rest = squeezed; !rest.empty();) {
    const Utf8Character one = FirstCharacter(rest);
    const bool dash = one.code >= 0x2010 && one.code <= 0x2015;
    if (one.code != ' ') key += dash ? "-" : rest.substr(0, one.bytes);
    rest.remove_prefix(one.bytes);
  }
  return key;
}

// The id is hexadecimal, so its case does not count. A line may have got a capital first letter.
Result<NoteKey> ParseTypedKey(std::string text) {
  const auto lower = [](char& c) {
    c = c >= 'A' && c <= 'Z' ? static_cast<char>(c - 'A' + 'a') : c;
  };
  const size_t name_end = std::min(text.find('+'), text.size());
  for (size_t at = name_end + 1; at < text.size() && text[at] != '+'; ++at) lower(text[at]);
  Result<NoteKey> key = ParseNoteKey(text);
  if (key.ok() || text.empty()) return key;
  lower(text.front());
  return ParseNoteKey(text);
}

}  // namespace

Result<std::string> ProofAsWritten(std::string_view bytes) {
  ASSIGN_OR_RETURN(const std::string_view text, TextOfFile(bytes));
  std::string proof;
  std::string_view last;
  for (std::string_view rest = text; !rest.empty();) {
    const std::string_view line = CutMailedLine(&rest);
    if (line.empty()) continue;
    if (!last.empty()) proof.append(last).append("\n");
    last = line;
  }
  // The signature begins with a long dash, which a mail program may replace.
  const size_t mark_end = last.find(' ');
  if (mark_end == std::string_view::npos) return proof.append(last);
  return proof.append("\n\u2014").append(last.substr(mark_end)).append("\n");
}

Result<std::vector<NoteKey>> ReadTypedKeys(std::string_view bytes) {
  if (const Status other = CheckIsText(bytes); !other.ok()) {
    return other.WithHint(Msg("save the keys as plain text"));
  }
  ASSIGN_OR_RETURN(const std::string_view text, TextOfFile(bytes));
  std::vector<NoteKey> keys;
  std::string_view rest = text;
  for (size_t number = 1; !rest.empty(); ++number) {
    std::string typed = KeyCharacters(CutMailedLine(&rest));
    if (typed.empty() || typed.starts_with('#')) continue;
    Result<NoteKey> key = ParseTypedKey(typed);
    const Status first = key.status();
    const Msg location = Msg("line {}", {number});
    // A mail program may have wrapped the key, so join the following lines until it parses.
    for (size_t lines = 1; !key.ok() && lines < kLinesOfKeyMax; ++lines, ++number) {
      typed += KeyCharacters(CutMailedLine(&rest));
      key = ParseTypedKey(typed);
    }
    if (!key.ok()) {
      return first.Prepend(location).WithHint(
          Msg("compare it with the letter: l, I and 1 look alike, and so do O and 0. Begin other "
              "text with #"));
    }
    if (std::ranges::find(keys, *key) == keys.end()) keys.push_back(*std::move(key));
  }
  return keys;
}

Result<std::string> FirstTypedLine(std::string_view bytes) {
  ASSIGN_OR_RETURN(const std::string_view text, TextOfFile(bytes));
  std::string_view rest = text, line;
  while (line.empty() && !rest.empty()) line = CutMailedLine(&rest);
  return PlainSpaces(line);
}

}  // namespace kembar::import
