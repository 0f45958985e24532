// SPDX-License-Identifier: Apache-2.0
// The list of packages, with its search and its filters.
#include <algorithm>
#include <set>
#include <span>
#include <tuple>
#include <vector>

#include "node/http/log_pages.h"
#include "replicator/base/any_case.h"
#include "replicator/base/decimal.h"
#include "replicator/base/join.h"
#include "replicator/health/alarms/site_contacts.h"

namespace kembar {
namespace {

constexpr size_t kPackagesAtFirst = 10;
constexpr size_t kPackagesOfPage = 50;

// The values of the parameter `state`.
constexpr std::pair<std::string_view, MsgPattern> kStateTabs[] = {
    {"", MsgPattern("All")},
    {"incomplete", MsgPattern("Incomplete")},
    {"at-risk", MsgPattern("Perhaps at one site only")},
    {"unproven", MsgPattern("Unproven")},
    {"arriving", MsgPattern("Arriving")},
    {"open", MsgPattern("Open")},
    {"complete", MsgPattern("Complete")},
    {"deleted", MsgPattern("Deleted")}};
constexpr const char* kValueSteps[] = {"200000000", "1000000000", "10000000000", "50000000000"};

std::string_view StateNameOf(const PackageInfo& package) {
  switch (package.state) {
    case PackageState::kComplete: return "complete";
    case PackageState::kIncomplete: return "incomplete";
    case PackageState::kUnproven: return "unproven";
    case PackageState::kArriving: return "arriving";
    case PackageState::kDeleted: return "deleted";
    case PackageState::kAtRisk: break;
  }
  return "at-risk";
}

bool HasValue(const TenderInfo* tender) { return IsKnownValue(tender->value); }

class PackageList {
 public:
  PackageList(const LogAccess& access, const LogAccess::Seen& seen, HtmlPage* page)
      : access_(access), seen_(seen), page_(page), words_(SearchWords(page->Asked("q"))) {}

  Status Write() {
    ASSIGN_OR_RETURN(
        FoundTenders searched,
        FindTenders(access_.context, seen_.tenders, page_->Asked("q"), access_.WhileReaderWaits()));
    by_key_ = searched.by_key;
    std::vector<const TenderInfo*>& found = searched.tenders;
    std::erase_if(found, [this](const TenderInfo* one) { return !Fits(*one); });
    // On a phone, what was searched for must be visible, so the filters follow it.
    if (words_.empty()) Filters(found);
    std::vector<const TenderInfo*> chosen = found;
    const std::string state = page_->Asked("state");
    std::erase_if(chosen, [&](const TenderInfo* one) { return !IsIn(*one, state); });
    std::ranges::stable_sort(chosen, {}, [this](const TenderInfo* one) { return Rank(*one); });
    Table(chosen);
    if (!words_.empty()) Filters(found);
    return {};
  }

 private:
  bool Fits(const TenderInfo& tender) const {
    const std::string unit = page_->Asked("unit"), least = page_->Asked("min");
    if (!unit.empty() && !std::ranges::contains(tender.units, unit)) return false;
    return !IsDecimal(least) ||
           (IsDecimal(tender.value) && CompareDecimals(tender.value, least) >= 0);
  }
  // A search also finds what was deleted.
  bool IsIn(const TenderInfo& tender, std::string_view state) const {
    if (state.empty()) return !tender.deleted || !words_.empty();
    if (state == "open") return tender.IsOpen(page_->now_us, page_->now_us);
    return state == StateNameOf(tender);
  }
  // The code that was typed, then the worst, then the open ones, then the newest.
  std::tuple<bool, bool, bool, bool, bool, uint64_t> Rank(const TenderInfo& tender) const {
    const bool typed = words_.size() == 1 && (tender.Code() == words_.front() ||
                                              std::ranges::count(tender.codes, words_.front()) > 0);
    return {!typed,
            !IsIn(tender, "incomplete"),
            !IsIn(tender, "arriving"),
            !IsIn(tender, "at-risk"),
            !IsIn(tender, "open"),
            UINT64_MAX - tender.last_index};
  }

  HttpQuery With(const std::string& state, size_t skip) const {
    return {{"log", access_.log()},       {"q", page_->Asked("q")}, {"unit", page_->Asked("unit")},
            {"min", page_->Asked("min")}, {"state", state},         {"skip", std::to_string(skip)}};
  }

  void Option(const std::string& name, const std::string& value, const std::string& text) {
    page_->Html(R"(<option value="{}"{}>{})",
                {value, value == page_->Asked(name) ? " selected" : "", text});
  }

  void Filters(const std::vector<const TenderInfo*>& found) {
    Choices();
    Tabs(found);
  }

