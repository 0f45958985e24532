// SPDX-License-Identifier: Apache-2.0
// The pages that show packages.
#include "node/http/pages.h"

#include <algorithm>
#include <cstring>
#include <vector>

#include "node/service/clock.h"
#include "replicator/content/inventory.h"
#include "replicator/log/items.h"
#include "replicator/schema/document.h"
#include "replicator/schema/items.h"

namespace kembar {
namespace {

constexpr size_t kPackagesShown = 100;
constexpr size_t kDocumentsShown = 1'000;
// One thread answers all requests, so a long list ends after this time and says so.
constexpr int64_t kListUs = 1'000'000;

Severity SeverityOfState(PackageState state) {
  return state == PackageState::kComplete ? Severity::kOk : Severity::kWarning;
}

std::string_view NameOf(PackageState state) {
  if (state == PackageState::kComplete) return "complete";
  return state == PackageState::kIncomplete ? "incomplete" : "at-risk";
}

// Returns the scope of all records that are committed here.
Result<InventoryScope> ScopeOf(const PackageReader& packages, const std::string& log) {
  ASSIGN_OR_RETURN(auto statuses, packages.engine->ReadStatus(log));
  const ReplicaStatus& status = statuses[log];
  return InventoryScope{.log = log,
                        .as_of = status.commit_index,
                        .others = OtherSitesOf(status, packages.ledgers->Others(log)),
                        .documents = packages.ledgers->Documents(log)};
}

void SearchForm(const std::string& log, HtmlPage* page) {
  page->Html(R"(<form role=search><label>{}<input type=search name=q value="{}"></label>)"
             R"(<input type=hidden name=log value="{}"><input type=hidden name=lang value="{}">)",
             {page->Say("Code, name or unit"), page->Asked("q"), log, page->Asked("lang")});
  page->Html("<button>{}</button></form>\n<nav>", {page->Say("Search")});
  for (const std::string state : {"", "incomplete", "at-risk", "complete"}) {
    const std::string text = SiteName(page->Say(state.empty() ? "all" : state));
    if (page->Asked("state") == state) {
      page->Html("<span aria-current=page>{}</span>", {text});
    } else {
      page->Link("", {{"log", log}, {"q", page->Asked("q")}, {"state", state}}, text);
    }
  }
  page->Html("</nav>\n");
}

// Lists the packages that match the search. Those that are not complete come first.
Status PackageTable(const PackageReader& packages, const std::string& log, HtmlPage* page) {
  ASSIGN_OR_RETURN(const InventoryScope scope, ScopeOf(packages, log));
  const std::string wanted = page->Asked("q"), state = page->Asked("state");
  const int64_t until_us = MonoUs() + kListUs;
  std::vector<PackageInfo> found;
  bool in_time = true;
  RETURN_IF_ERROR(ForEachPackage(*packages.engine->store(), scope, [&](const PackageInfo& package) {
    const std::string text = package.package + "\n" + package.title + "\n" + package.unit;
    const bool matches = strcasestr(text.c_str(), wanted.c_str()) != nullptr;
    if (matches && (state.empty() || state == NameOf(package.state))) found.push_back(package);
    in_time = MonoUs() < until_us;
    return in_time;
  }));
  std::stable_partition(found.begin(), found.end(), [](const PackageInfo& package) {
    return package.state != PackageState::kComplete;
  });
  const std::string all = page->Number(found.size()) + (in_time ? "" : "+");
  found.resize(std::min(found.size(), kPackagesShown));
  page->BeginTable({"Package", "#Documents", "#Value", "State"});
  for (const PackageInfo& package : found) {
    page->Html("<tr><td>");
    page->Link("package", {{"log", log}, {"package", package.package}},
               package.title.empty() ? package.package : package.title);
    page->Html("<small>{}</small><td class=\"n wide\">{}<td class=n>{}<td>",
               {package.package + (package.unit.empty() ? "" : " · " + package.unit),
                page->Number(package.documents), RupiahText(package.value, page->language)});
    page->State(SeverityOfState(package.state), page->Say(NameOf(package.state)));
  }
  page->Html("</table>\n<p>{}</p>\n", {page->Say("{} of {}", {page->Number(found.size()), all})});
  return {};
}

Status DocumentTable(const Store& store, const InventoryScope& scope, const std::string& package,
                     HtmlPage* page) {
  std::vector<ItemInfo> own;
  std::vector<std::string> lacking;  // documents that a row refers to, and that never arrived
  RETURN_IF_ERROR(ForEachItem(store, scope, package, [&](const ItemInfo& item) {
    for (const std::string& missing : item.missing) {
      if (missing != item.latest.item) lacking.push_back(missing);
    }
    if (IsDocument(item.latest.item) && item.latest.kind == RecordKind::kPut) own.push_back(item);
    return own.size() < kDocumentsShown;
  }));
  page->BeginTable({"Document", "Received", "#Size", "SHA-256", "State"});
  for (const ItemInfo& item : own) {
    ASSIGN_OR_RETURN(const Record record, ReadRecord(store, scope.log, item.latest.index));
    ASSIGN_OR_RETURN(const Document file, DecodeDocument(record.payload));
    page->Html("<tr><td>{}<td>{}<td class=n>{}<td class=wide><code>{}</code><td>",
               {file.path, page->Moment(record.time_us), BytesText(file.size, page->language),
                ToHex(file.sha256)});
    page->State(item.missing.empty() ? Severity::kOk : Severity::kWarning,
                page->Say(item.missing.empty() ? "stored" : "not whole here"));
  }
  for (const std::string& missing : lacking) {
    page->Html("<tr><td>{}<td><td><td><td>", {missing.substr(sizeof kDocumentPrefix - 1)});
    page->State(Severity::kWarning, page->Say("not whole here"));
  }
  page->Html("</table>\n");
  return {};
}

std::string StateSentence(const PackageInfo& package, const HtmlPage& page) {
  if (package.state == PackageState::kIncomplete) {
    return page.Say("{} documents of this package are missing here.",
                    {page.Number(package.missing_documents)});
  }
  return page.Say(package.state == PackageState::kComplete
                      ? "This package is whole at all sites that must hold it."
                      : "This package is perhaps at one site only.");
}

Status WritePackage(const PackageReader& packages, HtmlPage* page) {
  if (packages.engine == nullptr) {
    return {Code::kDenied, "packages are shown only at a local address"};
  }
  const Store& store = *packages.engine->store();
  const std::string log = page->Asked("log"), name = page->Asked("package");
  ASSIGN_OR_RETURN(const InventoryScope scope, ScopeOf(packages, log));
  ASSIGN_OR_RETURN(const PackageInfo package, FindPackage(store, scope, name));
  const Severity severity = SeverityOfState(package.state);
  const std::string title = package.title.empty() ? name : package.title;
  page->Begin(severity, title, page->Say("as of {}", {page->Now()}));
  page->Link("./", {{"log", log}}, log);
  const std::string changed = MomentText(package.last_time_us, 0, page->language);
  page->Verdict(severity, SiteName(page->Say(NameOf(package.state))), StateSentence(package, *page),
                {page->Say("{} rows of the database are stored.", {page->Number(package.items)}) +
                 " " + page->Say("The last change came on {}.", {changed})});
  page->Paragraph(name + " · " + package.unit + " · " + RupiahText(package.value, page->language));
  page->Heading("Documents");
  if (!package.needed.records.empty()) return DocumentTable(store, scope, name, page);
  page->Paragraph(page->Say("This package has no documents."));
  return {};
}

}  // namespace

void PackagesSection(const PackageReader& packages, const std::string& log, HtmlPage* page) {
  if (packages.engine == nullptr) {
    page->Paragraph(page->Say("Packages are listed only at a local address of this server."));
    return;
  }
  SearchForm(log, page);
  const Status listed = PackageTable(packages, log, page);
  if (!listed.ok()) page->Paragraph(listed.ToString());
}

HttpAnswer RenderPackage(const PackageReader& packages, const HttpQuery& query) {
  HtmlPage page(query, WallUs());
  const Status status = WritePackage(packages, &page);
  if (status.ok()) return page.End();
  return {.body = status.ToString() + "\n", .status = status.code() == Code::kNotFound ? 404 : 403};
}

}  // namespace kembar
