// SPDX-License-Identifier: Apache-2.0
// disk_trial.h — probes whether a disk preserves times, modes and owners.
//
// Thread-safety: none; the name of that file is the same for the whole process.
#pragma once

#include <optional>
#include <string>

#include "tools/common/files/tree.h"

namespace kembar::documents {

inline constexpr char kTrialFile[] = ".kembar-trial";

// A coarser time counts as kept (HasTime).
struct DiskKeeps {
  bool times = true, modes = true, owners = true;

  void Add(const DiskKeeps& other) {
    *this = {times && other.times, modes && other.modes, owners && other.owners};
  }
  bool operator==(const DiskKeeps&) const = default;
};
// Does with a file all that a restore does, and deletes it. kDenied: a restore would fail. If `dir`
// does not exist, the nearest directory above it is tried.
Result<DiskKeeps> TryDisk(const std::string& dir, const std::optional<Owner>& owner);
std::string NearestDirectory(const std::string& dir);
// Removes the empty files that a killed TryDisk has left at the top of this tree.
void RemoveTrialFiles(const Tree& tree);

}  // namespace kembar::documents
