// SPDX-License-Identifier: Apache-2.0
// dsn.h — builds a connection string of libpq from keywords, such as those of KeywordsOf.
//
// Pure, except that DsnOfService reads the environment.
#pragma once

#include <map>
#include <string>

namespace kembar::postgres {

inline constexpr char kSocketDir[] = "/var/run/postgresql";  // where libpq looks first

using DsnKeywords = std::map<std::string, std::string>;

// libpq takes a missing keyword from the environment, such as from PGHOST, but not an empty one.
enum class EmptyValues { kOmit, kKeep };

std::string DsnOfKeywords(const DsnKeywords& keywords, EmptyValues empty = EmptyValues::kOmit);

// Makes `dsn` mean what it means to a service, whose environment has no variable of libpq. Only a
// password may still come from there. In such an environment, it returns `dsn` as it is.
std::string DsnOfService(const std::string& dsn);

}  // namespace kembar::postgres
