// SPDX-License-Identifier: Apache-2.0
// file_tables.h — finds the tables whose rows name real files, and the columns in which the
// application states their sizes and hashes.
//
// Thread-safety: the functions use the Fields they are given.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "tools/common/mapping/mapping.h"
#include "tools/office/propose/templates.h"

namespace kembar::propose {

struct HitRate {
  uint64_t hits = 0, tried = 0;

  double share() const { return Ratio(hits, tried); }
  std::string Text() const { return PartText(hits, tried); }
};

struct FileTable {
  size_t table = 0;
  mapping::NumberedTable rule;
  // The keys of the rule as they are written. They are empty if the rule is `kept`.
  std::string path = {}, size = {}, hash = {}, zone = {}, name = {};
  mapping::RowCondition only = {};  // the other rows have no file, whatever their columns spell
  bool doubtful = false;            // only numbers that count 1, 2, 3 tie the rows to the files
  bool kept = false;                // a given mapping has the rule
  std::string doubt = {};           // as ProposedRule::doubt, for the rules that lead to its files

  HitRate paths = {}, sizes = {}, hashes = {};

  // ReadFileTable sets these, each with one entry for each row that has a path.
  static constexpr uint32_t kNoFile = UINT32_MAX;
  std::vector<uint32_t> files = {};                           // numbers of the FileIndex
  std::map<const Field*, std::vector<int64_t>> row_ids = {};  // of the fields that may number rows
  std::map<const Field*, IdSet> all_ids = {};
};

bool LooksLikeFileName(std::string_view text);
// Returns the rule for a template, with the count of its paths in the sample.
FileTable TableOfTemplate(const Fields& fields, const FileIndex& index, size_t table,
                          const PathTemplate& found);

// Returns the condition under which the rows of a table need their own files.
mapping::RowCondition OwnCondition(const mapping::Mapping& mapping, const TableName& table);

// Returns the rules of a mapping that name files: [[files]], and [[document_column]] in that form.
// Rules for folders are left out.
std::vector<mapping::NumberedTable> FileRulesOf(const mapping::Mapping& mapping);

// Returns the number for a table whose rows need their own files. With the path in it, a row that
// has no path needs no file. With the key in it, rows stay apart although equal files are stored
// once.
std::string OwnNumber(const Fields& fields, const FileTable& table);

// Tests a rule with the sample of its table. Hashes are computed for a few small files only.
void TestFileTable(const Fields& fields, FileTable* table);
// Reads all rows, and counts the paths again. `number` is read too, if it is not null.
Status ReadFileTable(const Fields& fields, const FileIndex& files, const Field* number,
                     FileTable* table);

// Returns `kept`, and then the other tables that name files, the best first. All are read.
// `kept` must be read already.
Result<std::vector<FileTable>> FindFileTables(const Fields& fields, const FileIndex& files,
                                              std::vector<FileTable> kept);

}  // namespace kembar::propose
