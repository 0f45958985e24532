// SPDX-License-Identifier: Apache-2.0
// templates.h — how the rows of a table spell the paths of files.
//
// A few rows are paired with the files whose paths contain one of their values. Then the paths are
// read from left to right. At each place, the piece is taken that fits most pairs: a column, a part
// of a date, or fixed text. A column that holds the whole path is the shortest case of this.
//
// Thread-safety: a const FileIndex may be read from many threads.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <unordered_map>
#include <utility>
#include <vector>

#include "tools/office/propose/fields.h"

namespace kembar::propose {

// All files of the uploads, each with a number.
class FileIndex {
 public:
  explicit FileIndex(std::vector<std::string> paths);
  FileIndex(const FileIndex&) = delete;
  FileIndex& operator=(const FileIndex&) = delete;

  const std::vector<std::string>& paths() const { return paths_; }
  std::optional<uint32_t> Find(std::string_view path) const;
  // Returns the files that a value may name, or help to name. None if there are many.
  std::vector<uint32_t> NamedBy(std::string_view value) const;

 private:
  std::vector<uint32_t> WithPart(std::string_view part) const;

  std::vector<std::string> paths_;
  std::unordered_map<std::string_view, uint32_t> numbers_;
  std::vector<uint64_t> parts_;  // sorted: the hash of a part of a path, then the file's number
};

// Returns the place of the first file below a folder, and that behind the last. `paths` is sorted.
std::pair<uint32_t, uint32_t> FilesBelow(const std::vector<std::string>& paths,
                                         std::string_view folder);

struct PathTemplate {
  std::string path;  // as a rule names it
  std::string base;  // a prefix that is removed from the result
  bool operator==(const PathTemplate&) const = default;
};

// Returns the templates that lead from the values of `anchor` to files, in most rows that were
// tried. The caller must test them with more rows.
std::vector<PathTemplate> FindTemplates(const Fields& fields, const Field& anchor,
                                        const FileIndex& files);

}  // namespace kembar::propose
