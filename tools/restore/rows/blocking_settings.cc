// SPDX-License-Identifier: Apache-2.0
#include "tools/restore/rows/blocking_settings.h"

#include <string>

#include "replicator/base/postgres_command.h"
#include "tools/common/postgres/server_state.h"
#include "tools/common/postgres/standby_names.h"

namespace kembar::restore {

Result<std::vector<Msg>> FindBlockingSettings(postgres::Connection* connection) {
  ASSIGN_OR_RETURN(postgres::Settings settings, postgres::ReadSettings(connection));
  std::vector<Msg> warnings;
  if (const std::string& names = settings["synchronous_standby_names"].value; !names.empty()) {
    warnings.push_back(
        Msg("Each commit of SPSE would wait here for a standby: {}. An agent cannot confirm any "
            "before its initial sync. Unless another standby does that: {}",
            {names, postgres::UnblockCommitsHint(connection->where())}));
  }
  if (settings["default_transaction_read_only"].reset_value == "on") {
    warnings.push_back(
        Msg("SPSE could only read here. To allow writes: {}",
            {PsqlHint(connection->where(), {"ALTER SYSTEM SET default_transaction_read_only = off",
                                            "SELECT pg_reload_conf()"})}));
  }
  return warnings;
}

}  // namespace kembar::restore
