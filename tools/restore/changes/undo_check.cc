// SPDX-License-Identifier: Apache-2.0
#include "tools/restore/changes/undo_check.h"

#include "replicator/log/record.h"
#include "tools/common/client/reader.h"
#include "tools/common/files/fetch.h"

namespace kembar::changes {
namespace {

using IncompletePackages = std::map<std::string, IncompletePackage>;

// Adds the flaws that the node reports: it has compared each file with the size and the hash in its
// row. `with_missing`: there is no folder to look at, so the log also says which files are missing.
Status AddLoggedFlaws(LogReader* log, const WrittenByUndo& written, bool with_missing,
                      IncompletePackages* found) {
  if (written.packages.empty()) return {};
  v1::ListPackagesRequest search;
  search.set_lacking(true);
  for (const std::string& package : written.packages) search.add_names(package);
  ASSIGN_OR_RETURN(const auto packages, log->Packages({}, search));
  for (const v1::Package& package : packages) {
    if (package.missing_documents() == 0 || !written.packages.contains(package.package())) continue;
    auto request = client::RequestFor<v1::ShowPackageRequest>(log->name());
    request.set_package(package.package());
    request.set_living(true);
    ASSIGN_OR_RETURN(const auto shown, client::ReadWhole(log->node()->tender,
                                                         &v1::Tender::Stub::ShowPackage, request));
    for (const v1::NeededDocument& sent : shown.documents()) {
      const NeededDocument one = client::NeededFrom(sent);
      if (one.item.empty() || written.brought.contains(files::PathOfItem(one.item))) continue;
      if (IsOtherContent(one.flaw)) (*found)[package.package()].differing.insert(one.item);
      if (with_missing && one.flaw == Flaw::kNoFile)
        (*found)[package.package()].missing.insert(one.item);
    }
  }
  return {};
}

bool IsAbsentFrom(const files::Tree& uploads, const std::string& item) {
  return uploads.Stat(files::PathOfItem(item)).status().code() == Code::kNotFound;
}

Status AddFilesOutsidePackages(LogReader* log, const files::Tree* uploads,
                               const client::Needs& needs, uint64_t before,
                               IncompletePackages* found) {
  ASSIGN_OR_RETURN(const auto earlier, log->NeedsOf(history::AtIndex(before), client::AllRows()));
  for (const auto& [item, need] : needs.documents) {
    if (need.package != kNoPackage || earlier.documents.contains(item)) continue;
    if (uploads == nullptr) {
      ASSIGN_OR_RETURN(const auto logged, log->Get(kNoPackage, item, {}));
      if (logged) continue;
    }
    if (uploads == nullptr || IsAbsentFrom(*uploads, item))
      (*found)[kNoPackage].missing.insert(item);
  }
  return {};
}

}  // namespace

Result<IncompletePackages> FindIncompletePackages(LogReader* log, const files::Tree* uploads,
                                                  WrittenByUndo written) {
  constexpr size_t kPackagesAskedMax = 50;  // for more, one walk from all packages is faster
  std::vector<std::string> scope(written.packages.begin(), written.packages.end());
  if (!written.numbered_rows.empty() || written.names_files_outside ||
      scope.size() > kPackagesAskedMax)
    scope = client::AllRows();
  ASSIGN_OR_RETURN(const client::Needs needs, log->NeedsOf(history::AtIndex(written.after), scope));
  for (const std::string& row : written.numbered_rows) {
    const std::vector<std::string>& users = needs.PackagesOf(row);
    written.packages.insert(users.begin(), users.end());
    written.names_files_outside = written.names_files_outside || users.empty();
  }
  IncompletePackages found;
  for (const client::LostNumber& lost : needs.lost) {
    // A folder whose files have just come back may still be empty in the log.
    if (lost.what.flaw == Flaw::kNoFile && !written.brought.empty()) continue;
    if (written.packages.contains(lost.package))
      found[lost.package].numbers.insert(lost.what.table + " " + lost.what.number);
  }
  for (const auto& [item, need] : needs.documents) {
    for (const std::string& package : needs.PackagesOf(item)) {
      if (uploads != nullptr && written.packages.contains(package) && IsAbsentFrom(*uploads, item))
        found[package].missing.insert(item);
    }
  }
  RETURN_IF_ERROR(AddLoggedFlaws(log, written, uploads == nullptr, &found));
  if (written.names_files_outside)
    RETURN_IF_ERROR(AddFilesOutsidePackages(log, uploads, needs, written.before, &found));
  return found;
}

}  // namespace kembar::changes
