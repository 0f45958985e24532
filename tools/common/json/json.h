// SPDX-License-Identifier: Apache-2.0
// json.h — the JSON of answers and of small files.
//
// A message (replicator/base/msg.h) may stand in the place of a text. It keeps its pattern until it
// is shown: Dump writes it in English, and kembarctl in the reader's language.
//
// Pure.
#pragma once

#include <nlohmann/json.hpp>

#include <functional>
#include <optional>
#include <string>

#include "kembar/v1/record.pb.h"
#include "replicator/base/msg.h"
#include "replicator/base/time.h"

namespace kembar::common {

// Keys keep the order in which they were set.
using Json = nlohmann::ordered_json;

// Returns the JSON text on one line, without a line break. Invalid UTF-8 becomes U+FFFD.
std::string Dump(Json json);
// The message in this place. A text counts as a finished sentence of Kembar's.
Msg MsgOf(const Json& json);

template <class T>
Json OrNull(const std::optional<T>& value) {
  return value ? Json(*value) : Json(nullptr);
}

// Returns a JSON array with the result of `make` for each element.
template <class Range, class Make>
Json ListOf(const Range& range, const Make& make) {
  Json list = Json::array();
  for (const auto& element : range) list.push_back(std::invoke(make, element));
  return list;
}

// Returns `value`, or null if it is not `known`.
inline Json OrNull(bool known, Json value) { return known ? std::move(value) : Json(); }
inline Json TimeOrNull(int64_t time_us) { return OrNull(time_us != 0, JsonTime(time_us)); }

// Sets json["payload"] if the bytes are UTF-8 text, otherwise json["payload_base64"].
void SetPayload(const std::string& payload, Json* json);
Json RecordJson(const v1::Record& record);
// Encodes a document's path for JSON. For an unreadable record, `path` may not be a real path.
std::string JsonPath(const std::string& path);

}  // namespace kembar::common

// Only this kind of JSON takes messages, because only Dump can write them.
template <>
struct nlohmann::adl_serializer<kembar::Msg> {
  // NOLINTBEGIN(readability-identifier-naming)
  static void to_json(kembar::common::Json& json, const kembar::Msg& message);
  static void from_json(const kembar::common::Json& json, kembar::Msg& message) {
    message = kembar::common::MsgOf(json);
  }
  // NOLINTEND(readability-identifier-naming)
};
