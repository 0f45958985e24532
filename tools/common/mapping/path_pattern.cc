// SPDX-License-Identifier: Apache-2.0
#include "tools/common/mapping/path_pattern.h"

#include "replicator/schema/percent.h"

namespace kembar::mapping {
namespace {

constexpr size_t kPatternBytesMax = 1'024;
constexpr std::string_view kMany = "**";
constexpr size_t kNoMatch = SIZE_MAX;

std::vector<std::string_view> Split(std::string_view path) {
  std::vector<std::string_view> parts;
  while (true) {
    const size_t slash = std::min(path.find('/'), path.size());
    parts.push_back(path.substr(0, slash));
    if (slash == path.size()) return parts;
    path.remove_prefix(slash + 1);
  }
}

// Takes the lengths of a pattern and a text. Returns how far the pattern matched, or kNoMatch. Its
// element `p` matches any run if `is_star(p)`, or else element `t` of the text if `fits(p, t)`.
template <class IsStar, class Fits>
size_t Match(size_t pattern, size_t text, const IsStar& is_star, const Fits& fits) {
  size_t p = 0;
  size_t t = 0;
  size_t star = kNoMatch;  // the last star and the end of its run, for backtracking
  size_t run_end = 0;
  while (t < text) {
    if (p < pattern && is_star(p)) {
      star = p++;
      run_end = t;
    } else if (p < pattern && fits(p, t)) {
      ++p;
      ++t;
    } else if (star != kNoMatch) {
      p = star + 1;
      t = ++run_end;
    } else {
      return kNoMatch;
    }
  }
  return p;
}

bool GlobMatches(std::string_view glob, std::string_view text) {
  const size_t end = Match(
      glob.size(), text.size(), [&](size_t p) { return glob[p] == '*'; },
      [&](size_t p, size_t t) { return glob[p] == text[t]; });
  return end != kNoMatch && glob.find_first_not_of('*', end) == std::string_view::npos;
}

}  // namespace

std::optional<std::string> CleanPath(std::string_view text, std::string_view base) {
  if (!base.empty() && text.starts_with(base)) text.remove_prefix(base.size());
  std::string path;
  for (const std::string_view part : Split(text)) {
    if (part.empty() || part == ".") continue;
    if (!path.empty()) path += '/';
    path += part;
  }
  if (!IsPlainPath(path)) return std::nullopt;
  return path;
}

Result<PathPattern> PathPattern::Parse(std::string_view text) {
  const auto refuse = [text](const Msg& why) {
    return Status(Code::kInvalid, Msg("\"{}\" {}", {text.substr(0, 200), why}),
                  Msg("write e.g. \"file_prod/paket/{key}/**\""));
  };
  if (text.size() > kPatternBytesMax) return refuse(Msg("is longer than 1,024 bytes"));
  if (!IsPlainPath(text)) return refuse(Msg("has an empty part, \".\" or \"..\""));
  PathPattern pattern;
  for (const std::string_view part : Split(text)) {
    if (part == kKey && pattern.has_key()) return refuse(Msg("has {key} twice"));
    const bool special = part.find(kMany) != part.npos || part.find_first_of("{}") != part.npos;
    if (special && part != kKey && part != kMany) {
      return refuse(Msg("has ** or {key} as a piece of a part"));
    }
    pattern.parts_.emplace_back(part);
  }
  return pattern;
}

bool PathPattern::Matches(std::string_view path, std::string* key) const {
  const std::vector<std::string_view> parts = Split(path);
  std::string_view found;
  const size_t end = Match(
      parts_.size(), parts.size(), [&](size_t p) { return parts_[p] == kMany; },
      [&](size_t p, size_t t) {
        if (parts_[p] != kKey) return GlobMatches(parts_[p], parts[t]);
        found = parts[t];
        return true;
      });
  if (end != parts_.size()) return false;  // a "**" at the end stands for one part at least
  if (key != nullptr) *key = found;
  return true;
}

Result<Exclusion> Exclusion::Parse(const std::vector<std::string>& patterns) {
  Exclusion exclusion;
  for (const std::string& text : patterns) {
    ASSIGN_OR_RETURN(exclusion.patterns_.emplace_back(), PathPattern::Parse(text));
  }
  return exclusion;
}

bool Exclusion::Covers(std::string_view path) const {
  for (const PathPattern& pattern : patterns_) {
    for (size_t end = path.size(); end != path.npos && end > 0; end = path.rfind('/', end - 1)) {
      if (pattern.Matches(path.substr(0, end), nullptr)) return true;
    }
  }
  return false;
}

}  // namespace kembar::mapping
