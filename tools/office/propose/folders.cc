// SPDX-License-Identifier: Apache-2.0
#include "tools/office/propose/folders.h"

#include <algorithm>

namespace kembar::propose {
namespace {

std::vector<std::string> PartsOfPath(const std::string& path) {
  std::vector<std::string> parts;
  for (size_t at = 0; at <= path.size();) {
    const size_t end = std::min(path.find('/', at), path.size());
    parts.push_back(path.substr(at, end - at));
    at = end + 1;
  }
  return parts;
}

}  // namespace

std::map<std::string, FolderGroup> FolderGroups(const FileIndex& index,
                                                const std::vector<FileUseState>& states,
                                                size_t depth) {
  std::map<std::string, FolderGroup> groups;
  for (uint32_t file = 0; file < states.size(); ++file) {
    if (states[file] != FileUseState::kUnnamed) continue;
    std::vector<std::string> parts = PartsOfPath(index.paths()[file]);
    if (parts.size() < depth + 2) continue;
    std::string key, part = std::move(parts[depth]);
    parts.resize(depth);
    // Years and other numbers vary. A word names a kind of file.
    for (std::string& one : parts) {
      const bool varies = one.find_first_of("0123456789*{}") != std::string::npos;
      if (varies || !FitsTemplate(one)) one = "*";
      key += one + "/";
    }
    FolderGroup& group = groups[key];
    for (const std::string& one : parts) group.above = one == "*" ? group.above : one;
    group.files.emplace_back(std::move(part), file);
  }
  return groups;
}

}  // namespace kembar::propose
