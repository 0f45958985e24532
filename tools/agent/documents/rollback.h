// SPDX-License-Identifier: Apache-2.0
// rollback.h — notices that a volume was rolled back while it stayed mounted.
//
// That gives no event. But a rollback undoes the newest changes first. So a probe of a few paths of
// each file system shows it.
//
// Thread-safety: none; used by the thread of its source.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>

#include "tools/agent/documents/watcher.h"
#include "tools/common/files/tree.h"

namespace kembar::documents {

class RollbackWatch {
 public:
  void NoteScan(const files::TreeScan& scan);  // of the whole tree
  // The log has just got this file, or its deletion.
  void NoteRecorded(const files::Tree& tree, const std::string& path);

  // Call Probe before the events are read, so that they explain each ordinary change that it sees.
  void Probe(const files::Tree& tree);
  bool WentBack(const ChangeHints& hints);

 private:
  enum class Kind : uint8_t { kFile, kDirectory, kAbsent };
  using Witnesses = std::set<std::pair<int64_t, std::string>>;  // ctimes and paths

  void Add(Kind kind, const std::string& path, const files::FileFacts& facts);

  std::map<std::pair<uint64_t, Kind>, Witnesses> newest_;  // by device
  std::set<std::string> undone_;
};

}  // namespace kembar::documents
