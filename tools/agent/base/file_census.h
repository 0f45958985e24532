// SPDX-License-Identifier: Apache-2.0
// file_census.h — reads from a log which files it has held, and which of them had rows. The cross
// check (replicator/health/evidence/cross_check.h) compares new files and rows with these.
//
// Thread-safety: functions use the reader that they are given.
#pragma once

#include <cstdint>
#include <functional>
#include <stop_token>
#include <string>
#include <string_view>

#include "replicator/health/evidence/cross_check.h"
#include "tools/common/history/log_reader.h"

namespace kembar::agent {

// Lists all files and all references to files up to `as_of`.
Result<FileCensus> ReadFileCensus(history::LogReader* log, uint64_t as_of,
                                  const std::stop_token& stop);

// When this content appeared in its folder. A program may have set the time of its modification.
inline int64_t AppearedUs(const Document& file) {
  return (file.ctime_ns != 0 ? file.ctime_ns : file.mtime_ns) / 1'000;
}

// Calls `each` with the row and each file that the payload of an attachment names. A payload that
// cannot be read names none; the node calls its package incomplete.
using EachReference = std::function<void(const std::string& row, const std::string& file)>;
void VisitReferences(std::string_view attachment, const EachReference& each);

}  // namespace kembar::agent
