// SPDX-License-Identifier: Apache-2.0
// package_history.h — the history of one package (replicator/content/history.h). It has also those
// that are ignored because their source may not write their item (tools/common/client/ignored.h).
//
// Thread-safety: none.
#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "replicator/schema/document.h"
#include "tools/common/client/log_handle.h"

namespace kembar::restore {

struct RecordOfHistory {
  v1::Record record;  // with its payload
  bool ignored = false;
  bool rewrite = false;  // it changed nothing in the application
};
// The oldest comes first. `typed` is the package's name or its code. kNotFound: it has no record.
Result<std::vector<RecordOfHistory>> ReadPackageHistory(const client::LogHandle& handle,
                                                        const std::string& typed,
                                                        const v1::AsOf& as_of);

// The indices of its rewrites.
Result<std::set<uint64_t>> ReadRewrites(client::NodeStubs* node, const std::string& log,
                                        const std::string& package, const v1::AsOf& as_of);

// A content that a file had before another one took its path.
struct ReplacedFile {
  Document document;
  uint64_t index = 0;
  int64_t received_us = 0;
};
// The newest comes first. A content that is back, or that is listed already, is left out.
std::vector<ReplacedFile> ReplacedFiles(const std::vector<RecordOfHistory>& history);

}  // namespace kembar::restore
