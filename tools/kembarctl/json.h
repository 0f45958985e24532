// SPDX-License-Identifier: Apache-2.0
// json.h — builds the JSON that commands print. Keys keep the order in which they were set.
//
// Pure.
#pragma once

#include <nlohmann/json.hpp>
#include <optional>
#include <string>
#include <string_view>

#include "kembar/v1/record.pb.h"
#include "kembar/v1/tender.pb.h"
#include "replicator/base/time.h"

namespace kembar::ctl {

using Json = nlohmann::ordered_json;

// One line, without the line break.
std::string Dump(const Json& json);

template <class T>
Json OrNull(const std::optional<T>& value) {
  return value ? Json(*value) : Json(nullptr);
}

// Returns a JSON array with the result of `make` for each element.
template <class Range, class Make>
Json ListOf(const Range& range, const Make& make) {
  Json list = Json::array();
  for (const auto& element : range) list.push_back(make(element));
  return list;
}

std::string Base64(std::string_view bytes);
// Sets json["payload"] if the bytes are UTF-8 text, otherwise json["payload_base64"].
void SetPayload(std::string_view payload, Json* json);

// Adds the "files" object of one audit to `all`: sums the counts and appends the troubles. "equal"
// stays true only if it is true in every audit.
void MergeFiles(const Json& files, Json* all);

Json RecordJson(const v1::Record& record);

}  // namespace kembar::ctl
