// SPDX-License-Identifier: Apache-2.0
// node_folders.h — the data directories of nodes inside the uploads. They are never captured.
//
// Thread-safety: none.
#pragma once

#include <algorithm>
#include <set>
#include <string>

#include "node/service/data_mount.h"
#include "tools/common/files/tree.h"

namespace kembar::documents {

class NodeFolders {
 public:
  bool Covers(const std::string& path) const {
    return std::ranges::any_of(folders_,
                               [&path](const auto& dir) { return files::IsBelow(path, dir); });
  }
  void Forget() { folders_.clear(); }
  void Take(const files::TreeScan& scan) { folders_.insert_range(scan.of_nodes); }
  // A node may make its data directory in a folder that is watched already.
  void LookAbove(const files::Tree& tree, const std::string& path) {
    for (size_t end = path.find('/'); end != std::string::npos; end = path.find('/', end + 1)) {
      if (IsDataDirectory(tree.root(), path.substr(0, end))) folders_.insert(path.substr(0, end));
    }
  }

 private:
  std::set<std::string> folders_;
};

}  // namespace kembar::documents
