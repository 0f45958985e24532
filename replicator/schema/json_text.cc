// SPDX-License-Identifier: Apache-2.0
#include "replicator/schema/json_text.h"

#include "replicator/base/bytes.h"

namespace kembar {
namespace {

// These characters are escaped by a backslash and a letter.
constexpr std::string_view kEscaped = "\"\\\b\f\n\r\t";
constexpr std::string_view kLetters = "\"\\bfnrt";

}  // namespace

void AppendJsonText(std::string_view text, std::string* out) {
  out->push_back('"');
  size_t from = 0;
  for (size_t i = 0; i < text.size(); ++i) {
    const char c = text[i];
    if (!MustEscape(c)) continue;
    out->append(text.substr(from, i - from));
    from = i + 1;
    out->push_back('\\');
    if (const size_t at = kEscaped.find(c); at != kEscaped.npos) {
      out->push_back(kLetters[at]);
    } else {
      out->append("u00" + ToHex(std::string_view(&c, 1)));
    }
  }
  out->append(text.substr(from));
  out->push_back('"');
}

}  // namespace kembar
