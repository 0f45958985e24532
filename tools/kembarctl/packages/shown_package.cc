// SPDX-License-Identifier: Apache-2.0
#include "tools/kembarctl/packages/shown_package.h"

#include "proto/wire/convert.h"
#include "replicator/text/package_texts.h"
#include "tools/common/client/needs.h"

namespace kembar::ctl {
namespace {

common::Json PackageItemJson(const PackageItem& one) {
  common::Json json = {{"item", one.item}};
  if (const auto& content = one.content()) {
    if (!one.needed_by) json["versions"] = one.versions;
    json.update({{"index", one.index},
                 {"time", JsonTime(content->time_us)},
                 {"kind", KindText(one.kind)},
                 {"bytes", content->bytes},
                 {"sha256", content->sha256}});
  }
  json["missing"] = one.missing;
  if (one.payload) common::SetPayload(*one.payload, &json);
  if (one.needed_by) json["needed_by"] = *one.needed_by;
  if (one.flaw) json["flaw"] = FlawName(*one.flaw);
  if (one.erasure_id) json["release"] = *one.erasure_id;
  if (one.stored_in) json["stored_in"] = *one.stored_in;
  if (one.file && one.record) {
    json.update({{"record_bytes", one.record->bytes},
                 {"record_sha256", one.record->sha256},
                 {"record_time", JsonTime(one.record->time_us)}});
  }
  if (!one.name.empty()) json["name"] = one.name;
  return json;
}

common::Json PackageAtSiteJson(const PackageAtSite& site) {
  return {{"name", site.name},
          {"state", PackageStateText(site.package)},
          {"missing_documents", site.package.missing_documents()},
          {"missing", site.missing},
          {"error", site.error}};
}

common::Json FlawsJson(const std::vector<NeededDocument>& needed) {
  common::Json flaws = common::Json::array();
  for (const NeededDocument& one : needed) {
    if (one.flaw == Flaw::kNone || one.arriving) continue;
    flaws.push_back({{"flaw", FlawName(one.flaw)},
                     {"item", one.item},
                     {"row", one.row},
                     {"table", one.table},
                     {"number", one.number},
                     {"release", common::OrNull(!one.erasure_id.empty(), one.erasure_id)},
                     {"text", FlawMsg(one).English()}});
  }
  return flaws;
}

}  // namespace

std::string PackageStateText(const v1::Package& package) {
  if (package.regrouped()) return Msg("regrouped").English();
  switch (client::StateOfPackage(package)) {
    case PackageState::kDeleted: return Msg("deleted").English();
    case PackageState::kComplete: return Msg("complete").English();
    case PackageState::kIncomplete: return Msg("incomplete").English();
    case PackageState::kUnproven: return Msg("unproven").English();
    case PackageState::kArriving: return Msg("arriving").English();
    case PackageState::kAtRisk: break;
  }
  return package.state() == v1::PACKAGE_STATE_AT_RISK ? "at-risk" : "unknown";
}

common::Json PackageJson(const v1::Package& package) {
  return common::Json{
      {"package", package.package()},
      {"title", package.title()},
      {"value", package.value()},
      {"unit", package.unit()},
      {"items", package.items()},
      {"documents", package.documents()},
      {"missing_documents", package.missing_documents()},
      {"arriving_documents", package.arriving_documents()},
      {"last_index", package.last_index()},
      {"last_time", JsonTime(package.last_time_us())},
      {"state", PackageStateText(package)},
      {"assignment", package.assignment() == v1::ASSIGNMENT_UNSPECIFIED
                         ? common::Json()
                         : common::Json(AssignmentName(client::AssignmentOf(package)))}};
}

Msg ShownPackage::Caveat() const {
  return CaveatMsg(client::AssignmentOf(package), package.unchecked_documents(),
                   package.awaits_first_copy(),
                   static_cast<size_t>(package.unassigned_documents_size()));
}

common::Json ShownPackage::Json() const {
  common::Json json = PackageJson(package);
  json.update(
      {{"items", common::ListOf(items, PackageItemJson)},
       {"rows", package.items()},
       {"sites", common::ListOf(sites, PackageAtSiteJson)},
       {"caveat", Caveat().English()},
       {"unassigned_documents", common::ListOf(package.unassigned_documents(), std::identity())},
       {"flaws", FlawsJson(needed)},
       {"deleted", deletion ? deletion->Json() : common::Json()},
       {"earlier", EarlierJson(earlier)},
       {"earlier_files", EarlierFilesJson(fitting)},
       {"removed_documents", RemovedDocumentsJson(removed)},
       {"replaced_files", ReplacedFilesJson(replaced)},
       {"backlog", common::BacklogJson(uploads.backlog)}});
  return json;
}

}  // namespace kembar::ctl
