// SPDX-License-Identifier: Apache-2.0
#include "tools/common/postgres/heirs.h"

namespace kembar::postgres {

Result<Heirs> ListHeirs(Connection* connection) {
  constexpr char kPairs[] =
      "WITH RECURSIVE pairs (parent, heir) AS (SELECT inhparent, inhrelid FROM pg_inherits"
      " UNION SELECT parent, inhrelid FROM pairs JOIN pg_inherits ON inhparent = heir)"
      " SELECT pn.nspname, p.relname, hn.nspname, h.relname FROM pairs"
      " JOIN pg_class p ON p.oid = parent JOIN pg_namespace pn ON pn.oid = p.relnamespace"
      " JOIN pg_class h ON h.oid = heir JOIN pg_namespace hn ON hn.oid = h.relnamespace"
      " WHERE h.relkind = 'r'";
  ASSIGN_OR_RETURN(const Rows rows, connection->Query(kPairs));
  Heirs heirs;
  for (const auto& row : rows) {
    heirs[{Text(row[0]), Text(row[1])}].insert({Text(row[2]), Text(row[3])});
  }
  return heirs;
}

}  // namespace kembar::postgres
