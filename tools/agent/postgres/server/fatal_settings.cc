// SPDX-License-Identifier: Apache-2.0
#include "tools/agent/postgres/server/fatal_settings.h"

#include <strings.h>

#include <algorithm>

#include "node/service/files.h"
#include "replicator/base/postgres_command.h"
#include "tools/common/postgres/server_files.h"
#include "tools/common/postgres/server_state.h"

namespace kembar::agent {
namespace {

constexpr char kLocateServerFiles[] = R"sql(
  SELECT current_setting('config_file'), current_setting('data_directory'), current_setting('port'),
    extract(epoch FROM pg_postmaster_start_time())::bigint
  WHERE pg_has_role('pg_read_all_settings', 'USAGE'))sql";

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
  ASSIGN_OR_RETURN(std::vector<postgres::Slot> slots, postgres::ReadSlots(connection));
  std::erase_if(slots, [](const postgres::Slot& slot) { return slot.temporary; });
  std::vector<FatalSetting> fatal;
  const auto may_be_agents = [](const postgres::Slot& slot) {
    return slot.here && slot.plugin == postgres::kOutputPlugin;
  };
  if (std::ranges::none_of(slots, may_be_agents)) return fatal;
  ASSIGN_OR_RETURN(postgres::Settings settings, postgres::ReadSettings(connection));
  ASSIGN_OR_RETURN(const auto files, ReadOwnFileSettings(connection));
  for (const std::string name : {"wal_level", "max_replication_slots"}) {
    const postgres::Setting& setting = settings[name];
    if (setting.source == "command line") continue;  // no file overrides that
    const std::string next = files ? files->Get(name, setting.boot_value) : "";
    bool too_low = false;
    if (name == "wal_level") {
      too_low = files ? ::strcasecmp(next.c_str(), "logical") != 0 : setting.pending_restart;
    } else if (uint64_t allowed = 0; ReadNumber(next, &allowed)) {
      too_low = allowed < slots.size();
    }
    if (too_low) fatal.push_back({name, setting.value});
  }
  return fatal;
}

}  // namespace kembar::agent
