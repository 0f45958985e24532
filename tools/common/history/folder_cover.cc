// SPDX-License-Identifier: Apache-2.0
#include "tools/common/history/folder_cover.h"

#include <algorithm>
#include <string_view>
#include <utility>
#include <vector>

#include "replicator/log/record.h"
#include "replicator/schema/items.h"
#include "replicator/schema/limits.h"
#include "replicator/schema/percent.h"
#include "replicator/schema/row.h"

namespace kembar::history {
namespace {

// Finds files by the texts of rows, and marks them as needed.
class FilesByText {
 public:
  // Only its folders below the first `top` bytes of the item count.
  void Add(const std::string& item, size_t top, FileCover* cover) {
    for (const std::string& path : Spellings(item)) {
      paths_[path].push_back(cover);
      for (const std::string& part : Parts(path)) parts_[part].push_back(cover);
    }
    for (size_t at = item.find('/', top); at != item.npos; at = item.find('/', at + 1)) {
      for (const std::string& path : Spellings(item.substr(0, at))) paths_[path].push_back(cover);
    }
  }

  // A thumbnail often has the name of its original. A row with that name means the original.
  void NoteOther(const std::string& item) {
    for (const std::string& path : Spellings(item)) {
      for (const std::string& part : Parts(path)) parts_.erase(part);
    }
  }

  // A path may stand in an array, in JSON, in an address or in a sentence.
  void TakeValue(std::string value) {
    std::erase(value, '\\');
    TakePiece(value);
    for (const std::string_view marks : {"\"", "\"{},;|\n", "\"'{}[](),;|=?&#<> \t\r\n"}) {
      if (value.find_first_of(marks) == value.npos) continue;
      for (size_t at = value.find_first_not_of(marks); at != value.npos;) {
        const size_t end = value.find_first_of(marks, at);
        TakePiece(std::string_view(value).substr(at, end - at));
        at = value.find_first_not_of(marks, end);
      }
    }
  }

 private:
  using Index = std::map<std::string, std::vector<FileCover*>, std::less<>>;

  static std::set<std::string> Spellings(const std::string& item) {
    const std::string encoded = item.substr(sizeof kDocumentPrefix - 1);
    return {encoded, DecodePath(encoded).value_or(encoded)};
  }

  // The ends of a path, and its name without the ending. A short word or number fits by chance.
  static std::vector<std::string> Parts(const std::string& path) {
    constexpr size_t kWordBytesMin = 24;
    const std::string name = path.substr(path.rfind('/') + 1);
    std::vector<std::string> parts = {path};
    if (name.find('.') >= kWordBytesMin) parts.push_back(name.substr(0, name.find('.')));
    for (size_t at = path.find('/'); at != path.npos; at = path.find('/', at + 1))
      parts.push_back(path.substr(at + 1));
    std::erase_if(parts, [](const std::string& part) {
      return part.size() < kWordBytesMin && part.find_first_of("./") == part.npos;
    });
    return parts;
  }

  static void Mark(std::string_view text, Index* index) {
    const auto found = index->find(text);
    if (found == index->end()) return;
    for (FileCover* cover : found->second) *cover = FileCover::kNeeded;
    index->erase(found);
  }

  void TakePiece(std::string_view piece) {
    piece = piece.substr(0, piece.find_last_not_of("/ ") + 1);
    if (piece.empty() || piece.size() > 2 * kPathBytesMax) return;
    piece.remove_prefix(piece.find_first_not_of("/ "));
    Mark(piece, &parts_);
    Mark(piece, &paths_);
    for (size_t at = piece.find('/'); at != piece.npos; at = piece.find('/', at + 1))
      Mark(piece.substr(at + 1), &paths_);
  }

