// SPDX-License-Identifier: Apache-2.0
// packages_page.cc — see pages.h.
#include "node/http/pages.h"

#include <algorithm>
#include <cstring>
#include <vector>

#include "node/service/clock.h"
#include "node/view/inventory.h"
#include "replicator/log/items.h"
#include "replicator/schema/document.h"
#include "replicator/schema/items.h"

namespace kembar {
namespace {

constexpr size_t kPackagesShown = 100;
constexpr size_t kDocumentsShown = 1'000;
// One thread answers all requests, so a long list ends after this time and says so.
constexpr int64_t kListUs = 1'000'000;

Severity SeverityOf(PackageState state) {
  return state == PackageState::kComplete ? Severity::kOk : Severity::kWarning;
}

std::string_view NameOf(PackageState state) {
  if (state == PackageState::kComplete) return "complete";
  return state == PackageState::kIncomplete ? "incomplete" : "at-risk";
}

// Everything that is committed here.
Result<InventoryScope> ScopeOf(const PackageReader& packages, const std::string& log) {
  ASSIGN_OR_RETURN(auto statuses, packages.engine->ReadStatus(log));
  const ReplicaStatus& status = statuses[log];
  return InventoryScope{.log = log,
                        .as_of = status.commit_index,
                        .others = OtherSitesOf(status, packages.ledgers->Others(log)),
                        .documents = packages.ledgers->Documents(log)};
}

struct Listing {
  std::vector<PackageInfo> packages;  // the worst first
  bool whole = true;                  // false: the time ran out before the end
};

Result<Listing> Find(const PackageReader& packages, const std::string& log,
                     const HttpQuery& query) {
  ASSIGN_OR_RETURN(const InventoryScope scope, ScopeOf(packages, log));
  const std::string wanted = Parameter(query, "q");
  const std::string state = Parameter(query, "state");
  const int64_t until_us = MonoUs() + kListUs;
  Listing found;
  RETURN_IF_ERROR(ForEachPackage(*packages.engine->store(), scope, [&](const PackageInfo& package) {
    const std::string text = package.package + "\n" + package.title + "\n" + package.unit;
    if ((state.empty() || state == NameOf(package.state)) &&
        strcasestr(text.c_str(), wanted.c_str()) != nullptr) {
      found.packages.push_back(package);
    }
    found.whole = MonoUs() < until_us;
    return found.whole;
  }));
  std::stable_sort(found.packages.begin(), found.packages.end(), [](const auto& a, const auto& b) {
    return a.state != PackageState::kComplete && b.state == PackageState::kComplete;
  });
  return found;
}

void SearchForm(const std::string& log, const HttpQuery& query, HtmlPage* page) {
  page->Html("<form role=search><label>").Text(page->Say("Code, name or unit"));
  page->Html("<input type=search name=q value=\"").Text(Parameter(query, "q")).Html("\"></label>");
  page->Html("<input type=hidden name=log value=\"").Text(log);
  page->Html("\"><input type=hidden name=lang value=\"").Text(Parameter(query, "lang"));
  page->Html("\"><button>").Text(page->Say("Search")).Html("</button></form>\n<nav>");
  for (const std::string_view state : {"", "incomplete", "at-risk", "complete"}) {
    const std::string text = SiteName(page->Say(state.empty() ? "all" : state));
    if (Parameter(query, "state") == state) {
      page->Html("<span aria-current=page>").Text(text).Html("</span>");
    } else {
      page->Link("", {{"log", log}, {"q", Parameter(query, "q")}, {"state", std::string(state)}},
                 text);
    }
  }
  page->Html("</nav>\n");
}

void PackageRow(const std::string& log, const PackageInfo& package, HtmlPage* page) {
  page->BeginRow();
  page->Html("<td>").Link("package", {{"log", log}, {"package", package.package}},
                          package.title.empty() ? package.package : package.title);
  page->Html("<small>").Text(package.package);
  if (!package.unit.empty()) page->Text(" · " + package.unit);
  page->Html("</small>");
  page->NumberCell(page->Number(package.documents), false);
  page->NumberCell(RupiahText(package.value, page->language));
  page->Html("<td>").State(SeverityOf(package.state), page->Say(NameOf(package.state)));
}

Status Documents(const Store& store, const InventoryScope& scope, const PackageInfo& package,
                 HtmlPage* page) {
  page->Heading("Documents");
  if (package.documents + package.missing_documents == 0) {
    page->Paragraph(page->Say("This package has no documents."));
    return {};
  }
  page->BeginTable({"Document", "Received", "#Size", "SHA-256", "State"});
  std::vector<std::string> lacking;  // documents that a row refers to, and that never arrived
  size_t shown = 0;
  Status unreadable;
  RETURN_IF_ERROR(ForEachItem(store, scope, package.package, [&](const ItemInfo& item) {
    const bool own = IsDocument(item.latest.item);
    for (const std::string& missing : item.missing) {
      if (missing != item.latest.item) lacking.push_back(missing);
    }
    if (!own || item.latest.kind != RecordKind::kPut) return true;
    const Result<Record> record = ReadRecord(store, scope.log, item.latest.index);
    const Result<Document> file = record.ok() ? DecodeDocument(record->payload) : record.status();
    unreadable = file.status();
    if (!file.ok()) return false;
    page->BeginRow();
    page->Cell(file->path);
    page->Cell(page->Moment(item.latest.time_us));
    page->NumberCell(BytesText(file->size, page->language));
    page->Html("<td class=wide><code>").Text(ToHex(file->sha256)).Html("</code><td>");
    page->State(item.missing.empty() ? Severity::kOk : Severity::kWarning,
                page->Say(item.missing.empty() ? "stored" : "not whole here"));
    return ++shown < kDocumentsShown;
  }));
  for (const std::string& missing : lacking) {
    page->BeginRow();
    page->Cell(missing.substr(sizeof kDocumentPrefix - 1));
    page->Html("<td><td><td><td>").State(Severity::kWarning, page->Say("not whole here"));
  }
  page->EndTable();
  return unreadable;
}

Status Render(const PackageReader& packages, const std::string& log, const std::string& name,
              int64_t now_us, HtmlPage* page) {
  ASSIGN_OR_RETURN(const InventoryScope scope, ScopeOf(packages, log));
  ASSIGN_OR_RETURN(const PackageInfo package, FindPackage(*packages.engine->store(), scope, name));
  const Severity severity = SeverityOf(package.state);
  page->Begin(severity, package.title.empty() ? name : package.title,
              page->Say("as of {}", {MomentText(now_us, 0, page->language)}));
  page->Link("", {{"log", log}}, log);
  const std::string sentence =
      package.state == PackageState::kComplete
          ? page->Say("This package is whole at all sites that must hold it.")
      : package.state == PackageState::kIncomplete
          ? page->Say("{} documents of this package are missing here.",
                      {page->Number(package.missing_documents)})
          : page->Say("This package is perhaps at one site only.");
  page->Verdict(
      severity, SiteName(page->Say(NameOf(package.state))), sentence,
      {page->Say("{} rows of the database are stored.", {page->Number(package.items)}) + " " +
       page->Say("The last change came on {}.",
                 {MomentText(package.last_time_us, 0, page->language)})});
  page->Paragraph(name + " · " + package.unit + " · " + RupiahText(package.value, page->language));
  return Documents(*packages.engine->store(), scope, package, page);
}

}  // namespace

std::string Parameter(const HttpQuery& query, const std::string& name) {
  const auto found = query.find(name);
  return found == query.end() ? "" : found->second;
}

void PackagesSection(const PackageReader& packages, const std::string& log, const HttpQuery& query,
                     HtmlPage* page) {
  if (packages.engine == nullptr) {
    return page->Paragraph(
        page->Say("Packages are listed only at a local address of this server."));
  }
  SearchForm(log, query, page);
  const Result<Listing> found = Find(packages, log, query);
  if (!found.ok()) return page->Paragraph(found.status().ToString());
  page->BeginTable({"Package", "#Documents", "#Value", "State"});
  const size_t shown = std::min(found->packages.size(), kPackagesShown);
  for (size_t i = 0; i < shown; ++i) PackageRow(log, found->packages[i], page);
  page->EndTable();
  const std::string all = page->Number(found->packages.size()) + (found->whole ? "" : "+");
  page->Paragraph(page->Say("{} of {}", {page->Number(shown), all}));
}

HttpAnswer PackagePage(const PackageReader& packages, const HttpQuery& query, Language language,
                       int64_t now_us) {
  HtmlPage page(language, now_us);
  const std::string log = Parameter(query, "log");
  const std::string package = Parameter(query, "package");
  const Status status = packages.engine == nullptr
                            ? Status(Code::kDenied, "packages are shown only at a local address")
                            : Render(packages, log, package, now_us, &page);
  if (!status.ok()) {
    const int code = status.code() == Code::kNotFound ? 404 : 403;
    return {.body = status.ToString() + "\n", .status = code};
  }
  return {.body = page.End({}, {{"log", log}, {"package", package}}),
          .type = "text/html; charset=utf-8"};
}

}  // namespace kembar
