// SPDX-License-Identifier: Apache-2.0
// lines.h — the lines and tables of an answer, in the reader's language.
//
//   SayLine("{log} is stored at these sites:", log) +
//       SayTable("SITE {name} | SIZE {bytes:bytes}", sites,
//                [](const Site& site) { return Columns(site.name, site.bytes); })
//
// A pattern is a literal in English, and replicator/text/id.po translates it. The names of its
// placeholders are for the translator, who may change their order. Each different placeholder takes
// one value, in the order of the English text, and the compiler checks their number. "{one|many}"
// follows a number, as in replicator/base/msg.h.
//
// Numbers are grouped, true and false become "yes" and "NO", the elements of a list are joined by
// commas, a message is translated, and null becomes "?". All texts go through Printable. A format
// may follow the name:
//   value:rupiah  an exact decimal as money
//   when:time     microseconds since 1970, or an RFC 3339 time, in the local zone
//   age:ago       seconds as "9 min ago"; null as "never"
//   size:bytes    "14.9 kB"
//   index:plain   a number without separators, to be copied
//   list:size     how many elements a list has; or that number itself
//   path:file     an encoded path as people know it
//   key:tender    a package with its tender code and title
//   sha:extra     a column that is left out if the table would not fit the terminal
//   state:word    English words that Kembar has stored or sent, in the reader's language
//
// Thread-safety: only for the command's thread.
#pragma once

#include <algorithm>
#include <array>
#include <functional>
#include <string>
#include <string_view>
#include <type_traits>
#include <vector>

#include "replicator/text/package_label.h"
#include "tools/common/json/json.h"

namespace kembar::ctl {

// While it exists, lines ask `source` for the tender codes and titles of packages. So only a text
// that names packages costs a call. The newest one counts.
class LabelSource {
 public:
  using Source = std::function<PackageLabels(const std::vector<std::string>& packages)>;
  explicit LabelSource(Source source);
  LabelSource(const LabelSource&) = delete;
  ~LabelSource();

  // Without a source there are no labels.
  static PackageLabels Ask(const std::vector<std::string>& packages);

 private:
  const Source source_;
  const LabelSource* const outer_;
};

// Calls `visit` with the name of each placeholder, at its first appearance.
template <class Visit>
constexpr void ForEachPlaceholder(std::string_view pattern, Visit visit) {
  for (size_t open = pattern.find('{'); open != pattern.npos; open = pattern.find('{', open + 1)) {
    const std::string_view braced = pattern.substr(open, pattern.find('}', open) + 1 - open);
    if (braced.find('|') == braced.npos && pattern.find(braced) == open)
      visit(braced.substr(1, braced.size() - 2));
  }
}

// Has no definition. The compiler names it when it refuses a pattern.
void PatternNeedsOneValueForEachPlaceholder();

template <size_t kValues>
struct PatternFor {
  consteval PatternFor(const char* text) : english(text) {  // NOLINT(google-explicit-constructor)
    size_t placeholders = 0;
    ForEachPlaceholder(text, [&](std::string_view) { ++placeholders; });
    if (placeholders != kValues) PatternNeedsOneValueForEachPlaceholder();
  }
  const char* english;
};

// The values of one row of a table.
template <class... Values>
std::array<common::Json, sizeof...(Values)> Columns(const Values&... values) {
  return {common::Json(values)...};
}

using LineValues = std::vector<common::Json>;
std::string FillLine(const char* english, const LineValues& values);
std::string FillTable(const char* english, const std::vector<LineValues>& rows);

// Returns the line, with its line break.
template <class... Values>
std::string SayLine(PatternFor<sizeof...(Values)> pattern, const Values&... values) {
  LineValues all;
  (all.emplace_back(values), ...);
  return FillLine(pattern.english, all);
}

// Returns a table with a row for each element, or nothing if there is none. It is wrapped to the
// width of the terminal. If it has the column {package} and no {title}, the tenders of those keys
// are listed below it.
template <class List, class Make>
std::string SayTable(
    PatternFor<std::tuple_size_v<std::invoke_result_t<Make, const typename List::value_type&>>>
        columns,
    const List& list, Make make) {
  std::vector<LineValues> rows;
  for (const auto& element : list) {
    const auto row = make(element);
    rows.emplace_back(row.begin(), row.end());
  }
  return FillTable(columns.english, rows);
}

}  // namespace kembar::ctl
