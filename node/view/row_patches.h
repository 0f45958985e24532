// SPDX-License-Identifier: Apache-2.0
// row_patches.h — applies new versions of rows to the summary of their package, so that its other
// items need not be read again.
//
// That is certain only for a plain row: it is put, names no document and no work unit in its old or
// new version, and gives no tender code and no stage. Such a row can change only the package's
// title, value, last record, number of items and row keys. Everything else needs SummarizeTenders.
//
// Memory: about 100 bytes for each row, and at most 5 MB.
//
// Thread-safety: none.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "node/view/tender_summary.h"

namespace kembar {

// The rows that a range of records has put.
class RowPatches {
 public:
  void Add(const RecordView& record);

  // Whether only such rows have changed in this package, and few enough to be worth a patch.
  // `summary` is from before the range. `details`: see PrefixesOfDetailRows.
  bool Covers(const std::string& package, const PackageContents& summary,
              const std::vector<std::string>& details) const;
  // Takes a summary as of record `after` that is covered. Returns false if an old version of a row
  // rules the patch out. The summary is then unusable.
  Result<bool> Apply(const Store& store, const std::string& log, uint64_t after,
                     TenderSummary* summary) const;

 private:
  struct Patch {
    bool plain = true;
    std::set<std::string, std::less<>> rows;
    uint64_t last_index = 0;
    int64_t last_time_us = 0;
    std::string title, value;  // the last that were stated
  };

  std::map<std::string, Patch, std::less<>> patches_;  // by package
  size_t entries_ = 0;                                 // packages and rows, also dropped ones
};

}  // namespace kembar
