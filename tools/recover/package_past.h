// SPDX-License-Identifier: Apache-2.0
// package_past.h — reads from the log what a package has lost, and what must be there when it is
// back (docs/restore.md, "One package").
//
// Thread-safety: none; kembarctl runs one command on one thread.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "tools/postgres/foreign_keys.h"
#include "tools/recover/cut.h"
#include "tools/restore/repair.h"

namespace kembar::ctl {

// Lists the packages whose items are all deleted. A node of an older release knows none.
Result<std::vector<v1::Package>> DeletedPackages(Context* context, const v1::AsOf& as_of);

// Returns the "deleted" of `package show`: {time, as_of, whole, standing, items, command}, or null
// if nothing of the package is deleted.
Result<Json> DeletionJson(Context* context, const std::string& package, const v1::AsOf& as_of);
// Says when it was deleted, in one line. Empty for null.
std::string DeletionText(const Json& deleted);
// The last lines of an answer: the command that brings it back. Empty for null.
std::string DeletionAdvice(const Json& deleted);
// After a restore that wrote nothing: notes what was deleted in the packages of --package, unless
// --as-of has chosen a moment.
void NoteDeletions(Context* context);

struct WantedPackage {
  std::optional<restore::Captured> captured;  // unset: the log holds no database
  restore::RowHistories rows;
  restore::RowRules rules;  // has `changed_later` and `earlier`
  std::vector<documents::PlacedDocument> documents;
  v1::AsOf before_files;  // a moment at which the deleted documents and their folders were there
  std::vector<documents::Trouble> lost;  // what the package needs, and the log never had
};
// Finds the rows and documents of the package at `as_of`. Without --as-of, it takes the newest
// state, and adds what was deleted last, unless something has taken its place. `keys` are the
// foreign keys of the database.
Result<WantedPackage> FindWantedPackage(Context* context, const std::string& package,
                                        const v1::AsOf& as_of,
                                        const std::vector<postgres::ForeignKey>& keys);

// Finds the documents of `restore documents --path`. A path names a file or a folder, relative to
// the uploads or below `dir`. Without --as-of, a deleted file is found in its last version.
Result<DocumentsOfMoment> ListDocumentsAtPaths(Context* context,
                                               const std::vector<std::string>& paths,
                                               const std::string& dir);

}  // namespace kembar::ctl
