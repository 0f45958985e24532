// SPDX-License-Identifier: Apache-2.0
// folder_files.h — finds the files that a package needs if one of its rows names a folder, for
// nodes and for tools. A damaged record is no error here: the file that it concerns counts as lost.
//
// Pure. Thread-safety: that of the LogHistory.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <span>
#include <string>

#include "replicator/base/status.h"
#include "replicator/plan/log_history.h"
#include "replicator/schema/attachment.h"

namespace kembar {

// The newest version of a document in one package.
struct FileInFolder {
  std::string package, item;
  uint64_t index = 0;
  bool deleted = false;
};
// Lists the documents whose items begin with `prefix`.
Status ListFilesBelow(LogHistory* log, const std::string& prefix, uint64_t as_of,
                      const std::function<void(FileInFolder)>& each);

// Finds the record since which a row names a folder. Few folders have lost a file, and only for
// these is it called.
using FindNamedSince = std::function<Result<uint64_t>()>;

// The files that a row needs by naming their folder: the items of `listed`, each with its newest
// put. A file that was deleted since the row names the folder has the record 0. It is left out if
// it was never finished, or if it has only got another name in the folder.
Result<std::map<std::string, uint64_t>> EndsInFolder(LogHistory* log,
                                                     std::span<const FileInFolder> listed,
                                                     const FindNamedSince& find_since);

// An attachment is written again when anything in it changes. Its version `record` names or watches
// `target`: the id of a folder or a document, or a holder. Returns the record since which it has
// done so without a break.
Result<uint64_t> NamedSince(LogHistory* log, const std::string& attachment, uint64_t record,
                            NameId target);

}  // namespace kembar
