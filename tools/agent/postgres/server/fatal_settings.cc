// SPDX-License-Identifier: Apache-2.0
#include "tools/agent/postgres/server/fatal_settings.h"

#include <strings.h>

#include "node/service/files.h"
#include "replicator/base/postgres_command.h"
#include "tools/common/postgres/server_files.h"

namespace kembar::agent {
namespace {

constexpr char kLocateServerFiles[] = R"sql(
  SELECT current_setting('config_file'), current_setting('data_directory'), current_setting('port'),
    extract(epoch FROM pg_postmaster_start_time())::bigint
  WHERE pg_has_role('pg_read_all_settings', 'USAGE'))sql";

constexpr char kListSlotSettings[] = R"sql(
  WITH slots AS (SELECT * FROM pg_replication_slots WHERE NOT temporary)
  SELECT name, setting, boot_val, pending_restart, (SELECT count(*) FROM slots) FROM pg_settings
  WHERE name IN ('wal_level', 'max_replication_slots') AND source <> 'command line'
    AND EXISTS (SELECT FROM slots WHERE plugin = 'pgoutput' AND database = current_database())
  ORDER BY 1 DESC)sql";

// Unset: the files cannot be read, or are those of another server with the same paths.
Result<std::optional<postgres::FileSettings>> ReadOwnFileSettings(
    postgres::Connection* connection) {
  using Found = std::optional<postgres::FileSettings>;
  if (!RemoteHostOf(connection->where()).empty()) return Found();
  ASSIGN_OR_RETURN(const postgres::Rows rows, connection->Query(kLocateServerFiles));
  if (rows.empty()) return Found();
  const std::string &config_file = postgres::Text(rows[0][0]),
                    &data_dir = postgres::Text(rows[0][1]);
  const std::string& port = postgres::Text(rows[0][2]);
  const auto started_s = postgres::Number<int64_t>(rows[0][3]);
  if (!postgres::IsPidFileOf(ContentOrNothing(data_dir + "/postmaster.pid"), port, started_s))
    return Found();
  const auto settings = postgres::ReadFileSettings(config_file, data_dir);
  return settings.complete ? Found(settings) : Found();
}

}  // namespace

Result<std::vector<FatalSetting>> ReadFatalSettings(postgres::Connection* connection) {
  using postgres::Text;
  ASSIGN_OR_RETURN(const postgres::Rows rows, connection->Query(kListSlotSettings));
  ASSIGN_OR_RETURN(const auto files, ReadOwnFileSettings(connection));
  std::vector<FatalSetting> fatal;
  for (const auto& row : rows) {
    const std::string &name = Text(row[0]), &running = Text(row[1]), &usual = Text(row[2]);
    const bool pending_restart = row[3] == "t";
    const uint64_t slots_in_use = postgres::Number(row[4]);
    const std::string next = files ? files->Get(name, usual) : "";
    bool too_low = false;
    if (name == "wal_level") {
      too_low = files ? ::strcasecmp(next.c_str(), "logical") != 0 : pending_restart;
    } else if (uint64_t slots = 0; ReadNumber(next, &slots)) {
      too_low = slots < slots_in_use;
    }
    if (too_low) fatal.push_back({name, running});
  }
  return fatal;
}

}  // namespace kembar::agent
