// SPDX-License-Identifier: Apache-2.0
// utf8.h — UTF-8: the text of a file, its characters, their classes and their widths.
//
// Pure functions.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include "replicator/base/status.h"

namespace kembar {

struct Utf8Character {
  char32_t code = 0xfffd;
  size_t bytes = 1;
  bool valid = false;  // false: the first byte does not begin a valid character
};
// FirstCharacter calls this when the character is not ASCII.
Utf8Character FirstLongCharacter(std::string_view text);
// The first character of `text`, which must not be empty. Overlong forms, surrogates and everything
// above U+10FFFF are not valid (Unicode 15, table 3-7).
inline Utf8Character FirstCharacter(std::string_view text) {
  const auto lead = static_cast<unsigned char>(text.front());
  return lead < 0x80 ? Utf8Character{lead, 1, true} : FirstLongCharacter(text);
}

void AppendCharacter(char32_t code, std::string* text);

bool IsUtf8(std::string_view text);
// The bytes without a byte order mark. kInvalid: they are no UTF-8 text, and the line is named.
Result<std::string_view> TextOfFile(std::string_view bytes);
// The columns that the text takes on a terminal.
size_t DisplayWidth(std::string_view text);
// Replaces each invalid byte by U+FFFD, so that the text can be shown and sent.
std::string ReadableText(std::string_view text);

// Whether `text` is 1 to `bytes_max` letters, digits, '-', '_' and '.', which need no escaping.
bool IsPlainName(std::string_view text, size_t bytes_max);

// The control characters are U+0000–001F and U+007F–009F.
bool IsControlCharacter(char32_t code);
bool HasControlCharacter(std::string_view text);
bool IsWhiteSpace(char32_t code);   // also a no-break space
bool HasNoWidth(char32_t code);     // such as a soft hyphen
bool ChangesLayout(char32_t code);  // it reverses the text after it, or begins a line

}  // namespace kembar
