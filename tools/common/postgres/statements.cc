// SPDX-License-Identifier: Apache-2.0
#include "tools/common/postgres/statements.h"

#include <algorithm>
#include <cctype>
#include <utility>

namespace kembar::postgres {
namespace {

bool IsNameChar(char c) {
  const char small = static_cast<char>(c | 0x20);
  return (small >= 'a' && small <= 'z') || (c >= '0' && c <= '9') || c == '_' || c == '$' ||
         static_cast<unsigned char>(c) >= 0x80;
}

// Returns the end of the block comment at the beginning of `rest`. Such comments may be nested.
size_t SkipBlockComment(std::string_view rest) {
  size_t end = 2;
  for (int depth = 1; depth > 0 && end < rest.size();) {
    const bool begins = rest.substr(end, 2) == "/*";
    const bool ends = rest.substr(end, 2) == "*/";
    depth += begins ? 1 : ends ? -1 : 0;
    end += begins || ends ? 2 : 1;
  }
  return end;
}

// Returns the end of the string, name or comment that begins at `at`; `at` if none does. `escapes`:
// the last string was like E'\\', and this may continue it after a doubled quote or a line break.
size_t SkipQuoted(std::string_view sql, size_t at, bool* escapes) {
  const std::string_view rest = sql.substr(at);
  const auto behind = [&](std::string_view end, size_t from) {
    const size_t found = rest.find(end, from);
    return found == rest.npos ? sql.size() : at + found + end.size();
  };
  if (rest.starts_with("--")) return at + std::min(rest.find_first_of("\r\n"), rest.size() - 1) + 1;
  if (rest.starts_with("/*")) return at + SkipBlockComment(rest);
  if (rest[0] == '"') return behind("\"", 1);  // a doubled quote begins the same name again
  if (rest[0] == '\'') {
    *escapes = *escapes ||
               (at > 0 && (sql[at - 1] | 0x20) == 'e' && (at == 1 || !IsNameChar(sql[at - 2])));
    size_t end = 1;
    while (end < rest.size() && rest[end] != '\'') end += *escapes && rest[end] == '\\' ? 2u : 1u;
    return std::min(at + end + 1, sql.size());
  }
  if (rest[0] != '$' || (at > 0 && IsNameChar(sql[at - 1]))) return at;
  const size_t tag = rest.find('$', 1);
  if (tag == rest.npos ||
      !std::all_of(rest.begin() + 1, rest.begin() + static_cast<long>(tag), IsNameChar)) {
    return at;
  }
  return behind(rest.substr(0, tag + 1), tag + 1);
}

// Returns how the last word changes the depth of BEGIN ATOMIC … END, and of CASE … END inside it.
int Deeper(const std::vector<std::string>& words) {
  const std::string& word = words.back();
  if (word == "END") return -1;
  return word == "CASE" || (word == "ATOMIC" && words.size() > 1 && words.end()[-2] == "BEGIN");
}

}  // namespace

std::vector<Statement> SplitStatements(std::string_view sql) {
  std::vector<Statement> all(1);
  size_t begin = 0;
  size_t first = 0;  // where the statement begins, after its comments
  int brackets = 0;
  int blocks = 0;
  bool escapes = false;
  const auto add = [&](std::string word) {
    if (brackets <= 0) all.back().outer_words.push_back(word);
    all.back().words.push_back(std::move(word));
  };
  for (size_t at = 0; at < sql.size();) {
    std::vector<std::string>& words = all.back().words;
    if (words.empty()) first = at;
    const size_t end = SkipQuoted(sql, at, &escapes);
    if (end != at) {
      const bool comment = sql[at] == '-' || sql[at] == '/';
      if (!comment) add("'");
      at = end;
      continue;
    }
    if (!std::isspace(static_cast<unsigned char>(sql[at]))) escapes = false;
    if (IsNameChar(sql[at])) {
      std::string word;
      for (; at < sql.size() && IsNameChar(sql[at]); ++at) {
        word += static_cast<char>(sql[at] >= 'a' && sql[at] <= 'z' ? sql[at] - 0x20 : sql[at]);
      }
      add(std::move(word));
      if (blocks > 0 || words.back() == "ATOMIC") blocks += Deeper(words);
      continue;
    }
    if (sql[at] == '\\') all.back().has_psql_command = true;
    if (sql[at] == '(') ++brackets;
    if (sql[at] == ')') --brackets;
    if (sql[at++] != ';' || brackets > 0 || blocks > 0 || words.empty()) continue;
    all.back().comments = sql.substr(begin, first - begin);
    all.back().sql = sql.substr(first, at - first);
    begin = first = at;
    brackets = 0;
    all.emplace_back();
  }
  all.back().comments = sql.substr(begin, first - begin);
  all.back().sql = sql.substr(first);
  if (all.back().words.empty()) all.pop_back();
  return all;
}

}  // namespace kembar::postgres
