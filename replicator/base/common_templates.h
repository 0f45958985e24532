// SPDX-License-Identifier: Apache-2.0
// common_templates.h — uses the templates that most files use. Only the precompiled headers include
// it (CMakeLists.txt), so that the compiler instantiates these templates once.
#pragma once

#include <nlohmann/json.hpp>

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

namespace kembar::precompiled {

template <class Json>
std::string UseJson(const std::string& text) {
  Json json = Json::object();
  json["a"] = {{"b", text}, {"c", uint64_t{1}}, {"d", int64_t{1}}, {"e", true}, {"f", 0.5}};
  json[text] = std::vector<std::string>{json.value("g", text), json.at(text).dump()};
  for (const auto& [key, value] : json.items()) json.push_back(value.contains(key));
  json.erase(text);
  return json == Json::array() ? json.template get<std::string>() : json.find(text)->dump();
}

inline std::string UseAll(const std::string& text) {
  std::set<std::string> set = {text};
  std::map<std::string, std::string> map = {{text, text}};
  std::vector<std::string> vector(set.begin(), set.end());
  set.insert(map[text] + "a" + text);
  vector.push_back(UseJson<nlohmann::json>(text));
  return UseJson<nlohmann::ordered_json>(vector.front());
}

}  // namespace kembar::precompiled
