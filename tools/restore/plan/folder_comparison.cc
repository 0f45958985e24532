// SPDX-License-Identifier: Apache-2.0
#include "tools/restore/plan/folder_comparison.h"

#include <array>
#include <set>

#include "replicator/log/record.h"
#include "replicator/schema/percent.h"

namespace kembar::restore {
namespace {

// A package is missing if all its files are missing. It is extra if it only has additional files.
FileState StateOfPackage(const std::set<FileState>& files) {
  const bool missing = files.contains(FileState::kMissing);
  if (missing && files.size() == 1) return FileState::kMissing;
  if (missing || files.contains(FileState::kDiffers)) return FileState::kDiffers;
  return files.contains(FileState::kExtra) ? FileState::kExtra : FileState::kIdentical;
}

// The packages under which a file is reported: its own, and those whose rows lead to it.
std::set<std::string> PackagesOfFile(const FileFinding& file, const ReferencedDocuments& led) {
  std::set<std::string> packages;
  if (IsPlainPath(file.path)) {
    const auto found = led.packages.find(IdOfName(DocumentItem(EncodePath(file.path))));
    if (found != led.packages.end()) packages.insert(found->second.begin(), found->second.end());
  }
  if (packages.empty() || file.package != kNoPackage) packages.insert(file.package);
  return packages;
}

// Documents that are listed only because a row refers to them may be absent. A file whose record
// cannot be read counts neither as equal nor as extra.
void AllowForSnapshot(const DocumentSnapshot& found, std::vector<FileFinding>* findings) {
  std::set<std::string> may_lack;
  std::set<std::string> unreadable;
  for (const auto& placed : found.referenced.documents) may_lack.insert(placed.document.path);
  for (const files::DocumentTrouble& one : found.unreadable) unreadable.insert(one.path);
  std::erase_if(*findings, [&](const FileFinding& finding) {
    return (finding.state == FileState::kMissing && may_lack.contains(finding.path)) ||
           (finding.state == FileState::kExtra && unreadable.contains(finding.path));
  });
  for (const files::DocumentTrouble& one : found.unreadable) {
    findings->push_back({one.package, one.path, FileState::kMissing, one.why.English()});
  }
}

}  // namespace

Status ChooseVersionsOfFolder(const std::string& dir, DocumentSnapshot* found) {
  ReferencedDocuments& referenced = found->referenced;
  if (referenced.passed_over.empty()) return {};
  ASSIGN_OR_RETURN(const files::Tree tree, files::Tree::Open(dir));
  std::map<std::string, const files::PlacedDocument*> living;
  for (const auto& one : referenced.passed_over) living[one.document.path] = &one;
  std::erase_if(referenced.documents,
                [&](const auto& one) { return living.contains(one.document.path); });
  for (files::PlacedDocument& placed : found->documents) {
    if (!living.contains(placed.document.path)) continue;
    const Result<files::FileFacts> facts = tree.Stat(placed.document.path);
    if (!facts.ok() || !LooksRestored(*facts, placed.document))
      placed = *living.at(placed.document.path);
  }
  return {};
}

FolderComparison GroupByPackage(const DocumentSnapshot& found, std::vector<FileFinding> findings) {
  AllowForSnapshot(found, &findings);
  FolderComparison all;
  const auto in_state = [&all](FileState state) {
    const std::array groups = {&all.identical, &all.differing, &all.missing, &all.extra};
    return groups[static_cast<size_t>(state)];
  };
  std::map<std::string, std::set<FileState>> states;  // by package
  std::map<std::string, std::vector<FileFinding>> listed;
  for (const FileFinding& file : findings) {
    ++in_state(file.state)->files;
    for (const std::string& package : PackagesOfFile(file, found.referenced)) {
      states[package].insert(file.state);
      if (file.state != FileState::kIdentical) listed[package].push_back(file);
    }
  }
  for (const auto& [package, of_files] : states)
    in_state(StateOfPackage(of_files))->packages[package] = std::move(listed[package]);
  return all;
}

}  // namespace kembar::restore
