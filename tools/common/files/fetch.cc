// SPDX-License-Identifier: Apache-2.0
#include "tools/common/files/fetch.h"

#include <map>
#include <ranges>
#include <utility>

#include "replicator/log/record.h"
#include "replicator/schema/authors.h"
#include "replicator/schema/percent.h"

namespace kembar::files {
namespace {

// Without this check, a misspelt package would look like a package without documents.
Status CheckKnown(history::LogReader* log, const v1::AsOf& as_of, const std::string& package) {
  bool known = package == kNoPackage;
  if (!known && !package.empty()) {
    const auto stop = [](const LoggedVersion& /*first*/) { return Status(Code::kExists, {}); };
    const Status listed = log->List({.package = package, .as_of = as_of, .deleted = true}, stop);
    known = listed.code() == Code::kExists;
    if (!known) RETURN_IF_ERROR(listed.Prepend(Msg("look for package {}", {package})));
  }
  if (known) return Status::Ok();
  const bool then = as_of.at_case() != v1::AsOf::AT_NOT_SET;
  return Status(Code::kNotFound,
                Msg("log {} has no package \"{}\"{}",
                    {log->name(), package, then ? Msg(" at that time") : Msg()}),
                Msg("see kembarctl package list; for documents without a package, use -"));
}

}  // namespace

std::string PathOfItem(const std::string& item) {
  return DecodePath(ParseItem(item).key).value_or(item);
}

bool PosesAsUpload(std::string_view package, std::string_view item, const Document& document) {
  const std::string its_item = DocumentItem(EncodePath(document.path));
  if (its_item == item || RuleOf(package, item).needs != WriteNeeds::kAppend) return false;
  return RuleOf(package, its_item).needs != WriteNeeds::kAppend;
}

Status ForEachDocument(history::LogReader* log, const v1::AsOf& as_of,
                       const DocumentFilter& listing,
                       const std::function<void(PlacedDocument)>& each,
                       std::vector<DocumentTrouble>* unreadable) {
  const auto take = [&](const LoggedVersion& version) {
    if (listing.stop.stop_requested()) return Status(Code::kCancelled, Msg("stopping"));
    Result<Document> document = DecodeDocument(version.payload);
    if (!document.ok() || PosesAsUpload(version.package, version.item, *document)) {
      if (unreadable != nullptr) {
        unreadable->push_back(
            {version.package, PathOfItem(version.item), Msg("its record cannot be read")});
      }
      return Status::Ok();
    }
    const std::string& by = document->source;
    if (!listing.source.empty() && !by.empty() && by != listing.source) return Status::Ok();
    each({version.package, version.index, *std::move(document), version.time_us});
    return Status::Ok();
  };
  const auto list = [&](const std::string& package) {
    return log
        ->List(
            {.package = package, .item_prefix = kDocumentPrefix, .as_of = as_of, .any_order = true},
            take)
        .Prepend(Msg("list documents"));
  };
  if (listing.packages.empty()) RETURN_IF_ERROR(list(""));
  for (const std::string& package : listing.packages) {
    RETURN_IF_ERROR(CheckKnown(log, as_of, package));
    RETURN_IF_ERROR(list(package));
  }
  return {};
}

Result<std::vector<PlacedDocument>> ListDocuments(history::LogReader* log, const v1::AsOf& as_of,
                                                  const DocumentFilter& listing,
                                                  std::vector<DocumentTrouble>* unreadable) {
  std::map<std::string, PlacedDocument> by_path;
  const auto take = [&by_path](PlacedDocument listed) {
    PlacedDocument& placed = by_path[listed.document.path];
    if (placed.index < listed.index) placed = std::move(listed);
  };
  RETURN_IF_ERROR(ForEachDocument(log, as_of, listing, take, unreadable));
  return std::vector(std::from_range, std::views::values(by_path) | std::views::as_rvalue);
}

}  // namespace kembar::files
