// SPDX-License-Identifier: Apache-2.0
// example.h — finds the table of packages from the code or the title of one tender.
//
// Histories and messages repeat a title, and a small number is a key of many tables. So a table
// that only hangs on another one with the same title is left out, and the others are ranked.
//
// Thread-safety: the functions use what they are given.
#pragma once

#include <string_view>
#include <vector>

#include "tools/office/propose/packages.h"
#include "tools/office/propose/propose.h"
#include "tools/office/propose/study.h"

namespace kembar::propose {

// Returns the tables that may be meant, the likeliest first. It reads all rows of the columns that
// can hold codes or titles.
Result<std::vector<ExampleFit>> FindExample(const Study& study, const FileUse& files,
                                            std::string_view text);

// Adds a doubtful link for each table with files that has no way to this table, if exactly one of
// its columns may refer to it.
void LinkToExample(const FileUse& files, const TableName& name, Study* study);

}  // namespace kembar::propose
