// SPDX-License-Identifier: Apache-2.0
#include "tools/common/status/audits.h"

namespace kembar::common {

std::vector<Status> TroublesOf(const std::string& source, const AuditResult& audit) {
  if (!audit.readable)
    return {Status(Code::kDiverged, Msg("the audit of {} cannot be read", {source}))};
  std::vector<Status> troubles;
  for (const AuditedTable& table : audit.tables) {
    if (table.equal) continue;
    if (!table.not_captured.empty()) {
      troubles.emplace_back(
          Code::kDiverged,
          Msg("not captured: {} ({})", {table.name, Msg::Finished(table.not_captured)}),
          Msg("kembar-agent --check says what to do. For a damaged table, see page 10 of the "
              "guide"));
    } else {
      troubles.emplace_back(
          Code::kDiverged, Msg("table {} is not equal", {table.name}),
          table.vanished > 0 ? Msg("kembarctl incident list")
                             : Msg("kembarctl compare postgres --dsn DSN names packages and rows"));
    }
  }
  if (!audit.files_equal.value_or(true))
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

}  // namespace kembar::common
