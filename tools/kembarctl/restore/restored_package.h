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
#include "tools/restore/repair/package_files.h"

namespace kembar::ctl {

// `rows` and `files` say what is to be written. If the restore is refused, none of it was.
struct RestoredPackage {
  std::string package;
  bool dry_run = false, keep_newer = false, has_as_of = false;
  restore::WantedPackage wanted = {};
  restore::RepairReport rows = {};
  restore::PackageFiles files = {};
  bool write_tried = false;           // a dry run has written its rows, and rolled them back
  std::optional<Msg> not_tried = {};  // why it could not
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

  bool HasWork() const { return rows.Written() > 0 || !files.write.empty(); }
  bool HasNewer() const { return !rows.refused.empty() || !files.newer.empty(); }
  bool Refused() const { return !keep_newer && HasNewer(); }
  // How many rows of each table were deleted with the package, and stay away.
  std::map<TableName, uint64_t> LeftTables() const;

  common::Json Json() const;
  std::string Text() const;
  int ExitCode() const;
  Status Error() const;
};

}  // namespace kembar::ctl
