// SPDX-License-Identifier: Apache-2.0
// data_directory.h — what a node knows of its data directory's disk (node/service/data_mount.h).
//
// Thread-safety: call Opened before anything else. Then any thread may call the rest.
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "node/service/data_mount.h"
#include "node/service/mutex.h"
#include "replicator/log/epoch_history.h"
#include "replicator/log/store.h"

namespace kembar {

class DataDirectory {
 public:
  // Looks at the directory before anything is made in it.
  DataDirectory(std::string dir, std::string node);

  // The identity for the directory if it is new. Empty: an ordinary one.
  const std::string& new_uuid() const { return new_uuid_; }
  void Opened(const std::string& uuid);

  // Whether this is a stand-in, and the log had counted on another directory of this node before.
  bool ReplacesAnother(const LogStore& store, const std::string& log,
                       const EpochHistory& history) const;

  // Ends the process at once if a disk was mounted over the open directory. A database that is
  // closed in the ordinary way deletes the files that it does not know: those of the real disk.
  void ExitIfCovered() const;

 private:
  struct Search {
    size_t epochs = 0;  // how many were looked at
    bool ended = false;
    bool replaces = false;
  };

  const std::string dir_, node_;
  const std::string new_uuid_;
  std::string uuid_;
  DirectoryId opened_;
  mutable Mutex mutex_;
  mutable std::map<std::string, Search> searches_ GUARDED_BY(mutex_);  // by log
};

}  // namespace kembar
