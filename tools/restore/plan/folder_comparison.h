// SPDX-License-Identifier: Apache-2.0
// folder_comparison.h — judges how a folder differs from the documents of a recovery point, package
// by package.
//
// Thread-safety: the functions may be called from many threads.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "tools/restore/files/restore.h"
#include "tools/restore/plan/document_snapshot.h"

namespace kembar::restore {

// A restored folder has the version that fits the row, and SPSE's own folder has the newest one.
// Where these differ, this chooses the one that `dir` should have.
Status ChooseVersionsOfFolder(const std::string& dir, DocumentSnapshot* found);

// A file is counted once, but is listed under each package that needs it.
struct FolderComparison {
  struct InState {
    uint64_t files = 0;
    // The packages in this state, each with those of its files that are not identical.
    std::map<std::string, std::vector<FileFinding>> packages;
  };
  InState identical, differing, missing, extra;

  bool Identical() const { return differing.files + missing.files + extra.files == 0; }
};
// `findings` is the result of CompareDocuments for the documents of `found`.
FolderComparison GroupByPackage(const DocumentSnapshot& found, std::vector<FileFinding> findings);

}  // namespace kembar::restore
