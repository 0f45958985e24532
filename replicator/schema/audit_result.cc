// SPDX-License-Identifier: Apache-2.0
#include "replicator/schema/audit_result.h"

#include <algorithm>

#include "replicator/base/json.h"
#include "replicator/schema/items.h"

namespace kembar {
namespace {

bool AuditSaysEqual(const nlohmann::json& part) {
  return part.contains("equal") && part["equal"] == true;
}

AuditedTable DecodeAuditedTable(const nlohmann::json& table) {
  const auto text = [&table](const char* key, const char* otherwise) -> std::string {
    return table.contains(key) && table[key].is_string() ? table[key].get<std::string>()
                                                         : otherwise;
  };
  const bool counted = table.contains("vanished") && table["vanished"].is_number_unsigned();
  return {.name = text("name", "?"),
          .equal = AuditSaysEqual(table),
          .vanished = counted ? table["vanished"].get<uint64_t>() : 0,
          .not_captured = text("not_captured", "")};
}

}  // namespace

bool AuditResult::Passed() const {
  return readable && files_equal.value_or(true) &&
         std::ranges::all_of(tables, &AuditedTable::equal);
}

AuditResult DecodeAuditResult(std::string_view source, std::string_view payload) {
  // An audit by a command names every file that differs. A record has a limit of its own.
  const auto json = ParseJson(payload, kOwnJson);
  const bool has_tables = json.contains("tables");
  const bool has_files = json.contains("files");
  AuditResult result;
  result.readable =
      (has_tables || has_files) &&
      (has_tables ? json["tables"].is_array() : !source.starts_with(kDatabaseSources)) &&
      (has_files ? json["files"].is_object() : !source.starts_with(kDocumentsSources));
  if (!result.readable) return result;
  if (has_files) result.files_equal = AuditSaysEqual(json["files"]);
  if (!has_tables) return result;
  for (const auto& table : json["tables"]) result.tables.push_back(DecodeAuditedTable(table));
  return result;
}

}  // namespace kembar
