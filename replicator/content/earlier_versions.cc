// SPDX-License-Identifier: Apache-2.0
#include "replicator/content/earlier_versions.h"

#include <utility>
#include <vector>

#include "replicator/content/local_log_history.h"
#include "replicator/content/record_or_empty.h"
#include "replicator/log/items.h"
#include "replicator/plan/folder_files.h"
#include "replicator/schema/document.h"

namespace kembar {

Result<std::map<std::string, uint64_t>> FilesInFolder(const Store& store, const std::string& log,
                                                      uint64_t as_of, const std::string& folder,
                                                      uint64_t record, NameId target) {
  std::vector<FileInFolder> listed;
  LocalLogHistory history(&store, {.log = log, .as_of = as_of});
  RETURN_IF_ERROR(ListFilesBelow(&history, folder, as_of, [&listed](FileInFolder file) {
    listed.push_back(std::move(file));
  }));
  return EndsInFolder(&history, listed, [&] { return NamedSince(store, log, record, target); });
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
    ASSIGN_OR_RETURN(const Record record, ReadRecordOrEmpty(store, log, index));
    const Result<Document> version = DecodeDocument(record.payload);
    if (!version.ok() || version->size > 0) return true;
  }
  return false;
}

Result<uint64_t> NamedSince(const Store& store, const std::string& log, uint64_t record,
                            NameId target) {
  if (record <= 1) return record;
  const Result<Record> newest = ReadRecord(store, log, record);
  if (newest.status().code() == Code::kCorrupt) return uint64_t{0};
  RETURN_IF_ERROR(newest.status());
  LocalLogHistory history(&store, {.log = log});
  return NamedSince(&history, newest->item, record, target);
}

}  // namespace kembar
