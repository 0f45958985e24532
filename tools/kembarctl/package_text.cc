// SPDX-License-Identifier: Apache-2.0
#include "tools/kembarctl/package_text.h"

#include <absl/strings/str_join.h>

#include <utility>
#include <vector>

#include "replicator/schema/items.h"
#include "replicator/text/file_names.h"
#include "tools/kembarctl/deletions.h"
#include "tools/kembarctl/removed_documents.h"
#include "tools/kembarctl/terminal/format.h"

namespace kembar::ctl {
namespace {

std::string ListSites(std::vector<std::string> nodes) {
  for (std::string& node : nodes) node = SiteName(node);
  return absl::StrJoin(nodes, ", ");
}

std::string MissingFileAdvice(const std::string& file, const UploadsState& uploads) {
  if (uploads.unrecorded) {
    return NextText(
        Say("do not ask for a new upload yet. SPSE may have {} in a folder that "
            "Kembar does not record. See: {}",
            {file, "kembarctl status"}));
  }
  return NextText(uploads.stopped
                      ? Say("do not ask for a new upload yet. SPSE may have {}, because "
                            "not all of its uploads are copied. See: {}",
                            {file, "kembarctl status"})
                      : Say("ask the committee to upload {} again in SPSE.", {file}));
}

std::string ShowText(const common::Json& json, const std::string& caveat, const std::string& flaws,
                     const UploadsState& uploads) {
  const common::Json& deleted = json["deleted"];
  const bool has_both = json["unit"] != common::Json("") && json["value"] != common::Json("");
  const Layout unit_and_value =
      has_both ? Line("{unit}, {value:rupiah}")
               : Stack({If("unit", Line("{unit}")), If("value", Line("{value:rupiah}"))});
  const Layout title =
      If("title", Stack({Line("\n{title}"), unit_and_value, Fixed(std::string("\n"))}));
  const std::string unasked = Each("sites", If("error", Line("{name}: {error}")))(json);
  if (json["state"] == "regrouped") {
    return Say("This is no package any more, because Kembar now groups its rows in another way. "
               "That is no deletion in SPSE.") +
           "\n" + unasked + title(json);
  }
  if (!deleted.is_null() && deleted["whole"] == true) {
    return DeletionText(deleted) + unasked + title(json) + UnseenDeletionsText(deleted) +
           DeletionAdvice(deleted);
  }
  std::vector<std::string> asked;  // without those that do not answer, or refuse
  for (const common::Json& site : json["sites"]) {
    if (site["error"] == common::Json("")) asked.push_back(site["name"]);
  }
  common::Json files = common::Json::array();
  uint64_t whole = 0;
  std::string nowhere;
  for (const common::Json& item : json["items"]) {
    if (!item.contains("stored_in")) continue;
    common::Json& file =
        files.emplace_back(common::Json{{"time", "-"}, {"bytes", "-"}, {"sha256", "-"}});
    file.update(item);  // replaces the defaults, unless the document never arrived
    const std::string name = item["item"];
    if (!item.contains("name")) file["name"] = ShownPath(name.substr(name.rfind('/') + 1));
    file["digest"] = file["sha256"].get<std::string>().substr(0, 12);
    const auto sites = item["stored_in"].get<std::vector<std::string>>();
    file["sites"] = sites.empty() ? Say("nowhere") : ListSites(sites);
    const std::string flaw = file.value("flaw", "");
    if (sites.size() == asked.size() && !flaw.ends_with("differs") && flaw != "emptied") ++whole;
    if (sites.empty() && IsDocument(name)) nowhere = Printable(file["name"].get<std::string>());
  }
  const std::initializer_list<Msg::Value> counts = {CountMsg(whole), CountMsg(files.size()),
                                                    ListSites(asked)};
  std::string text =
      files.empty()                 ? Say("This package has no documents.")
      : json["state"] == "complete" ? Say("Complete: {} of {} documents are stored in {}.", counts)
      : json["state"] == "at-risk" && whole == files.size()
          ? Say("Perhaps at one site only: {} of {} documents are stored in {}.", counts)
          : Say("Incomplete: {} of {} documents are stored in {}.", counts);
  if (json["state"] == "deleted") {
    text = Say("This package was deleted in SPSE, but some of its rows or files are left.");
  } else if (json["state"] == "arriving") {
    text = Say("Arriving") + ": " +
           Say("{} {file is|files are} on {its|their} way. Nobody needs to upload anything again.",
               {CountMsg(json["arriving_documents"].get<uint64_t>())});
  } else if (json["state"] == "unproven" || (files.empty() && json["assignment"] == "none")) {
    text = Say("Unproven: {}", {caveat});
  } else if (!caveat.empty()) {
    text += "\n" + caveat;
  }
  const bool waits = json["arriving_documents"] != 0 && uploads.backlog.bytes != 0;
  if (waits) text += "\n" + Say(BacklogMsg(uploads.backlog));
  text +=
      "\n" + flaws + Line("{rows} {row|rows} of the database {is|are} stored.")(json) + unasked +
      title(json) +
      Rows(
          "DOCUMENT {name} | RECEIVED {time:time} | SIZE {bytes:bytes} | SHA-256 {digest:extra} | "
          "STORED IN {sites}")(files);
  text += FormerDocumentsText(json) + UnseenDeletionsText(deleted);
  if (!deleted.is_null()) {
    if (deleted["standing"] == true)
      return DeletionText(deleted) + text + "\n" + DeletionAdvice(deleted);
    text += "\n" + DeletionText(deleted) + DeletionAdvice(deleted);
  }
  if (!json["earlier"].is_null()) return text + "\n" + EarlierAdvice(json["earlier"]);
  if (!nowhere.empty()) return text + "\n" + MissingFileAdvice(nowhere, uploads);
  const Msg advice = BacklogAdvice(uploads.backlog);
  return waits && !advice.empty() ? text + "\n" + NextText(Say(advice) + ".") : text;
}

}  // namespace

Layout PackageLayout(std::string caveat, std::string flaws, UploadsState uploads) {
  const Layout text = [caveat = std::move(caveat), flaws = std::move(flaws),
                       uploads](const common::Json& json) {
    return ShowText(json, caveat, flaws, uploads);
  };
  return Stack({text, Each("items", If("payload", Line("\n{item}:\n{payload}")))});
}

}  // namespace kembar::ctl
