// SPDX-License-Identifier: Apache-2.0
#include "tools/copies/import/text.h"

#include <algorithm>

#include "replicator/base/utf8.h"

namespace kembar::import {

Status CheckIsText(std::string_view bytes) {
  struct Known {
    std::string_view begin;
    MsgPattern what, hint;
  };
  static constexpr Known kKnown[] = {
      {"\x1f\x8b", MsgPattern("is packed by gzip"),
       MsgPattern("unpack it with gunzip, and import what comes out")},
      {"\x28\xb5\x2f\xfd", MsgPattern("is packed by zstd"), MsgPattern("unpack it with unzstd")},
      {"\3757zXZ", MsgPattern("is packed by xz"), MsgPattern("unpack it with unxz")},
      {"Rar!\x1a", MsgPattern("is a RAR or 7z archive"),
       MsgPattern("unpack it, and import what comes out")},
      {"7z\xbc\xaf", MsgPattern("is a RAR or 7z archive"),
       MsgPattern("unpack it, and import what comes out")},
      {"\xd0\xcf\x11\xe0",
       MsgPattern("is an Excel 97-2003 workbook, or a workbook with a password"),
       MsgPattern("save it as .xlsx without a password")},
      {"%PDF-", MsgPattern("is a PDF document"),
       MsgPattern("import the file from which it was printed")},
  };
  for (const Known& known : kKnown) {
    if (bytes.starts_with(known.begin)) return {Code::kInvalid, known.what, known.hint};
  }
  return {};
}

std::string Tidy(std::string_view utf8, size_t bytes_max) {
  constexpr std::string_view kEllipsis = "…";
  std::string out;
  size_t fits = 0;  // the part of `out` that leaves room for the ellipsis
  bool space = false;
  while (!utf8.empty() && out.size() <= bytes_max) {
    const Utf8Character character = FirstCharacter(utf8);
    if (character.code == ' ' || IsControlCharacter(character.code)) {
      space = !out.empty();
    } else {
      if (space) out += ' ';
      space = false;
      out += utf8.substr(0, character.bytes);
      if (out.size() + kEllipsis.size() <= bytes_max) fits = out.size();
    }
    utf8.remove_prefix(character.bytes);
  }
  return out.size() <= bytes_max ? out : out.substr(0, fits).append(kEllipsis);
}

std::string_view Trim(std::string_view text) {
  size_t begin = text.size();
  size_t end = text.size();
  for (size_t at = 0; at < text.size();) {
    const Utf8Character character = FirstCharacter(text.substr(at));
    if (!IsWhiteSpace(character.code) && !HasNoWidth(character.code)) {
      begin = std::min(begin, at);
      end = at + character.bytes;
    }
    at += character.bytes;
  }
  return text.substr(begin, end - begin);
}

std::string PlainSpaces(std::string_view text) {
  std::string out;
  for (text = Trim(text); !text.empty();) {
    const Utf8Character character = FirstCharacter(text);
    out +=
        character.bytes > 1 && IsWhiteSpace(character.code) ? " " : text.substr(0, character.bytes);
    text.remove_prefix(character.bytes);
  }
  return out;
}

std::string Squeeze(std::string_view text) {
  std::string out;
  for (text = Trim(text); !text.empty();) {
    const Utf8Character character = FirstCharacter(text);
    if (IsWhiteSpace(character.code)) {
      if (!out.ends_with(' ')) out += ' ';
    } else if (!HasNoWidth(character.code)) {
      out += text.substr(0, character.bytes);
    }
    text.remove_prefix(character.bytes);
  }
  return out;
}

std::string Folded(std::string_view text) {
  const std::string squeezed = Squeeze(text);
  std::string out;
  for (text = squeezed; !text.empty();) {
    const Utf8Character character = FirstCharacter(text);
    const char32_t code = character.code;
    // Word processors turn a hyphen into a dash, and an apostrophe into a curly one.
    if ((code >= 0x2010 && code <= 0x2014) || code == 0x2212) {
      out += '-';
    } else if (code == 0x2019) {
      out += '\'';
    } else if (code >= 'A' && code <= 'Z') {
      out += static_cast<char>(code - 'A' + 'a');
    } else {
      out += text.substr(0, character.bytes);
    }
    text.remove_prefix(character.bytes);
  }
  return out;
}

std::string QuotedExcerpt(std::string_view bytes, size_t bytes_max) {
  return "\"" + Tidy(ReadableText(bytes.substr(0, 4 * bytes_max)), bytes_max) + "\"";
}

}  // namespace kembar::import
