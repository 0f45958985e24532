// SPDX-License-Identifier: Apache-2.0
#include "tools/restore/plan/good_files.h"

#include <algorithm>
#include <map>
#include <utility>

#include "node/service/language.h"
#include "replicator/log/record.h"
#include "replicator/plan/good_version.h"

namespace kembar::restore {
namespace {

// Drops all that the list says of these paths.
void DropFromList(const std::set<std::string>& encoded, DocumentSnapshot* found) {
  ReferencedDocuments& referenced = found->referenced;
  for (auto* list : {&found->documents, &referenced.documents, &referenced.passed_over}) {
    std::erase_if(*list, [&](const auto& one) {
      return encoded.contains(common::JsonPath(one.document.path));
    });
  }
  for (auto* list : {&referenced.set_back, &referenced.dangling, &referenced.differing})
    std::erase_if(*list,
                  [&](const auto& one) { return encoded.contains(common::JsonPath(one.path)); });
}

// Ransomware may rename an upload before the agent has read it. The list names such files only for
// packages, so this adds those that later rows outside the packages name.
Status NoteUnrecordedUploads(history::LogReader* history, const client::Needs& needs,
                             DocumentSnapshot* found) {
  std::map<std::string, std::string> absent;  // items, by path
  for (const auto& [item, need] : needs.documents) {
    if (need.package == kNoPackage) absent[files::PathOfItem(item)] = item;
  }
  ReferencedDocuments& referenced = found->referenced;
  for (const files::PlacedDocument& one : found->documents) absent.erase(one.document.path);
  for (const files::DocumentTrouble& one : referenced.dangling) absent.erase(one.path);
  if (absent.empty()) return {};
  ASSIGN_OR_RETURN(const client::Needs before,
                   history->NeedsOf(history::AtIndex(found->good.last_good), client::AllRows()));
  for (const auto& [path, item] : absent) {
    if (before.documents.contains(item)) continue;
    referenced.dangling.push_back({kNoPackage, path, Msg("no version of it fits its row")});
    referenced.stated_of_dangling[path] = needs.documents.at(item).stated;
  }
  return {};
}

}  // namespace

Status TakeGoodFiles(history::LogReader* history, const std::vector<std::string>& packages,
                     uint64_t last_good, DocumentSnapshot* found) {
  GoodFiles& good = found->good = {.last_good = last_good};
  GoodFilesRule rule{last_good, RecordOf(found->as_of)};
  ASSIGN_OR_RETURN(VersionsByItem changed, FilesChangedAfter(history, last_good, rule.as_of));
  ASSIGN_OR_RETURN(const client::Needs needs,
                   NeedsOfRestoredRows(history, client::AllRows(), *found));
  rule.rows_name_files = !needs.documents.empty();
  const auto is_asked = [&packages](const std::string& package) {
    return packages.empty() || std::ranges::count(packages, package) > 0;
  };
  std::vector<files::PlacedDocument> taken;
  ReferencedDocuments amiss;
  for (auto& [item, versions] : changed) {
    if (std::ranges::none_of(versions, is_asked, &LoggedVersion::package) &&
        std::ranges::none_of(needs.PackagesOf(item), is_asked))
      continue;
    const auto found_need = needs.documents.find(item);
    const client::DocumentNeed need =
        found_need == needs.documents.end() ? client::DocumentNeed() : found_need->second;
    const auto version = ChooseGoodVersion(std::move(versions), need.stated, rule);
    if (!version) continue;
    const std::string path = files::PathOfItem(item), name = common::JsonPath(path);
    good.judged.insert(name);
    if (version->IsSetBack()) good.set_back.insert(name);
    if (version->unproven) good.unproven.insert(name);
    if (version->content) {
      taken.push_back(PlacedOf(*version->content));
      amiss.NoteIfDiffers(need.package, path, MismatchOf(*version->content, need.stated));
      continue;
    }
    if (version->logged) good.left_out.insert(name);
    // `stated` is empty if no row names the file, and then nobody misses it.
    if (need.stated.empty()) continue;
    amiss.dangling.push_back({need.package, path, Msg("no version of it fits its row")});
    found->referenced.stated_of_dangling[path] = need.stated;
  }
  DropFromList(good.judged, found);
  std::ranges::move(taken, std::back_inserter(found->documents));
  std::ranges::move(amiss.differing, std::back_inserter(found->referenced.differing));
  std::ranges::move(amiss.dangling, std::back_inserter(found->referenced.dangling));
  return packages.empty() ? NoteUnrecordedUploads(history, needs, found) : Status();
}

void CorrectJudgedFiles(const DocumentSnapshot& found, Shortfall* shortfall) {
  const GoodFiles& good = found.good;
  const auto forget = [&good](auto* list) {
    for (auto& one : std::exchange(*list, {})) {
      const auto is_judged = [&good](const std::string& path) {
        return good.judged.contains(path);
      };
      if (std::erase_if(one.files, is_judged) == 0 || !one.files.empty())
        list->push_back(std::move(one));
    }
  };
  forget(&shortfall->spoiled);
  forget(&shortfall->incomplete);
  if (good.last_good != 0) return;  // its own losses name the files
  for (const auto* list : {&found.referenced.dangling, &found.referenced.differing}) {
    for (const files::DocumentTrouble& one : *list) {
      const std::string path = common::JsonPath(one.path);
      if (good.judged.contains(path)) shortfall->incomplete.push_back({one.package, {path}});
    }
  }
}

Losses LossesOfGoodFiles(const GoodFiles& good, bool with_rows) {
  Losses losses;
  if (!good.left_out.empty()) {
    losses.push_back({LossKind::kFilesLeftOut,
                      Msg("{} new {file fits|files fit} no row, and {is|are} left out: {}",
                          {CountMsg(good.left_out.size()), AbbreviatedList(good.left_out)}),
                      good.left_out});
  }
  if (!good.set_back.empty()) {
    losses.push_back(
        {LossKind::kFilesSetBack,
         Msg("{} overwritten or deleted {file gets its|files get their} last good version",
             {CountMsg(good.set_back.size())}),
         good.set_back});
  }
  if (!good.unproven.empty()) {
    losses.push_back(
        {LossKind::kUnprovenFiles,
         Msg("{} later {upload|uploads} may have arrived damaged: no hash proves {it|them}",
             {CountMsg(good.unproven.size())}),
         good.unproven});
  }
  if (with_rows && good.last_good != 0) {
    losses.push_back({LossKind::kUncheckedRows,
                      Msg("the rows are unchecked. See kembarctl change list --since {}",
                          {std::to_string(good.last_good + 1)})});
  }
  return losses;
}

}  // namespace kembar::restore
