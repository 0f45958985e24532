// SPDX-License-Identifier: Apache-2.0
// any_case.h — case-insensitive search for a substring, or for words in any order.
//
// Pure.
#pragma once

#include <algorithm>
#include <sstream>
#include <string>
#include <string_view>
#include <vector>

namespace kembar {

// Only the letters of ASCII have two cases here. Every text contains the empty one.
inline bool ContainsInAnyCase(std::string_view text, std::string_view part) {
  const auto lower = [](char c) { return c >= 'A' && c <= 'Z' ? static_cast<char>(c + 32) : c; };
  const auto same = [&lower](char a, char b) { return lower(a) == lower(b); };
  return part.empty() ||
         std::search(text.begin(), text.end(), part.begin(), part.end(), same) != text.end();
}

// People paste titles from letters and chats. So quotes, commas and brackets only part the words,
// and a word loses the punctuation at its end. A text of nothing but such signs is one word.
inline std::vector<std::string> SearchWords(const std::string& typed) {
  std::string text = typed;
  for (const std::string_view sign :
       {"\"", "'", "“", "”", "‘", "’", ",", ";", "(", ")", "\u00a0"}) {
    for (size_t at = 0; (at = text.find(sign, at)) != text.npos;)
      text.replace(at, sign.size(), sign.size(), ' ');
  }
  std::vector<std::string> words;
  std::istringstream stream(text);
  for (std::string word; stream >> word;) {
    word.erase(word.find_last_not_of(".:!?") + 1);
    if (!word.empty()) words.push_back(word);
  }
  if (words.empty() && typed.find_first_not_of(" \t\r\n") != typed.npos) return {typed};
  return words;
}

inline bool HasAllWords(std::string_view text, const std::vector<std::string>& words) {
  return std::ranges::all_of(words, [text](auto& word) { return ContainsInAnyCase(text, word); });
}

}  // namespace kembar
