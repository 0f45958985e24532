// SPDX-License-Identifier: Apache-2.0
// layout.cc — see layout.h.
#include "tools/kembarctl/layout.h"

#include <algorithm>
#include <utility>

#include "replicator/base/check.h"
#include "tools/kembarctl/format.h"

namespace kembar::ctl {
namespace {

// "value:rupiah" is the path "value" and the format "rupiah".
struct Part {
  explicit Part(std::string_view text)
      : path(text.substr(0, text.find(':'))),
        form(text.find(':') == text.npos ? "" : text.substr(text.find(':') + 1)) {}
  std::string path;
  std::string form;
};

const Json& At(const Json& json, std::string_view path) {
  static const Json* const nothing = new Json(nullptr);
  const Json* at = &json;
  while (!path.empty()) {
    const size_t dot = std::min(path.find('.'), path.size());
    const auto found = at->find(std::string(path.substr(0, dot)));
    if (found == at->end()) return *nothing;
    at = &*found;
    path.remove_prefix(std::min(dot + 1, path.size()));
  }
  return *at;
}

std::string TimeText(const Json& value) {
  const Result<int64_t> time = ParseTime(value.get<std::string>());
  return time.ok() ? FormatMoment(*time) : Printable(value.get<std::string>());
}

std::string AgoText(const Json& value) {
  if (!value.is_number()) return Say("never");
  const auto ms = static_cast<int64_t>(std::max(0.0, value.get<double>()) * 1000);
  return Say("{} ago", {DurationText(ms, ReaderLanguage())});
}

std::string PlainText(const Json& value) {
  if (value.is_boolean()) return Say(value.get<bool>() ? "yes" : "NO");
  if (value.is_string()) return Printable(value.get<std::string>());
  if (value.is_number_unsigned()) return FormatCount(value.get<uint64_t>());
  if (value.is_number_float()) return FormatTenths(value.get<double>());
  if (!value.is_array()) return value.is_null() ? "?" : Printable(Dump(value));
  std::string text;
  for (const Json& element : value) text += (text.empty() ? "" : ", ") + PlainText(element);
  return text;
}

std::string Text(const Json& json, const Part& part) {
  const Json& value = At(json, part.path);
  if (part.form == "ago") return AgoText(value);
  if (part.form == "size") return FormatCount(value.size());
  if (part.form == "rupiah" && value.is_string()) return FormatRupiah(value.get<std::string>());
  if (part.form == "time" && value.is_string()) return TimeText(value);
  if (part.form == "bytes" && value.is_number_unsigned()) return FormatBytes(value.get<uint64_t>());
  if (part.form == "plain" && value.is_number()) return Dump(value);
  if (part.form == "word" && value.is_string()) {
    return Printable(Translate(value.get<std::string>(), ReaderLanguage()));
  }
  return PlainText(value);
}

bool IsNumeric(const Json& json, const Part& part) {
  return part.form == "rupiah" || part.form == "size" || At(json, part.path).is_number();
}

bool IsNothing(const Json& value) {
  if (value.is_boolean()) return !value.get<bool>();
  if (value.is_number()) return value.get<double>() == 0;
  return value.is_string() ? value.get<std::string>().empty() : value.empty();
}

}  // namespace

Layout Line(std::string english) {
  return [english = std::move(english)](const Json& json) {
    const std::string text = Translate(english, ReaderLanguage());
    std::string line;
    size_t at = 0;
    for (size_t open = text.find('{'); open != text.npos; open = text.find('{', at)) {
      const size_t close = text.find('}', open);
      CHECK(close != text.npos);
      line +=
          text.substr(at, open - at) + Text(json, Part(text.substr(open + 1, close - open - 1)));
      at = close + 1;
    }
    return line + text.substr(at) + "\n";
  };
}

Layout Rows(std::string path, std::string columns) {
  return [path = std::move(path), columns = std::move(columns)](const Json& json) -> std::string {
    const Json& list = At(json, path);
    if (!list.is_array() || list.empty()) return "";
    std::vector<Part> parts;
    std::vector<Table::Column> heads;
    for (size_t at = 0; at < columns.size();) {
      const size_t open = columns.find(" {", at);
      const size_t close = columns.find('}', open);
      CHECK(close != columns.npos);
      const Part& part = parts.emplace_back(columns.substr(open + 2, close - open - 2));
      const bool right = std::any_of(list.begin(), list.end(),
                                     [&part](const Json& row) { return IsNumeric(row, part); });
      heads.push_back(
          {Say(columns.substr(at, open - at)), right ? Table::Align::kRight : Table::Align::kLeft});
      at = close + std::string_view("} | ").size();
    }
    Table table(std::move(heads));
    for (const Json& row : list) {
      std::vector<std::string> cells;
      cells.reserve(parts.size());
      for (const Part& part : parts) cells.push_back(Text(row, part));
      table.AddRow(std::move(cells));
    }
    return table.Render(TerminalWidth());
  };
}

Layout Each(std::string path, Layout layout) {
  return [path = std::move(path), layout = std::move(layout)](const Json& json) {
    std::string text;
    const Json& list = At(json, path);
    if (list.is_array()) {
      for (const Json& element : list) text += layout(element);
    }
    return text;
  };
}

Layout If(std::string path, Layout layout) {
  return [path = std::move(path), layout = std::move(layout)](const Json& json) {
    return IsNothing(At(json, path)) ? std::string() : layout(json);
  };
}

Layout Stack(std::vector<Layout> layouts) {
  return [layouts = std::move(layouts)](const Json& json) {
    std::string text;
    for (const Layout& layout : layouts) text += layout(json);
    return text;
  };
}

Layout Next(std::string command) {
  return
      [line = Line(std::move(command))](const Json& json) { return Say("Next: {}", {line(json)}); };
}

}  // namespace kembar::ctl
