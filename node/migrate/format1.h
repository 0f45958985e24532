// SPDX-License-Identifier: Apache-2.0
// format1.h — copies a data directory of format 1 into a new one of today's format, and verifies
// the copy. The old directory is only read.
//
// Thread-safety: none; the caller holds the lock of the old directory.
#pragma once

#include <functional>
#include <string>

#include "replicator/base/status.h"

namespace kembar::format1 {

struct Conversion {
  std::string from;                            // the old directory
  std::string to;                              // the new one, which must not exist
  std::string node;                            // the node that the old directory must belong to
  std::function<void(const Msg& line)> print;  // tells the operator of each step and result
};

// When this returns OK, the new directory is durable and closed. It was opened a second time, and
// all its records and chunks were compared with the old ones. Chunks that the old directory lacks
// are no error, because a mirror may not have fetched them yet; `print` names their documents.
Status ConvertDirectory(const Conversion& conversion);

}  // namespace kembar::format1
