// SPDX-License-Identifier: Apache-2.0
#include "replicator/plan/folder_files.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "replicator/schema/document.h"

namespace kembar {
namespace {

// The newest version of one item up to a record. Without one, the index is 0.
Result<LoggedVersion> OneVersionAsOf(LogHistory* log, const std::string& package,
                                     const std::string& item, uint64_t as_of) {
  const HistoryQuery query{.package = package,
                           .prefix = item,
                           .as_of = as_of,
                           .with_payload = true,
                           .strict = true,
                           .exact = true};
  LoggedVersion found;
  RETURN_IF_ERROR(log->Versions(query, [&](const LoggedVersion& one) {
    if (one.item == item) found = one;
    return false;  // the shortest name comes first
  }));
  return found;
}

struct LastPutOfFile {
  uint64_t put = 0;       // 0: it has none. If it is damaged: its latest possible index
  uint64_t deletion = 0;  // the first one after it
  std::optional<Document> document = {};  // unset if the put cannot be read
};

Result<LastPutOfFile> FindLastPutOfFile(LogHistory* log, const FileInFolder& file) {
  for (uint64_t deletion = file.deleted ? file.index : 0;;) {
    const uint64_t as_of = deletion == 0 ? file.index : deletion - 1;
    const Result<LoggedVersion> found = OneVersionAsOf(log, file.package, file.item, as_of);
    if (found.status().code() == Code::kCorrupt) return LastPutOfFile{as_of, deletion};
    RETURN_IF_ERROR(found.status());
    if (found->deleted) {
      deletion = found->index;
      continue;
    }
    LastPutOfFile last{found->index, deletion};
    if (Result<Document> read = DecodeDocument(found->payload); read.ok())
      last.document = *std::move(read);
    return last;
  }
}

}  // namespace

Status ListFilesBelow(LogHistory* log, const std::string& prefix, uint64_t as_of,
                      const std::function<void(FileInFolder)>& each) {
  return log->Versions({.prefix = prefix, .as_of = as_of, .brief = true},
                       [&each](const LoggedVersion& one) {
                         each({one.package, one.item, one.index, one.deleted});
                         return true;
                       });
}

Result<std::map<std::string, uint64_t>> EndsInFolder(LogHistory* log,
                                                     std::span<const FileInFolder> listed,
                                                     const FindNamedSince& find_since) {
  std::map<std::string, uint64_t> ends;
  for (const FileInFolder& file : listed) {
    if (!file.deleted) ends[file.item] = std::max(ends[file.item], file.index);
  }
  if (std::ranges::none_of(listed, &FileInFolder::deleted)) return ends;
  ASSIGN_OR_RETURN(const uint64_t since, find_since());
  std::map<std::string, LastPutOfFile> deleted;
  for (const FileInFolder& file : listed) {
    if (!file.deleted || file.index < since || ends.contains(file.item)) continue;
    ASSIGN_OR_RETURN(LastPutOfFile last, FindLastPutOfFile(log, file));
    if (last.put == 0 || last.deletion < since) continue;
    if (deleted[file.item].put < last.put) deleted[file.item] = std::move(last);
  }
  std::map<uint64_t, LastPutOfFile> living;  // those that were read, by record
  for (const auto& [item, last] : deleted) {
    bool lost = !last.document || !last.document->open;
    // A file that gets another name is recorded again, and keeps its content and its time.
    for (auto other = listed.begin(); last.document && lost && other != listed.end(); ++other) {
      if (other->deleted || other->index < last.put || ends.at(other->item) != other->index)
        continue;
      if (!living.contains(other->index)) {
        ASSIGN_OR_RETURN(living[other->index], FindLastPutOfFile(log, *other));
      }
      const std::optional<Document>& kept = living[other->index].document;
      lost = !kept || kept->sha256 != last.document->sha256 ||
             kept->mtime_ns != last.document->mtime_ns;
    }
    if (lost) ends[item] = 0;
  }
  return ends;
}

Result<uint64_t> NamedSince(LogHistory* log, const std::string& attachment, uint64_t record,
                            NameId target) {
  const auto is_item = [target](const std::string& item) { return IdOfName(item) == target; };
  const auto is_number = [target](const AttachmentNumber& one) {
    return HolderOfNumber(one.table, one.number) == target;
  };
  while (record > 1) {
    const Result<LoggedVersion> before = OneVersionAsOf(log, kNoPackage, attachment, record - 1);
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
