// SPDX-License-Identifier: Apache-2.0
#include "replicator/health/evidence/file_patterns.h"

#include <algorithm>
#include <iterator>

namespace kembar {
namespace {

constexpr size_t kPatternsOfKindMax = 5'000, kPatternsOfFolderMax = 200;
constexpr size_t kPatternPartBytesMax = 48, kPatternFoldersMax = 8;
constexpr size_t kPartsOfName = 2;  // a pattern ends with the first word and the whole name

bool IsPathDigit(char c) { return c >= '0' && c <= '9'; }
char LowerPathLetter(char c) { return c >= 'A' && c <= 'Z' ? static_cast<char>(c + 'a' - 'A') : c; }
bool IsPathHex(char c) {
  return IsPathDigit(c) || (LowerPathLetter(c) >= 'a' && LowerPathLetter(c) <= 'f');
}
bool IsPathWordByte(char c) {
  return IsPathDigit(c) || (LowerPathLetter(c) >= 'a' && LowerPathLetter(c) <= 'z');
}

// "b17" becomes "b#". A hash or a random name becomes "#".
std::string PatternOfWord(std::string_view word) {
  constexpr size_t kHashLeast = 8, kRandomLeast = 20;
  if (word.size() >= kHashLeast && std::ranges::all_of(word, IsPathHex)) return "#";
  if (word.size() >= kRandomLeast) return "#";
  std::string pattern;
  for (const char c : word) {
    if (!IsPathDigit(c)) {
      pattern += LowerPathLetter(c);
    } else if (!pattern.ends_with('#')) {
      pattern += '#';
    }
  }
  return pattern;
}

// The groups of a date or a UUID become one "#".
std::string PatternOfText(std::string_view text) {
  constexpr size_t kUuidBytes = 36, kUuidFirstDash = 8;
  const auto in_uuid = [](char c) { return IsPathHex(c) || c == '-'; };
  std::string pattern;
  while (!text.empty() && pattern.size() < kPatternPartBytesMax) {
    const bool uuid = text.size() >= kUuidBytes && text[kUuidFirstDash] == '-' &&
                      std::ranges::all_of(text.substr(0, kUuidBytes), in_uuid);
    const auto word =
        static_cast<size_t>(std::ranges::find_if_not(text, IsPathWordByte) - text.begin());
    const size_t taken = uuid ? kUuidBytes : std::max<size_t>(word, 1);
    pattern += uuid ? "#" : word == 0 ? " " : PatternOfWord(text.substr(0, word));
    if (pattern.ends_with("# #")) pattern.resize(pattern.size() - 2);
    text.remove_prefix(taken);
  }
  return pattern;
}

// Folders that spread files by their hashes have names such as "3f" and "ab".
std::string PatternOfFolder(std::string_view name) {
  constexpr size_t kSpreadingMax = 3;
  const bool spreads = name.size() <= kSpreadingMax && std::ranges::all_of(name, IsPathHex);
  return spreads ? "#" : PatternOfText(name);
}

// The parts are: the depth, the first folders, the extension, the name's first word, and the name.
// Patterns of one depth have the same length.
std::vector<std::string> PatternOfPath(std::string_view path) {
  constexpr size_t kExtensionMax = 6;
  std::vector<std::string> pattern = {std::to_string(std::ranges::count(path, '/'))};
  for (size_t slash = 0; (slash = path.find('/')) != std::string_view::npos;) {
    if (pattern.size() <= kPatternFoldersMax)
      pattern.push_back(PatternOfFolder(path.substr(0, slash)));
    path.remove_prefix(slash + 1);
  }
  const size_t dot = path.rfind('.');
  const bool extension = dot != std::string_view::npos && path.size() - dot <= kExtensionMax;
  pattern.push_back(extension ? PatternOfText(path.substr(dot + 1)) : "");
  const std::string name = PatternOfText(extension ? path.substr(0, dot) : path);
  pattern.push_back(name.substr(0, name.find(' ')));
  pattern.push_back(name);
  return pattern;
}

}  // namespace

// The limits hold for each kind and folder, so that thumbnails cannot crowd the bids out.
void FilePatterns::Learn(std::string_view path, Kind kind) {
  const auto number = static_cast<size_t>(kind);
  const Pattern pattern = PatternOfPath(path);
  has_bids_ = has_bids_ || kind == Kind::kWithRow;
  if (!patterns_.contains(pattern)) {
    if (added_[number] >= kPatternsOfKindMax) return;
    size_t& in_folder = added_in_[number][Pattern(pattern.begin(), pattern.end() - kPartsOfName)];
    if (in_folder >= kPatternsOfFolderMax) return;
    ++in_folder;
    ++added_[number];
  }
  ++patterns_[pattern].by_kind[number];
}

// The share of values that came only once estimates how likely the next value is a new one.
bool FilePatterns::BidsVary(const Examples& examples, size_t part) {
  constexpr uint64_t kUniqueLeast = 3, kUniqueMany = 50;
  std::map<std::string_view, uint64_t> bids;
  uint64_t all = 0;
  for (const auto* example : examples) {
    bids[example->first[part]] += example->second[Kind::kWithRow];
    all += example->second[Kind::kWithRow];
  }
  const auto unique = static_cast<uint64_t>(
      std::ranges::count_if(bids, [](const auto& value) { return value.second == 1; }));
  return unique >= kUniqueMany || (unique >= kUniqueLeast && unique * 4 >= all);
}

// Counts the known files that resemble `path`, among those of bids and those of the kind `other`.
// Each part narrows them down, except a part that matches none and in which bids vary freely.
FilePatterns::Counts FilePatterns::CountAlike(std::string_view path, Kind other) const {
  const Pattern pattern = PatternOfPath(path);
  Examples alike;
  for (auto one = patterns_.lower_bound({pattern[0]});
       one != patterns_.end() && one->first[0] == pattern[0]; ++one) {
    if (one->second[Kind::kWithRow] + one->second[other] > 0) alike.push_back(&*one);
  }
  for (size_t part = 1; part < pattern.size(); ++part) {
    Examples equal;
    std::ranges::copy_if(alike, std::back_inserter(equal), [&](const auto* example) {
      return example->first[part] == pattern[part];
    });
    if (!equal.empty() || !BidsVary(alike, part)) alike = std::move(equal);
  }
  Counts sum;
  for (const auto* example : alike) {
    std::ranges::transform(sum.by_kind, example->second.by_kind, sum.by_kind.begin(),
                           std::plus<>());
  }
  return sum;
}

FilePatterns::Likeness FilePatterns::Compare(std::string_view path) const {
  if (!has_bids_) return Likeness::kUnclear;
  const Counts alike = CountAlike(path, Kind::kWithoutRow);
  if (alike[Kind::kWithRow] == 0) return Likeness::kOther;
  return alike[Kind::kWithRow] > alike[Kind::kWithoutRow] ? Likeness::kBid : Likeness::kUnclear;
}

bool FilePatterns::NeverComes(std::string_view path) const {
  constexpr uint64_t kMissedLeast = 3, kMissedForEachCome = 4;
  const Counts alike = CountAlike(path, Kind::kNeverCame);
  return alike[Kind::kNeverCame] >=
         std::max(kMissedLeast, kMissedForEachCome * alike[Kind::kWithRow]);
}

}  // namespace kembar
