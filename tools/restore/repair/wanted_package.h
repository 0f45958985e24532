// SPDX-License-Identifier: Apache-2.0
// wanted_package.h — reads from the log what a package has lost, and what its restore must bring
// back (page 10 of the guide).
//
// A deletion is *whole* if it includes the package's own row, or leaves nothing. It is *standing*
// if no later work has replaced its items, and *unseen* if the agent found it only by reading the
// table again. A *number* is a value by which a row names a row in a table of files.
//
// Thread-safety: none.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "tools/common/postgres/foreign_keys.h"
#include "tools/restore/plan/restore_plan.h"
#include "tools/restore/repair/deletion.h"
#include "tools/restore/repair/file_planner.h"
#include "tools/restore/repair/reinserted_rows.h"
#include "tools/restore/repair/unrestored_rows.h"

namespace kembar::restore {

// Returns nothing if nothing of the package is deleted.
Result<std::optional<PackageDeletion>> FindPackageDeletion(const client::LogHandle& handle,
                                                           const std::string& package,
                                                           const v1::AsOf& as_of);

struct WantedPackage {
  // Its `dangling` files are what the package needs, and the log never had. Its places are those of
  // a recovery point at which the deleted documents were there.
  RestorePlan plan;
  WantedRows rows;
  std::map<std::string, WantedFile> files;  // those of the plan, by item
  std::optional<uint64_t> earlier;          // see EarlierState::Options
  Result<UnrestoredRows> left =
      UnrestoredRows();                      // a failure to find these does not stop the restore
  uint64_t before_rows = 0;                  // a record at which the deleted rows were there
  std::map<std::string, Successor> rekeyed;  // the result of FollowSuccessors
};
struct PackageRestoreRequest {
  bool with_deleted = false;  // adds what was deleted last, unless something has taken its place
  std::vector<postgres::ForeignKey> keys = {};  // those of the database
  std::set<TableName> also = {};    // the rows of these tables come back instead of being left
  std::set<std::string> keep = {};  // these items are not wanted
  TableShapes tables = {};          // those of the database
};
// Finds the rows and documents of the package.
Result<WantedPackage> FindWantedPackage(const client::LogHandle& handle, const std::string& package,
                                        PlanRequest request, const PackageRestoreRequest& wish,
                                        Takers* takers);

// Finds the documents of `restore documents --path`. A path names a file or a folder, relative to
// the uploads or below `dir`. Without --as-of, a deleted file is found in its last version.
Result<DocumentSnapshot> ListDocumentsAtPaths(const client::LogHandle& handle,
                                              const std::vector<std::string>& paths,
                                              const std::string& dir, const v1::AsOf& as_of,
                                              const Transit& transit);
// Whether each of these paths names one of the files that were found, and no folder.
bool NamesSingleFiles(const std::vector<std::string>& paths, const std::string& dir,
                      const DocumentSnapshot& found);

}  // namespace kembar::restore
