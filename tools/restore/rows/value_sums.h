// SPDX-License-Identifier: Apache-2.0
// value_sums.h — tells in which columns two sets of rows differ, without pairing the rows. A
// changed row cannot be paired if it has no key, or another one.
//
// Pure.
#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "replicator/schema/row.h"

namespace kembar::restore {

class ValueSums {
 public:
  explicit ValueSums(std::vector<std::string> columns);

  void AddMissing(const capture::Row& row) { Add(row, 1); }
  void AddExtra(const capture::Row& row) { Add(row, UINT64_MAX); }
  // The columns with other values, and those whose values rows have swapped.
  std::set<std::string> Differing() const;

 private:
  void Add(const capture::Row& row, uint64_t sign);

  std::vector<std::string> columns_;
  std::vector<std::vector<uint64_t>> sums_;  // of each column with those before it, and with itself
};

}  // namespace kembar::restore
