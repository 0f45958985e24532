// SPDX-License-Identifier: Apache-2.0
// select.h — reads rows into structs. Each SQL expression is written beside the member that gets
// it, so no column is known by its position.
#pragma once

#include <cstdint>
#include <string>
#include <type_traits>
#include <variant>
#include <vector>

#include "tools/common/postgres/connection.h"

namespace kembar::postgres {

// NULL gives an empty text, false or 0.
template <class T>
struct Field {
  std::variant<std::string T::*, bool T::*, int64_t T::*, uint64_t T::*> member;
  std::string sql;
};

// Runs "SELECT fields FROM from" with a kept plan, so values belong in `parameters`.
template <class T>
Result<std::vector<T>> Select(Connection* connection, const std::vector<Field<T>>& fields,
                              const std::string& from,
                              const std::vector<ValueView>& parameters = {}) {
  std::string sql;
  for (const Field<T>& field : fields) sql += (sql.empty() ? "SELECT " : ", ") + field.sql;
  ASSIGN_OR_RETURN(const Rows rows, connection->QueryOften(sql + " FROM " + from, parameters));
  std::vector<T> structs(rows.size());
  for (size_t r = 0; r < rows.size(); ++r) {
    for (size_t c = 0; c < fields.size(); ++c) {
      const auto assign = [&]<class Member>(Member T::*member) {
        if constexpr (std::is_same_v<Member, std::string>) {
          structs[r].*member = Text(rows[r][c]);
        } else if constexpr (std::is_same_v<Member, bool>) {
          structs[r].*member = rows[r][c] == "t";
        } else {
          structs[r].*member = Number<Member>(rows[r][c]);
        }
      };
      std::visit(assign, fields[c].member);
    }
  }
  return structs;
}

}  // namespace kembar::postgres
