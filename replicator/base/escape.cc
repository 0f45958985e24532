// SPDX-License-Identifier: Apache-2.0
#include "replicator/base/escape.h"

#include <algorithm>

#include "replicator/base/utf8.h"

namespace kembar {
namespace {

bool IsHarmfulCharacter(const Utf8Character& character) {
  const char32_t code = character.code;
  return !character.valid || IsControlCharacter(code) || (code >= 0x80 && ChangesLayout(code)) ||
         code == U'\uFEFF';
}

bool IsAsciiLetterOrDigit(char c) {
  return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9');
}

// The form $'…' of bash, with octal escapes. The apostrophe is octal too, so a shell that lacks
// this form still reads one quoted word and runs nothing.
std::string DollarQuoted(std::string_view text) {
  std::string word = "$'";
  while (!text.empty()) {
    const Utf8Character character = FirstCharacter(text);
    const bool octal =
        IsHarmfulCharacter(character) || character.code == '\'' || character.code == '\\';
    for (const char c : text.substr(0, character.bytes)) {
      if (!octal) {
        word += c;
        continue;
      }
      const int byte = static_cast<unsigned char>(c);
      word += '\\';
      for (const int shift : {6, 3, 0}) word += static_cast<char>('0' + ((byte >> shift) & 7));
    }
    text.remove_prefix(character.bytes);
  }
  return word + "'";
}

}  // namespace

std::string PlainLine(std::string_view text) {
  std::string line;
  while (!text.empty()) {
    const Utf8Character character = FirstCharacter(text);
    if (character.code == '\n' || character.code == '\r' || character.code == '\t') {
      line += ' ';
    } else {
      line += IsHarmfulCharacter(character) ? "\ufffd" : text.substr(0, character.bytes);
    }
    text.remove_prefix(character.bytes);
  }
  return line;
}

std::string ChatLine(std::string_view text) {
  const std::string plain = PlainLine(text);
  std::string line;
  for (size_t i = 0; i < plain.size(); ++i) {
    const bool word_follows = i + 1 < plain.size() && plain[i + 1] != ' ';
    // Chats share no escape, so the sign is replaced by its wide form, which looks the same.
    if (plain[i] == '@' && word_follows) {
      line += "\uff20";
    } else if (plain[i] == '<' && word_follows) {
      line += "\uff1c";
    } else {
      // A blank breaks a Markdown link, "[label](address)".
      if (plain[i] == '(' && line.ends_with(']')) line += ' ';
      line += plain[i];
    }
  }
  return line;
}

std::string SqlComment(std::string_view text) { return "-- " + PlainLine(text); }

std::string ShellWord(std::string_view text) {
  const auto is_plain = [](char c) {
    return IsAsciiLetterOrDigit(c) || std::string_view("-_./:,=+@%").find(c) != std::string::npos;
  };
  if (!text.empty() && std::all_of(text.begin(), text.end(), is_plain)) return std::string(text);
  if (PlainLine(text) != text) return DollarQuoted(text);
  std::string word = "'";
  for (const char c : text) word += c == '\'' ? std::string("'\\''") : std::string(1, c);
  return word + "'";
}

}  // namespace kembar