  // A choice that would change nothing is left out.
  void Choices() {
    std::set<std::string> units;
    for (const TenderInfo* tender : seen_.tenders) units.insert_range(tender->units);
    std::erase_if(units, [this](const std::string& one) { return !access_.reader.SeesUnit(one); });
    const bool by_unit = units.size() > 1 || !page_->Asked("unit").empty();
    const bool by_value =
        !page_->Asked("min").empty() ||
        (seen_.tenders.size() > 1 && std::ranges::any_of(seen_.tenders, HasValue));
    if (!by_unit && !by_value) return;
    const std::string any = page_->Say(MsgPattern("Any"));
    page_->Html(R"(<form action="./">)");
    if (by_unit) {
      page_->Html("<label>{}<select name=unit>", {page_->Say(MsgPattern("Work unit"))});
      Option("unit", "", any);
      for (const std::string& unit : units) Option("unit", unit, unit);
      page_->Html("</select></label>");
    }
    if (by_value) {
      page_->Html("<label>{}<select name=min>", {page_->Say(MsgPattern("Value of at least"))});
      Option("min", "", any);
      for (const char* value : kValueSteps) Option("min", value, page_->Rupiah(value));
      page_->Html("</select></label>");
    }
    page_->Html("<input type=hidden name=skip value=0>");
    page_->KeepInForm(access_.log(), {"q", "state"});
    page_->Html("<button>{}</button></form>\n", {page_->Say(MsgPattern("Show"))});
  }

  void Tabs(const std::vector<const TenderInfo*>& found) {
    const auto count_of = [&](std::string_view state) {
      return static_cast<uint64_t>(
          std::ranges::count_if(found, [&](const TenderInfo* one) { return IsIn(*one, state); }));
    };
    const uint64_t all = count_of("");
    const auto narrows = [&](const auto& tab) {
      const uint64_t count = count_of(tab.first);
      return count != 0 && (count != all || tab.first == "deleted");
    };
    if (page_->Asked("state").empty() && std::ranges::none_of(kStateTabs, narrows)) return;
    page_->Html("<nav>");
    for (const auto& tab : kStateTabs) {
      const std::string state(tab.first);
      const uint64_t count = count_of(state);
      const bool alone = state == "at-risk" && access_.context.others.empty();
      const bool stuck = state == "arriving" && access_.IsPrimarySilent();
      const MsgPattern name = alone   ? MsgPattern("At one site only")
                              : stuck ? MsgPattern("Not arrived")
                                      : tab.second;
      const std::string text = page_->Say(name) + " " + page_->Number(count);
      if (page_->Asked("state") == state) {
        page_->Html("<span aria-current=page>{}</span>", {text});
      } else if (count > 0 || state.empty()) {
        page_->Link("./", With(state, 0), text);
      }
    }
    page_->Html("</nav>\n");
  }

  void Table(const std::vector<const TenderInfo*>& chosen) {
    if (chosen.empty()) {
      return page_->Paragraph(page_->Say(MsgPattern("No package was found.")));
    }
    if (by_key_) {
      page_->Paragraph(
          page_->Say(MsgPattern("A row of these packages has the number that you have typed.")));
    }
    size_t skip = 0;
    if (!ReadNumber(page_->Asked("skip"), &skip) || skip >= chosen.size()) skip = 0;
    const bool at_first = !AsksForPackages(*page_);
    if (!at_first)
      page_->Paragraph(page_->Say(MsgPattern("Found: {}."), {page_->Packages(chosen.size())}));
    const size_t end =
        std::min(chosen.size(), at_first ? kPackagesAtFirst : skip + kPackagesOfPage);
    Rows(std::span(chosen).subspan(skip, end - skip));
    if (skip == 0 && end == chosen.size()) return;
    page_->Html(
        "<nav><span>{}</span>",
        {page_->Say(MsgPattern("{} to {} of {}"),
                    {page_->Number(skip + 1), page_->Number(end), page_->Number(chosen.size())})});
    const std::string state = page_->Asked("state");
    if (skip > 0) {
      page_->Link("./", With(state, skip - std::min(skip, kPackagesOfPage)),
                  page_->Say(MsgPattern("Previous")));
    }
    if (end < chosen.size()) {
      page_->Link("./", With(state, at_first ? 0 : end),
                  at_first ? page_->Say(MsgPattern("Show more")) : page_->Say(MsgPattern("Next")));
    }
    page_->Html("</nav>\n");
  }

  std::string DocumentCount(const TenderInfo& tender) const {
    if (tender.missing_documents == 0) return page_->Number(tender.documents);
    return page_->Say(MsgPattern("lacks {}"), {page_->Number(tender.missing_documents)});
  }

