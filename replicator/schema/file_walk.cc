// SPDX-License-Identifier: Apache-2.0
#include "replicator/schema/file_walk.h"

#include <algorithm>

namespace kembar {

Result<std::map<std::string, uint64_t>> EndsInFolder(std::span<const FileInFolder> listed,
                                                     const FindNamedSince& find_since,
                                                     const ReadFileInFolder& read) {
  uint64_t since = 0;
  if (std::ranges::any_of(listed, [](const FileInFolder& file) { return file.deletion != 0; })) {
    ASSIGN_OR_RETURN(since, find_since());
  }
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

Result<uint64_t> NamedSince(uint64_t record, NameId target, const ReadAttachmentAsOf& read) {
  const auto is_item = [target](const std::string& item) { return IdOfName(item) == target; };
  const auto is_number = [target](const AttachmentNumber& one) {
    return HolderOfNumber(one.table, one.number) == target;
  };
  while (record > 1) {
    const Result<AttachmentVersion> before = read(record - 1);
    if (before.status().code() == Code::kCorrupt) return uint64_t{0};  // it may always have been so
    RETURN_IF_ERROR(before.status());
    const Result<Attachment> row = DecodeAttachment(before->payload);
    const bool names =
        row.ok() && (is_item(row->folder) || std::ranges::any_of(row->watched.documents, is_item) ||
                     std::ranges::any_of(row->watched.numbers, is_number));
    if (!names) break;
    record = before->index;
  }
  return record;
}

}  // namespace kembar
