// SPDX-License-Identifier: Apache-2.0
#include "replicator/text/catalog.h"

#include <algorithm>


namespace kembar {
namespace {

// A pattern with fewer letters of its own, such as "{} of {}", also fits sentences that are not
// ours.
constexpr size_t kDistinctiveBytes = 16;
constexpr int kFinishedDepthMax = 8;

// The pattern with the first or the second text of each "{one|many}".
std::string WithChoice(std::string_view pattern, bool one) {
  std::string chosen;
  for (size_t bar = pattern.find('|'); bar != pattern.npos; bar = pattern.find('|')) {
    const size_t open = pattern.rfind('{', bar), close = pattern.find('}', bar);
    if (open == pattern.npos || close == pattern.npos || pattern.find('}', open) != close) break;
    chosen.append(pattern.substr(0, open));
    chosen.append(one ? pattern.substr(open + 1, bar - open - 1)
                      : pattern.substr(bar + 1, close - bar - 1));
    pattern.remove_prefix(close + 1);
  }
  return chosen.append(pattern);
}

std::optional<std::vector<std::string>> MatchPlaces(std::string_view pattern,
                                                    std::string_view text) {
  std::vector<std::string> values;
  size_t place = pattern.find("{}");
  if (!text.starts_with(pattern.substr(0, place))) return std::nullopt;
  if (place == pattern.npos && text.size() != pattern.size()) return std::nullopt;
  text.remove_prefix(std::min(place, text.size()));
  while (place != pattern.npos) {
    pattern.remove_prefix(place + 2);
    place = pattern.find("{}");
    const std::string_view literal = pattern.substr(0, place);
    size_t end = text.find(literal);
    if (place == pattern.npos)
      end = text.ends_with(literal) ? text.size() - literal.size() : text.npos;
    if (end == text.npos) return std::nullopt;
    values.emplace_back(text.substr(0, end));
    text.remove_prefix(end + literal.size());
  }
  return values;
}

bool HasBlank(std::string_view text) { return text.find(' ') != text.npos; }

// Finds the pattern of a sentence that came with its values in it. The one with the most letters of
// its own wins. Otherwise the parts of "doing: trouble" are looked for one by one.
Msg Recognised(std::string_view english, int depth) {
  if (depth > kFinishedDepthMax) return Msg::Plain(english);
  if (const size_t hint = english.find(" (hint: ");
      hint != english.npos && english.ends_with(')')) {
    const std::string_view advice = english.substr(hint + std::string_view(" (hint: ").size());
    return Msg("{} (hint: {})", {Recognised(english.substr(0, hint), depth + 1),
                                 Recognised(advice.substr(0, advice.size() - 1), depth + 1)});
  }
  std::string_view best;
  std::vector<std::string> best_values;
  size_t most = 0;
  const auto consider = [&](std::string_view pattern) {
    std::optional<std::vector<std::string>> values = MatchText(pattern, english);
    if (!values) return;
    size_t own = english.size();
    for (const std::string& value : *values) own -= value.size();
    if (own <= most || (own < kDistinctiveBytes && std::ranges::any_of(*values, HasBlank))) return;
    most = own;
    best = pattern;
    best_values = *std::move(values);
  };
  for (const CatalogRow& row : CatalogRows()) consider(row.pattern);
  if (most > 0) {
    std::vector<Msg> values;
    values.reserve(best_values.size());
    for (const std::string& value : best_values)
      values.push_back(HasBlank(value) ? Recognised(value, depth + 1) : Msg::Plain(value));
    return {Msg::Kind::kPattern, std::string(best), std::move(values)};
  }
  for (const std::string_view between : {"\n", ": ", "; "}) {
    const size_t at = english.find(between);
    if (at == english.npos) continue;
    const std::string_view rest = english.substr(at + between.size());
    return Recognised(english.substr(0, at), depth + 1) + Msg::Plain(between) +
           (HasBlank(rest) ? Recognised(rest, depth + 1) : Msg::Plain(rest));
  }
  return Msg::Plain(english);
}

}  // namespace

std::string_view PatternIn(Language language, std::string_view english) {
  if (language == Language::kEnglish) return english;
  const std::span<const CatalogRow> rows = CatalogRows();
  const auto row = std::ranges::lower_bound(rows, english, {}, &CatalogRow::pattern);
  return row != rows.end() && row->pattern == english ? row->shown : english;
}

std::string TextIn(Language language, const Msg& message, EscapeFn escape) {
  const bool translates = language != Language::kEnglish;
  return message.Render([=](const Msg& part) {
    std::string text(part.text());
    switch (part.kind()) {
      case Msg::Kind::kPattern: return std::string(PatternIn(language, part.text()));
      case Msg::Kind::kFinished:
        if (translates) return TextIn(language, Recognised(text, 0), escape);
        [[fallthrough]];
      case Msg::Kind::kPlain: return escape != nullptr ? escape(text) : text;
      case Msg::Kind::kNumber:
        for (char& c : text) {
          if (translates && (c == '.' || c == ',')) c = c == '.' ? ',' : '.';
        }
        return text;
      case Msg::Kind::kClock:
        if (translates) std::ranges::replace(text, ':', '.');
        return text;
      default: return text;
    }
  });
}

std::optional<std::vector<std::string>> MatchText(std::string_view pattern, std::string_view text) {
  if (pattern.find('|') == pattern.npos) return MatchPlaces(pattern, text);
  auto values = MatchPlaces(WithChoice(pattern, false), text);
  return values ? values : MatchPlaces(WithChoice(pattern, true), text);
}

}  // namespace kembar