  Index paths_;  // a text may have further folders before these
  Index parts_;
};

// Rules may make a path of several columns. Such a row counts, even if no package leads to it.
Status MarkFilesOfRules(LogReader* log, const v1::AsOf& as_of, FileCovers* files) {
  const auto mark = [files](const std::string& item) {
    if (const auto file = files->find(item); file != files->end())
      file->second = FileCover::kNeeded;
  };
  const auto take = [&](const Version& version) -> Status {
    ASSIGN_OR_RETURN(const Attachment row, DecodeAttachment(version.payload));
    if (row.document) mark(*row.document);
    for (const std::string& item : row.watched.documents) mark(item);
    for (auto at = files->lower_bound(row.folder);
         !row.folder.empty() && at != files->end() && at->first.starts_with(row.folder); ++at) {
      at->second = FileCover::kNeeded;
    }
    return {};
  };
  return log->List({.package = kNoPackage,
                    .item_prefix = kAttachmentPrefix,
                    .as_of = as_of,
                    .in_log_order = true},
                   take);
}

}  // namespace

Result<FileCovers> FindCover(LogReader* log, const v1::AsOf& as_of,
                             const std::set<std::string>& folders,
                             const std::function<bool(const std::string&)>& is_asked) {
  // Where the innermost of the folders ends in an item; npos: it is in none.
  const auto top_of = [&folders](const std::string& item) {
    size_t top = item.npos;
    for (const std::string& folder : folders) {
      const std::string prefix = kDocumentPrefix + folder;
      if (item.starts_with(prefix)) top = prefix.size();
    }
    return top;
  };
  ASSIGN_OR_RETURN(const client::Needs needs, log->NeedsOf(as_of, {}));
  FileCovers files;
  FilesByText search;
  const auto take_asked = [&](const Version& file) {
    if (!is_asked(file.item)) return Status();
    FileCover& cover = files.try_emplace(file.item, FileCover::kUnneeded).first->second;
    if (file.package != kNoPackage || needs.documents.contains(file.item))
      cover = FileCover::kNeeded;
    search.Add(file.item, top_of(file.item), &cover);
    return Status();
  };
  const auto take_other = [&](const Version& file) {
    if (!files.contains(file.item) && top_of(file.item) == std::string::npos)
      search.NoteOther(file.item);
    return Status();
  };
  const auto take_row = [&search](const Version& version) -> Status {
    ASSIGN_OR_RETURN(capture::Row row, capture::DecodeRow(version.payload));
    for (capture::Value& value : row.values) {
      if (value) search.TakeValue(*std::move(value));
    }
    return {};
  };
  // The order matters: the first pass builds the index of names, the second removes those that
  // other files have too, and only then are the rows searched.
  RETURN_IF_ERROR(log->List({.item_prefix = kDocumentPrefix, .as_of = as_of}, take_asked));
  RETURN_IF_ERROR(log->List({.item_prefix = kDocumentPrefix, .as_of = as_of}, take_other));
  RETURN_IF_ERROR(
      log->List({.item_prefix = kRowPrefix, .as_of = as_of, .in_log_order = true}, take_row));
  RETURN_IF_ERROR(MarkFilesOfRules(log, as_of, &files));
  // A row may reach the log later than its file.
  if (as_of.at_case() != v1::AsOf::AT_NOT_SET) RETURN_IF_ERROR(MarkFilesOfRules(log, {}, &files));
  return files;
}

Result<std::vector<FolderCover>> CountCover(LogReader* log, const std::string& folder) {
  const std::string prefix = kDocumentPrefix + folder;
  const auto is_in_it = [&prefix](const std::string& item) { return item.starts_with(prefix); };
  ASSIGN_OR_RETURN(const FileCovers files, FindCover(log, {}, {folder}, is_in_it));
  std::map<std::string, FolderCover> by_name;
  for (const auto& [item, cover] : files) {
    const std::string rest = item.substr(prefix.size());
    FolderCover& counts = by_name[folder + rest.substr(0, rest.find('/') + 1)];
    ++(cover == FileCover::kNeeded ? counts.needed : counts.covered);
  }
  std::vector<FolderCover> folders;
  folders.reserve(by_name.size());
  for (const auto& [name, counts] : by_name)
    folders.push_back({name, counts.covered, counts.needed});
  std::ranges::stable_sort(folders, std::greater(),
                           [](const FolderCover& one) { return one.covered + one.needed; });
  return folders;
}

}  // namespace kembar::history
