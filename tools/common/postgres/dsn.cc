// SPDX-License-Identifier: Apache-2.0
#include "tools/common/postgres/dsn.h"

#include <libpq-fe.h>
#include <cstdlib>
#include <memory>

#include "node/service/users.h"
#include "tools/common/postgres/connection.h"

namespace kembar::postgres {

std::string DsnOfKeywords(const DsnKeywords& keywords, EmptyValues empty) {
  std::string dsn;
  for (const auto& [keyword, value] : keywords) {
    if (!value.empty() || empty == EmptyValues::kKeep) AppendOption(keyword, value, &dsn);
  }
  return dsn.empty() ? dsn : dsn.substr(1);
}

std::string DsnOfService(const std::string& dsn) {
  const std::unique_ptr<PQconninfoOption, decltype(&PQconninfoFree)> options(
      PQconninfoParse(dsn.c_str(), nullptr), PQconninfoFree);
  const DsnKeywords given = KeywordsOf(dsn);
  // A file of libpq has the rest of a DSN with a service, and that file overrides the variables.
  if (!options || given.contains("service")) return dsn;
  DsnKeywords whole = given;
  const DsnKeywords usual = {{"host", given.contains("hostaddr") ? "" : kSocketDir},
                             {"hostaddr", ""},
                             {"dbname", ""},
                             {"options", ""},
                             {"user", ServiceUser() ? kServiceUserName : ""}};
  for (const PQconninfoOption* one = options.get(); one->keyword != nullptr; ++one) {
    if (one->envvar == nullptr || (!std::getenv(one->envvar) && !std::getenv("PGSERVICE")))
      continue;
    if (one->compiled != nullptr) whole.emplace(one->keyword, one->compiled);
    if (usual.contains(one->keyword)) whole.emplace(one->keyword, usual.at(one->keyword));
  }
  return whole == given ? dsn : DsnOfKeywords(whole, EmptyValues::kKeep);
}

}  // namespace kembar::postgres
