// SPDX-License-Identifier: Apache-2.0
// folder_search.h — finds the folders of this server that have files which the recorded folder
// lacks. SPSE has probably moved its uploads to one of them.
//
// The search runs in another process and has a time limit, because any mount may be huge or hang.
//
// Thread-safety: any thread.
#pragma once

#include <cstddef>
#include <string>
#include <vector>

#include "replicator/base/status.h"

namespace kembar::office {

struct FolderWithFiles {
  std::string path;
  size_t files = 0;  // how many of the missing files it has
  bool operator==(const FolderWithFiles&) const = default;
};

struct FolderSearch {
  std::vector<FolderWithFiles> folders = {};  // the few that have the most files
  bool cut_short = false;                     // time ran out, or a folder could not be read
};

// `missing` has plain paths, relative to the uploads. It searches a few levels below `root`.
Result<FolderSearch> FindFoldersWith(const std::vector<std::string>& missing,
                                     const std::string& root = "/");

}  // namespace kembar::office
