// SPDX-License-Identifier: Apache-2.0
#include "tools/kembarctl/terminal/layout.h"

#include <algorithm>
#include <set>
#include <sstream>
#include <utility>

#include "replicator/base/check.h"
#include "replicator/text/file_names.h"
#include "tools/kembarctl/terminal/format.h"

namespace kembar::ctl {
namespace {

const LabelSource* current_label_source = nullptr;

// The part of `json` at `path`; null if there is none. A format after the path is ignored.
const common::Json& At(const common::Json& json, std::string_view path) {
  path = path.substr(0, path.find(':'));
  static const common::Json* const nothing = new common::Json(nullptr);
  const common::Json* at = &json;
  while (!path.empty()) {
    const size_t dot = std::min(path.find('.'), path.size());
    const auto found = at->find(std::string(path.substr(0, dot)));
    if (found == at->end()) return *nothing;
    at = &*found;
    path.remove_prefix(std::min(dot + 1, path.size()));
  }
  return *at;
}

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

// `part` is a path with or without a format: "value:rupiah".
std::string Text(const common::Json& json, std::string_view part) {
  const common::Json& value = At(json, part);
  if (part.ends_with(":ago")) return AgoText(value);
  if (part.ends_with(":size")) return FormatCount(value.size());
  if (part.ends_with(":plain") && value.is_number()) return common::Dump(value);
  if (part.ends_with(":bytes") && value.is_number_unsigned()) {
    return BytesText(value.get<uint64_t>(), ReaderLanguage());
  }
  if (part.ends_with(":word") && value.is_array()) {
    std::string words;
    for (const common::Json& element : value)
      words += (words.empty() ? "" : ", ") + Text(element, ":word");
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

bool IsNothing(const common::Json& value) {
  if (value.is_boolean()) return !value.get<bool>();
  if (value.is_number()) return value.get<double>() == 0;
  return value.is_string() ? value.get<std::string>().empty() : value.empty();
}

std::string RowsAsTable(const common::Json& list, const std::string& columns, bool with_extra,
                        size_t width) {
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
      if (amount || At(list[i], part).is_number()) numbers.insert(rows[0].size());
      rows[i + 1].push_back(Text(list[i], part));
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

std::string TendersOfRows(const common::Json& list) {
  std::vector<std::string> packages;
  std::set<std::string> listed;
  for (const common::Json& row : list) {
    const common::Json& key = At(row, "package");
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

Layout Line(const char* pattern) {
  return [pattern](const common::Json& json) {
    return Fill(PatternIn(ReaderLanguage(), pattern), {},
                [&json](std::string_view part) { return Text(json, part); }) +
           "\n";
  };
}

Layout Rows(std::string path, const char* english) {
  return [path = std::move(path), english](const common::Json& json) -> std::string {
    const std::string columns(PatternIn(ReaderLanguage(), english));
    const common::Json& list = At(json, path);
    if (!list.is_array() || list.empty()) return "";
    const size_t width = TerminalWidth();
    const bool fits =
        width == 0 || WidestLine(RowsAsTable(list, columns, /*with_extra=*/true, 0)) <= width;
    const bool has_bare_keys =
        columns.find("{package}") != columns.npos && columns.find("{title}") == columns.npos;
    return RowsAsTable(list, columns, /*with_extra=*/fits, width) +
           (has_bare_keys ? TendersOfRows(list) : "");
  };
}

Layout Each(std::string path, Layout layout) {
  return [path = std::move(path), layout = std::move(layout)](const common::Json& json) {
    std::string text;
    const common::Json& list = At(json, path);
    if (list.is_array()) {
      for (const common::Json& element : list) text += layout(element);
    }
    return text;
  };
}

Layout If(std::string path, Layout layout) {
  return [path = std::move(path), layout = std::move(layout)](const common::Json& json) {
    return IsNothing(At(json, path)) ? std::string() : layout(json);
  };
}

Layout Stack(std::vector<Layout> layouts) {
  return [layouts = std::move(layouts)](const common::Json& json) {
    std::string text;
    for (const Layout& layout : layouts) text += layout(json);
    return text;
  };
}

Layout Fixed(std::string text) {
  return [text = std::move(text)](const common::Json&) { return text; };
}

Layout Fixed(const Msg& lines) { return Fixed(Say(lines)); }

}  // namespace kembar::ctl
