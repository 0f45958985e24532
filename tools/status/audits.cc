// SPDX-License-Identifier: Apache-2.0
#include "tools/status/audits.h"

#include "replicator/schema/items.h"

namespace kembar::admin {
namespace {

bool SaysEqual(const Json& checked) {
  return checked.contains("equal") && checked["equal"] == true;
}

std::string TextOrElse(const Json& table, const char* key, const char* otherwise) {
  const auto text = table.find(key);
  return text != table.end() && text->is_string() ? text->get<std::string>() : otherwise;
}

}  // namespace

std::vector<Status> TroublesOf(const std::string& source, const Json& payload) {
  const bool has_tables = payload.contains("tables");
  const bool has_files = payload.contains("files");
  const bool odd =
      (has_tables && !payload["tables"].is_array()) || (has_files && !payload["files"].is_object());
  // The audit of a database must have tables, and that of a directory must have files.
  const bool lacks = (source.starts_with(kDatabaseSources) && !has_tables) ||
                     (source.starts_with(kDocumentsSources) && !has_files);
  if (odd || lacks || (!has_tables && !has_files))
    return {Status(Code::kDiverged, Msg("the audit of {} cannot be read", {source}))};
  std::vector<Status> troubles;
  for (const Json& table : payload.value("tables", Json::array())) {
    if (SaysEqual(table)) continue;
    const std::string name = TextOrElse(table, "name", "?");
    if (const std::string why = TextOrElse(table, "not_captured", ""); why.empty()) {
      troubles.emplace_back(Code::kDiverged, Msg("table {} is not equal", {name}),
                            Msg("kembarctl compare postgres --dsn DSN names packages and rows"));
    } else {
      troubles.emplace_back(
          Code::kDiverged, Msg("not captured: {} ({})", {name, Msg::Finished(why)}),
          Msg("kembar-agent --check says what to do; or list the table in postgres.exclude"));
    }
  }
  if (has_files && !SaysEqual(payload["files"]))
    troubles.emplace_back(Code::kDiverged, Msg("the files of {} are not equal", {source}));
  return troubles;
}

void MergeFiles(const Json& files, Json* all) {
  for (const auto& [key, value] : files.items()) {
    Json& sum = (*all)[key];
    if (sum.is_number_unsigned() && value.is_number_unsigned()) {
      sum = sum.get<uint64_t>() + value.get<uint64_t>();
    } else if (sum.is_array() && value.is_array()) {
      sum.insert(sum.end(), value.begin(), value.end());
    } else if (sum.is_boolean() && value.is_boolean()) {
      sum = sum.get<bool>() && value.get<bool>();
    } else {
      sum = value;
    }
  }
  const auto equal = files.find("equal");
  if (equal == files.end() || *equal != true) (*all)["equal"] = false;
}

}  // namespace kembar::admin
