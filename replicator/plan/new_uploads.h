// SPDX-License-Identifier: Apache-2.0
// new_uploads.h — recognises the missing files of a package that cannot have displaced anything,
// for shortfall.h. Most bids are like this, and the search for an earlier state would read the
// whole package many times for each of them.
//
// Pure.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "replicator/log/record.h"
#include "replicator/plan/fitting_files.h"
#include "replicator/plan/log_history.h"
#include "replicator/schema/attachment.h"
#include "replicator/schema/items.h"

namespace kembar {

// The end of the last transaction up to this record; 0: there is none.
inline Result<uint64_t> TransactionEndUpTo(LogHistory* log, uint64_t index) {
  uint64_t end = 0;
  if (index == 0) return end;
  RETURN_IF_ERROR(
      log->Versions({kNoPackage, kTransactionPrefix, index}, [&end](const LoggedVersion& one) {
        if (!one.deleted) end = std::max(end, one.index);
        return true;
      }));
  return end;
}

class NewUploads {
 public:
  // It looks at the changes after the record `safe`, and up to `rows_to`.
  NewUploads(LogHistory* log, std::string package, uint64_t safe, uint64_t rows_to)
      : log_(log), package_(std::move(package)), safe_(safe), rows_to_(rows_to) {}

  // Whether the document's row has never changed, and has named it from the beginning.
  Result<bool> Includes(const NeededDocument& document) {
    if (!was_read_) RETURN_IF_ERROR(ReadRows());
    const auto row = rows_.find(document.row);
    if (row == rows_.end()) return false;
    ASSIGN_OR_RETURN(const std::vector<Attachment> outside, RowsOfFile(log_, document, rows_to_));
    for (const Attachment& one : outside) {
      uint64_t written = 0;
      RETURN_IF_ERROR(
          log_->Versions({one.package, one.row, rows_to_}, [&](const LoggedVersion& is) {
            if (is.item == one.row && !is.deleted) written = is.index;
            return true;
          }));
      if (written == 0 || !one.folder.empty()) return false;
      if (written < row->second) continue;
      ASSIGN_OR_RETURN(const uint64_t end, TransactionEndUpTo(log_, written));
      if (end >= row->second) return false;  // a later transaction has written it
    }
    return document.table.empty() || !outside.empty();
  }

 private:
  // A row that was deleted or shortened may have given its content to any new row.
  Status ReadRows() {
    ASSIGN_OR_RETURN(const uint64_t since, TransactionEndUpTo(log_, safe_));
    bool shrunk = false;
    LoggedVersion later;
    const HistoryQuery query{package_, kRowPrefix, rows_to_, /*older=*/true};
    Status read = log_->Versions(query, [&](const LoggedVersion& one) {
      if (one.item != later.item) {
        rows_[one.item] = one.index;
      } else {
        rows_.erase(one.item);
        shrunk = later.index > since && (later.deleted || later.bytes < one.bytes);
      }
      later = one;
      return !shrunk;
    });
    if (shrunk || !read.ok()) rows_.clear();
    was_read_ = true;
    return read;
  }

  LogHistory* const log_;
  const std::string package_;
  const uint64_t safe_, rows_to_;
  bool was_read_ = false;
  std::map<std::string, uint64_t> rows_;  // the record of each row that was written only once
};

}  // namespace kembar
