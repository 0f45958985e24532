// SPDX-License-Identifier: Apache-2.0
// utf8.h — UTF-8: where a character ends, and which characters a name may not contain.
//
// Pure functions.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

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

bool IsUtf8(std::string_view text);
// Replaces each invalid byte by U+FFFD, so that the text can be shown and sent.
std::string ReadableText(std::string_view text);

// Whether `text` is 1 to `bytes_max` letters, digits, '-', '_' and '.', which need no escaping.
bool IsPlainName(std::string_view text, size_t bytes_max);

// The control characters are U+0000–001F and U+007F–009F.
bool IsControlCharacter(char32_t code);
bool HasControlCharacter(std::string_view text);

}  // namespace kembar
