// SPDX-License-Identifier: Apache-2.0
#include "replicator/content/earlier_versions.h"

#include <optional>
#include <utility>
#include <vector>

#include "replicator/log/items.h"
#include "replicator/schema/document.h"
#include "replicator/schema/file_walk.h"

namespace kembar {
namespace {

// Returns nothing if the record is damaged.
Result<std::optional<Document>> FileVersionAt(const Store& store, const std::string& log,
                                              uint64_t index) {
  std::optional<Document> read;
  const Result<Record> record = ReadRecord(store, log, index);
  if (record.status().code() == Code::kCorrupt) return read;
  RETURN_IF_ERROR(record.status());
  if (Result<Document> document = DecodeDocument(record->payload); document.ok())
    read = *std::move(document);
  return read;
}

}  // namespace

Result<std::map<std::string, uint64_t>> FilesInFolder(const Store& store, const std::string& log,
                                                      uint64_t as_of, const std::string& folder,
                                                      uint64_t record, NameId target) {
  std::vector<FileInFolder> listed;
  std::string package;
  const auto visit = [&](const ItemVersion& version) {
    if (std::exchange(package, version.package) != version.package ||
        listed.back().item != version.item) {
      listed.push_back({version.item});
    }
    const bool put = version.kind == RecordKind::kPut;
    (put ? listed.back().put : listed.back().deletion) = version.index;
    return put ? Visit::kNextItem : Visit::kNext;
  };
  RETURN_IF_ERROR(
      store.VisitItems(log, {.item_prefix = folder, .as_of = as_of, .brief = true}, visit));
  const auto since = [&]() -> Result<uint64_t> { return NamedSince(store, log, record, target); };
  return EndsInFolder(
      listed, since, [&](const FileInFolder& file) { return FileVersionAt(store, log, file.put); });
}

Result<bool> HadContent(const Store& store, const std::string& log, uint64_t as_of,
                        const std::string& item) {
  std::vector<uint64_t> puts;
  const auto visit = [&](const ItemVersion& version) {
    if (version.item != item) return Visit::kNextPackage;  // the shortest name comes first
    if (version.kind == RecordKind::kPut) puts.push_back(version.index);
    return Visit::kNext;
  };
  RETURN_IF_ERROR(
      store.VisitItems(log, {.item_prefix = item, .as_of = as_of, .brief = true}, visit));
  for (const uint64_t index : puts) {
    ASSIGN_OR_RETURN(const std::optional<Document> version, FileVersionAt(store, log, index));
    if (!version || version->size > 0) return true;
  }
  return false;
}

Result<uint64_t> NamedSince(const Store& store, const std::string& log, uint64_t record,
                            NameId target) {
  return NamedSince(record, target, [&](uint64_t as_of) -> Result<AttachmentVersion> {
    ASSIGN_OR_RETURN(const Record newest, ReadRecord(store, log, record));
    const Result<ItemVersion> found = FindItem(store, log, as_of, kNoPackage, newest.item);
    if (found.status().code() == Code::kNotFound) return AttachmentVersion();
    RETURN_IF_ERROR(found.status());
    ASSIGN_OR_RETURN(Record read, ReadRecord(store, log, found->index));
    return AttachmentVersion{found->index, std::move(read.payload)};
  });
}

}  // namespace kembar
