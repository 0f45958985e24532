// SPDX-License-Identifier: Apache-2.0
// join.h — lists names in one text.
//
// Pure.
#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace kembar {

inline std::string Join(const std::vector<std::string>& names, std::string_view between) {
  std::string text;
  for (const std::string& name : names)
    text.append(&name == &names.front() ? "" : between).append(name);
  return text;
}

}  // namespace kembar
