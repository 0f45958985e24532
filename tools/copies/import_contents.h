// SPDX-License-Identifier: Apache-2.0
// import_contents.h — gives a running site the contents of documents from a carried disk, so that
// they need not cross the link (docs/more/export.md). It appends no record, and can be repeated.
//
// Thread-safety: none; used by one thread.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "tools/common/client/log_handle.h"

namespace kembar::copies {

struct ImportedContents {
  std::string site;
  bool initial_sync = false;  // it has also taken what no record names
  uint64_t read_bytes = 0;
  uint64_t stored_bytes = 0;
  uint64_t unnamed_bytes = 0;  // of the disk: the site holds them, and no record names them yet
  // These three were left out.
  uint64_t foreign_bytes = 0, erased_bytes = 0, no_space_bytes = 0;
  uint64_t unread = 0;  // files and folders
  // What must still cross the link. In an initial sync it is at least so much. Nothing: the agent
  // has not said how much it has to send, or the site is still counting.
  std::optional<uint64_t> left_bytes = {};
};

// The site is that of `handle.at()`. kFull: it has no space for chunks that its records name.
Result<ImportedContents> ImportContents(const client::LogHandle& handle, const std::string& dir,
                                        const std::vector<std::string>& exclude);

}  // namespace kembar::copies
