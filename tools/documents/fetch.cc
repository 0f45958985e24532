// SPDX-License-Identifier: Apache-2.0
#include "tools/documents/fetch.h"

#include <algorithm>
#include <map>
#include <utility>

#include "replicator/base/check.h"
#include "replicator/log/record.h"
#include "replicator/schema/authors.h"
#include "replicator/schema/percent.h"
#include "tools/client/needs.h"
#include "tools/client/reader.h"

namespace kembar::documents {
namespace {

// Returns the path that a document's item contains. If it contains only a hash, returns the item.
std::string PathOf(const std::string& item) {
  return DecodePath(ParseItem(item).key).value_or(item);
}

// Without this check, a misspelt package would look like a package without documents.
Status CheckKnown(client::NodeStubs* node, const std::string& log, const v1::AsOf& as_of,
                  const std::string& package) {
  bool known = package == kNoPackage;
  if (!known && !package.empty()) {
    const auto take_first = [&known](const v1::ItemVersion&) {
      known = true;
      return false;
    };
    RETURN_IF_ERROR(client::ListItems(node, client::ItemsRequest(log, as_of, package), take_first)
                        .Prepend(Msg("look for package {}", {package})));
  }
  if (known) return Status::Ok();
  const bool then = as_of.at_case() != v1::AsOf::AT_NOT_SET;
  return Status(
      Code::kNotFound,
      Msg("log {} has no package \"{}\"{}", {log, package, then ? Msg(" at that time") : Msg()}),
      Msg("see kembarctl package list; for documents without a package, use -"));
}

bool IsBefore(const v1::AsOf& as_of, const v1::ItemVersion& version) {
  CHECK(!as_of.has_time_us());  // ChooseMoment gives an index
  return !as_of.has_index() || version.index() <= as_of.index();
}

// A document that a row refers to, and the best of its versions that was found so far.
struct Wanted {
  enum Rank { kNone, kAfter, kBefore, kLiving };
  std::string package;  // the package of that row
  Rank rank = kNone;
  PlacedDocument best;

