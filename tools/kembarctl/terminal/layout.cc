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

bool IsNothing(const common::Json& value) {
  if (value.is_boolean()) return !value.get<bool>();
  if (value.is_number()) return value.get<double>() == 0;
  return value.is_string() ? value.get<std::string>().empty() : value.empty();
}

LineValues ValuesAt(const common::Json& json, const char* pattern) {
  LineValues values;
  ForEachPlaceholder(pattern, [&](std::string_view path) { values.push_back(At(json, path)); });
  return values;
}

}  // namespace

Layout Line(const char* pattern) {
  return [pattern](const common::Json& json) { return FillLine(pattern, ValuesAt(json, pattern)); };
}

Layout Rows(std::string path, const char* english) {
  return [path = std::move(path), english](const common::Json& json) {
    std::vector<LineValues> rows;
    if (const common::Json& list = At(json, path); list.is_array()) {
      for (const common::Json& element : list) rows.push_back(ValuesAt(element, english));
    }
    return FillTable(english, rows);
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
