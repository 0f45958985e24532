// SPDX-License-Identifier: Apache-2.0
// cut.h — splits a text at a delimiter, one field at a time. Pure.
#pragma once

#include <algorithm>
#include <string_view>

namespace kembar {

// Removes the text up to the next `end` from `rest`, and returns it without that character.
inline std::string_view CutBefore(char end, std::string_view* rest) {
  const std::string_view part = rest->substr(0, rest->find(end));
  rest->remove_prefix(std::min(rest->size(), part.size() + 1));
  return part;
}

}  // namespace kembar
