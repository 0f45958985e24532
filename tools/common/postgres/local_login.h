// SPDX-License-Identifier: Apache-2.0
// local_login.h — connects a command that a person has typed with sudo.
//
// Thread-safety: the function may briefly change the effective user of the process.
#pragma once

#include <memory>
#include <string>

#include "tools/common/postgres/replication.h"

namespace kembar::postgres {

// PostgreSQL knows local users by their names, and has no role for root. So if the server refuses
// root, this connects as the user kembar, whose role may read and write the application's tables.
// It then also uses that user's password file.
Result<std::unique_ptr<Connection>> OpenForOperator(const std::string& dsn);
Result<std::unique_ptr<ReplicationStream>> OpenStreamForOperator(const ConnectOptions& options);

}  // namespace kembar::postgres
