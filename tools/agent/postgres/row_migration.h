// SPDX-License-Identifier: Apache-2.0
// row_migration.h — does to a vanished row what a migration has done to the other rows of its
// table. capture::RowFit fits it. Where that cannot know a value, the other rows serve as examples.
//
// Thread-safety: none. It is pure, apart from the function that it is given.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "replicator/schema/fit.h"
#include "replicator/schema/row.h"

namespace kembar::agent {

class RowMigration {
 public:
  // Returns the text of a value in another type. Nothing: that type cannot hold it.
  using Cast =
      std::function<Result<capture::Value>(const std::string& text, const std::string& type)>;
  struct Example {
    capture::Row logged, now;
  };

  RowMigration(capture::TableShape was, capture::TableShape now, Cast cast);

  // Learns the values of new columns. False: the migration has computed values, so those of another
  // row cannot be known.
  Result<bool> Learn(const std::vector<Example>& examples);
  // Nothing: a value is not known, or does not fit its new type.
  Result<std::optional<capture::Row>> Apply(const capture::Row& row) const;

 private:
  capture::Row Fit(const capture::Row& row, capture::FitNotes* notes) const;

  const capture::TableShape was_, now_;
  const Cast cast_;
  std::map<std::string, capture::Value> added_;  // by column
  std::set<std::string> filled_;                 // the columns in which each example has a value
  bool drops_column_ = false;
};

}  // namespace kembar::agent
