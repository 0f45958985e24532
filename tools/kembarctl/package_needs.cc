// SPDX-License-Identifier: Apache-2.0
#include "tools/kembarctl/package_needs.h"

#include <map>
#include <set>

#include "proto/wire/convert.h"
#include "replicator/base/time.h"
#include "replicator/log/record.h"
#include "replicator/text/package_texts.h"
#include "tools/client/follower.h"
#include "tools/client/needs.h"
#include "tools/client/reader.h"
#include "tools/kembarctl/context.h"
#include "tools/terminal/format.h"

namespace kembar::ctl {

std::vector<std::string> NotStored(const v1::ShowPackageResponse& shown) {
  std::set<std::string> differing;
  for (const v1::NeededDocument& one : shown.documents()) {
    if (one.flaw() == v1::FLAW_SIZE_DIFFERS || one.flaw() == v1::FLAW_HASH_DIFFERS) {
      differing.insert(one.item());
    }
  }
  std::vector<std::string> missing;
  for (const v1::ItemVersion& item : shown.items()) {
    for (const std::string& name : item.missing()) {
      if (!differing.contains(name)) missing.push_back(name);
    }
  }
  return missing;
}

void AddNeededDocuments(const v1::ShowPackageResponse& shown, Json* json) {
  const v1::Package& package = shown.package();
  (*json)["caveat"] =
      CaveatText(client::AssignmentOf(package), package.unchecked_documents(), Language::kEnglish);
  (*json)["flaws"] = Json::array();
  Json& items = (*json)["items"];
  std::map<std::string, size_t> places;
  for (size_t place = 0; place < items.size(); ++place) places[items[place]["item"]] = place;
  for (const v1::NeededDocument& sent : shown.documents()) {
    const NeededDocument one = client::NeededFrom(sent);
    if (one.index != 0) {
      // The package may still have the deletion of a document that has moved to another one.
      const size_t place = places.try_emplace(one.item, items.size()).first->second;
      Json& item = items[place];
      if (item.is_null() || item["index"] != one.index) {
        item = {{"item", one.item},
                {"index", one.index},
                {"time", JsonTime(one.received_us)},
                {"kind", KindText(v1::RECORD_KIND_PUT)},
                {"bytes", one.size},
                {"sha256", ToHex(one.sha256)},
                {"missing", IsLack(one.flaw)},
                {"needed_by", one.row}};
      }
      item["flaw"] = FlawName(one.flaw);
    }
    if (one.flaw == Flaw::kNone) continue;
    (*json)["flaws"].push_back({{"flaw", FlawName(one.flaw)},
                                {"item", one.item},
                                {"row", one.row},
                                {"table", one.table},
                                {"number", one.number},
                                {"text", FlawText(one, Language::kEnglish)}});
  }
}

std::string CaveatOf(const v1::Package& package) {
  return CaveatText(client::AssignmentOf(package), package.unchecked_documents(), ReaderLanguage());
}

std::string FlawLines(const v1::ShowPackageResponse& shown) {
  std::string lines;
  for (const v1::NeededDocument& sent : shown.documents()) {
    const NeededDocument one = client::NeededFrom(sent);
    if (IsLack(one.flaw)) lines += Printable(FlawText(one, ReaderLanguage())) + "\n";
  }
  return lines;
}

Status WarnOfUnassigned(client::NodeStubs* node, const std::string& log, const v1::AsOf& as_of,
                        const std::vector<std::string>& packages) {
  for (const std::string& name : packages) {
    if (name == kNoPackage) continue;
    auto request = client::RequestFor<v1::ShowPackageRequest>(log);
    request.set_package(name);
    *request.mutable_as_of() = as_of;
    v1::Package package;
    RETURN_IF_ERROR(client::ReadStream(node->tender, &v1::Tender::Stub::ShowPackage, request,
                                       [&package](const v1::ShowPackageResponse& first) {
                                         package = first.package();
                                         return false;
                                       }));
    if (package.assignment() != v1::ASSIGNMENT_NONE) continue;
    Note("Unproven: {}", {CaveatOf(package)});
    Note("Without --package, all files count.");
    break;
  }
  return {};
}

}  // namespace kembar::ctl
