// SPDX-License-Identifier: Apache-2.0
// folders.h — sorts the files that no row names by their folders, which may be named after
// packages.
//
// Thread-safety: pure functions.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "tools/office/propose/templates.h"

namespace kembar::propose {

enum class FileUseState : uint8_t { kUnnamed, kNamed };

// The files that no row names, whose paths have this beginning before some part.
struct FolderGroup {
  std::string above;  // the name of the folder before that part, if all have the same
  std::vector<std::pair<std::string, uint32_t>> files;  // each with that part
};

// `states` has one entry for each file. The part at `depth` is the one that may be a key.
std::map<std::string, FolderGroup> FolderGroups(const FileIndex& index,
                                                const std::vector<FileUseState>& states,
                                                size_t depth);

}  // namespace kembar::propose
