// SPDX-License-Identifier: Apache-2.0
#include "tools/copies/import/text.h"

#include <algorithm>

#include "replicator/base/utf8.h"

namespace kembar::import {
namespace {

using namespace std::string_view_literals;

bool HasNoWidth(char32_t code) {
  return (code >= 0x200b && code <= 0x200f) || (code >= 0x202a && code <= 0x202e) ||
         code == 0x2060 || code == 0xfeff || code == 0xad;
}

bool IsWhiteSpace(char32_t code) {
  return code == ' ' || (code >= '\t' && code <= '\r') || code == 0xa0 ||
         (code >= 0x2000 && code <= 0x200a) || code == 0x2028 || code == 0x2029 || code == 0x202f ||
         code == 0x3000;
}

Result<std::string> FromUtf16(std::string_view bytes, bool big_endian) {
  Status broken(Code::kInvalid, Msg("is broken UTF-16 text"), Msg("save it again, as UTF-8"));
  if (bytes.size() % 2 != 0) return broken;
  const auto unit = [bytes, big_endian](size_t at) -> char32_t {
    if (at >= bytes.size()) return 0;
    const char32_t first = static_cast<unsigned char>(bytes[at]);
    const char32_t second = static_cast<unsigned char>(bytes[at + 1]);
    return big_endian ? (first << 8 | second) : (second << 8 | first);
  };
  std::string text;
  text.reserve(bytes.size() / 2);
  for (size_t at = 0; at < bytes.size(); at += 2) {
    char32_t code = unit(at);
    if (code >= 0xd800 && code <= 0xdfff) {
      at += 2;
      const char32_t low = unit(at);
      if (code > 0xdbff || low < 0xdc00 || low > 0xdfff) return broken;
      code = 0x10000 + ((code - 0xd800) << 10) + (low - 0xdc00);
    }
    AppendCharacter(code, &text);
  }
  return text;
}

}  // namespace

Status CheckIsText(std::string_view bytes) {
  struct Known {
    std::string_view begin;
    MsgPattern what, hint;
  };
  static constexpr Known kKnown[] = {
      {"\xff\xfe\0\0"sv, MsgPattern("is UTF-32 text"), MsgPattern("save it again, as UTF-8")},
      {"\0\0\xfe\xff"sv, MsgPattern("is UTF-32 text"), MsgPattern("save it again, as UTF-8")},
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

Result<std::string_view> FromUnicode(std::string_view bytes, std::string* converted) {
  // Without a byte order mark, the zero bytes of the first two characters show UTF-16.
  const auto zeros_at = [bytes](size_t at) {
    return bytes.size() >= 4 && bytes[at] == 0 && bytes[at + 2] == 0 && bytes[1 - at] != 0;
  };
  const bool big_endian = bytes.starts_with("\xfe\xff") || zeros_at(0);
  if (big_endian || bytes.starts_with("\xff\xfe") || zeros_at(1)) {
    ASSIGN_OR_RETURN(*converted, FromUtf16(bytes, big_endian));
    bytes = *converted;
  }
  if (bytes.starts_with("\xef\xbb\xbf")) bytes.remove_prefix(3);
  return bytes;
}

bool IsWindowsText(std::string_view bytes) {
  bool any = false;
  for (size_t at = 0; at < bytes.size(); ++at) {
    if (static_cast<unsigned char>(bytes[at]) < 0x80) continue;
    if (FirstCharacter(bytes.substr(at)).valid) return false;
    any = true;
  }
  return any;
}

std::string FromWindows(std::string_view bytes) {
  // The bytes 0x80 to 0x9f. All others have the number of their character.
  constexpr std::u32string_view kOwn = U"€\x81‚ƒ„…†‡ˆ‰Š‹Œ\x8dŽ\x8f\x90‘’“”•–—˜™š›œ\x9džŸ";
  static_assert(kOwn.size() == 32);
  std::string text;
  text.reserve(bytes.size());
  for (const char c : bytes) {
    const char32_t code = static_cast<unsigned char>(c);
    AppendCharacter(code >= 0x80 && code < 0xa0 ? kOwn[code - 0x80] : code, &text);
  }
  return text;
}

void AppendCharacter(char32_t code, std::string* text) {
  constexpr char32_t kLeads[] = {0, 0xc0, 0xe0, 0xf0};
  unsigned more = code < 0x80 ? 0 : code < 0x800 ? 1 : code < 0x10000 ? 2 : 3;
  text->push_back(static_cast<char>(kLeads[more] | code >> (6 * more)));
  while (more-- > 0) text->push_back(static_cast<char>(0x80 | (code >> (6 * more) & 0x3f)));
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
