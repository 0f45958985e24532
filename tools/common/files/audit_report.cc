// SPDX-License-Identifier: Apache-2.0
#include "tools/common/files/audit_report.h"

#include <algorithm>
#include <nlohmann/json.hpp>

#include "replicator/base/json.h"
#include "replicator/base/time.h"
#include "replicator/schema/percent.h"

namespace kembar::files {
namespace {

// After a restart, the next audit finds any further damage again.
constexpr size_t kDamagedBytesMax = size_t{256} << 10;

}  // namespace

std::string EncodeAudit(const AuditReport& report, size_t troubles_max) {
  using Json = nlohmann::ordered_json;
  const auto missing = std::ranges::count(report.troubles, kMissingInLog, &Difference::why);
  const auto extra = std::ranges::count(report.troubles, kExtraInLog, &Difference::why);
  Json troubles = Json::array();
  for (size_t i = 0; i < std::min(report.troubles.size(), troubles_max); ++i) {
    const Difference& trouble = report.troubles[i];
    troubles.push_back(
        {{"package", trouble.package}, {"path", EncodePath(trouble.path)}, {"what", trouble.why}});
  }
  Json audit = {{"time", JsonTime(report.time_us)},
                {"files",
                 {{"files", report.files},
                  {"equal", report.equal()},
                  {"missing", missing},
                  {"extra", extra},
                  {"differing", std::ssize(report.troubles) - missing - extra},
                  {"unsettled", report.unsettled},
                  {"troubles", std::move(troubles)}}}};
  if (report.verified_us != 0) audit["verified"] = JsonTime(report.verified_us);
  size_t bytes = 0;
  for (const auto& [path, ctime_ns] : report.damaged) {
    const std::string name = EncodePath(path);
    bytes += name.size() + 32;
    if (bytes <= kDamagedBytesMax) audit["damaged"][name] = ctime_ns;
  }
  return audit.dump();
}

AuditReport DecodeAuditMemory(const std::string& payload) {
  const auto json = ParseJson(payload);
  const auto time_of = [&json](const char* key) -> int64_t {
    if (!json.contains(key) || !json[key].is_string()) return 0;
    const Result<int64_t> time_us = ParseTime(json[key].get<std::string>());
    return time_us.ok() ? *time_us : 0;
  };
  AuditReport report{
      .time_us = time_of("time"), .troubles = {}, .verified_us = time_of("verified")};
  if (json.contains("files") && json["files"].contains("files") &&
      json["files"]["files"].is_number_unsigned()) {
    report.files = json["files"]["files"].get<uint64_t>();
  }
  if (!json.contains("damaged") || !json["damaged"].is_object()) return report;
  for (const auto& entry : json["damaged"].items()) {
    const std::optional<std::string> path = DecodePath(entry.key());
    if (path && entry.value().is_number_integer()) {
      report.damaged[*path] = entry.value().get<int64_t>();
    }
  }
  return report;
}

}  // namespace kembar::files
