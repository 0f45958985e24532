// SPDX-License-Identifier: Apache-2.0
// charset.h — converts between UTF-8 and an encoding with one byte for each character.
//
// Some of these encodings give a few bytes no meaning, such as 0x9d in WIN1252. A database can hold
// such a byte, but its server refuses to send it as UTF-8. Here the byte stands for the character
// with the same number, U+009D, so every text converts and comes back unchanged.
//
// Thread-safety: a value that never changes.
#pragma once

#include <array>
#include <map>
#include <optional>
#include <string>
#include <string_view>

namespace kembar::postgres {

class Charset {
 public:
  // The UTF-8 forms of the bytes 128 to 255. An empty one: this byte has no meaning.
  using Forms = std::array<std::string, 128>;
  explicit Charset(Forms forms);

  std::string ToUtf8(std::string_view bytes) const;
  // nullopt: `text` has a character that the encoding lacks, or is not UTF-8.
  std::optional<std::string> FromUtf8(std::string_view text) const;

 private:
  Forms forms_;
  std::map<std::string, char, std::less<>> bytes_;  // by their forms
};

}  // namespace kembar::postgres
