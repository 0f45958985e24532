// SPDX-License-Identifier: Apache-2.0
// disk_probe.h — probes whether a disk preserves times, modes and owners.
//
// Thread-safety: none; the name of that file is the same for the whole process.
#pragma once

#include <optional>
#include <string>

#include "tools/common/files/tree.h"

namespace kembar::restore {

inline constexpr char kDiskProbeFile[] = ".kembar-trial";

// A coarser time counts as kept (HasTime).
struct PreservedAttributes {
  bool times = true, modes = true, owners = true;

  void Add(const PreservedAttributes& other) {
    *this = {times && other.times, modes && other.modes, owners && other.owners};
  }
  bool operator==(const PreservedAttributes&) const = default;
};
// Does with a file all that a restore does, and deletes it. kDenied: a restore would fail. If `dir`
// does not exist, the nearest directory above it is tried.
Result<PreservedAttributes> ProbeDisk(const std::string& dir,
                                      const std::optional<files::Owner>& owner);
std::string NearestDirectory(const std::string& dir);
// Removes the empty files that a killed ProbeDisk has left at the top of this tree.
void RemoveProbeFiles(const files::Tree& tree);

}  // namespace kembar::restore
