// SPDX-License-Identifier: Apache-2.0
#include "tools/common/postgres/local_login.h"

#include <utility>

#include "node/service/users.h"
#include "replicator/base/cause.h"

namespace kembar::postgres {
namespace {

template <class Kind>
Result<std::unique_ptr<Kind>> OpenAsSelfOrAgent(const ConnectOptions& options) {
  auto connection = Kind::Open(options);
  const bool refused = connection.status().code() == Code::kInvalid ||
                       connection.status().cause() == Cause::kPasswordWanted;
  if (!refused) return connection;
  const std::optional<SystemUser> user = ServiceUser();
  if (!user) return connection;
  // If this fails too, the first error is the one that a person can understand.
  AsUser(*user, [&] {
    auto as_agent = Kind::Open(options);
    if (as_agent.ok()) connection = std::move(as_agent);
    return Status();
  }).IgnoreError();
  return connection;
}

}  // namespace

Result<std::unique_ptr<Connection>> OpenForOperator(const std::string& dsn) {
  return OpenAsSelfOrAgent<Connection>({.dsn = dsn});
}

Result<std::unique_ptr<ReplicationStream>> OpenStreamForOperator(const ConnectOptions& options) {
  return OpenAsSelfOrAgent<ReplicationStream>(options);
}

}  // namespace kembar::postgres
