// SPDX-License-Identifier: Apache-2.0
// file_number_holders.h — finds the number of a table of files, and the columns that hold such
// numbers.
//
// Where files are numbered 1, 2, 3, nearly every small number is "a number of a file". But the true
// columns share the numbers out among themselves: together they hold most of them, and few twice.
// So the columns that no foreign key, name or gap proves are chosen as the set that covers the
// numbers best. Columns of all tables take part, also those of no package.
// That choice alone proves nothing. Such a column is proven only if its numbers fall into the gaps
// that the other columns leave, if a part of its name agrees, or by the times of the rows.
//
// Thread-safety: the function uses the Fields it is given.
#pragma once

#include <string>
#include <vector>

#include "tools/office/propose/file_tables.h"
#include "tools/office/propose/links.h"

namespace kembar::propose {

struct FileNumberHolder {
  const Field* field = nullptr;
  const IdSet* ids = nullptr;  // of the whole column
  HitRate numbers;             // how many of them have a row
  std::string why;             // what shows that they are numbers of files
  bool proven = false;         // by evidence that chance cannot give
  const Link* link = nullptr;  // set if only some rows of the column hold such numbers
};

struct FileNumberHolders {
  const Field* number = nullptr;  // null: no column holds numbers of this table
  std::vector<FileNumberHolder> columns;
};

// Whether the column has names of files among texts of another sort, as the titles of pages may.
bool HoldsOtherTextsToo(const FileNumberHolder& holder, const Field& number);

// `kept` are columns that are known to hold the numbers. `taken` hold those of another table.
Result<FileNumberHolders> FindHolders(Fields* fields, const NameMatcher& names, const Links& links,
                                      WriteTimes* times, const FileTable& table,
                                      const std::vector<const Field*>& kept,
                                      const std::vector<const Field*>& taken);

}  // namespace kembar::propose
