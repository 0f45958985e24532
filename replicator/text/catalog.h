// SPDX-License-Identifier: Apache-2.0
// catalog.h — turns a message (replicator/base/msg.h) into text for a person. The build makes a
// table of id.po, the Indonesian. English is shown as the source has it.
//
// A function that takes a Language is for display only, in English too. Never compare or send what
// it returns: programs get Msg::English().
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
  std::string_view pattern, shown;
};
// Every pattern with its Indonesian, sorted by the pattern.
std::span<const CatalogRow> CatalogRows();

// The pattern in this language, with its places.
std::string_view PatternIn(Language language, std::string_view english);
inline std::string_view PatternIn(Language language, MsgPattern msg_pattern) {
  return PatternIn(language, msg_pattern.english);
}

// `escape` gets each text that is not one of our patterns, such as a name. Null: it stays as it is.
using EscapeFn = std::string (*)(std::string_view);
std::string TextIn(Language language, const Msg& message, EscapeFn escape = nullptr);

// The reverse of Fill: the values at the places of `pattern`; nothing if `text` differs.
std::optional<std::vector<std::string>> MatchText(std::string_view pattern, std::string_view text);

}  // namespace kembar
