// SPDX-License-Identifier: Apache-2.0
// fatal_settings.h — finds the settings with which PostgreSQL will refuse to start, because it has
// a replication slot of Kembar.
//
// The server shows their next values only to a superuser. So this reads its configuration files, if
// they are on this machine. Otherwise it notices only a wal_level that was changed and reloaded.
//
// Thread-safety: the function uses the connection that it is given.
#pragma once

#include <vector>

#include "tools/agent/postgres/server/harm.h"
#include "tools/common/postgres/connection.h"

namespace kembar::agent {

Result<std::vector<FatalSetting>> ReadFatalSettings(postgres::Connection* connection);

}  // namespace kembar::agent
