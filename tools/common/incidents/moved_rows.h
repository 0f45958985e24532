// SPDX-License-Identifier: Apache-2.0
// moved_rows.h — looks for the values of deleted rows in the rows of other tables.
//
// A row's *own values* are those outside its id that few other deleted rows of its table share. So
// equal ids or defaults prove nothing. A row has moved if one other row has more than half of them.
// Short values are equal by chance, so they count only together with the id.
//
// Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <unordered_map>
#include <vector>

#include "replicator/schema/row.h"
#include "tools/common/incidents/losses.h"

namespace kembar::incidents {

class MovedRows {
 public:
  struct Deleted {
    uint64_t name = 0;  // its LossId
    std::string table;
    std::vector<std::string> key;  // the names of these columns
    capture::Row row;
  };
  explicit MovedRows(const std::vector<Deleted>& rows);

  void Take(const std::string& table, const capture::Row& row);
  const RowDestinations& destinations() const { return destinations_; }

 private:
  struct Sought {
    bool IsAmong(std::multiset<std::string> values) const;

    uint64_t name = 0;
    std::string table;
    std::optional<std::string> id = {};  // unset: its key is not one column
    std::vector<std::string> own = {};
  };
  std::vector<Sought> sought_;
  std::unordered_multimap<std::string, size_t> by_value_;  // places in sought_
  RowDestinations destinations_;
};

}  // namespace kembar::incidents
