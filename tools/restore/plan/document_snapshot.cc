// SPDX-License-Identifier: Apache-2.0
#include "tools/restore/plan/document_snapshot.h"

#include <algorithm>
#include <future>
#include <ranges>
#include <utility>

#include "replicator/base/escape.h"
#include "replicator/log/record.h"
#include "replicator/log/record_time.h"
#include "replicator/plan/shortfall.h"
#include "replicator/schema/erasure_order.h"
#include "replicator/schema/percent.h"
#include "tools/common/client/ignored.h"
#include "tools/common/files/suspects.h"
#include "tools/restore/plan/loss.h"

namespace kembar::restore {

namespace {

// Gives each file that the log has changed since the target time the version that it had then.
Status TakeVersionsAtTime(history::LogReader* history, const std::vector<std::string>& packages,
                          const Transit& transit, DocumentSnapshot* found) {
  if (transit.arrived >= transit.as_of) return {};
  ASSIGN_OR_RETURN(auto changed, FilesChangedAfter(history, transit.arrived, transit.as_of));
  std::erase_if(found->documents, [&changed](const files::PlacedDocument& one) {
    return changed.contains(DocumentItem(EncodePath(one.document.path)));
  });
  for (auto& [item, versions] : changed) {
    found->good.judged.insert(ParseItem(item).key);
    transit.DropExcluded(&versions);
    const LoggedContents contents = ContentsOf(versions);
    const LoggedContent* const then = ChooseVersion(contents, {}, transit);
    if (then != nullptr && LivesAt(*then, versions, transit.as_of) &&
        (packages.empty() || std::ranges::contains(packages, then->package)))
      found->documents.push_back(PlacedOf(*then));
  }
  return {};
}

// Rows and files reach the log independently, so at one record a row may name a file that is not
// there yet, or has another content. For each such file this chooses the version that fits the row,
// which may lie before or after the recovery point. What it cannot settle goes into `referenced`.
Status FollowRows(history::LogReader* history, client::Needs needs, const Transit& transit,
                  DocumentSnapshot* found) {
  ReferencedDocuments& referenced = found->referenced;
  referenced.packages = std::move(needs.packages);
  std::map<std::string, size_t> misfits;  // their indexes in the list, by item
  for (size_t at = 0; at < found->documents.size(); ++at) {
    const Document& document = found->documents[at].document;
    const auto need = needs.documents.find(DocumentItem(EncodePath(document.path)));
    if (need == needs.documents.end()) continue;
    // Its earlier versions are read only if they can matter.
    if (MismatchOf(document, need->second.stated, /*had_content=*/true) == Flaw::kNone) {
      needs.documents.erase(need);
    } else {
      misfits[need->first] = at;
    }
  }
  std::set<std::string> items;
  for (const auto& need : needs.documents) items.insert(need.first);
  ASSIGN_OR_RETURN(VersionsByItem versions, VersionsOfFiles(history, items));
  for (const auto& [item, need] : needs.documents) {
    const bool has_newer = transit.DropExcluded(&versions[item]);
    if (has_newer) found->good.judged.insert(ParseItem(item).key);
    const LoggedContents contents = ContentsOf(versions[item]);
    const LoggedContent* const chosen = ChooseVersion(contents, need.stated, transit);
    if (chosen == nullptr) {
      referenced.dangling.push_back(
          {need.package, files::PathOfItem(item), WhyNoVersion(has_newer)});
      referenced.stated_of_dangling[files::PathOfItem(item)] = need.stated;
      continue;
    }
    files::PlacedDocument placed = PlacedOf(*chosen);
    referenced.NoteIfDiffers(need.package, placed.document.path, MismatchOf(*chosen, need.stated));
    if (IsSetBack(*chosen, contents, transit))
      referenced.set_back.push_back({need.package, placed.document.path, {}});
    if (!LivesAt(*chosen, versions[item], transit.as_of)) referenced.documents.push_back(placed);
    if (!misfits.contains(item)) {
      found->documents.push_back(std::move(placed));
    } else if (auto& listed = found->documents[misfits.at(item)]; listed.index != placed.index) {
      referenced.passed_over.push_back(std::exchange(listed, std::move(placed)));
    }
  }
  for (const client::LostNumber& lost : needs.lost) {
    const Flaw flaw = lost.what.flaw;
    referenced.dangling.push_back({lost.package,
                                   kAttachmentPrefix + lost.what.table + "/" + lost.what.number,
                                   flaw == Flaw::kNoRow      ? Msg("no row has this number")
                                   : flaw == Flaw::kNotWhole ? Msg("its record cannot be read")
                                                             : Msg("its row names no file")});
  }
  return {};
}

// A file without a whole version leaves the list, and is named as missing.
Status TakeArrivedVersions(history::LogReader* history, const std::vector<std::string>& packages,
                           DocumentSnapshot* found, uint64_t asked_for) {
  ASSIGN_OR_RETURN(std::set<uint64_t> absent, history->NeverArrived());
  absent.erase(asked_for);
  if (absent.empty()) return {};
  found->contents_to = *absent.begin() - 1;
  const auto is_absent = [&absent](const auto& one) { return absent.contains(one.index); };
  std::map<std::string, files::PlacedDocument> lacking;  // by item
  for (const files::PlacedDocument& one : found->documents | std::views::filter(is_absent))
    lacking[DocumentItem(EncodePath(one.document.path))] = one;
  if (lacking.empty()) return {};
  ReferencedDocuments& referenced = found->referenced;
  std::erase_if(found->documents, is_absent);
  std::erase_if(referenced.documents, is_absent);
  ASSIGN_OR_RETURN(client::Needs needs, NeedsOfRestoredRows(history, packages, *found));
  ASSIGN_OR_RETURN(VersionsByItem versions,
                   VersionsOfFiles(history, {std::from_range, std::views::keys(lacking)}));
  for (const auto& [item, placed] : lacking) {
    const std::string& path = placed.document.path;
    const auto& [needed_by, stated] = needs.documents[item];
    const std::string package = needed_by.empty() ? placed.package : needed_by;
    std::erase_if(referenced.differing, [&](const auto& one) { return one.path == path; });
    const LoggedContents contents = ContentsOf(versions[item]);
    const auto whole = std::ranges::find_if(contents, [&](const LoggedContent& one) {
      return one.index < placed.index && !is_absent(one);
    });
    if (whole == contents.end()) {
      if (files::IsOwnFile(path)) continue;
      referenced.dangling.push_back({package, path, Msg("its contents never arrived")});
      referenced.stated_of_dangling[path] = stated;
      continue;
    }
    found->documents.push_back(PlacedOf(*whole));
    if (!files::IsOwnFile(path)) found->outdated.push_back({package, path, {}});
    const Flaw flaw = MismatchOf(*whole, stated);
    referenced.NoteIfDiffers(package, path, flaw);
    if (flaw == Flaw::kNone) found->good.judged.insert(common::JsonPath(path));
  }
  return {};
}

Status TakeTrustedVersions(history::LogReader* history, const std::vector<std::string>& packages,
                           DocumentSnapshot* found, uint64_t asked_for) {
  ASSIGN_OR_RETURN(const auto suspects, files::SuspectContents::Read(history));
  const auto is_suspect = [&](const auto& one) {
    return one.index != asked_for && suspects.Has(one.document);
  };
  if (std::ranges::none_of(found->documents, is_suspect)) return {};
  ASSIGN_OR_RETURN(client::Needs needs, NeedsOfRestoredRows(history, packages, *found));
  for (files::PlacedDocument& placed : found->documents) {
    if (!is_suspect(placed)) continue;
    const std::string path = placed.document.path;
    const Msg why = Msg("--path {} --as-of {} restores the suspect version",
                        {ShellWord(common::JsonPath(path)), placed.index});
    const auto& [needed_by, stated] = needs.documents[DocumentItem(EncodePath(path))];
    ASSIGN_OR_RETURN(const bool taken, suspects.TakeTrusted(history, stated, &placed));
    if (!taken) continue;
    found->trusted.push_back({needed_by.empty() ? placed.package : needed_by, path, why});
    found->good.judged.insert(common::JsonPath(path));
    if (MismatchOf(placed.document, stated) == Flaw::kNone)
      std::erase_if(found->referenced.differing, [&](const auto& one) { return one.path == path; });
  }
  return {};
}

}  // namespace

Status ForEachFileVersion(history::LogReader* log, const std::string& prefix,
                          const std::function<void(const LoggedVersion&)>& each) {
  const history::ListQuery query{.item_prefix = prefix,
                                 .versions_max = history::kAllVersions,
                                 .deleted = true,
                                 .any_order = true};
  const auto take = [&each](const LoggedVersion& one) {
    each(one);
    return Status();
  };
  return log->List(query, take).Prepend(Msg("list all versions of documents"));
}

// A few documents are asked for by their names, because the log may have half a million.
Result<VersionsByItem> VersionsOfFiles(history::LogReader* history,
                                       const std::set<std::string>& items) {
  constexpr size_t kAskedByNameMax = 1'000;
  VersionsByItem versions;
  if (items.size() > kAskedByNameMax) {
    RETURN_IF_ERROR(ForEachFileVersion(history, kDocumentPrefix, [&](const LoggedVersion& one) {
      if (items.contains(one.item)) versions[one.item].push_back(one);
    }));
    return versions;
  }
  for (const std::string& item : items) {
    RETURN_IF_ERROR(ForEachFileVersion(history, item, [&](const LoggedVersion& one) {
      if (one.item == item) versions[one.item].push_back(one);
    }));
  }
  return versions;
}

Result<VersionsByItem> FilesChangedAfter(history::LogReader* history, uint64_t after,
                                         uint64_t as_of) {
  std::set<std::string> items;
  RETURN_IF_ERROR(history->Versions({"", kDocumentPrefix, as_of}, [&](const LoggedVersion& one) {
    if (one.index > after && !files::IsOwnFile(files::PathOfItem(one.item))) items.insert(one.item);
    return true;
  }));
  return VersionsOfFiles(history, items);
}

Result<client::Needs> NeedsOfRestoredRows(history::LogReader* history,
                                          const std::vector<std::string>& packages,
                                          const DocumentSnapshot& found) {
  ASSIGN_OR_RETURN(client::Needs needs, history->NeedsOf(found.as_of, packages));
  if (!found.end_before_cut) return needs;
  ASSIGN_OR_RETURN(client::Needs restored,
                   history->NeedsOf(history::AtIndex(*found.end_before_cut), packages));
  restored.documents.merge(needs.documents);
  restored.packages.merge(needs.packages);
  return restored;
}

void ReferencedDocuments::NoteIfDiffers(const std::string& package, const std::string& path,
                                        Flaw flaw) {
  if (flaw == Flaw::kNone) return;
  differing.push_back({package, path,
                       flaw == Flaw::kEmptied ? Msg("it is empty now, although it had a content")
                       : flaw == Flaw::kSizeDiffers
                           ? Msg("its size is not the one that its row states")
                           : Msg("its hash is not the one that its row states")});
}

common::Json ErasedDocumentsJson(const std::vector<ErasedDocument>& erased) {
  return common::ListOf(erased, [](const ErasedDocument& one) -> common::Json {
    return {{"package", one.placed.package},
            {"path", common::JsonPath(one.placed.document.path)},
            {"order", one.order}};
  });
}

common::Json FileProblemsJson(const std::vector<files::DocumentTrouble>& problems) {
  return common::ListOf(problems, [](const files::DocumentTrouble& one) -> common::Json {
    return {{"package", one.package}, {"path", common::JsonPath(one.path)}, {"why", one.why}};
  });
}

Result<DocumentSnapshot> ListDocumentSnapshot(history::LogReader* history,
                                              const std::vector<std::string>& packages,
                                              const v1::AsOf& as_of, const Transit& transit) {
  DocumentSnapshot found{.as_of = as_of};
  ASSIGN_OR_RETURN(found.end_before_cut, EndBeforeCut(history, RecordOf(as_of)));
  // The node searches for one answer while this program decodes the other.
  auto needed = std::async(std::launch::async, [history, &packages, snapshot = found] {
    return NeedsOfRestoredRows(history, packages, snapshot);
  });
  ASSIGN_OR_RETURN(found.documents,
                   files::ListDocuments(history, as_of, {packages}, &found.unreadable));
  ASSIGN_OR_RETURN(client::Needs needs, needed.get());
  RETURN_IF_ERROR(TakeVersionsAtTime(history, packages, transit, &found));
  RETURN_IF_ERROR(FollowRows(history, std::move(needs), transit, &found));
  return found;
}

Status TakeSoundVersions(history::LogReader* history, const std::vector<std::string>& packages,
                         DocumentSnapshot* found, uint64_t asked_for) {
  RETURN_IF_ERROR(TakeArrivedVersions(history, packages, found, asked_for));
  return TakeTrustedVersions(history, packages, found, asked_for);
}

Msg TrustedMsg(const std::set<std::string>& paths) {
  return Msg("the disk may have damaged these files, so their last trusted versions come back: {}",
             {AbbreviatedList(paths)});
}

// Conservative cache invalidation: only a new canary is applied to the list. Any other record that
// may concern a file gives false.
bool RollSnapshotForward(const v1::Record& record, DocumentSnapshot* found) {
  if (!client::IsCountedItem(record)) return true;
  const std::string& item = record.item();
  if (item.starts_with(kAttachmentPrefix) || item.starts_with(kErasureItems)) return false;
  if (!record.documents().empty()) return false;
  // A report may prove that all rows have arrived, so that no earlier version may be chosen.
  if (!found->referenced.passed_over.empty() && item.starts_with(kProgressPrefix)) return false;
  if (found->end_before_cut && item.starts_with(kTransactionPrefix)) return false;
  if (!item.starts_with(kDocumentPrefix)) {
    // A row may have stopped naming a file. That matters only if the file is not there as it
    // states.
    const ReferencedDocuments& amiss = found->referenced;
    return (record.package() == kNoPackage && !item.starts_with(kRowPrefix)) ||
           (amiss.documents.empty() && amiss.dangling.empty() && amiss.differing.empty());
  }
  // The agent writes its canary again and again, also while the application is stopped.
  Result<Document> canary = DecodeDocument(record.payload());
  if (item != DocumentItem(kCanaryFile) || !canary.ok() || canary->path != kCanaryFile)
    return false;
  const auto old = std::ranges::find_if(
      found->documents, [](const auto& placed) { return placed.document.path == kCanaryFile; });
  if (old == found->documents.end() || record.kind() != v1::RECORD_KIND_PUT) return false;
  *old = {record.package(), record.index(), *std::move(canary), RecordTime(record)};
  return true;
}

client::Nodes NodesOf(const client::LogHandle& handle, const DocumentSnapshot& found) {
  return handle.cluster()->Holders(handle.log(), found.node);
}

}  // namespace kembar::restore