  bool IsWorseThan(Rank other, uint64_t index) const {
    if (rank != other) return rank < other;
    return rank == kAfter ? index < best.index : index > best.index;
  }
};

// Looks through all versions of the documents that `request` lists. Skips versions that cannot be
// read, because old versions stay in the log for ever.
Status FindNearest(client::NodeStubs* node, v1::ListItemsRequest request, const v1::AsOf& as_of,
                   std::map<std::string, Wanted>* by_item) {
  request.set_versions_max(UINT32_MAX);
  request.set_with_payload(true);
  request.set_as_records(true);
  struct InPackage {
    Wanted nearest;
    uint64_t newest_then = 0;  // its version at `as_of`, which may be a deletion
  };
  std::map<std::pair<std::string, std::string>, InPackage> found;  // by item and package
  const auto take = [&](const v1::ItemVersion& version) {
    if (!by_item->contains(version.item())) return true;
    auto& [nearest, newest_then] = found[{version.item(), version.package()}];
    const auto rank = IsBefore(as_of, version) ? Wanted::kBefore : Wanted::kAfter;
    if (rank == Wanted::kBefore) newest_then = std::max(newest_then, version.index());
    if (version.kind() != v1::RECORD_KIND_PUT) return true;
    Result<Document> document = DecodeDocument(version.payload());
    if (document.ok() && nearest.IsWorseThan(rank, version.index())) {
      nearest.rank = rank;
      nearest.best = {version.package(), version.index(), *std::move(document), version.time_us()};
    }
    return true;
  };
  RETURN_IF_ERROR(
      client::ListItems(node, request, take).Prepend(Msg("list all versions of documents")));
  for (auto& [name, one] : found) {
    Wanted& wanted = by_item->at(name.first);
    Wanted& nearest = one.nearest;
    if (nearest.rank == Wanted::kBefore && nearest.best.index == one.newest_then)
      nearest.rank = Wanted::kLiving;
    if (!wanted.IsWorseThan(nearest.rank, nearest.best.index)) continue;
    wanted.rank = nearest.rank;
    wanted.best = std::move(nearest.best);
  }
  return {};
}

// A few documents are asked for by their names, because the log may have half a million.
Status FindVersions(client::NodeStubs* node, const std::string& log, const v1::AsOf& as_of,
                    std::map<std::string, Wanted>* by_item) {
  constexpr size_t kAskedByNameMax = 1'000;
  if (by_item->size() > kAskedByNameMax) {
    return FindNearest(node, client::ItemsRequest(log, {}, "", kDocumentPrefix), as_of, by_item);
  }
  for (const auto& [item, wanted] : *by_item) {
    RETURN_IF_ERROR(FindNearest(node, client::ItemsRequest(log, {}, "", item), as_of, by_item));
  }
  return {};
}

void NoteIfDiffers(const client::DocumentNeed& need, const Document& document, Referenced* found) {
  for (const StatedFile& stated : need.stated) {
    const Flaw flaw = CompareWithStated(document, stated);
    if (!IsLack(flaw)) continue;
    const Msg why = flaw == Flaw::kSizeDiffers ? Msg("its size is not the one that its row states")
                                               : Msg("its hash is not the one that its row states");
    found->differing.push_back({need.package, document.path, why});
    return;
  }
}

}  // namespace

bool PosesAsUpload(std::string_view package, std::string_view item, const Document& document) {
  const std::string its_item = DocumentItem(EncodePath(document.path));
  if (its_item == item || RuleOf(package, item).needs != WriteNeeds::kAppend) return false;
  return RuleOf(package, its_item).needs != WriteNeeds::kAppend;
}

Status ForEachDocument(client::NodeStubs* node, const std::string& log, const v1::AsOf& as_of,
                       const Listing& listing, const std::function<void(PlacedDocument)>& each,
                       std::vector<Trouble>* unreadable) {
  const auto take = [&](const v1::ItemVersion& version) {
    if (listing.stop.stop_requested()) return Status(Code::kCancelled, Msg("stopping"));
    Result<Document> document = DecodeDocument(version.payload());
    if (!document.ok() || PosesAsUpload(version.package(), version.item(), *document)) {
      if (unreadable != nullptr) {
        unreadable->push_back(
            {version.package(), PathOf(version.item()), Msg("its record cannot be read")});
      }
      return Status::Ok();
    }
    const std::string& by = document->source;
    if (!listing.source.empty() && !by.empty() && by != listing.source) return Status::Ok();
    each({version.package(), version.index(), *std::move(document), version.time_us()});
    return Status::Ok();
  };
  const auto list = [&](const std::string& package) {
    return client::ForEachLivingInAnyOrder(node, log, as_of, package, kDocumentPrefix, take)
        .Prepend(Msg("list documents"));
  };
  if (listing.packages.empty()) RETURN_IF_ERROR(list(""));
  for (const std::string& package : listing.packages) {
    RETURN_IF_ERROR(CheckKnown(node, log, as_of, package));
    RETURN_IF_ERROR(list(package));
  }
  return {};
}

Result<std::vector<PlacedDocument>> ListDocuments(client::NodeStubs* node, const std::string& log,
                                                  const v1::AsOf& as_of, const Listing& listing,
                                                  std::vector<Trouble>* unreadable) {
  std::map<std::string, PlacedDocument> by_path;
  const auto take = [&by_path](PlacedDocument listed) {
    PlacedDocument& placed = by_path[listed.document.path];
    if (placed.index < listed.index) placed = std::move(listed);
  };
  RETURN_IF_ERROR(ForEachDocument(node, log, as_of, listing, take, unreadable));
  std::vector<PlacedDocument> documents;
  documents.reserve(by_path.size());
  for (auto& [path, placed] : by_path) documents.push_back(std::move(placed));
  return documents;
}

Result<Referenced> FindReferenced(client::NodeStubs* node, const std::string& log,
                                  const v1::AsOf& as_of, const std::vector<std::string>& packages,
                                  std::vector<PlacedDocument>* living,
                                  std::optional<uint64_t> end_before_cut) {
  ASSIGN_OR_RETURN(client::Needs needs, client::FindNeeds(node, log, as_of, packages));
  if (end_before_cut) {
    v1::AsOf then;
    then.set_index(*end_before_cut);
    ASSIGN_OR_RETURN(client::Needs restored, client::FindNeeds(node, log, then, packages));
    restored.documents.merge(needs.documents);
    restored.packages.merge(needs.packages);
    needs = std::move(restored);
  }
  Referenced found{.packages = std::move(needs.packages)};
  for (const PlacedDocument& placed : *living) {
    const auto need = needs.documents.extract(DocumentItem(EncodePath(placed.document.path)));
    if (need) NoteIfDiffers(need.mapped(), placed.document, &found);
  }
  std::map<std::string, Wanted> by_item;
  for (const auto& [item, need] : needs.documents) by_item[item].package = need.package;
  RETURN_IF_ERROR(FindVersions(node, log, as_of, &by_item));
  for (auto& [item, wanted] : by_item) {
    if (wanted.rank == Wanted::kNone) {
      found.dangling.push_back({wanted.package, PathOf(item), Msg("the log never had it")});
    } else {
      NoteIfDiffers(needs.documents.at(item), wanted.best.document, &found);
      auto& list = wanted.rank == Wanted::kLiving ? *living : found.documents;
      list.push_back(std::move(wanted.best));
    }
  }
  for (const client::LostNumber& lost : needs.lost) {
    const bool no_row = lost.what.flaw == Flaw::kNoRow;
    found.dangling.push_back({lost.package,
                              kAttachmentPrefix + lost.what.table + "/" + lost.what.number,
                              no_row                              ? Msg("no row has this number")
                              : lost.what.flaw == Flaw::kNotWhole ? Msg("its record cannot be read")
                                                                  : Msg("its row names no file")});
  }
  return found;
}

}  // namespace kembar::documents
