// SPDX-License-Identifier: Apache-2.0
#include "tools/common/postgres/dsn.h"

#include "tools/common/postgres/connection.h"

namespace kembar::postgres {

std::string DsnOfKeywords(const DsnKeywords& keywords, EmptyValues empty) {
  std::string dsn;
  for (const auto& [keyword, value] : keywords) {
    if (!value.empty() || empty == EmptyValues::kKeep) AppendOption(keyword, value, &dsn);
  }
  return dsn.empty() ? dsn : dsn.substr(1);
}

}  // namespace kembar::postgres
