// SPDX-License-Identifier: Apache-2.0
#include "tools/kembarctl/setup/support_filter.h"

#include <absl/strings/ascii.h>
#include <absl/strings/str_split.h>

#include <algorithm>
#include <set>
#include <vector>

#include "node/service/config_file.h"
#include "replicator/base/config_text.h"
#include "tools/common/postgres/connection.h"
#include "tools/office/site/this_server.h"

namespace kembar::ctl {
namespace {

constexpr char kLeftOutMark[] = "…";

bool IsInWord(char c) {
  const auto byte = static_cast<unsigned char>(c);
  return absl::ascii_isalnum(byte) || c == '_' || c == '-' || byte >= 0x80;
}

// The words point into `text`.
std::vector<std::string_view> WordsIn(std::string_view text) {
  std::vector<std::string_view> words;
  for (size_t begin = 0, end = 0; begin < text.size(); begin = ++end) {
    while (end < text.size() && IsInWord(text[end])) ++end;
    if (end > begin) words.push_back(text.substr(begin, end - begin));
  }
  return words;
}

bool IsLowerCaseWord(std::string_view word) {
  return std::ranges::all_of(word,
                             [](char c) { return (c >= 'a' && c <= 'z') || c == '_' || c == '-'; });
}

// The key of a word and its right neighbour; empty: such words are never kept.
std::string PairKey(const std::vector<std::string_view>& words, size_t left) {
  if (left + 1 >= words.size()) return {};
  if (!IsLowerCaseWord(words[left]) || !IsLowerCaseWord(words[left + 1])) return {};
  return std::string(words[left]).append(" ").append(words[left + 1]);
}

// The key of a word that "=" follows; empty: it is no such word.
std::string NameKey(std::string_view text, std::string_view word) {
  const size_t end = static_cast<size_t>(word.data() - text.data()) + word.size();
  return IsLowerCaseWord(word) && text.substr(end).starts_with('=') ? std::string(word) + "=" : "";
}

std::string WhereDsnLeads(const std::string& quoted) {
  const Result<ConfigFile> file = ConfigFile::Parse("[one]\ndsn = " + quoted, "", {"[one]"});
  if (!file.ok()) return kLeftOutMark;
  std::map<std::string, std::string> dsn = postgres::KeywordsOf(file->One("one").Texts()["dsn"]);
  std::string kept;
  for (const char* keyword : {"host", "port", "dbname", "user"}) {
    if (dsn.contains(keyword)) kept.append(keyword).append("=").append(dsn[keyword]).append(" ");
  }
  return Quoted(kept + kLeftOutMark);
}

std::string FilterValue(const std::string& key, const std::string& value) {
  static const std::set<std::string> kHarmless = {
      "accept_logs", "access", "address", "at",          "authorities", "certificate", "data",
      "dir",         "http",   "id",      "institution", "listen",      "log",         "log_level",
      "mapping",     "name",   "nodes",   "publication", "slot",        "source"};
  if (key == "dsn") return WhereDsnLeads(value);
  const bool is_text = value.starts_with('"') || value.starts_with('[');
  const bool is_size = value.ends_with("iB\"") && ParseSize(value.substr(1, value.size() - 2));
  const bool is_empty = value == "\"\"" || value == "[]";
  return !is_text || is_size || is_empty || kHarmless.contains(key) ? value : kLeftOutMark;
}

}  // namespace

void OwnWording::Learn(std::string_view program) {
  // A text of a program ends with a zero byte. Most other runs of bytes are short or have no blank.
  for (size_t begin = 0; begin < program.size();) {
    const size_t end = std::min(program.find('\0', begin), program.size());
    const std::string_view text = program.substr(begin, end - begin);
    begin = end + 1;
    if (text.size() < 5 || (text.find(' ') == text.npos && text.find('=') == text.npos)) continue;
    const auto is_binary = [](char c) { return c > 0 && c < ' ' && c != '\n'; };
    if (std::none_of(text.begin(), text.end(), is_binary)) LearnText(text);
  }
}

void OwnWording::LearnText(std::string_view text) {
  const std::vector<std::string_view> words = WordsIn(text);
  for (size_t i = 0; i < words.size(); ++i) {
    known_.insert(PairKey(words, i));
    known_.insert(NameKey(text, words[i]));
  }
  known_.erase("");
}

std::string OwnWording::Filter(std::string_view message) const {
  const std::vector<std::string_view> words = WordsIn(message);
  std::string kept;
  for (size_t i = 0; i < words.size(); ++i) {
    const bool is_name = known_.contains(NameKey(message, words[i]));
    const bool is_known = is_name || known_.contains(PairKey(words, i)) ||
                          (i > 0 && known_.contains(PairKey(words, i - 1)));
    if (!is_known && kept.ends_with(kLeftOutMark)) continue;
    if (!kept.empty() && !kept.ends_with('=')) kept += ' ';
    kept += is_known ? words[i] : std::string_view(kLeftOutMark);
    if (is_name) kept += '=';
  }
  return kept;
}

std::string FilterConfig(const std::string& printed) {
  constexpr std::string_view kEquals = " = ";
  std::string kept;
  for (const std::string& line : std::vector<std::string>(absl::StrSplit(printed, '\n'))) {
    const size_t equals = line.find(kEquals);
    if (equals == line.npos) {
      if (line.starts_with('[')) kept.append(line).append("\n");
      continue;
    }
    const size_t from = equals + kEquals.size();
    const std::string key = line.substr(0, equals);
    const std::string value = line.substr(from, line.rfind("  # ") - from);  // without the help
    kept.append(key).append(kEquals).append(FilterValue(key, value)).append("\n");
  }
  return kept;
}

}  // namespace kembar::ctl
