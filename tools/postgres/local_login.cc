// SPDX-License-Identifier: Apache-2.0
#include "tools/postgres/local_login.h"

#include <utility>

#include "node/service/users.h"

namespace kembar::postgres {

Result<std::unique_ptr<Connection>> OpenForOperator(const std::string& dsn) {
  auto connection = Connection::Open({.dsn = dsn});
  const bool refused = connection.status().code() == Code::kInvalid ||
                       connection.status().cause() == Cause::kPasswordWanted;
  if (!refused) return connection;
  const std::optional<SystemUser> user = ServiceUser();
  if (!user) return connection;
  // If this fails too, the first error is the one that a person can understand.
  AsUser(*user, [&] {
    auto as_agent = Connection::Open({.dsn = dsn});
    if (as_agent.ok()) connection = std::move(as_agent);
    return Status();
  }).IgnoreError();
  return connection;
}

}  // namespace kembar::postgres
