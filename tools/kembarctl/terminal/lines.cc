// SPDX-License-Identifier: Apache-2.0
#include "tools/kembarctl/terminal/lines.h"

#include <map>
#include <set>
#include <sstream>
#include <utility>

#include "replicator/base/check.h"
#include "replicator/text/file_names.h"
#include "tools/kembarctl/terminal/format.h"

namespace kembar::ctl {
namespace {

const LabelSource* current_label_source = nullptr;

std::string AgoText(const common::Json& value) {
  if (!value.is_number()) return Say("never");
  const auto ms = static_cast<int64_t>(std::max(0.0, value.get<double>()) * 1000);
  return Say("{} ago", {DurationMsg(ms)});
}

std::string PlainText(const common::Json& value) {
  if (value.is_binary()) return Printable(Say(common::MsgOf(value)));
  if (value.is_boolean()) return Say(value.get<bool>() ? Msg("yes") : Msg("NO"));
  if (value.is_string()) return Printable(value.get<std::string>());
  if (value.is_number_unsigned()) return FormatCount(value.get<uint64_t>());
  if (value.is_number_float())
    return Say(Msg(Msg::Kind::kNumber, FormatTenths(value.get<double>())));
  if (!value.is_array()) return value.is_null() ? "?" : Printable(common::Dump(value));
  std::string text;
  for (const common::Json& element : value) text += (text.empty() ? "" : ", ") + PlainText(element);
  return text;
}

// `part` is the name of a placeholder, with or without a format: "value:rupiah".
std::string ValueText(const common::Json& value, std::string_view part) {
  if (part.ends_with(":ago")) return AgoText(value);
  if (part.ends_with(":size") && !value.is_number()) return FormatCount(value.size());
  if (part.ends_with(":size")) return FormatCount(value.get<uint64_t>());
  if (part.ends_with(":time") && value.is_number()) return FormatTimestamp(value.get<int64_t>());
  if (part.ends_with(":plain") && value.is_number()) return common::Dump(value);
  if (part.ends_with(":bytes") && value.is_number_unsigned()) {
    return BytesText(value.get<uint64_t>(), ReaderLanguage());
  }
  if (part.ends_with(":word") && value.is_array()) {
    std::string words;
    for (const common::Json& element : value)
      words += (words.empty() ? "" : ", ") + ValueText(element, ":word");
    return words;
  }
  if (!value.is_string()) return PlainText(value);
  const std::string text = value.get<std::string>();
  if (part.ends_with(":rupiah")) return FormatRupiah(text);
  if (part.ends_with(":tender"))
    return Say(TenderWithKeyMsg(LabelIn(LabelSource::Ask({text}), text)));
  if (part.ends_with(":file")) return Printable(ShownPath(text));
  if (part.ends_with(":word")) return Say(Msg::Finished(text));
  if (!part.ends_with(":time")) return Printable(text);
  const Result<int64_t> time = ParseTime(text);
  return time.ok() ? FormatTimestamp(*time) : Printable(text);
}

// For the name of each placeholder, the index of its value.
using ValueIndexes = std::map<std::string, size_t, std::less<>>;

ValueIndexes IndexesIn(std::string_view english) {
  ValueIndexes indexes;
  ForEachPlaceholder(english,
                     [&](std::string_view name) { indexes.emplace(name, indexes.size()); });
  return indexes;
}

// `columns` has the form "HEADER {name} | HEADER {name:format}".
std::string RowsAsTable(const std::vector<LineValues>& list, const ValueIndexes& indexes,
                        const std::string& columns, bool with_extra, size_t width) {
  std::vector<Cells> rows(list.size() + 1);  // the first one has the headers
  std::set<size_t> numbers;
  for (size_t at = 0; at < columns.size();) {
    const size_t open = columns.find(" {", at);
    const size_t close = columns.find('}', open);
    CHECK(close != columns.npos);
    const std::string part = columns.substr(open + 2, close - open - 2);
    const std::string header = columns.substr(at, open - at);
    at = close + std::string_view("} | ").size();
    if (!with_extra && part.ends_with(":extra")) continue;
    const bool amount = part.ends_with(":rupiah") || part.ends_with(":size");
    for (size_t i = 0; i < list.size(); ++i) {
      const common::Json& value = list[i][indexes.at(part)];
      if (amount || (value.is_number() && !part.ends_with(":time"))) numbers.insert(rows[0].size());
      rows[i + 1].push_back(ValueText(value, part));
    }
    rows[0].push_back(header);
  }
  return TableText(std::move(rows), width, numbers);
}

size_t WidestLine(const std::string& text) {
  size_t widest = 0;
  std::istringstream lines(text);
  for (std::string line; std::getline(lines, line);) widest = std::max(widest, DisplayWidth(line));
  return widest;
}

std::string TendersOfRows(const std::vector<LineValues>& list, size_t column) {
  std::vector<std::string> packages;
  std::set<std::string> listed;
  for (const LineValues& row : list) {
    const common::Json& key = row[column];
    if (key.is_string() && listed.insert(key.get<std::string>()).second)
      packages.push_back(key.get<std::string>());
  }
  const PackageLabels labels = LabelSource::Ask(packages);
  std::string text;
  for (const std::string& package : packages) {
    const PackageLabel label = LabelIn(labels, package);
    if (!label.code.empty() || !label.title.empty()) text += Say(TenderListItem(label));
  }
  return text.empty() ? text : "\n" + text + "\n";
}

}  // namespace

LabelSource::LabelSource(Source source) : source_(std::move(source)), outer_(current_label_source) {
  current_label_source = this;
}
LabelSource::~LabelSource() { current_label_source = outer_; }

PackageLabels LabelSource::Ask(const std::vector<std::string>& packages) {
  if (current_label_source == nullptr || packages.empty()) return {};
  return current_label_source->source_(packages);
}

std::string FillLine(const char* english, const LineValues& values) {
  const ValueIndexes indexes = IndexesIn(english);
  const auto text = [&](std::string_view name) {
    return ValueText(values[indexes.at(std::string(name))], name);
  };
  return Fill(PatternIn(ReaderLanguage(), english), {}, text) + "\n";
}

std::string FillTable(const char* english, const std::vector<LineValues>& rows) {
  if (rows.empty()) return "";
  const ValueIndexes indexes = IndexesIn(english);
  const std::string columns(PatternIn(ReaderLanguage(), english));
  const size_t width = TerminalWidth();
  const bool fits = width == 0 || WidestLine(RowsAsTable(rows, indexes, columns,
                                                         /*with_extra=*/true, 0)) <= width;
  const bool has_bare_keys = indexes.contains("package") && !indexes.contains("title");
  return RowsAsTable(rows, indexes, columns, /*with_extra=*/fits, width) +
         (has_bare_keys ? TendersOfRows(rows, indexes.at("package")) : "");
}

}  // namespace kembar::ctl
