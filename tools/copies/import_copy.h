// SPDX-License-Identifier: Apache-2.0
// import_copy.h — appends what a log lacks of an exported copy.
//
// Thread-safety: none.
#pragma once

#include <string>

#include "tools/common/client/log_handle.h"

namespace kembar::copies {

struct ImportedCopy {
  uint64_t read = 0, appended = 0;  // records
  uint64_t missing_chunks = 0;      // that the copy lacks
  // Records that did not count, or would count for more than they did.
  uint64_t left_out = 0;
  uint64_t erased = 0;  // puts without a content, for which deletions were appended

  uint64_t unchanged() const { return read - appended - left_out; }
};
// `name` is that of the log in the copy; empty: the same. A damaged copy needs `incomplete`. After
// an error, the same call continues.
Result<ImportedCopy> ImportCopy(const client::LogHandle& handle, const std::string& dir,
                                const std::string& name, bool incomplete);

}  // namespace kembar::copies
