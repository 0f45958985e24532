// SPDX-License-Identifier: Apache-2.0
// package_past.h — reads from the log what a package has lost, and what must be there when it is
// back (docs/more/restore.md, "One package").
//
// Thread-safety: none.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "tools/plan/left_rows.h"
#include "tools/plan/moment_documents.h"
#include "tools/plan/package_takers.h"
#include "tools/postgres/foreign_keys.h"
#include "tools/write_rows/repair.h"

namespace kembar::admin {

// Returns the "deleted" of `package show`: {time, as_of, whole, standing, items, command}, or null
// if nothing of the package is deleted.
Result<Json> DeletionJson(const client::LogHandle& handle, const std::string& package,
                          const v1::AsOf& as_of);
// The name of a row or a document for people.
std::string ShownItem(const std::string& item);

struct WantedPackage {
  std::optional<restore::Captured> captured;  // unset: the log holds no database
  restore::RowHistories rows;
  restore::RowRules rules;  // has what the log says, but no choice of the person
  std::unique_ptr<PackageTakers> takers;
  std::vector<documents::PlacedDocument> documents;
  v1::AsOf before_files;  // a moment at which the deleted documents and their folders were there
  std::vector<documents::Trouble> lost;  // what the package needs, and the log never had
  Result<LeftRows> left = LeftRows();    // a failure to find these does not stop the restore
  uint64_t before_rows = 0;              // a record at which the deleted rows were there
};
struct PackageWish {
  v1::AsOf as_of = {};
  std::string source = {};
  bool with_deleted = false;  // adds what was deleted last, unless something has taken its place
  std::vector<postgres::ForeignKey> keys = {};  // those of the database
  postgres::Heirs heirs = {};
  std::set<TableName> also = {};     // the rows of these tables come back instead of being left
  std::set<std::string> keep = {};   // these items are not wanted
  restore::TableShapes tables = {};  // those of the database
};
// Finds the rows and documents of the package.
Result<WantedPackage> FindWantedPackage(const client::LogHandle& handle, const std::string& package,
                                        const PackageWish& wish);

// Finds the documents of `restore documents --path`. A path names a file or a folder, relative to
// the uploads or below `dir`. Without --as-of, a deleted file is found in its last version.
Result<DocumentsOfMoment> ListDocumentsAtPaths(const client::LogHandle& handle,
                                               const std::vector<std::string>& paths,
                                               const std::string& dir, const v1::AsOf& as_of);

}  // namespace kembar::admin
