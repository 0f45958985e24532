// SPDX-License-Identifier: Apache-2.0
// rehearsal_state.h — the file rehearsal.state, and the lock of a running rehearsal. The file names
// each change before it is made, so any later program can take the changes back.
//
// Thread-safety: none.
#pragma once

#include <csignal>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "node/service/fd.h"
#include "replicator/base/status.h"

namespace kembar::office {

// A directory that a rehearsal uses and cannot move, as it was before: the folder itself, a mount
// in it, or a directory above such a mount.
struct FixedDirectory {
  std::string path;  // in the folder
  uint64_t inode = 0;
  uint32_t user = 0, group = 0, mode = 0;
};

struct RehearsalState {
  std::string log;
  std::string token;   // the day and a random number; it is in all names that the rehearsal invents
  uint64_t index = 0;  // the recovery point that is restored
  int64_t begun_us = 0;

  std::string database;                // the name under which SPSE finds it; empty: there is none
  std::string system;                  // the system identifier of the server
  uint64_t oid = 0;                    // 0: the database has its invented name, or does not exist
  uint64_t earlier_oid = 0;            // the database that had the name; 0: none
  bool earlier_needs_consent = false;  // --set-aside has named it
  std::vector<uint64_t> roles;         // the OIDs of those that the rehearsal has made

  std::string dir;                // empty: there is none
  bool dir_is_default = false;    // a takeover without --dir would have chosen it
  std::vector<std::string> made;  // the directories that did not exist, the deepest first
  std::vector<FixedDirectory> fixed;
  bool marked = false;  // each of them has its mark, unless somebody else has removed that
  uint64_t bytes = 0, files = 0;  // the disk space that the restored data takes
  int64_t filled_us = 0;          // no person had the files before this time; 0: not yet
};

std::string RehearsalStatePath(const std::string& config_dir);
// nullopt: no rehearsal runs, and none has left anything.
Result<std::optional<RehearsalState>> ReadRehearsalState(const std::string& config_dir);
Status WriteRehearsalState(const std::string& config_dir, const RehearsalState& state);

// A takeover sends this to a rehearsal, which must then end at once.
inline constexpr int kTakeoverSignal = SIGUSR1;

// The lock lasts as long as the result. kUnavailable: a takeover or another rehearsal is running.
Result<Fd> LockRehearsal(const std::string& config_dir);
// Ends the program that has this lock, if one has. The caller has the lock of a takeover.
Status StopRehearsal(const std::string& config_dir);

}  // namespace kembar::office
