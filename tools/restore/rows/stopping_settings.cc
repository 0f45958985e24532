// SPDX-License-Identifier: Apache-2.0
#include "tools/restore/rows/stopping_settings.h"

#include <string>

namespace kembar::restore {

Result<std::vector<Msg>> FindStoppingSettings(postgres::Connection* connection) {
  ASSIGN_OR_RETURN(
      const postgres::Rows settings,
      connection->Query("SELECT current_setting('synchronous_standby_names'), reset_val"
                        " FROM pg_settings WHERE name = 'default_transaction_read_only'"));
  std::vector<Msg> warnings;
  if (const std::string& names = postgres::Text(settings.at(0)[0]); !names.empty()) {
    warnings.push_back(
        Msg("Each commit of SPSE would wait here for a standby: {}. An agent cannot confirm any "
            "before its first copy. Unless another standby does that, type this in psql: {}",
            {names, "ALTER SYSTEM SET synchronous_standby_names = ''; SELECT pg_reload_conf();"}));
  }
  if (settings[0][1] == "on") {
    warnings.push_back(
        Msg("SPSE could only read here. Type this in psql: {}",
            {"ALTER SYSTEM SET default_transaction_read_only = off; SELECT pg_reload_conf();"}));
  }
  return warnings;
}

}  // namespace kembar::restore
