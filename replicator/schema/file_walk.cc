// SPDX-License-Identifier: Apache-2.0
#include "replicator/schema/file_walk.h"

namespace kembar {

Result<std::map<std::string, uint64_t>> EndsInFolder(std::span<const FileInFolder> listed,
                                                     uint64_t since, const ReadFileInFolder& read) {
  std::map<std::string, const FileInFolder*> living, deleted;
  for (const FileInFolder& file : listed) {
    if (file.put == 0 || (file.deletion != 0 && file.deletion < since)) continue;
    const FileInFolder*& newest = (file.deletion == 0 ? living : deleted)[file.item];
    if (newest == nullptr || newest->put < file.put) newest = &file;
  }
  std::map<std::string, uint64_t> ends;
  for (const auto& [item, file] : living) ends[item] = file->put;
  for (const auto& [item, file] : deleted) {
    if (living.contains(item)) continue;
    ASSIGN_OR_RETURN(const std::optional<Document> last, read(*file));
    bool lost = !last || !last->open;
    // A file that gets another name is recorded again, and keeps its content and its time.
    for (auto other = living.begin(); last && lost && other != living.end(); ++other) {
      if (other->second->put < file->put) continue;
      ASSIGN_OR_RETURN(const std::optional<Document> kept, read(*other->second));
      lost = !kept || kept->sha256 != last->sha256 || kept->mtime_ns != last->mtime_ns;
    }
    if (lost) ends[item] = 0;
  }
  return ends;
}

}  // namespace kembar
