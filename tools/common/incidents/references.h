// SPDX-License-Identifier: Apache-2.0
// references.h — whether anything refers to a table: a foreign key, a rule of the mapping, or the
// values of another table. The loss of such a table's rows is no expiry (expiry.h).
//
// The foreign keys are those of the recorded schema. In all other rows, it looks for the table's
// key, and for the values of each other column that has none twice. One hit is certain if its
// column is named after the table, or if the key has 12 bytes or more.
//
// The answer is kPerhaps if half of the values of an unexplained column fit. It is the same if the
// table has a foreign key to a package or a member, or a column with the name of a member's column.
//
// Pure. Thread-safety: none.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <unordered_set>
#include <utility>
#include <vector>

#include "tools/common/mapping/mapping.h"

namespace kembar::incidents {

enum class Referred : uint8_t {
  kNo,
  kPerhaps,  // most values of a column fit, which may be chance; or it may belong to packages
  kYes,
};

class ReferenceSearch {
 public:
  // `post_data` is the SQL that makes the database's constraints. `accepted`: a person has accepted
  // the table's clean-ups, so the rules that only make it a member do not count.
  ReferenceSearch(capture::TableShape table, const mapping::Mapping& mapping,
                  std::string_view post_data, bool accepted);

  // Call this for all rows of the table, and then TakeOther for the rows of the other tables.
  void TakeOwn(const capture::Row& row);
  void TakeOther(const capture::TableShape& other, const capture::Row& row);

  bool certain() const { return certain_; }  // no further row changes the answer
  Referred Answer() const;

 private:
  using TableColumn = std::pair<std::string, std::string>;
  // A column of the table by which others may name its rows.
  struct Target {
    std::string column;
    bool of_key = false;
    std::unordered_set<size_t> values = {};  // hashes
  };
  struct Count {
    uint64_t values = 0, hits = 0;
  };

  bool IsOwnName(std::string_view name) const;
  void ReadForeignKeys(std::string sql, const mapping::Mapping& mapping);
  bool IsNamedAfterTable(std::string_view column) const;
  bool Hits(std::string_view value, bool named);

  const capture::TableShape table_;
  std::vector<Target> targets_;
  std::set<TableColumn> explained_;  // these are known to refer to other tables
  std::map<TableColumn, Count> counts_;
  bool certain_ = false;
  bool may_be_member_ = false;  // it refers to packages, so the mapping may only lack its rule
};

bool IsColumnOfTimes(const capture::Column& column);

}  // namespace kembar::incidents
