// SPDX-License-Identifier: Apache-2.0
#include "replicator/base/json.h"

#include <algorithm>
#include <type_traits>
#include <vector>

namespace kembar {
namespace {

struct JsonShape {
  size_t members = 0;   // of the largest object
  std::string shallow;  // the text without what lies too deep; empty if nothing does
};

// Looks only at brackets and colons outside of quotes. The parser finds all other mistakes.
JsonShape ShapeOfJson(std::string_view text, size_t depth_max) {
  JsonShape shape;
  std::vector<size_t> members(depth_max + 1);  // of the open object at each depth
  size_t depth = 0;
  size_t kept_from = 0;
  bool quoted = false;
  for (size_t at = 0; at < text.size(); ++at) {
    const char c = text[at];
    if (quoted) {
      if (c == '\\') ++at;
      quoted = c != '"';
    } else if (c == '"') {
      quoted = true;
    } else if (c == '[' || c == '{') {
      if (++depth <= depth_max) members[depth] = 0;
      if (depth == depth_max + 1) shape.shallow += text.substr(kept_from, at + 1 - kept_from);
    } else if ((c == ']' || c == '}') && depth > 0) {
      if (--depth == depth_max) kept_from = at;
    } else if (c == ':' && depth <= depth_max) {
      shape.members = std::max(shape.members, ++members[depth]);
    }
  }
  if (!shape.shallow.empty() && depth <= depth_max) shape.shallow += text.substr(kept_from);
  return shape;
}

}  // namespace

template <class Json>
Json ParseJson(std::string_view text, const JsonLimits& limits) {
  constexpr auto kRefused = Json::value_t::discarded;
  if (text.size() > limits.bytes) return kRefused;
  const JsonShape shape = ShapeOfJson(text, limits.depth);
  if (!shape.shallow.empty()) {
    if (!limits.empties_deeper) return kRefused;
    text = shape.shallow;
  }
  if (std::is_same_v<Json, nlohmann::ordered_json> && shape.members > kOrderedJsonMembersMax) {
    return kRefused;
  }
  return Json::parse(text, nullptr, /*allow_exceptions=*/false);
}

template nlohmann::json ParseJson(std::string_view, const JsonLimits&);
template nlohmann::ordered_json ParseJson(std::string_view, const JsonLimits&);

}  // namespace kembar
