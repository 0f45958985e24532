// SPDX-License-Identifier: Apache-2.0
// row_migration.h — does to a vanished row what a migration has done to the other rows of its
// table. The server cannot, because it lacks the row. So some of the other rows serve as examples.
//
// Thread-safety: none. It is pure, apart from the function that it is given.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "tools/agent/postgres/table_past.h"
#include "tools/capture/row.h"

namespace kembar::agent {

class RowMigration {
 public:
  // Returns the text of a value in another type. Nothing: that type cannot hold it.
  using Cast =
      std::function<Result<capture::Value>(const std::string& text, const std::string& type)>;
  struct Example {
    capture::Row logged, now;
  };

  RowMigration(const TablePast& past, const capture::TableShape& now, Cast cast);

  // Learns the values of new columns. False: the migration has computed values for most examples,
  // so those of another row cannot be known.
  Result<bool> Learn(const std::vector<Example>& examples);
  // Nothing: a value does not fit its new type.
  Result<std::optional<capture::Row>> Apply(const capture::Row& row) const;

 private:
  struct Target {
    std::string name;
    std::optional<std::string> former;
    std::string new_type;  // empty: it is as before
  };
  // Null: the row is older than the column.
  const capture::Value* ValueFor(const Target& target, const capture::Row& row) const;

  const std::vector<std::string> old_columns_;
  const Cast cast_;
  std::vector<Target> targets_;
  std::map<std::string, capture::Value> added_;  // by column
};

}  // namespace kembar::agent
