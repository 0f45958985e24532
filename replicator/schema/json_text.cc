// SPDX-License-Identifier: Apache-2.0
#include "replicator/schema/json_text.h"

#include <algorithm>
#include <array>

#include "replicator/base/bytes.h"

namespace kembar {
namespace {

// These characters are escaped by a backslash and a letter.
constexpr std::string_view kEscaped = "\"\\\b\f\n\r\t";
constexpr std::string_view kLetters = "\"\\bfnrt";

constexpr std::array<bool, 256> kMustEscape = [] {
  std::array<bool, 256> must{};
  for (size_t c = 0; c < must.size(); ++c) must[c] = c < 0x20 || c == '"' || c == '\\';
  return must;
}();

}  // namespace

size_t PlainJsonBytes(std::string_view text) {
  const auto must_escape = [](char c) { return kMustEscape[static_cast<unsigned char>(c)]; };
  return static_cast<size_t>(std::find_if(text.begin(), text.end(), must_escape) - text.begin());
}

void AppendJsonText(std::string_view text, std::string* out) {
  out->push_back('"');
  while (true) {
    const size_t plain = PlainJsonBytes(text);
    out->append(text.substr(0, plain));
    if (plain == text.size()) break;
    out->push_back('\\');
    if (const size_t at = kEscaped.find(text[plain]); at != kEscaped.npos) {
      out->push_back(kLetters[at]);
    } else {
      out->append("u00" + ToHex(text.substr(plain, 1)));
    }
    text.remove_prefix(plain + 1);
  }
  out->push_back('"');
}

}  // namespace kembar
