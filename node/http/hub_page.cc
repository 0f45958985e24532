// SPDX-License-Identifier: Apache-2.0
// The page of a node that keeps the logs of many offices: those that need action, then all of them.
#include <algorithm>
#include <cstring>
#include <map>
#include <utility>

#include "node/http/log_pages.h"
#include "node/http/staff_sections.h"
#include "node/service/clock.h"
#include "replicator/base/decimal.h"

namespace kembar {
namespace {

// The packages of each of these offices are read. The grid shows the others.
constexpr size_t kOfficesInTable = 30;

struct HubOffice {
  std::string log;
  std::string name;
  LogVerdict verdict;
  std::optional<CountAndValue> stake = {};  // nothing: not known
};

class HubPage : HtmlPage {
 public:
  HubPage(const NodeSnapshot& node, const HttpQuery& query, const PackageReader& reader)
      : HtmlPage(query, node.wall_us), node_(node), reader_(reader) {
    // An office is judged with the node's own alarms and with its own, and not with all of them.
    std::map<std::string, std::vector<Alarm>> alarms;
    for (Alarm& alarm : NodeAlarms(node)) alarms[alarm.log].push_back(std::move(alarm));
    own_alarms_ = alarms[""];
    for (const auto& [log, facts] : node.logs) {
      std::vector<Alarm>& of_log = alarms[log];
      of_log.insert(of_log.end(), own_alarms_.begin(), own_alarms_.end());
      const Result<LogAccess> access = LogAccess::Open(node, reader, log);
      offices_.push_back(
          {log, access.ok() ? access->Office() : SiteName(log), VerdictOf(node, log, of_log)});
    }
    std::ranges::stable_sort(offices_, {}, &HubOffice::name);
    std::ranges::stable_sort(offices_, IsWorse,
                             [](const HubOffice& one) { return one.verdict.severity; });
  }

  HttpAnswer Write() {
    Severity worst = offices_.empty() ? Severity::kWarning : offices_.front().verdict.severity;
    worst = std::min(worst, WorstOf(own_alarms_), IsWorse);
    Begin(worst, Say(MsgPattern("Kembar at {}"), {SiteName(node_.node)}),
          Say(MsgPattern("As of {}"), {DatedTimestamp(now_us)}),
          offices_.empty() ? MsgPattern() : MsgPattern("Name of an office"));
    ReadCountsAndValues();
    HubVerdict(worst);
    if (reader_.late) {
      ReloadSoon();
      LateDetails(this);
    }
    SituationFacts own;
    for (const Alarm& alarm : own_alarms_) own.alarms.push_back({alarm, {node_.node}});
    NextStepsSection(own, this);
    const std::string typed = Asked("q");
    std::erase_if(offices_, [&typed](const HubOffice& one) {
      return strcasestr((one.log + "\n" + one.name).c_str(), typed.c_str()) == nullptr;
    });
    ActionSection();
    if (!node_.logs.empty()) GridSection();
    return End(
        NodeLine(node_, *this) + " · " +
        Say(MsgPattern("{} free on the disk"), {BytesText(node_.disk_free_bytes, language)}));
  }

 private:
  Result<SharedTenders> TendersOf(const std::string& log, int64_t wait_ms) const {
    const LogReadContext context = reader_.catalog->ReadContext(log, node_.logs.at(log));
    ASSIGN_OR_RETURN(const PageSettings settings, ReadPageSettings(context));
    return reader_.catalog->Current(context, settings, wait_ms);
  }

  // At stake are the incomplete packages if these are the trouble, and otherwise the open tenders.
  // Where no schedule is known, any package may be open.
  void ReadCountsAndValues() {
    if (reader_.catalog == nullptr || reader_.only_counts) return;
    const int64_t until_ms = MonoMs() + reader_.wait_ms;
    for (size_t i = 0; i < std::min(offices_.size(), kOfficesInTable); ++i) {
      HubOffice& office = offices_[i];
      if (office.verdict.reasons.empty()) continue;
      const bool incomplete =
          office.verdict.reasons.front().condition == Condition::kPackagesIncomplete;
      const int64_t left_ms = until_ms - MonoMs();
      if (left_ms <= 0) return;
      const Result<SharedTenders> list = TendersOf(office.log, left_ms);
      if (!list.ok()) continue;  // the table shows that it is not known
      CountAndValue& stake = office.stake.emplace();
      const std::vector<TenderInfo>& tenders = **list;
      const bool unscheduled =
          std::ranges::all_of(tenders, [](const TenderInfo& one) { return one.stages.empty(); });
      for (const TenderInfo& tender : tenders) {
        const bool counts = incomplete ? tender.state == PackageState::kIncomplete
                                       : unscheduled || tender.IsOpen(now_us, now_us);
        if (counts && !tender.deleted) stake.Add(tender);
      }
    }
  }

