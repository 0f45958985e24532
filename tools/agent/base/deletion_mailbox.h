// SPDX-License-Identifier: Apache-2.0
// deletion_mailbox.h — a mailbox between the capture of a directory and the incident watcher. The
// capture posts the deletions that it holds back, which the log does not show. The watcher posts
// what people have approved.
//
// Thread-safety: any thread may call any method.
#pragma once

#include <cstdint>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace kembar::agent {

struct HeldDeletions {
  std::vector<std::string> paths = {};
  int64_t noticed_ns = 0;  // when the first of them vanished, by the steady clock
  bool hidden = false;     // a mount is the cause
  bool operator==(const HeldDeletions&) const = default;
};

class DeletionMailbox {
 public:
  struct Permission {
    bool hidden = false;    // an incident about hidden files is open
    bool expected = false;  // a person has announced a clean-up
    uint64_t approved = 0;  // a person has closed the incident about so many held deletions
    // The items of the files that a takeover has left out. Null: its first comparison is over.
    std::shared_ptr<const std::set<std::string>> left_out = {};
  };

  // ---- For the capture ----
  void ReportHeld(HeldDeletions held) {
    const std::lock_guard lock(mutex_);
    if (held_ == held) return;
    held_ = std::move(held);
    ++changes_;
  }
  // Nothing: the watcher has not read the log yet.
  std::optional<Permission> permission() const {
    const std::lock_guard lock(mutex_);
    return permission_;
  }

  // ---- For the watcher ----
  void Grant(const std::optional<Permission>& permission) {
    const std::lock_guard lock(mutex_);
    permission_ = permission;
  }
  // Returns what is held, if that has changed since the call that has set `seen`.
  std::optional<HeldDeletions> TakeChange(uint64_t* seen) const {
    const std::lock_guard lock(mutex_);
    return std::exchange(*seen, changes_) == changes_ ? std::nullopt : held_;
  }

 private:
  mutable std::mutex mutex_;
  std::optional<HeldDeletions> held_;
  uint64_t changes_ = 0;
  std::optional<Permission> permission_;
};

}  // namespace kembar::agent
