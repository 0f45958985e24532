// SPDX-License-Identifier: Apache-2.0
// state_file.h — keeps what each receiver knows, even while the disk takes no new file. Otherwise
// the alarm about that very disk would be sent again every minute.
//
// Thread-safety: one run at a time uses these files.
#pragma once

#include <string>
#include <string_view>

#include "replicator/base/status.h"

namespace kembar::notify {

struct StateFile {
  std::string path;
  std::string spare;  // on a file system in memory; empty: there is none

  // Empty: there was no run yet.
  Result<std::string> Read() const;
  // Returns the error of `path`, even if the text could be kept in another way.
  Status Write(std::string_view text) const;
};

}  // namespace kembar::notify
