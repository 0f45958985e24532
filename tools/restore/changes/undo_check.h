// SPDX-License-Identifier: Apache-2.0
// undo_check.h — finds the packages that are incomplete after an undo. A value that went back may
// name a file, or a row of a table of files, that the application has deleted since.
//
// Thread-safety: the function uses the reader that it is given.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "tools/common/files/tree.h"
#include "tools/restore/changes/transactions.h"

namespace kembar::changes {

struct WrittenByUndo {
  std::set<std::string> packages;
  std::vector<std::string> numbered_rows;  // items; any package may lead to these
  bool names_files_outside = false;        // a row outside the packages may name a file
  std::set<std::string> brought;           // paths; the log may not know yet that they are back
  uint64_t before = 0, after = 0;          // boundaries around the undo
};

struct IncompletePackage {
  std::set<std::string> missing;    // the items of files
  std::set<std::string> differing;  // those that are there, but do not fit their rows
  std::set<std::string> numbers;    // "TABLE NUMBER", for each that leads to no file
};
// By package. kNoPackage has the files that rows outside the packages name again. Without
// `uploads`, the log says which files are there.
Result<std::map<std::string, IncompletePackage>> FindIncompletePackages(LogReader* log,
                                                                        const files::Tree* uploads,
                                                                        WrittenByUndo written);

}  // namespace kembar::changes
