// SPDX-License-Identifier: Apache-2.0
#include "tools/kembarctl/packages/package_text.h"

#include <absl/strings/str_join.h>

#include <utility>
#include <vector>

#include "node/service/reader_clock.h"
#include "replicator/schema/items.h"
#include "replicator/text/file_names.h"
#include "tools/kembarctl/packages/deletions.h"
#include "tools/kembarctl/packages/removed_documents.h"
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

// The title and the work unit are those of the time that was asked for.
std::string TenderBlock(const common::Json& json) {
  const std::string package = json["package"], value = json["value"];
  PackageLabel label = LabelIn(LabelSource::Ask({package}), package);
  label.title = json["title"].get<std::string>();
  label.unit = json["unit"].get<std::string>();
  std::vector<Msg> facts;
  if (!value.empty()) facts.push_back(RupiahMsg(value));
  return "\n" + Say(TenderWithFactsItem(label, facts)) + "\n";
}

// A terminal has room to count the documents that all `asked` sites store `whole`.
std::string VerdictLines(const ShownPackage& package, uint64_t whole, size_t documents,
                         const std::vector<std::string>& asked) {
  const PackageState state = package.standing.state;
  const PackageVerdict verdict = VerdictOfPackage(package.standing, ReaderNowUs());
  if (state == PackageState::kUnproven) return Say("Unproven: {}", {package.caveat});
  if (state == PackageState::kDeleted || package.standing.regrouped) return Say(verdict.sentence);
  Msg detail = verdict.sentence;
  if (state != PackageState::kArriving && documents > 0) {
    detail = Msg("{} of {} documents are stored in {}.",
                 {CountMsg(whole), CountMsg(documents), ListSites(asked)});
  } else if (state == PackageState::kComplete || state == PackageState::kAtRisk) {
    detail = Msg("This package has no documents.");
  }
  const Msg line = verdict.word + ": " + detail;
  return Say(line) + (package.caveat.empty() ? "" : "\n" + package.caveat);
}

std::string ShowText(const common::Json& json, const ShownPackage& package) {
  const UploadsState& uploads = package.uploads;
  const common::Json& deleted = json["deleted"];
  const std::string title = TenderBlock(json);
  const std::string unasked = Each("sites", If("error", Line("{name}: {error}")))(json);
  if (package.standing.regrouped) return VerdictLines(package, 0, 0, {}) + "\n" + unasked + title;
  if (!deleted.is_null() && deleted["whole"] == true) {
    return DeletionText(deleted) + unasked + title + UnseenDeletionsText(deleted) +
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
  std::string text = VerdictLines(package, whole, files.size(), asked);
  const bool waits = package.standing.arriving_documents != 0 && uploads.backlog.bytes != 0;
  if (waits) text += "\n" + Say(BacklogMsg(uploads.backlog));
  text +=
      "\n" + package.flaws + Line("{rows} {row|rows} of the database {is|are} stored.")(json) +
      unasked + title +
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

Layout PackageLayout(ShownPackage package) {
  const Layout text = [package = std::move(package)](const common::Json& json) {
    return ShowText(json, package);
  };
  return Stack({text, Each("items", If("payload", Line("\n{item}:\n{payload}")))});
}

}  // namespace kembar::ctl
