// SPDX-License-Identifier: Apache-2.0
// locale.h — how a database encodes and sorts text.
//
// Thread-safety: the function uses the connection that it is given.
#pragma once

#include <string>

#include "tools/common/postgres/connection.h"

namespace kembar::postgres {

inline constexpr int kFirstVersionWithIcuDatabases = 150'000;

struct Locale {
  std::string encoding, collate, ctype;
  std::string icu;  // the locale, if the database sorts with ICU
};
// An empty name means the connection's own database.
Result<Locale> ReadLocale(Connection* connection, const std::string& database = {});

}  // namespace kembar::postgres
