// SPDX-License-Identifier: Apache-2.0
// study.h — all that is learnt from a survey before any rule is written or judged.
//
// Thread-safety: a Study belongs to one thread.
#pragma once

#include <string>
#include <utility>
#include <vector>

#include "tools/office/propose/file_number_holders.h"

namespace kembar::propose {

struct Study {
  Study(Survey* survey, std::vector<std::string> paths)
      : fields(survey),
        names(fields),
        times(&fields),
        linker(&fields, names, &times),
        index(std::move(paths)) {}

  Status Load() {
    RETURN_IF_ERROR(linker.Load());
    links = linker.FindAll();
    return times.status();
  }

  // As FindHolders. The times of the files themselves count as those of their rows.
  Result<FileNumberHolders> HoldersOf(const FileTable& table, const std::vector<const Field*>& kept,
                                      const std::vector<const Field*>& taken) {
    for (const auto& [number, ids] : table.row_ids) {
      std::vector<std::pair<int64_t, const std::string*>> files;
      for (size_t row = 0; row < ids.size(); ++row) {
        if (table.files[row] != FileTable::kNoFile)
          files.emplace_back(ids[row], &index.paths()[table.files[row]]);
      }
      times.NoteFiles(*number, std::move(files));
    }
    return FindHolders(&fields, names, links, &times, table, kept, taken);
  }

  Fields fields;
  const NameMatcher names;
  WriteTimes times;
  Linker linker;
  const FileIndex index;
  Links links;
};

}  // namespace kembar::propose
