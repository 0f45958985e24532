// SPDX-License-Identifier: Apache-2.0
// package_files.h — decides which files the restore of a package writes into a folder in use.
//
// Thread-safety: none.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "tools/restore/files/staged_files.h"
#include "tools/restore/repair/wanted_package.h"

namespace kembar::restore {

// Each wanted file is in `write`, is in `newer`, or is counted in `there`. Paths are not encoded.
struct PackageFiles {
  struct Write {
    const files::PlacedDocument* placed;  // it points into the plan of the WantedPackage
    files::Owner owner;
    bool replaces = false;  // another file has its path
  };
  struct Taken {
    std::string package, path;
  };
  std::vector<Write> write;
  std::vector<std::string> newer;  // they differ or are taken, and are not overwritten
  std::vector<Taken> taken;  // another package has these paths, whether they are written or not
  uint64_t bytes = 0;        // of `write`
  uint64_t there = 0;
};

// It writes nothing. It follows `overwrite` in the rules of `wanted`, and fills their `files_away`.
// kDenied: this user could not give a file to its owner, which does not stop a `dry_run`.
Result<PackageFiles> ComparePackageFiles(const files::Tree& tree, const Ownership& ownership,
                                         bool dry_run, WantedPackage* wanted);

}  // namespace kembar::restore
