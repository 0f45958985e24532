// SPDX-License-Identifier: Apache-2.0
#include "tools/common/postgres/local_login.h"

#include <cstdlib>
#include <optional>
#include <utility>

#include "node/service/passwd_entry.h"
#include "node/service/users.h"
#include "replicator/base/cause.h"
#include "tools/common/postgres/dsn.h"

namespace kembar::postgres {
namespace {

// libpq would look for the password in root's home, which the service cannot read.
ConnectOptions WithPasswordFileOfService(ConnectOptions options) {
  const std::optional<PasswdEntry> service = FindPasswdEntry(kServiceUserName);
  DsnKeywords keywords = KeywordsOf(options.dsn);
  const bool named = keywords.contains("passfile") || std::getenv("PGPASSFILE") != nullptr;
  if (!service || named || keywords.empty()) return options;
  keywords["passfile"] = service->home + "/.pgpass";
  options.dsn = DsnOfKeywords(keywords, EmptyValues::kKeep);
  return options;
}

template <class Kind>
Result<std::unique_ptr<Kind>> OpenAsSelfOrAgent(const ConnectOptions& options) {
  auto connection = Kind::Open(options);
  const bool refused = connection.status().code() == Code::kInvalid ||
                       connection.status().cause() == Cause::kPasswordWanted;
  if (!refused) return connection;
  const std::optional<SystemUser> user = ServiceUser();
  if (!user) return connection;
  const ConnectOptions of_agent = WithPasswordFileOfService(options);
  // If this fails too, the first error is the one that a person can understand.
  AsUser(*user, [&] {
    auto as_agent = Kind::Open(of_agent);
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
