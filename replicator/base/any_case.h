// SPDX-License-Identifier: Apache-2.0
// any_case.h — case-insensitive search for a substring.
//
// Pure.
#pragma once

#include <algorithm>
#include <string_view>

namespace kembar {

// Only the letters of ASCII have two cases here. Every text contains the empty one.
inline bool ContainsInAnyCase(std::string_view text, std::string_view part) {
  const auto lower = [](char c) { return c >= 'A' && c <= 'Z' ? static_cast<char>(c + 32) : c; };
  const auto same = [&lower](char a, char b) { return lower(a) == lower(b); };
  return part.empty() ||
         std::search(text.begin(), text.end(), part.begin(), part.end(), same) != text.end();
}

}  // namespace kembar
