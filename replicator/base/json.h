// SPDX-License-Identifier: Apache-2.0
// json.h — the one way from a text to a JSON value. The library copies, compares and prints values
// by recursion, so a deep value would overflow the stack. A record is foreign input, and it stays
// in the log, so it would end the program again at each start.
//
// Pure functions.
#pragma once

#include <cstddef>
#include <cstdint>
#include <nlohmann/json.hpp>
#include <string>
#include <string_view>

namespace kembar {

struct JsonLimits {
  size_t depth = 64;  // lists and objects inside each other
  size_t bytes = size_t{16} << 20;
  // A deeper list or object is read as an empty one, and the rest of the text counts.
  bool empties_deeper = false;
};

// For what this program or its site has written, and what grows with the office.
inline constexpr JsonLimits kOwnJson{.bytes = SIZE_MAX};
// For a column of the application, which may hold whatever PostgreSQL takes.
inline constexpr JsonLimits kColumnJson{.bytes = size_t{1} << 30, .empties_deeper = true};

// ordered_json searches all members of an object for each new one.
inline constexpr size_t kOrderedJsonMembersMax = 10'000;

// Accepts any bytes. If they are not JSON, or pass a limit, the value is_discarded(). It then
// contains nothing, and at() and value() throw as for any other wrong type.
// Json is nlohmann::json or nlohmann::ordered_json.
template <class Json = nlohmann::json>
Json ParseJson(std::string_view text, const JsonLimits& limits = {});

// The value on one line. Bytes that are not UTF-8 become U+FFFD.
template <class Json>
std::string JsonLine(const Json& json) {
  return json.dump(-1, ' ', false, Json::error_handler_t::replace);
}

// These return an empty value if the key is missing or has another type.
template <class Json>
std::string TextAt(const Json& json, std::string_view key) {
  const auto found = json.find(key);
  return found != json.end() && found->is_string() ? found->template get<std::string>() : "";
}
template <class Json>
uint64_t NumberAt(const Json& json, std::string_view key) {
  const auto found = json.find(key);
  return found != json.end() && found->is_number_unsigned() ? found->template get<uint64_t>() : 0;
}

}  // namespace kembar
