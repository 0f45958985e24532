// SPDX-License-Identifier: Apache-2.0
#include "tools/common/postgres/charset.h"

#include <utility>

#include "replicator/base/utf8.h"

namespace kembar::postgres {

Charset::Charset(Forms forms) : forms_(std::move(forms)) {
  for (size_t i = 0; i < forms_.size(); ++i) {
    const size_t byte = 0x80 + i;
    if (forms_[i].empty()) {
      forms_[i] = {static_cast<char>(0xc0 | byte >> 6), static_cast<char>(0x80 | (byte & 0x3f))};
    }
    bytes_.try_emplace(forms_[i], static_cast<char>(byte));
  }
}

std::string Charset::ToUtf8(std::string_view bytes) const {
  std::string text;
  text.reserve(bytes.size());
  for (const char c : bytes) {
    const auto byte = static_cast<unsigned char>(c);
    if (byte < 0x80) {
      text += c;
    } else {
      text += forms_[byte - 0x80U];
    }
  }
  return text;
}

std::optional<std::string> Charset::FromUtf8(std::string_view text) const {
  std::string bytes;
  bytes.reserve(text.size());
  while (!text.empty()) {
    const Utf8Character first = FirstCharacter(text);
    if (first.code < 0x80) {
      bytes += text.front();
    } else if (const auto found = bytes_.find(text.substr(0, first.bytes)); found != bytes_.end()) {
      bytes += found->second;
    } else {
      return std::nullopt;
    }
    text.remove_prefix(first.bytes);
  }
  return bytes;
}

}  // namespace kembar::postgres
