// SPDX-License-Identifier: Apache-2.0
#include "tools/copies/carried_disk.h"

#include "node/copy/log_copy.h"
#include "node/service/clock.h"
#include "replicator/log/record.h"
#include "replicator/schema/items.h"
#include "replicator/schema/limits.h"
#include "tools/common/files/copy_order.h"

namespace kembar::copies {
namespace {

std::string WithoutEnding(const std::string& path) { return path.substr(0, path.rfind('.')); }

}  // namespace

Result<CarriedDisk> CarriedDisk::Open(const std::string& dir, const std::string& log,
                                      const std::vector<std::string>& exclude) {
  ASSIGN_OR_RETURN(mapping::Exclusion exclusion, mapping::Exclusion::Parse(exclude));
  ASSIGN_OR_RETURN(files::Tree tree, files::Tree::Open(dir));
  CarriedDisk disk(std::move(tree), std::move(exclusion), !exclude.empty());
  disk.List(log);
  if (!disk.files_.empty()) return disk;
  return Status(Code::kNotFound, Msg("{} has no file that could be read for log {}", {dir, log}),
                Msg("mount the disk, and name a copy of the uploads or an export"));
}

void CarriedDisk::List(const std::string& log) {
  const files::TreeScan scan =
      tree_.Scan("", {.skip = [this](const std::string& path) { return exclude_.Covers(path); }});
  unread_ = scan.unreadable;
  unread_.insert(unread_.end(), scan.linked.begin(), scan.linked.end());
  // An export is a pair NAME.records and NAME.chunks, and only the latter has contents. If the disk
  // has exports of several logs, those of the others are skipped.
  std::set<std::string> exports, logs;
  for (const auto& [path, facts] : scan.files) {
    if (path.ends_with(".chunks") && scan.files.contains(WithoutEnding(path) + ".records")) {
      logs.insert(files::FileName(*exports.insert(WithoutEnding(path)).first));
    }
  }
  std::vector<File> files;
  std::vector<files::FileToCopy> sizes;
  for (const auto& [path, facts] : scan.files) {
    const std::string stem = WithoutEnding(path);
    const bool is_export = exports.contains(stem);
    const bool of_other_log = logs.size() > 1 && files::FileName(stem) != log;
    if (is_export && (of_other_log || !path.ends_with(".chunks"))) continue;
    files.push_back({path, facts.size, is_export});
    sizes.push_back({facts.size, facts.mtime_ns});
  }
  for (const size_t number : files::CopyOrder(sizes, WallNs())) {
    files_.push_back(std::move(files[number]));
  }
}

Status CarriedDisk::Read(const File& file, const EachChunk& each) const {
  if (file.is_export) return ReadExport(file.path, each);
  files::ContentReader reader(tree_, file.path);
  while (true) {
    ASSIGN_OR_RETURN(const std::string chunk, reader.Next());
    if (chunk.empty()) return {};
    RETURN_IF_ERROR(each(Sha256({chunk}), chunk));
  }
}

// A record that cannot be read names no path, so its chunks are left out.
Result<std::set<Digest>> CarriedDisk::ChunksNotExcluded(const std::string& records) const {
  std::set<Digest> chunks;
  ASSIGN_OR_RETURN(Fd file, tree_.OpenFile(records));
  RETURN_IF_ERROR(LogCopy::ForEachPart(std::move(file), records, [&](std::string_view frame) {
    const Result<RecordView> record = ViewRecord(frame);
    if (!record.ok() || !IsDocument(record->item)) return Status();
    const Result<Document> document = DecodeDocument(record->payload);
    if (document.ok() && !exclude_.Covers(document->path)) {
      chunks.insert(document->chunks.begin(), document->chunks.end());
    }
    return Status();
  }));
  return chunks;
}

Status CarriedDisk::ReadExport(const std::string& path, const EachChunk& each) const {
  std::set<Digest> included;
  if (excludes_) {
    ASSIGN_OR_RETURN(included, ChunksNotExcluded(WithoutEnding(path) + ".records"));
  }
  ASSIGN_OR_RETURN(Fd file, tree_.OpenFile(path));
  return LogCopy::ForEachPart(std::move(file), path, [&](std::string_view chunk) {
    if (chunk.empty() || chunk.size() > kChunkBytesMax) {
      return Status(Code::kCorrupt, Msg("the size of a part is damaged"));
    }
    const Digest digest = Sha256({chunk});
    return excludes_ && !included.contains(digest) ? Status() : each(digest, chunk);
  });
}

}  // namespace kembar::copies
