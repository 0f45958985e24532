// SPDX-License-Identifier: Apache-2.0
// dsn.h — builds a connection string of libpq from keywords, such as those of KeywordsOf.
//
// Pure.
#pragma once

#include <map>
#include <string>

namespace kembar::postgres {

using DsnKeywords = std::map<std::string, std::string>;

// libpq takes a missing keyword from the environment, such as from PGHOST, but not an empty one.
enum class EmptyValues { kOmit, kKeep };

std::string DsnOfKeywords(const DsnKeywords& keywords, EmptyValues empty = EmptyValues::kOmit);

}  // namespace kembar::postgres
