// SPDX-License-Identifier: Apache-2.0
#include "replicator/plan/fitting_files.h"

#include <algorithm>

#include "replicator/log/record.h"

namespace kembar {

Result<std::vector<Attachment>> RowsOfFile(LogHistory* log, const NeededDocument& document,
                                           uint64_t index) {
  std::vector<Attachment> rows;
  if (document.table.empty()) return rows;
  const HistoryQuery query{.package = kNoPackage,
                           .prefix = AttachmentsOf(HolderOfNumber(document.table, document.number)),
                           .as_of = index,
                           .with_payload = true};
  RETURN_IF_ERROR(log->Versions(query, [&](const LoggedVersion& one) {
    const Result<Attachment> row = DecodeAttachment(one.payload);  // a deletion has none
    const bool in_folder =
        row.ok() && !row->folder.empty() && document.item.starts_with(row->folder);
    if (in_folder || (row.ok() && row->document == document.item)) rows.push_back(*row);
    return true;
  }));
  return rows;
}

Result<std::vector<StatedFile>> StatedAt(LogHistory* log, const NeededDocument& document,
                                         uint64_t index) {
  ASSIGN_OR_RETURN(const std::vector<Attachment> rows, RowsOfFile(log, document, index));
  std::vector<StatedFile> stated(rows.size());
  std::ranges::transform(rows, stated.begin(), &Attachment::stated);
  // A row that only has the file's path states no size or hash, so it gets an empty entry. For a
  // file in the package itself `document.row` is empty, and only kEmptied shows that a row names
  // it.
  if (document.flaw == Flaw::kEmptied || (rows.empty() && !document.row.empty()))
    stated.emplace_back();
  return stated;
}

Status OfferEarlierFit(LogHistory* log, const std::string& package, const NeededDocument& document,
                       uint64_t rows_to, uint64_t present, FileHistory* files) {
  ASSIGN_OR_RETURN(const LoggedContents contents, files->Of(document.item));
  ASSIGN_OR_RETURN(const std::vector<StatedFile> stated, StatedAt(log, document, rows_to));
  auto at = std::ranges::find(contents, present, &LoggedContent::index);
  if (at == contents.end() || MismatchOf(*at, stated) == Flaw::kNone) return {};
  bool deleted_since = false;
  while (++at != contents.end()) {
    // The loop goes back in time. A gap between two contents counts as a deletion of the path.
    deleted_since = deleted_since || at->until + 1 != (at - 1)->index;
    // An empty version helps only a row that states this size.
    if (MismatchOf(at->document, stated, /*had_content=*/true) != Flaw::kNone) continue;
    // The package's documents at that time tell whether the content was its own, and is stored.
    if (deleted_since || !files->IsKnownIntact(*at)) {
      ASSIGN_OR_RETURN(const auto needed, log->Documents(package, at->until));
      files->NoteIntact(needed);
      const auto then = std::ranges::find(needed, at->index, &NeededDocument::index);
      // A path that was used again may have held the bid of another package.
      if (then == needed.end() && deleted_since) break;
      if (then != needed.end() && (then->flaw == Flaw::kErased || then->flaw == Flaw::kNotWhole))
        continue;
    }
    files->BringBack(Spoiled::Kind::kUnfit, package, *at);
    break;
  }
  return {};
}

Result<std::vector<Spoiled>> FindEarlierFits(LogHistory* log, const std::string& package,
                                             const std::vector<NeededDocument>& needed,
                                             uint64_t as_of) {
  FileHistory files(log, as_of);
  for (const NeededDocument& document : needed) {
    if (!document.lacks() || !IsOtherContent(document.flaw)) continue;
    RETURN_IF_ERROR(OfferEarlierFit(log, package, document, as_of, document.index, &files));
  }
  return files.spoiled();
}

}  // namespace kembar
