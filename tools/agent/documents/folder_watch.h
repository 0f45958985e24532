// SPDX-License-Identifier: Apache-2.0
// folder_watch.h — notices a folder that hangs. A file server that is gone gives no error: each
// call waits in the kernel, so the capture's own thread cannot report it.
//
// Thread-safety: one thread calls Run. Any thread may call the rest.
#pragma once

#include <cstdint>
#include <functional>
#include <mutex>
#include <set>
#include <stop_token>
#include <string>
#include <utility>
#include <vector>

#include "replicator/base/status.h"

namespace kembar::documents {

class FolderWatch {
 public:
  using Ask = std::function<void(const std::string& folder)>;
  explicit FolderWatch(std::string root) : root_(std::move(root)), folders_{root_} {}

  // Also watches the file systems that are mounted at these paths below the root.
  void SetMounts(const std::set<std::string>& mounts,
                 const std::function<bool(const std::string&)>& skip);
  // Asks for each folder every few seconds, until `stop`.
  void Run(const std::stop_token& stop, const Ask& ask = AskFileSystem);
  // Names the folder that has not answered for a long time. OK: there is none.
  Status Silence(int64_t mono_ms) const;

 private:
  static void AskFileSystem(const std::string& folder);
  void NoteAsking(const std::string& folder);

  const std::string root_;
  mutable std::mutex mutex_;
  std::vector<std::string> folders_;
  std::string asked_;  // empty: no answer is awaited
  int64_t asked_ms_ = 0;
};

}  // namespace kembar::documents
