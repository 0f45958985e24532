// SPDX-License-Identifier: Apache-2.0
// row_folders.h — finds the tables whose rows each name a folder, where no row names its files.
//
// Folders that are called 1, 2, 3 fit every large table. So all tables compete, also those of no
// package. The one wins that explains the most files with the fewest rows.
//
// Thread-safety: the functions use what they are given.
#pragma once

#include <vector>

#include "tools/office/propose/folders.h"
#include "tools/office/propose/packages.h"
#include "tools/office/propose/study.h"

namespace kembar::propose {

// A message may always have a "body.txt" beside its uploads. Such a row names the whole folder, so
// this removes the rule for the one file.
void DropPartsOfFolders(const Study& study, std::vector<FileTable>* tables);

// In each result, `files` are all files of the folders, and no other result has one of them. It
// first marks the files of the given rules for folders as named.
Result<std::vector<FileTable>> FindRowFolders(const Study& study, const mapping::Mapping& given,
                                              const std::vector<PlacedTable>& placed,
                                              std::vector<FileUseState>* states);

}  // namespace kembar::propose
