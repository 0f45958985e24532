// SPDX-License-Identifier: Apache-2.0
// documents_at_paths.cc — see wanted_package.h: finds the documents of `restore documents --path`.
#include <algorithm>
#include <filesystem>
#include <iterator>
#include <set>
#include <utility>

#include "node/service/language.h"
#include "replicator/schema/percent.h"
#include "tools/common/mapping/path_pattern.h"
#include "tools/restore/repair/wanted_package.h"

namespace kembar::restore {
namespace {

// Returns the spellings that a typed path may have in the log: as it is, or as `package show`
// prints it.
std::vector<std::string> MeantPaths(const std::string& typed, const std::string& dir) {
  std::error_code error;
  const std::string base =
      (std::filesystem::absolute(dir, error).lexically_normal() / "").generic_string();
  std::vector<std::string> paths;
  if (const auto plain = mapping::CleanPath(typed, base)) paths.push_back(*plain);
  const size_t skip = typed.starts_with(kDocumentPrefix) ? std::size(kDocumentPrefix) - 1 : 0;
  if (const auto decoded = DecodePath(typed.substr(skip))) paths.push_back(*decoded);
  return paths;
}

// Finds the file, or the files below the folder. Deleted ones count only if no other is left.
Result<std::vector<files::PlacedDocument>> DocumentsAtPath(history::LogReader* log,
                                                           client::Audience* audience,
                                                           const std::string& path,
                                                           const Transit& transit) {
  const v1::AsOf as_of =
      transit.as_of == kNewestRecord ? v1::AsOf() : history::AtIndex(transit.as_of);
  const std::string name = DocumentItem(EncodePath(path));
  ASSIGN_OR_RETURN(auto items, ListVersions(log, "", name, as_of, true));
  std::vector<files::PlacedDocument> living, deleted;
  int64_t deleted_us = 0;
  for (auto& [item, versions] : items) {
    transit.DropExcluded(&versions);
    const history::Version* const put = NewestPut(versions, {});
    if (put == nullptr || (item != name && !item.starts_with(name + "/"))) continue;
    ASSIGN_OR_RETURN(Document document, DecodeDocument(put->payload).Prepend(put->Which()));
    (versions[0].deleted ? deleted : living)
        .push_back({put->package, put->index, std::move(document), put->time_us});
    if (versions[0].deleted) deleted_us = std::max(deleted_us, versions[0].time_us);
  }
  if (deleted.empty() || as_of.at_case() != v1::AsOf::AT_NOT_SET) return living;
  if (living.empty()) {
    audience->Note(
        Msg("{} was deleted at {}. This is its last version.", {path, TimestampMsg(deleted_us)}));
    return deleted;
  }
  audience->Note(Msg("Deleted files below {} are left out: {}. Name them, or use --as-of.",
                     {path, CountMsg(deleted.size())}));
  return living;
}

}  // namespace

Result<DocumentSnapshot> ListDocumentsAtPaths(const client::LogHandle& handle,
                                              const std::vector<std::string>& paths,
                                              const std::string& dir, const v1::AsOf& as_of,
                                              const Transit& transit) {
  DocumentSnapshot found{.as_of = as_of};
  ASSIGN_OR_RETURN(found.node, handle.Reader());
  history::LogReader log(found.node, handle.log());
  std::set<uint64_t> taken;
  for (const std::string& typed : paths) {
    std::vector<files::PlacedDocument> here;
    for (const std::string& path : MeantPaths(typed, dir)) {
      if (!here.empty()) break;
      ASSIGN_OR_RETURN(here, DocumentsAtPath(&log, handle.audience(), path, transit));
    }
    if (here.empty()) {
      const bool then = as_of.at_case() != v1::AsOf::AT_NOT_SET;
      return Status(Code::kNotFound,
                    (then ? Msg("the log has no file {} at that recovery point", {typed})
                          : Msg("the log has no file {}", {typed})),
                    Msg("give the path below the uploads folder, such as 2026/07/bid.pdf"));
    }
    for (files::PlacedDocument& placed : here) {
      if (taken.insert(placed.index).second) found.documents.push_back(std::move(placed));
    }
  }
  return found;
}

bool NamesSingleFiles(const std::vector<std::string>& paths, const std::string& dir,
                      const DocumentSnapshot& found) {
  std::set<std::string> files;
  for (const files::PlacedDocument& one : found.documents) files.insert(one.document.path);
  const auto is_file = [&files](const std::string& path) { return files.contains(path); };
  return !paths.empty() && std::ranges::all_of(paths, [&](const std::string& typed) {
    return std::ranges::any_of(MeantPaths(typed, dir), is_file);
  });
}

}  // namespace kembar::restore
