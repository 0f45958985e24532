// SPDX-License-Identifier: Apache-2.0
#include "tools/plan/moment_documents.h"

#include <algorithm>
#include <set>

#include "replicator/log/record_time.h"
#include "replicator/schema/release_order.h"
#include "replicator/text/package_texts.h"
#include "tools/client/ignored.h"
#include "tools/client/released.h"
#include "tools/documents/tree.h"
#include "tools/plan/asked_past.h"
#include "tools/write_files/naming.h"

namespace kembar::admin {

std::vector<ReleasedDocument> TakeReleased(const client::LogHandle& handle,
                                           const std::shared_ptr<client::NodeStubs>& node,
                                           std::vector<documents::PlacedDocument>* documents) {
  std::vector<ReleasedDocument> taken;
  if (documents->empty()) return taken;
  const Result<ReleasedContents> released =
      client::ReadReleasedContents(handle.cluster()->Holders(handle.log(), node), handle.log());
  if (!released.ok()) {
    handle.audience()->Note(
        Msg("warning: released contents will count as missing: {}", {released.status().what()}));
    return taken;
  }
  std::erase_if(*documents, [&](const documents::PlacedDocument& placed) {
    const auto order = released->here.find(placed.index);
    if (order == released->here.end()) return false;
    taken.push_back({placed, order->second});
    return true;
  });
  return taken;
}

Json ReleasedJson(const std::vector<ReleasedDocument>& released) {
  return ListOf(released, [](const ReleasedDocument& one) -> Json {
    return {{"package", one.placed.package},
            {"path", JsonPath(one.placed.document.path)},
            {"order", one.order}};
  });
}

Status WarnOfUnassigned(client::NodeStubs* node, const std::string& log, const v1::AsOf& as_of,
                        const std::vector<std::string>& packages, Audience* audience) {
  for (const std::string& name : packages) {
    if (name == kNoPackage) continue;
    auto request = client::RequestFor<v1::ShowPackageRequest>(log);
    request.set_package(name);
    request.set_living(true);
    *request.mutable_as_of() = as_of;
    v1::Package package;
    RETURN_IF_ERROR(client::ReadStream(node->tender, &v1::Tender::Stub::ShowPackage, request,
                                       [&package](const v1::ShowPackageResponse& first) {
                                         package = first.package();
                                         return false;
                                       }));
    if (package.awaits_first_copy()) {
      audience->Note(Msg("Unproven: {}", {CaveatMsg(client::AssignmentOf(package), 0, true)}));
    }
    if (package.assignment() != v1::ASSIGNMENT_NONE) continue;
    audience->Note(Msg("Unproven: {}", {CaveatMsg(Assignment::kNone, 0, false)}));
    audience->Note(Msg("Without --package, all files count."));
    break;
  }
  return {};
}

Result<DocumentsOfMoment> ListDocumentsOfMoment(const client::LogHandle& handle,
                                                const std::vector<std::string>& packages,
                                                const v1::AsOf& as_of) {
  DocumentsOfMoment found{.as_of = as_of};
  ASSIGN_OR_RETURN(found.node, handle.Reader());
  const std::string& log = handle.log();
  ASSIGN_OR_RETURN(found.documents, documents::ListDocuments(found.node.get(), log, as_of,
                                                             {packages}, &found.unreadable));
  AskedPast past(found.node, log);
  ASSIGN_OR_RETURN(found.end_before_cut,
                   EndBeforeCut(&past, as_of.has_index() ? as_of.index() : kNewestRecord));
  ASSIGN_OR_RETURN(found.referenced,
                   documents::FindReferenced(found.node.get(), log, as_of, packages,
                                             &found.documents, found.end_before_cut));
  found.documents.insert(found.documents.end(), found.referenced.documents.begin(),
                         found.referenced.documents.end());
  // The log may never have had them, so this is no fault of a restore, a comparison or a drill.
  const size_t in_vain = found.referenced.dangling.size() + found.referenced.differing.size();
  if (in_vain > 0) {
    handle.audience()->Note(
        Msg("Warning: {} {file|files} that rows lead to {is|are} not in the log, or {differs from "
            "its row|differ from their rows}.",
            {CountMsg(in_vain)}));
  }
  RETURN_IF_ERROR(WarnOfUnassigned(found.node.get(), log, as_of, packages, handle.audience()));
  return found;
}

bool BringForward(const v1::Record& record, DocumentsOfMoment* found) {
  if (!client::IsCountedItem(record)) return true;
  const std::string& item = record.item();
  if (item.starts_with(kAttachmentPrefix) || item.starts_with(kReleaseItems)) return false;
  if (!record.documents().empty()) return false;
  if (found->end_before_cut && item.starts_with(kTransactionPrefix)) return false;
  if (!item.starts_with(kDocumentPrefix)) {
    // A row may have stopped naming a file. That matters only if the file is not there as it
    // states.
    const documents::Referenced& amiss = found->referenced;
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

documents::Nodes NodesOf(const client::LogHandle& handle, const DocumentsOfMoment& found) {
  return handle.cluster()->Holders(handle.log(), found.node);
}

Result<uint64_t> IndexOfDocuments(restore::LogReader* log, const v1::AsOf& as_of,
                                  const restore::Boundary& boundary) {
  if (as_of.at_case() == v1::AsOf::AT_NOT_SET) return uint64_t{0};
  uint64_t index = boundary.index;
  const restore::ListQuery query{.item_prefix = kDocumentPrefix, .as_of = as_of};
  RETURN_IF_ERROR(log->List(query, [&index](const restore::Version& version) {
    index = std::max(index, version.index);
    return Status::Ok();
  }));
  return index;
}

Result<uint64_t> CountNewerDocuments(const client::LogHandle& handle,
                                     const DocumentsOfMoment& found,
                                     const std::vector<std::string>& named) {
  const v1::AsOf& as_of = found.as_of;
  uint64_t newer = 0;
  if (as_of.at_case() == v1::AsOf::AT_NOT_SET) return newer;
  std::set<uint64_t> taken;
  for (const auto& placed : found.referenced.documents) taken.insert(placed.index);
  const auto count = [&](const restore::Version& version) {
    if (version.index > as_of.index() && !taken.contains(version.index) &&
        !documents::IsOwnFile(ParseItem(version.item).key)) {
      ++newer;
    }
    return Status::Ok();
  };
  restore::LogReader log(found.node, handle.log());

  std::set<std::string> packages(named.begin(), named.end());
  if (packages.empty()) packages.emplace();
  for (const std::string& package : packages) {
    RETURN_IF_ERROR(log.List({.package = package, .item_prefix = kDocumentPrefix}, count));
  }
  return newer;
}

}  // namespace kembar::admin
