// SPDX-License-Identifier: Apache-2.0
#include "tools/postgres/local_login.h"

#include <pwd.h>
#include <unistd.h>

#include <utility>

#include "replicator/base/check.h"

namespace kembar::postgres {

Result<std::unique_ptr<Connection>> OpenForOperator(const std::string& dsn) {
  auto connection = Connection::Open({.dsn = dsn});
  if (connection.status().code() != Code::kInvalid || ::geteuid() != 0) return connection;
  const passwd* const user = ::getpwnam("kembar");
  if (user == nullptr || ::seteuid(user->pw_uid) != 0) return connection;
  auto as_agent = Connection::Open({.dsn = dsn});
  const bool returned = ::seteuid(0) == 0;
  CHECK(returned);
  return as_agent.ok() ? std::move(as_agent) : std::move(connection);
}

}  // namespace kembar::postgres
