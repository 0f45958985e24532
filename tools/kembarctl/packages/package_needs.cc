// SPDX-License-Identifier: Apache-2.0
#include "tools/kembarctl/packages/package_needs.h"

#include <map>
#include <set>

#include "proto/wire/convert.h"
#include "replicator/base/bytes.h"
#include "replicator/base/time.h"
#include "replicator/log/record.h"
#include "replicator/schema/items.h"
#include "replicator/text/package_texts.h"
#include "tools/common/client/follower.h"
#include "tools/common/client/needs.h"
#include "tools/common/client/reader.h"
#include "tools/kembarctl/base/context.h"
#include "tools/kembarctl/terminal/format.h"

namespace kembar::ctl {
namespace {

NeededDocument NeededOrArriving(const v1::NeededDocument& sent) {
  NeededDocument one = client::NeededFrom(sent);
  one.arriving = sent.arriving();
  return one;
}

Msg CaveatMsgOf(const v1::Package& package) {
  return CaveatMsg(client::AssignmentOf(package), package.unchecked_documents(),
                   package.awaits_first_copy(),
                   static_cast<size_t>(package.unassigned_documents_size()));
}

}  // namespace

std::vector<std::string> NotStored(const v1::ShowPackageResponse& shown) {
  std::set<std::string> differing;
  for (const v1::NeededDocument& one : shown.documents()) {
    if (IsOtherContent(client::NeededFrom(one).flaw)) {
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

void AddNeededDocuments(const v1::ShowPackageResponse& shown, common::Json* json) {
  const v1::Package& package = shown.package();
  (*json)["caveat"] = CaveatMsgOf(package).English();
  (*json)["unassigned_documents"] = std::vector<std::string>(package.unassigned_documents().begin(),
                                                             package.unassigned_documents().end());
  (*json)["flaws"] = common::Json::array();
  common::Json& items = (*json)["items"];
  std::map<std::string, size_t> places;
  for (size_t place = 0; place < items.size(); ++place) places[items[place]["item"]] = place;
  for (const v1::NeededDocument& sent : shown.documents()) {
    const NeededDocument one = NeededOrArriving(sent);
    if (one.index != 0) {
      // The package may still have the deletion of a document that has moved to another one.
      const size_t place = places.try_emplace(one.item, items.size()).first->second;
      common::Json& item = items[place];
      if (item.is_null() || item["index"] != one.index) {
        item = {{"item", one.item},
                {"index", one.index},
                {"time", JsonTime(one.received_us)},
                {"kind", KindText(v1::RECORD_KIND_PUT)},
                {"bytes", one.size},
                {"sha256", ToHex(one.sha256)},
                {"missing", one.lacks()},
                {"needed_by", one.row}};
      }
      item["flaw"] = FlawName(one.arriving ? Flaw::kNone : one.flaw);
      if (one.flaw == Flaw::kErased) item["release"] = one.erasure_id;
    }
    if (one.flaw == Flaw::kNone || one.arriving) continue;
    (*json)["flaws"].push_back(
        {{"flaw", FlawName(one.flaw)},
         {"item", one.item},
         {"row", one.row},
         {"table", one.table},
         {"number", one.number},
         {"release", common::OrNull(!one.erasure_id.empty(), one.erasure_id)},
         {"text", FlawMsg(one).English()}});
  }
}

std::string CaveatOf(const v1::Package& package) {
  return TextIn(ReaderLanguage(), CaveatMsgOf(package));
}

std::string FlawLines(const v1::ShowPackageResponse& shown) {
  std::string lines;
  for (const v1::NeededDocument& sent : shown.documents()) {
    const NeededDocument one = NeededOrArriving(sent);
    if (IsLack(one.flaw)) lines += Printable(TextIn(ReaderLanguage(), FlawMsg(one))) + "\n";
  }
  if (shown.package().unassigned_documents().empty() &&
      shown.package().assignment() != v1::ASSIGNMENT_NONE)
    return lines;
  for (const std::string& item : shown.package().unassigned_documents()) {
    lines += Say("No rule assigns the file {}.", {Printable(PercentToBytes(ParseItem(item).key))}) +
             "\n";
  }
  return lines +
         Say("To add the missing rules, type on SPSE's server: sudo kembarctl mapping check "
             "/etc/kembar/spse-mapping.toml") +
         "\n";
}

}  // namespace kembar::ctl
