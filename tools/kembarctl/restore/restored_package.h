// SPDX-License-Identifier: Apache-2.0
// restored_package.h — the answer of `restore package`.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "tools/kembarctl/packages/deletions.h"
#include "tools/kembarctl/packages/removed_documents.h"
#include "tools/kembarctl/packages/replaced_files.h"
#include "tools/kembarctl/restore/restore_planning.h"
#include "tools/restore/repair/repair_plan.h"
#include "tools/restore/repair/wanted_package.h"

namespace kembar::ctl {

struct RestoredPackage {
  std::string package;
  bool dry_run = false, has_as_of = false;
  restore::WantedPackage wanted = {};
  restore::RepairReport report = {};
  // What else the log has of the package.
  std::optional<restore::EarlierRows> earlier = {};
  size_t never_had = 0;  // the missing files for which `earlier` has nothing
  RemovedFiles removed = {};
  ReplacedVersions replaced = std::vector<ReplacedVersion>();
  std::vector<SharedUndo> shared = {};
  bool has_deletions = false;     // only known if there was nothing to write
  std::string left_command = {};  // it brings back the rows of LeftTables
  double seconds = 0;
  ReportedLosses reported = {};

  // How many rows of each table were deleted with the package, and stay away.
  std::map<TableName, uint64_t> LeftTables() const;

  common::Json Json() const;
  std::string Text() const;
  int ExitCode() const;
  Status Error() const;
};

}  // namespace kembar::ctl
