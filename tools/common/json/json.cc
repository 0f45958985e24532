// SPDX-License-Identifier: Apache-2.0
#include "tools/common/json/json.h"

#include "proto/wire/convert.h"
#include "replicator/base/base64.h"
#include "replicator/base/check.h"
#include "replicator/base/json.h"
#include "replicator/base/utf8.h"
#include "replicator/log/epoch_history.h"
#include "replicator/log/record_time.h"
#include "replicator/schema/percent.h"

namespace kembar::common {
namespace {

void MakeEnglish(Json* json) {
  if (json->is_binary()) *json = MsgOf(*json).English();
  if (!json->is_structured()) return;
  for (Json& part : *json) MakeEnglish(&part);
}

}  // namespace

std::string Dump(Json json) {
  MakeEnglish(&json);
  return JsonLine(json);
}

Msg MsgOf(const Json& json) {
  if (!json.is_binary()) return Msg::Finished(json.get<std::string>());
  const Json::binary_t& bytes = json.get_binary();
  std::optional<Msg> message = Msg::Decode(std::string(bytes.begin(), bytes.end()));
  CHECK(message.has_value());
  return *std::move(message);
}

void SetPayload(const std::string& payload, Json* json) {
  const bool is_text = IsUtf8(payload);
  (*json)[is_text ? "payload" : "payload_base64"] = is_text ? payload : ToBase64(payload);
}

Json RecordJson(const v1::Record& record) {
  Json json{{"index", record.index()},
            {"epoch", EpochNumber(record.epoch())},
            {"restarts", EpochCount(record.epoch())},
            {"time", JsonTime(RecordTime(record))},
            {"time_us", record.time_us()},
            {"kind", KindText(record.kind())},
            {"source", record.source()},
            {"position", record.position()},
            {"package", record.package()},
            {"item", record.item()},
            {"title", record.title()},
            {"value", record.value()},
            {"unit", record.unit()}};
  if (record.clock_us() != 0) json["clock"] = JsonTime(record.clock_us());
  for (const std::string& document : record.documents()) json["documents"].push_back(document);
  SetPayload(record.payload(), &json);
  json["batch_end"] = record.batch_end();
  return json;
}

std::string JsonPath(const std::string& path) {
  return IsPlainPath(path) ? EncodePath(path) : path;
}

}  // namespace kembar::common

void nlohmann::adl_serializer<kembar::Msg>::to_json(kembar::common::Json& json,
                                                    const kembar::Msg& message) {
  std::string bytes = message.Encode();
  // An empty message is an empty text, and one that is nested too deeply keeps only its English.
  if (message.empty() || !kembar::Msg::Decode(bytes)) {
    json = message.English();
  } else {
    json = kembar::common::Json::binary({bytes.begin(), bytes.end()});
  }
}
