// SPDX-License-Identifier: Apache-2.0
// row_kinds.h — which kind of row has a file, in a table whose other rows have none. It reads all
// rows, because the kinds of a sample may be an accident.
//
// Thread-safety: the functions use what they are given.
#pragma once

#include <string>
#include <vector>

#include "tools/office/propose/file_tables.h"
#include "tools/office/propose/propose.h"

namespace kembar::propose {

// The rule by which the rows of a table need their own files.
ProposedRule OwnFilesRule(const std::string& table, const std::string& number,
                          const mapping::RowCondition& only);

// Chooses the condition of a new table again. It is a doubt if several fit, or none.
Status SettleKind(const Fields& fields, const FileIndex& index, FileTable* table);

// Adds rules for the rows of a kept table that have files, although the given rules leave them out.
Status AddOtherKinds(const Fields& fields, const FileIndex& index, const mapping::Mapping& given,
                     const FileTable& table, std::vector<ProposedRule>* rules);

}  // namespace kembar::propose