  void HubVerdict(Severity worst) {
    uint64_t critical = 0, safe = 0;
    CountAndValue all;
    bool known = true;
    for (const HubOffice& office : offices_) {
      critical += office.verdict.severity == Severity::kCritical ? 1 : 0;
      safe += office.verdict.safe ? 1 : 0;
      known = known && (office.verdict.safe || office.stake);
      if (!office.stake) continue;
      all = {all.packages + office.stake->packages, AddDecimals(all.value, office.stake->value),
             all.without_value + office.stake->without_value};
    }
    const std::string count = Count(offices_.size(), MsgPattern("{office|offices}"));
    std::string sentence =
        Say(MsgPattern("Of {}, {} critical and {} in need of a look."),
            {count, Number(critical), Number(offices_.size() - critical - safe)});
    if (safe == offices_.size()) sentence = Say(MsgPattern("All {} are safe."), {count});
    if (offices_.empty()) {
      sentence = Say(MsgPattern("This server does not hold a log yet."));
    }
    Verdict(worst, SeverityWord(worst, language), sentence);
    if (all.packages > 0) {
      Paragraph(SayWorth(known ? MsgPattern("At stake: {} worth {}.")
                               : MsgPattern("At stake: at least {} worth {}."),
                         known ? MsgPattern("At stake: {}.") : MsgPattern("At stake: at least {}."),
                         Packages(all.packages), all));
    }
    EndSection();
  }

  void ActionSection() {
    if (offices_.empty() || offices_.front().verdict.safe) return;
    Section(MsgPattern("In need of action"),
            Say(MsgPattern(
                "The worst first. At stake are the incomplete packages, or the open tenders; "
                "without any schedule, all packages.")));
    BeginTable({MsgPattern("Office"), MsgPattern("State"), MsgPattern("#Safe until"),
                MsgPattern("#At stake")});
    for (size_t i = 0; i < std::min(offices_.size(), kOfficesInTable); ++i) {
      const HubOffice& office = offices_[i];
      const LogVerdict& verdict = office.verdict;
      if (verdict.safe) break;
      Html("<tr><td>");
      Link("./", {{"log", office.log}}, office.name);
      Html("<td>");
      State(verdict.severity, Headline(verdict, /*see_all=*/true));
      const bool any = office.stake && office.stake->packages > 0;
      Html(
          "<td class=n>{}<td class=n>{}<small>{}</small>",
          {verdict.SafeUntil() == 0 ? "–" : Timestamp(verdict.SafeUntil()),
           office.stake ? Worth(*office.stake) : "?", any ? Packages(office.stake->packages) : ""});
    }
    Html("</table>\n");
    EndSection();
  }

  void GridSection() {
    Section(
        MsgPattern("All offices"),
        Say(MsgPattern("The number is the age of the newest data that is proven at a mirror site. "
                       "An office without a sign is safe.")));
    Html("<nav>");
    for (const auto& [sort, pattern] :
         {std::pair("", MsgPattern("Worst first")), std::pair("name", MsgPattern("By name"))}) {
      if (Asked("sort") == sort) {
        Html("<span aria-current=page>{}</span>", {Say(pattern)});
      } else {
        Link("./", {{"q", Asked("q")}, {"sort", sort}}, Say(pattern));
      }
    }
    Html("</nav>\n<div class=grid>");
    if (Asked("sort") == "name") std::ranges::stable_sort(offices_, {}, &HubOffice::name);
    for (const HubOffice& office : offices_) {
      const Severity severity = office.verdict.severity;
      Html(R"(<a class={} href="{}" title="{}: {}">)",
           {CssClassOf(severity), Url("./", {{"log", office.log}}), office.name,
            SeverityWord(severity, language)});
      if (office.verdict.safe) {
        Html("<span>{}</span>", {office.name});
      } else {
        State(severity, office.name);
      }
      Html("<span>{}</span></a>\n", {Age(office.verdict.SafeUntil())});
    }
    Html("</div>\n");
    if (offices_.empty()) Paragraph(Say(MsgPattern("No office was found.")));
    EndSection();
  }

  const NodeSnapshot& node_;
  const PackageReader& reader_;
  std::vector<Alarm> own_alarms_;  // of the node itself
  std::vector<HubOffice> offices_;
};

}  // namespace

HttpAnswer RenderHub(const NodeSnapshot& snapshot, const HttpQuery& query,
                     const PackageReader& packages) {
  return HubPage(snapshot, query, packages).Write();
}

}  // namespace kembar
