// SPDX-License-Identifier: Apache-2.0
#include "replicator/base/utf8.h"

#include <unictype.h>
#include <unistr.h>
#include <uniwidth.h>

#include <algorithm>
#include <array>
#include <cstdlib>

namespace kembar {
namespace {

const uint8_t* UnitsOf(std::string_view text) {
  return reinterpret_cast<const uint8_t*>(text.data());
}

}  // namespace

Utf8Character FirstLongCharacter(std::string_view text) {
  ucs4_t code = 0;
  const int size = u8_mbtoucr(&code, UnitsOf(text), text.size());
  return size < 0 ? Utf8Character() : Utf8Character{code, static_cast<size_t>(size), true};
}

void AppendCharacter(char32_t code, std::string* text) {
  std::array<uint8_t, 4> units{};
  const int size = u8_uctomb(units.data(), code, units.size());
  size < 0 ? text->append("\uFFFD") : text->append(units.begin(), units.begin() + size);
}

bool IsUtf8(std::string_view text) { return u8_check(UnitsOf(text), text.size()) == nullptr; }

Result<std::string_view> TextOfFile(std::string_view bytes) {
  if (bytes.starts_with("\uFEFF")) bytes.remove_prefix(3);
  const uint8_t* const invalid = u8_check(UnitsOf(bytes), bytes.size());
  // UTF-16 may be valid UTF-8, but it has zero bytes.
  const size_t at = std::min(bytes.find('\0'), invalid == nullptr
                                                   ? std::string_view::npos
                                                   : static_cast<size_t>(invalid - UnitsOf(bytes)));
  if (at == std::string_view::npos) return bytes;
  return Status(
      Code::kInvalid,
      Msg("line {} is not UTF-8 text", {std::ranges::count(bytes.substr(0, at), '\n') + 1}),
      Msg("save the file as UTF-8"));
}

size_t DisplayWidth(std::string_view text) {
  size_t width = 0;
  while (!text.empty()) {
    const Utf8Character character = FirstCharacter(text);
    width +=
        static_cast<size_t>(std::abs(uc_width(character.code, "UTF-8")));  // -1: it is replaced
    text.remove_prefix(character.bytes);
  }
  return width;
}

bool IsWhiteSpace(char32_t code) { return uc_is_property_white_space(code); }
bool HasNoWidth(char32_t code) { return uc_is_general_category(code, UC_CATEGORY_Cf); }
bool ChangesLayout(char32_t code) {
  return uc_is_property_bidi_control(code) || uc_is_property_line_separator(code) ||
         uc_is_property_paragraph_separator(code);
}

std::string ReadableText(std::string_view text) {
  if (IsUtf8(text)) return std::string(text);
  std::string readable;
  while (!text.empty()) {
    const Utf8Character character = FirstCharacter(text);
    readable += character.valid ? text.substr(0, character.bytes) : "\uFFFD";
    text.remove_prefix(character.bytes);
  }
  return readable;
}

bool IsPlainName(std::string_view text, size_t bytes_max) {
  return !text.empty() && text.size() <= bytes_max && std::ranges::all_of(text, [](char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '-' ||
           c == '_' || c == '.';
  });
}

bool IsControlCharacter(char32_t code) { return code < 0x20 || (code >= 0x7f && code < 0xa0); }

bool HasControlCharacter(std::string_view text) {
  while (!text.empty()) {
    const Utf8Character character = FirstCharacter(text);
    if (IsControlCharacter(character.code)) return true;
    text.remove_prefix(character.bytes);
  }
  return false;
}

}  // namespace kembar
