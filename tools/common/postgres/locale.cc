// SPDX-License-Identifier: Apache-2.0
#include "tools/common/postgres/locale.h"

namespace kembar::postgres {

// The columns about ICU exist only in newer versions, and under two names.
Result<Locale> ReadLocale(Connection* connection, const std::string& database) {
  ASSIGN_OR_RETURN(
      const Rows rows,
      connection->Query(
          "SELECT pg_encoding_to_char(encoding), datcollate, datctype, CASE WHEN"
          " j->>'datlocprovider' = 'i' THEN coalesce(j->>'daticulocale', j->>'datlocale') END"
          " FROM pg_database d, to_jsonb(d) j"
          " WHERE datname = coalesce(nullif($1::name, ''), current_database())",
          {database}));
  if (rows.empty())
    return Status(Code::kUnavailable,
                  Msg("{} was dropped", {database.empty() ? connection->where() : database}));
  return Locale{Text(rows[0][0]), Text(rows[0][1]), Text(rows[0][2]), Text(rows[0][3])};
}

}  // namespace kembar::postgres
