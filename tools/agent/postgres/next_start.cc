// SPDX-License-Identifier: Apache-2.0
#include "tools/agent/postgres/next_start.h"

#include <strings.h>

#include "replicator/base/postgres_command.h"
#include "tools/common/postgres/server_files.h"

namespace kembar::agent {
namespace {

// Unset: the files cannot be read, or are those of another server with the same paths.
Result<std::optional<postgres::FileSettings>> ReadOwnFileSettings(
    postgres::Connection* connection) {
  using Found = std::optional<postgres::FileSettings>;
  if (!RemoteHostOf(connection->where()).empty()) return Found();
  ASSIGN_OR_RETURN(const postgres::Rows rows,
                   connection->Query("SELECT current_setting('config_file'), "
                                     "current_setting('data_directory'), pg_backend_pid()"
                                     " WHERE pg_has_role('pg_read_all_settings', 'USAGE')"));
  if (rows.empty()) return Found();
  const std::string& data_dir = postgres::Text(rows[0][1]);
  if (!postgres::IsProcessOfServer(postgres::Text(rows[0][2]), data_dir)) return Found();
  const auto settings = postgres::ReadFileSettings(postgres::Text(rows[0][0]), data_dir);
  return settings.complete ? Found(settings) : Found();
}

}  // namespace

Result<std::vector<FatalSetting>> ReadFatalSettings(postgres::Connection* connection) {
  using postgres::Text;
  ASSIGN_OR_RETURN(
      const postgres::Rows rows,
      connection->Query(
          "SELECT name, setting, boot_val, pending_restart,"
          " (SELECT count(*) FROM pg_replication_slots WHERE NOT temporary) FROM pg_settings"
          " WHERE name IN ('wal_level', 'max_replication_slots') AND source <> 'command line'"
          " AND EXISTS (SELECT FROM pg_replication_slots WHERE plugin = 'pgoutput' AND NOT "
          "temporary"
          " AND database = current_database()) ORDER BY 1 DESC"));
  ASSIGN_OR_RETURN(const auto files, ReadOwnFileSettings(connection));
  std::vector<FatalSetting> fatal;
  for (const auto& row : rows) {
    const std::string& name = Text(row[0]);
    const std::string next = files ? files->Get(name, Text(row[2])) : "";
    bool too_low = false;
    if (name == "wal_level") {
      too_low = files ? ::strcasecmp(next.c_str(), "logical") != 0 : row[3] == "t";
    } else if (uint64_t slots = 0; ReadNumber(next, &slots)) {
      too_low = slots < postgres::Number(row[4]);
    }
    if (too_low) fatal.push_back({name, Text(row[1])});
  }
  return fatal;
}

}  // namespace kembar::agent
