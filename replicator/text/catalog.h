// SPDX-License-Identifier: Apache-2.0
// catalog.h — translates messages (replicator/base/msg.h). The Indonesian texts are in id.po, which
// the build makes into a table. What that table lacks stays English.
//
// Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "replicator/base/msg.h"

namespace kembar {

enum class Language : uint8_t { kIndonesian, kEnglish };

struct CatalogRow {
  std::string_view english, indonesian;
};
// All rows of id.po, sorted by the English pattern.
std::span<const CatalogRow> CatalogRows();

// The pattern in this language, with its places.
std::string_view PatternIn(Language language, std::string_view english);
inline std::string_view PatternIn(Language language, Words words) {
  return PatternIn(language, words.english);
}

// `escape` gets each text that is not one of our patterns, such as a name. Null: it stays as it is.
using EscapeFn = std::string (*)(std::string_view);
std::string TextIn(Language language, const Msg& message, EscapeFn escape = nullptr);

// The reverse of Fill: the values at the places of `pattern`; nothing if `text` differs.
std::optional<std::vector<std::string>> MatchText(std::string_view pattern, std::string_view text);

}  // namespace kembar