  // A phone shows only the stage of an open tender.
  void StageCell(const TenderInfo& tender) {
    const int64_t now_us = page_->now_us;
    const std::string stage = page_->StageText(tender, now_us);
    if (!tender.IsOpen(now_us, now_us)) return page_->Html("<td class=wide>{}", {stage});
    page_->Html("<td class=stage>{}<small class=w>{}</small>",
                {stage, page_->Say(MsgPattern("until {}"),
                                   {page_->DatedTimestamp(tender.Label(now_us).deadline_us)})});
  }

  // A column that no row fills is left out.
  void Rows(std::span<const TenderInfo* const> tenders) {
    const bool stages =
        std::ranges::any_of(tenders, [](const TenderInfo* one) { return !one->stages.empty(); });
    const bool documents = std::ranges::any_of(
        tenders, [](const TenderInfo* one) { return one->documents + one->missing_documents > 0; });
    const bool values = std::ranges::any_of(tenders, HasValue);
    std::vector<MsgPattern> headings = {MsgPattern("Package")};
    if (stages) headings.push_back(MsgPattern("Stage"));
    if (documents) headings.push_back(MsgPattern("#Documents"));
    if (values) headings.push_back(MsgPattern("#Value"));
    headings.push_back(MsgPattern("State"));
    page_->BeginTable(headings);
    for (const TenderInfo* tender : tenders) {
      page_->Html("<tr><td>");
      page_->Link("package", {{"log", access_.log()}, {"package", tender->package}},
                  TitleOfPackage(*tender));
      page_->Html("<small>{}</small>",
                  {page_->Say(MsgPattern("Code {}"), {CodeOrKey(tender->Label())}) +
                   (tender->units.empty() ? "" : " · " + UnitsText(*tender))});
      if (stages) StageCell(*tender);
      if (documents) page_->Html("<td class=\"n wide\">{}", {DocumentCount(*tender)});
      if (values) page_->Html("<td class=n>{}", {page_->Rupiah(tender->value)});
      page_->Html("<td class=w>");
      page_->State(access_.Judge(*tender));
    }
    page_->Html("</table>\n");
  }

  const LogAccess& access_;
  const LogAccess::Seen& seen_;
  HtmlPage* const page_;
  const std::vector<std::string> words_;  // that the reader has typed
  bool by_key_ = false;
};

std::string PackagesSummary(const LogAccess& access, const LogAccess::Seen& seen,
                            const PageWording& wording) {
  CountAndValue all;
  uint64_t complete = 0, unconfirmed = 0;
  for (const TenderInfo* tender : seen.tenders) {
    if (!tender->deleted) all.Add(*tender);
    if (tender->state == PackageState::kComplete || tender->whole_here) {
      ++complete;
    } else if (tender->state == PackageState::kAtRisk || tender->state == PackageState::kUnproven) {
      ++unconfirmed;
    }
  }
  std::string count =
      wording.Say(access.context.others.empty() ? MsgPattern("{} complete at this site")
                                                : MsgPattern("{} complete"),
                  {wording.Packages(complete)});
  const std::string unheard = UnheardSite(*access.node, access.node->logs.at(access.log()));
  if (IsCountUnknown(!unheard.empty(), complete, unconfirmed)) {
    count = wording.Say(MsgPattern("how many are complete is not known until {} responds"),
                        {SiteName(unheard)});
  }
  std::string text = wording.SayWorth(MsgPattern("{} worth {} in all;"), MsgPattern("{} in all;"),
                                      wording.Packages(all.packages), all) +
                     " " + count + ".";
  if (access.stale_us) {
    text += *access.stale_us == 0 ? wording.Say(MsgPattern(" That covers only what was recorded."))
                                  : wording.Say(MsgPattern(" That covers only the data up to {}."),
                                                {wording.Timestamp(*access.stale_us)});
  }
  if (!access.reader.SeesAll()) {
    const std::string units = Join(access.reader.account->units, "; ");
    text = wording.Say(MsgPattern("Your work units: {}. "), {units}) + text;
  }
  return text;
}

}  // namespace

bool AsksForPackages(const HtmlPage& page) {
  const auto asked = [&page](const char* name) { return !page.Asked(name).empty(); };
  return asked("q") || asked("state") || asked("unit") || asked("min") || asked("skip");
}

void PackagesSection(const LogAccess& access, const Result<LogAccess::Seen>& seen, HtmlPage* page) {
  page->Section(MsgPattern("Packages"), seen.ok() ? PackagesSummary(access, *seen, *page) : "");
  const Status listed = seen.ok() ? PackageList(access, *seen, page).Write() : seen.status();
  if (listed.code() == Code::kTimeout) page->ReloadSoon();
  if (!listed.ok()) page->Paragraph(page->Say(FailurePattern(listed)));
  page->EndSection();
}

}  // namespace kembar
