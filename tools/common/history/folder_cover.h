// SPDX-License-Identifier: Apache-2.0
// folder_cover.h — which files an accepted clean-up of a folder covers: none that a row refers to,
// with or without a rule of the mapping.
//
// Thread-safety: it uses the reader that it is given.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "tools/common/history/log_reader.h"

namespace kembar::history {

enum class FileCover : uint8_t {
  kUnneeded,
  kNeeded,  // it is in a package, or a row leads to it
};
using FileCovers = std::map<std::string, FileCover>;  // by item

// Judges those files of `as_of` for whose items `is_asked` is true. Each of `folders` is encoded,
// and ends with '/'. It reads all rows of the log.
Result<FileCovers> FindCover(LogReader* log, const v1::AsOf& as_of,
                             const std::set<std::string>& folders,
                             const std::function<bool(const std::string&)>& is_asked);

struct FolderCover {
  std::string name;
  uint64_t covered = 0, needed = 0;
};
// Counts the newest files of such a folder, for itself and for each folder directly in it. The
// fullest ones come first.
Result<std::vector<FolderCover>> CountCover(LogReader* log, const std::string& folder);

}  // namespace kembar::history
