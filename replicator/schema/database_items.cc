// SPDX-License-Identifier: Apache-2.0
// database_items.cc — see database_items.h. The JSON library throws when a member is missing or has
// another type. Members are written in one order, so that equal facts have equal bytes.
#include "replicator/schema/database_items.h"

#include <algorithm>
#include <format>
#include <nlohmann/json.hpp>

#include "replicator/base/decimal.h"
#include "replicator/base/json.h"
#include "replicator/base/time.h"
#include "replicator/base/utf8.h"

namespace kembar::capture {
namespace {

using Json = nlohmann::ordered_json;

// Gives the payload to `read`, which returns a value or says what is wrong.
template <class Read>
auto Decode(const Msg& what, std::string_view payload, const Read& read) -> decltype(read(Json())) {
  try {
    const Json json = ParseJson<Json>(payload);
    if (json.is_discarded()) return Status(Code::kCorrupt, Msg("{} cannot be read", {what}));
    auto fact = read(json);
    return fact.ok() ? fact : fact.status().Prepend(what);
  } catch (const Json::exception& e) {
    return Status(Code::kCorrupt, Msg("{}: {}", {what, ReadableText(e.what())}));
  }
}

Status Odd(const char* member) { return {Code::kCorrupt, Msg("{} is not valid", {member})}; }

// Refuses numbers that are negative or have a fraction.
uint64_t NumberOf(const Json& object, const char* key) {
  return object.at(key).get_ref<const uint64_t&>();
}

Json NameJson(const TableName& name) { return {{"schema", name.schema}, {"table", name.table}}; }
TableName NameOf(const Json& json) { return {json.at("schema"), json.at("table")}; }

bool IsWholeNumber(std::string_view text) {
  if (text.starts_with('-')) text.remove_prefix(1);
  return text.size() <= 20 && IsDigits(text);
}

uint32_t SmallNumber(const Json& json) {
  return static_cast<uint32_t>(json.get_ref<const uint64_t&>());
}

Json TableIdentityJson(const TableIdentity& table) {
  Json json = {{"database", table.database},   {"table", table.table},
               {"file", table.file},           {"width", table.width},
               {"published", table.published}, {"columns", Json::array()}};
  for (const ColumnIdentity& column : table.columns) {
    Json& entry = json["columns"].emplace_back();
    entry = {{"number", column.number}, {"type", column.type}, {"altered_by", column.altered_by}};
    if (column.modifier != -1) entry["modifier"] = static_cast<uint32_t>(column.modifier);
    if (column.required) entry["required"] = true;
    if (column.fill) entry["fill"] = *column.fill;
    if (!column.labels.empty()) entry["labels"] = column.labels;
    if (column.outdated) entry["outdated"] = true;
    if (column.default_id != 0) entry["default_id"] = column.default_id;
    if (column.required_if_new) entry["required_if_new"] = true;
  }
  if (table.missed) json["missed"] = true;
  if (table.unseen) json["unseen"] = true;
  return json;
}

TableIdentity TableIdentityOf(const Json& json) {
  TableIdentity table{.database = json.at("database"),
                      .table = SmallNumber(json.at("table")),
                      .file = SmallNumber(json.at("file")),
                      .width = SmallNumber(json.at("width")),
                      .published = json.at("published"),
                      .missed = json.value("missed", false),
                      .unseen = json.value("unseen", false)};
  for (const Json& entry : json.at("columns").get_ref<const Json::array_t&>()) {
    ColumnIdentity& column = table.columns.emplace_back();
    column = {.number = SmallNumber(entry.at("number")),
              .type = SmallNumber(entry.at("type")),
              .altered_by = SmallNumber(entry.at("altered_by")),
              .required = entry.value("required", false),
              .labels = entry.value("labels", ""),
              .outdated = entry.value("outdated", false),
              .required_if_new = entry.value("required_if_new", false)};
    if (entry.contains("default_id")) column.default_id = SmallNumber(entry["default_id"]);
    if (entry.contains("modifier"))
      column.modifier = static_cast<int32_t>(SmallNumber(entry["modifier"]));
    if (entry.contains("fill")) column.fill = entry["fill"].get<std::string>();
  }
  return table;
}

Json ShapeJson(const TableShape& table) {
  Json json = NameJson(table.name);
  if (table.root != table.name) json["root"] = NameJson(table.root);
  json["columns"] = Json::array();
  for (const Column& column : table.columns) {
    Json& entry = json["columns"].emplace_back();
    entry = {{"name", column.name}, {"type", column.type}};
    if (column.generated) entry["generated"] = true;
  }
  json["key"] = table.key;
  if (!table.storage.empty()) json["storage"] = table.storage;
  if (table.gap) json["gap"] = true;
  if (table.doubt) json["doubt"] = true;
  for (const TableName& above : table.inherits) json["inherits"].push_back(NameJson(above));
  if (table.identity.table != 0) json["identity"] = TableIdentityJson(table.identity);
  return json;
}

Result<TableShape> ShapeOfJson(const Json& json) {
  TableShape table{.name = NameOf(json), .root = NameOf(json), .columns = {}, .key = {}};
  if (json.contains("root")) table.root = NameOf(json["root"]);
  for (const Json& column : json.at("columns").get_ref<const Json::array_t&>()) {
    const bool generated = column.contains("generated") && column["generated"].get<bool>();
    table.columns.push_back({column.at("name"), column.at("type"), generated});
  }
  for (const Json& column : json.at("key").get_ref<const Json::array_t&>()) {
    table.key.push_back(column);
  }
  if (json.contains("storage")) table.storage = json["storage"];
  table.gap = json.contains("gap") && json["gap"] == true;
  table.doubt = json.contains("doubt") && json["doubt"] == true;
  if (json.contains("identity")) {
    table.identity = TableIdentityOf(json["identity"]);
    if (table.identity.table == 0 || table.identity.columns.size() != table.columns.size())
      return Odd("identity");
  }
  if (!json.contains("inherits")) return table;
  for (const Json& above : json["inherits"].get_ref<const Json::array_t&>()) {
    table.inherits.push_back(NameOf(above));
  }
  return table;
}

}  // namespace

std::string FormatLsn(Lsn lsn) { return std::format("{:X}/{:X}", lsn >> 32, lsn & 0xffffffff); }

Result<Lsn> ParseLsn(std::string_view text) {
  const size_t slash = std::min(text.find('/'), text.size());
  uint32_t high = 0;
  uint32_t low = 0;
  if (ReadNumber(text.substr(0, slash), &high, 16) && slash < text.size() &&
      ReadNumber(text.substr(slash + 1), &low, 16)) {
    return Lsn{high} << 32 | low;
  }
  return Status(Code::kInvalid, Msg("\"{}\" is not an LSN", {text.substr(0, 40)}),
                Msg("write e.g. 0/16B3748"));
}

std::string EncodeTable(const TableShape& table) { return JsonLine(ShapeJson(table)); }

Result<TableShape> DecodeTable(std::string_view payload) {
  return Decode(Msg("table"), payload, ShapeOfJson);
}

std::string EncodeSqlTables(const SqlTables& tables) {
  Json changed = Json::array();
  for (const TableShape& table : tables.changed) changed.push_back(ShapeJson(table));
  Json sequences = Json::array();
  for (const auto& [oid, name] : tables.sequences)
    sequences.emplace_back(NameJson(name))["oid"] = oid;
  return JsonLine<Json>({{"sql", tables.sql},
                         {"database", tables.database},
                         {"tables", tables.tables},
                         {"changed", changed},
                         {"sequences", sequences}});
}

Result<SqlTables> DecodeSqlTables(std::string_view payload) {
  return Decode(Msg("table"), payload, [](const Json& json) -> Result<SqlTables> {
    SqlTables tables{json.at("sql"), json.at("database"), {}, {}};
    for (const Json& oid : json.at("tables").get_ref<const Json::array_t&>())
      tables.tables.push_back(SmallNumber(oid));
    for (const Json& table : json.at("changed").get_ref<const Json::array_t&>()) {
      ASSIGN_OR_RETURN(tables.changed.emplace_back(), ShapeOfJson(table));
    }
    for (const Json& sequence : json.value("sequences", Json::array()))
      tables.sequences[SmallNumber(sequence.at("oid"))] = NameOf(sequence);
    return tables;
  });
}

std::string UncopiedItem(const std::string& source) { return kOfficePrefix + source + "/uncopied"; }

std::string EncodeUncopied(const std::set<TableName>& tables) {
  Json names = Json::array();
  for (const TableName& table : tables) names.push_back(NameJson(table));
  return JsonLine<Json>({{"tables", names}});
}

Result<std::set<TableName>> DecodeUncopied(std::string_view payload) {
  return Decode(Msg("table"), payload, [](const Json& json) -> Result<std::set<TableName>> {
    std::set<TableName> tables;
    for (const Json& name : json.at("tables").get_ref<const Json::array_t&>())
      tables.insert(NameOf(name));
    return tables;
  });
}

std::string EncodeMarker(const Marker& marker) {
  // A server's clock may show anything. A time that could not be read back counts as unknown.
  const std::string committed = JsonTime(marker.committed_us);
  const bool known = marker.committed_us != 0 && ParseTime(committed).ok();
  // Each transaction has a marker, and none of these values needs an escape.
  return R"({"lsn":")" + FormatLsn(marker.lsn) + R"(","xid":)" + std::to_string(marker.xid) +
         R"(,"committed":)" + (known ? '"' + committed + '"' : "null") + R"(,"changes":)" +
         std::to_string(marker.changes) + R"(,"part":)" + std::to_string(marker.part) +
         (marker.stream == Continuity::kUnbroken ? R"(,"stream":"unbroken")" : "") +
         (marker.stream == Continuity::kDoubted ? R"(,"stream":"doubted")" : "") + R"(,"last":)" +
         (marker.last ? "true}" : "false}");
}

Result<Marker> DecodeMarker(std::string_view payload) {
  return Decode(Msg("transaction marker"), payload, [](const Json& json) -> Result<Marker> {
    Marker marker;
    const Result<Lsn> lsn = ParseLsn(json.at("lsn").get<std::string>());
    if (!lsn.ok()) return Odd("lsn");
    marker.lsn = *lsn;
    const uint64_t xid = NumberOf(json, "xid");
    if (xid > UINT32_MAX) return Odd("xid");
    marker.xid = static_cast<uint32_t>(xid);
    if (const Json& committed = json.at("committed"); !committed.is_null()) {
      const auto text = committed.get<std::string>();
      const Result<int64_t> time = ParseTime(text);
      if (!time.ok() || JsonTime(*time) != text) return Odd("committed");
      marker.committed_us = *time;
    }
    marker.changes = NumberOf(json, "changes");
    marker.part = NumberOf(json, "part");
    marker.last = json.at("last").get<bool>();
    const std::string stream = json.value("stream", "");
    if (stream == "unbroken") marker.stream = Continuity::kUnbroken;
    if (stream == "doubted") marker.stream = Continuity::kDoubted;
    return marker;
  });
}

std::string EncodeSequence(const SequenceState& state) {
  return JsonLine<Json>({{"last_value", state.last_value}, {"is_called", state.is_called}});
}

Result<SequenceState> DecodeSequence(std::string_view payload) {
  return Decode(Msg("sequence"), payload, [](const Json& json) -> Result<SequenceState> {
    const SequenceState state{json.at("last_value"), json.at("is_called").get<bool>()};
    if (!IsWholeNumber(state.last_value)) return Odd("last_value");
    return state;
  });
}

}  // namespace kembar::capture
