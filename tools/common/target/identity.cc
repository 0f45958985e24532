// SPDX-License-Identifier: Apache-2.0
#include "tools/common/target/identity.h"

#include <nlohmann/json.hpp>

#include "replicator/base/json.h"

namespace kembar::common {

std::string EncodeIdentity(const postgres::SystemIdentity& identity) {
  const nlohmann::ordered_json json = {{"system_identifier", identity.system_identifier},
                                       {"timeline", identity.timeline},
                                       {"database", identity.database}};
  return JsonLine(json);
}

postgres::SystemIdentity DecodeIdentity(const std::string& payload) try {
  const nlohmann::json json = ParseJson(payload);
  return {.system_identifier = json.value("system_identifier", ""),
          .timeline = json.value("timeline", 0U),
          .database = json.value("database", "")};
} catch (const nlohmann::json::exception&) {
  return {.system_identifier = "unknown", .database = "unknown"};
}

Status CheckSameDatabase(const std::string& source, const postgres::SystemIdentity& known,
                         const postgres::SystemIdentity& server) {
  const auto text = [](const postgres::SystemIdentity& identity) {
    return "system " + identity.system_identifier + ", database " + identity.database;
  };
  if (text(known) != text(server)) {
    return {Code::kInvalid,
            Msg("the log holds another database under the name {}: {}; this is {}",
                {source, text(known), text(server)}),
            Msg("give this one another postgres.name; to bring all safe data here: kembarctl "
                "takeover. Only if this one has all of it, start once with --accept-new-database")};
  }
  if (server.timeline >= known.timeline) return {};
  return {
      Code::kPrecondition,
      Msg("this server is on timeline {}, and the log is on {}: another server took over from it",
          {server.timeline, known.timeline}),
      Msg("point postgres.dsn at it, or bring all safe data here: kembarctl takeover. Only if this "
          "one has all of it: --accept-new-database")};
}

}  // namespace kembar::common
