// SPDX-License-Identifier: Apache-2.0
// The page of one log. The IT staff gets the next steps and the history right after the verdict.
// The committee gets its packages there, and no steps.
#include <algorithm>
#include <deque>
#include <memory>
#include <optional>
#include <tuple>
#include <utility>

#include "node/http/history_page.h"
#include "node/http/log_pages.h"
#include "node/http/staff_sections.h"
#include "node/http/takeover_news.h"
#include "node/service/clock.h"
#include "node/view/outage.h"
#include "replicator/base/cause.h"
#include "replicator/base/time.h"
#include "replicator/health/alarms/site_contacts.h"
#include "replicator/health/diagnosis/situation.h"
#include "replicator/health/recovery/recovery_text.h"
#include "replicator/schema/items.h"

namespace kembar {
namespace {

// The picture of a site.
constexpr std::string_view kServer =
    "<svg aria-hidden=true viewBox=\"0 0 48 52\"><path d=\"M3 1h42v50H3ZM3 18h42M3 34h42M10 10h2"
    "M10 26h2M10 42h2M24 10h14M24 26h14M24 42h14\"/></svg>";
constexpr size_t kPackagesInVerdict = 3;
constexpr int64_t kUndisturbedUs = 30 * kDayUs;  // how far the page looks back

// Another node of the log, or this one.
struct Site {
  std::string name;
  MsgPattern role;
  bool silent = false;
};

// The primary comes first.
std::vector<Site> SitesOf(const NodeFacts& node, const LogFacts& log) {
  constexpr MsgPattern kPrimary = MsgPattern("primary site");
  constexpr MsgPattern kMirror = MsgPattern("mirror site");
  std::vector<Site> sites = {{node.node, IsPrimarySite(node, log) ? kPrimary : kMirror}};
  for (const SiteContact& site : SiteContacts(node, log)) {
    if (site.primary) {
      sites.insert(sites.begin(), {site.name, kPrimary, !site.responds});
    } else {
      sites.push_back({site.name, site.member ? kMirror : MsgPattern("left out"), !site.responds});
    }
  }
  return sites;
}

class StatusPage : HtmlPage {
 public:
  StatusPage(const NodeSnapshot& node, const std::string& log, const HttpQuery& query,
             const PackageReader& reader)
      : HtmlPage(query, node.wall_us),
        node_(node),
        log_(log),
        facts_(node.logs.at(log)),
        reader_(reader),
        verdict_(VerdictOf(node, log, NodeAlarms(node))),
        access_(LogAccess::Open(node, reader, log)),
        seen_(ListsPackages() ? access_->Tenders() : WhyNoPackages()),
        takeover_(access_.ok() ? TakeoverNews::Of(*access_) : TakeoverNews()) {
    if (!seen_.ok()) return;
    // The list is shared, so a package that may have lost a file is replaced by a changed copy.
    for (const TenderInfo*& tender : seen_->tenders) {
      if (!takeover_.MayLack(*tender)) continue;
      doubted_.emplace_back(*tender).whole_here = false;
      tender = &doubted_.back();
    }
  }

  HttpAnswer Write() {
    Begin(
        verdict_.severity, access_.ok() ? access_->Office() : SiteName(log_),
        Say(MsgPattern("As of {}, as {} sees it"), {DatedTimestamp(now_us), SiteName(node_.node)}),
        ListsPackages() ? kSearchPackages : MsgPattern(), log_);
    if (ListsPackages() && AsksForPackages(*this)) {
      ShortVerdict();
      PackagesSection(*access_, seen_, this);
      return End(NodeLine(node_, *this), reader_.account);
    }
    DescribeDisaster();
    if (node_.outages) outages_ = node_.outages->Of(node_, log_, now_us - kUndisturbedUs);
    WholeVerdict();
    if (ForStaff()) StepsSection();
    if (outage_ && ListsPackages()) OutageSection(*access_, *outage_, this);
    if (takeover_.found) TakeoverSection();
    if (ForStaff()) MonthAndChecks();
    SitesSection();
    if (ForStaff()) NotesSection();
    if (ListsPackages()) {
      PackagesSection(*access_, seen_, this);
      if (seen_.status().code() == Code::kTimeout && Asked("wait").empty()) LateDetails(this);
    } else {
      CountsSection();
    }
    BeginDetails(Say(MsgPattern("Evidence and history")));
    EvidenceSection();
    if (!ForStaff()) MonthAndChecks();
    DaySection(node_, log_, this);
    if (ForStaff()) SourcesSection(node_, log_, this);
    EndDetails();
    Html("<nav>");
    if (ListsPackages()) LinkToStatement();
    Link("runbook", {{"log", log_}}, Say(MsgPattern("Runbook")));
    Link("guide", {{"log", log_}}, Say(MsgPattern("Guide")));
    if (node_.logs.size() > 1) Link("./", {}, Say(MsgPattern("All offices")));
    Html("</nav>\n");
    return End(NodeLine(node_, *this), reader_.account);
  }

 private:
  bool ForStaff() const { return reader_.account == nullptr; }
  bool ListsPackages() const { return access_.ok() && !reader_.only_counts; }
  Status WhyNoPackages() const {
    return access_.ok() ? Status(Code::kDenied, Msg("packages are not shown here"))
                        : access_.status();
  }

  // As in `status`, the files that a takeover has lost get their own steps.
  void StepsSection() {
    SituationFacts facts = SituationAtNode(node_, log_, verdict_.reasons);
    for (auto& raised : facts.alarms) raised.alarm = WithoutFileNames(raised.alarm);
    const auto& takeovers = takeover_.history.takeovers;
    if (takeover_.found && !takeovers.empty()) facts.takeover = takeovers.rbegin()->second;
    NextStepsSection(facts, this, verdict_.safe ? PackageLabels() : LabelsOfSeen(seen_, now_us));
  }

  void MonthAndChecks() {
    const LogAccess* const access = access_.ok() ? &*access_ : nullptr;
    Html("<div class=two>");
    MonthSection(node_, log_, verdict_, outages_, access, this);
    ChecksSection(node_, log_, access, /*with_disk=*/reader_.SeesAll(), this);
    Html("</div>\n");
  }

  // The packages of the reader that `pick` chooses, the greatest value first.
  template <class Pick>
  std::vector<const TenderInfo*> Chosen(const Pick& pick, CountAndValue* stake) const {
    std::vector<const TenderInfo*> chosen;
    if (!seen_.ok()) return chosen;
    for (const TenderInfo* tender : seen_->tenders) {
      if (tender->deleted || !pick(*tender)) continue;
      chosen.push_back(tender);
      stake->Add(*tender);
    }
    SortByValue(&chosen);
    return chosen;
  }
  std::vector<const TenderInfo*> Incomplete(CountAndValue* stake) const {
    return Chosen([](const auto& one) { return one.state == PackageState::kIncomplete; }, stake);
  }
  std::string IncompleteSentence(const CountAndValue& stake) const {
    return SayWorth(MsgPattern("{} incomplete, worth {}."), MsgPattern("{} incomplete."),
                    Count(stake.packages, MsgPattern("{package is|packages are}")), stake);
  }

  bool LeadsWithPackages() const {
    return !verdict_.reasons.empty() &&
           verdict_.reasons.front().condition == Condition::kPackagesIncomplete;
  }
  // The takeover explains these alarms. Any other trouble is newer, and comes first.
  static bool FollowsFromTakeover(const Alarm& alarm) {
    using enum Condition;
    return alarm.condition == kSolo || alarm.condition == kOneCopy || alarm.condition == kLeftOut;
  }
  bool LeadsWithTakeover() const {
    return takeover_.found && access_->context.others.empty() && !verdict_.reasons.empty() &&
           FollowsFromTakeover(verdict_.reasons.front());
  }
  std::string FirstSentence() const {
    if (LeadsWithTakeover()) return takeover_.Headline(*this);
    CountAndValue stake;
    if (LeadsWithPackages() && !Incomplete(&stake).empty()) return IncompleteSentence(stake);
    return Headline(verdict_, ForStaff());
  }

  // Above a list that was searched for, the verdict takes one line.
  void ShortVerdict() {
    Html("<p>");
    State(verdict_.severity, SeverityWord(verdict_.severity, language) + ": " + FirstSentence());
    Html(" ");
    Link("./", {{"log", log_}}, Say(MsgPattern("See the state")));
    Html("</p>\n");
  }

  void WholeVerdict() {
    Verdict(verdict_.severity, SeverityWord(verdict_.severity, language), FirstSentence());
    if (LeadsWithTakeover()) return VerdictAfterTakeover();
    if (!outage_) Paragraph(TextIn(language, BacklogMsg(backlog_)));
    if (verdict_.safe) {
      // Nodes do not send each other the alarms about their own servers.
      Paragraph(Undisturbed() +
                Say(MsgPattern("There is nothing to do in {}. This page does not show "
                               "the alarms of other sites."),
                    {SiteName(node_.node)}));
      return EndSection();
    }
    // The alarm about a silent primary says so itself.
    for (const SiteContact& site : SiteContacts(node_, facts_)) {
      if (site.responds || site.primary || !site.member) continue;
      Paragraph(Say(MsgPattern("The mirror site {} is not responding."), {SiteName(site.name)}));
    }
    if (LeadsWithPackages()) IncompletePackages();
    if (outage_) {
      AccountInShort(*outage_, this);
    } else {
      const std::string unheard = UnheardSite(node_, facts_);
      Paragraph(verdict_.safe_until_us == 0 && !unheard.empty() && IsPrimarySite(node_, facts_)
                    ? TextIn(language, UnknownRecoveryPointMsg(unheard))
                    : SafeUntilSentence(verdict_, now_us, language));
      if (!LeadsWithPackages()) OpenTenders();
    }
    const auto calls = access_.ok() ? access_->settings.calls : std::vector<std::string>();
    // Uploads are merely queued, and nothing has failed. That is no reason to call anybody.
    const bool only_waits = std::ranges::all_of(verdict_.reasons, IsBacklog, &Alarm::cause) &&
                            verdict_.severity == Severity::kWarning;
    if (only_waits && !ForStaff())
      Paragraph(Say(MsgPattern("Nobody needs to upload anything again.")));
    if (!only_waits && (!ForStaff() || !calls.empty())) Calls(calls);
    Html("<nav>");
    if (ListsPackages() && verdict_.severity == Severity::kCritical) LinkToStatement();
    if (!verdict_.reasons.empty() && reader_.SeesAll()) {
      LinkToRunbook(RunbookOf(verdict_.reasons.front()), this);
    }
    Html("</nav>");
    EndSection();
    if (verdict_.reasons.empty() || ForStaff()) return;  // NextStepsSection lists all alarms
    // The reader's own incomplete packages are told in the place of the alarm about all of them.
    std::vector<Alarm> others(verdict_.reasons.begin() + 1, verdict_.reasons.end());
    std::erase_if(others, [this](const Alarm& alarm) {
      return (alarm.condition == Condition::kPackagesIncomplete && seen_.ok()) ||
             AlarmSentence(alarm, ForStaff()) == FirstSentence();
    });
    AlarmList(others, ForStaff(), this);
    if (CountAndValue stake; !LeadsWithPackages() && !Incomplete(&stake).empty()) {
      Html("<ul class=alarms><li>");
      State(Severity::kWarning, IncompleteSentence(stake));
      Html("</ul>\n");
    }
  }

  void DescribeDisaster() {
    const bool in_outage = access_.ok() && facts_.role == Role::kMirror &&
                           facts_.state == LogState::kNoPrimary && !facts_.proof.captures.empty();
    if (!in_outage && !takeover_.found) return;
    const PackageLabels labels = LabelsOfSeen(seen_, now_us);
    if (takeover_.found) {
      taken_over_ = DescribeForReader(
          *access_, takeover_.account, labels,
          {RecoveryStage::kAfterTakeover, takeover_.found->site, now_us, takeover_.found->time_us});
      if (!ForStaff()) taken_over_.later = Msg::Plain(takeover_.SendAgain(*this));
    }
    if (!in_outage) return;
    const AccountInTime found = AccountOfOutage(*access_, {.cause = OutageCause::kPrimarySilent,
                                                           .safe_until_us = verdict_.safe_until_us,
                                                           .left_at = facts_.commit_index});
    outage_ = DescribeForReader(*access_, found.account, labels,
                                {RecoveryStage::kOutage, node_.node, now_us});
    if (found.late) outage_->count = LateAccountMsg(Say(MsgPattern("Outage report")));
  }

  void VerdictAfterTakeover() {
    AccountInShort(taken_over_, this);
    Paragraph(Say(MsgPattern("New data has no copy at a second site now.")));
    if (ForStaff()) return EndSection();
    Calls(access_->settings.calls);
    Html("<nav>");
    LinkToStatement();
    Html("</nav>");
    EndSection();
    std::vector<Alarm> others = verdict_.reasons;
    std::erase_if(others, [this](const Alarm& alarm) {
      return FollowsFromTakeover(alarm) ||
             (alarm.condition == Condition::kPackagesIncomplete && seen_.ok());
    });
    AlarmList(others, ForStaff(), this);
  }

  void TakeoverSection() {
    Html("<section class=part id=takeover><h2>{}</h2>\n", {Say(MsgPattern("Takeover"))});
    if (!LeadsWithTakeover()) {
      Paragraph(takeover_.Headline(*this));
      AccountInShort(taken_over_, this);
    }
    if (ListsPackages()) {
      LackingList(*access_, taken_over_, this);
      LackingAfterTakeover();
    }
    Paragraph(
        Say(MsgPattern("The takeover ended at {}. SPSE now runs in {} if the IT staff has started "
                       "it there. Ask them if it does not respond."),
            {DatedTimestamp(takeover_.found->time_us), SiteName(takeover_.found->site)}));
    EndSection();
  }

  // What is lacking now, as far as the list of the takeover does not show it.
  void LackingAfterTakeover() {
    CountAndValue stake;
    const std::vector<const TenderInfo*> incomplete = Incomplete(&stake);
    if (!incomplete.empty() && !LeadsWithPackages()) {
      Paragraph(IncompleteSentence(stake));
      const auto is_listed = [this](const TenderInfo* one) {
        return takeover_.account.CountOf(one->package) > 0;
      };
      if (!std::ranges::all_of(incomplete, is_listed)) IncompletePackages();
    }
    for (const TenderInfo& tender : doubted_) {
      if (tender.deleted || tender.state == PackageState::kIncomplete) continue;
      stake.Add(tender);
      Html("<p>");
      LinkToPackage(*access_, tender, this);
      Html(": {}</p>\n",
           {Say(MsgPattern("A file may have been lost in the takeover. Ask the IT staff."))});
    }
    if (takeover_.unsure || !seen_.ok()) {
      Paragraph(
          Say(MsgPattern("It is not known yet of every package whether it lacks something.")));
    } else if (stake.packages == 0 && takeover_.account.missing.empty() &&
               takeover_.account.proof != FileProof::kFull) {
      Paragraph(Say(MsgPattern("No package on this page is known to lack a document.")));
    }
  }

  // A note can name the packages of all work units.
  void NotesSection() {
    std::vector<Alarm> notes = NodeNotes(node_);
    std::erase_if(notes, [this](const Alarm& note) { return note.log != log_; });
    if (notes.empty()) return;
    Section(MsgPattern("Notes"), Say(MsgPattern("These ask nobody to act.")));
    PackageLabels labels;
    if (seen_.ok()) {
      for (const TenderInfo* tender : seen_->tenders) labels[tender->package] = tender->Label();
    }
    for (Alarm& note : notes) {
      if (!access_.ok()) note.subjects.clear();  // this reader is shown no packages
      Paragraph(
          SiteName(WithPlainNames(TextIn(language, NoteMsg(WithoutFileNames(note), labels)))) +
          ".");
    }
    EndSection();
  }

  void LinkToStatement() { Link("report", {{"log", log_}}, Say(MsgPattern("Outage report"))); }

  std::string Undisturbed() const {
    if (verdict_.captures_nothing) return {};
    if (!outages_.ok()) return Say(FailurePattern(outages_.status())) + " ";
    const int64_t ended_us = outages_->outages.empty() ? 0 : outages_->outages.front().end_us;
    const int64_t since_us = std::max(
        {outages_->watched_since_us, outages_->alone_us, outages_->interrupted_us, ended_us});
    if (since_us == kOutageLasts) return {};
    if (since_us < now_us - kUndisturbedUs)
      return Say(MsgPattern("Undisturbed for more than 30 days. "));
    return Say(MsgPattern("Undisturbed since {}. "), {Timestamp(since_us)});
  }

  // Names the first of these packages, each with the text that `more` gives for it.
  template <class More>
  void NamePackages(const std::vector<const TenderInfo*>& tenders, const std::string& state,
                    const More& more) {
    if (tenders.empty()) return;
    Html("<ul>");
    for (size_t i = 0; i < std::min(tenders.size(), kPackagesInVerdict); ++i) {
      Html("<li>");
      LinkToPackage(*access_, *tenders[i], this);
      const std::string text = more(*tenders[i]);
      if (!text.empty()) Html(state == "open" ? ": <span class=w>{}</span>" : ": {}", {text});
    }
    if (tenders.size() > kPackagesInVerdict) {
      Html("<li>");
      Link("./", {{"log", log_}, {"state", state}},
           Say(MsgPattern("and {} more"), {Number(tenders.size() - kPackagesInVerdict)}));
    }
    Html("</ul>\n");
  }

  void IncompletePackages() {
    CountAndValue stake;
    NamePackages(Incomplete(&stake), "incomplete", [this](const TenderInfo& tender) {
      const auto documents = access_->DocumentsOf(tender);
      if (!documents.ok()) return Say(FailurePattern(documents.status()));
      const bool one = tender.missing_documents == 1 && !documents->empty();
      return one ? FlawSentence(documents->front())
                 : TextIn(language, access_->Judge(tender).sentence);
    });
  }

  // A backlog of uploads concerns only the packages whose files are in it.
  void AwaitingPackages() {
    CountAndValue stake;
    const auto tenders =
        Chosen([](const auto& one) { return one.state == PackageState::kArriving; }, &stake);
    if (tenders.empty()) return;
    Paragraph(
        Say(MsgPattern("{} {package awaits|packages await} files:"), {Number(stake.packages)}));
    NamePackages(tenders, "arriving", [](const TenderInfo&) { return std::string(); });
  }

  // What is at stake: the open tenders, or all packages where no schedule is known.
  void OpenTenders() {
    if (!verdict_.reasons.empty() &&
        std::ranges::all_of(verdict_.reasons, IsBacklog, &Alarm::cause))
      return AwaitingPackages();
    CountAndValue open, all;
    const auto tenders =
        Chosen([this](const auto& one) { return one.IsOpen(now_us, now_us); }, &open);
    if (!tenders.empty()) {
      Paragraph(SayWorth(MsgPattern("{} open, worth {}:"), MsgPattern("{} open:"),
                         Count(open.packages, MsgPattern("{tender is|tenders are}")), open));
      NamePackages(tenders, "open", [this](const TenderInfo& one) { return Rupiah(one.value); });
    } else if (!Chosen([](const auto&) { return true; }, &all).empty()) {
      Paragraph(SayWorth(MsgPattern("It concerns {} worth {}. None is known to be open."),
                         MsgPattern("It concerns {}. None is known to be open."),
                         Packages(all.packages), all));
    }
  }

  // Shows the primary, then the link, then the mirrors.
  void SitesSection() {
    const std::vector<Site> sites = SitesOf(node_, facts_);
    const bool connected = std::ranges::none_of(sites, &Site::silent);
    Html("<section class=sites>");
    for (const Site& site : sites) {
      const bool here = site.name == node_.node, first = &site == &sites.front();
      Html("<div class=\"{}{}\">" + std::string(kServer) + "<b>{}</b><small>{}</small>",
           {site.silent ? "bad" : "ok", first ? "" : " far", SiteName(site.name),
            Say(site.role) + (here ? Say(MsgPattern(", this site")) : "")});
      State(site.silent ? Severity::kCritical : Severity::kOk,
            site.silent ? Say(MsgPattern("Not responding")) : Say(MsgPattern("Connected")));
      Html("</div>");
      if (!first || sites.size() < 2) continue;
      Html("<div class=\"between {}\"></div>", {connected ? "ok" : "bad"});
    }
    EndSection();
  }

  // Where no package is shown, the page still has their numbers.
  void CountsSection() {
    Section(MsgPattern("Packages"));
    if (facts_.packages && reader_.SeesAll()) {
      const PackageCounts& counts = *facts_.packages;
      std::string line = IsCountUnknown(!UnheardSite(node_, facts_).empty(), counts.complete,
                                        counts.at_risk + counts.unproven)
                             ? Say(MsgPattern("not known"))
                             : Say(MsgPattern("{} complete"), {Packages(counts.complete)});
      const std::pair<uint64_t, MsgPattern> others[] = {
          {counts.incomplete, MsgPattern("{} incomplete")},
          {counts.at_risk, MsgPattern("{} perhaps at one site only")},
          {counts.unproven, MsgPattern("{} unproven")},
          {counts.arriving, MsgPattern("{} arriving")}};
      for (const auto& [count, pattern] : others) {
        if (count > 0) line += " · " + Say(pattern, {Number(count)});
      }
      if (counts.outdated) line += " · " + Say(MsgPattern("this count is out of date"));
      Paragraph(line);
    }
    if (reader_.late) {
      ReloadSoon();
      LateDetails(this);
    } else {
      Paragraph(Say(FailurePattern(WhyNoPackages())));
    }
    EndSection();
  }

  // A report stays fresh for a while. But once a site is silent, nothing that it has reported
  // proves the present.
  bool StillHolds(const Evidence& evidence) const {
    const std::vector<Site> sites = SitesOf(node_, facts_);
    if (!evidence.ok || verdict_.safe) return evidence.ok;
    if (evidence.name == "sites") return std::ranges::none_of(sites, &Site::silent);
    const bool through_primary =
        evidence.name.starts_with("capture/") || evidence.name.starts_with(kStandbyPrefix);
    return !through_primary || facts_.state != LogState::kNoPrimary;
  }

  // What a piece of evidence shows; empty: another line says that already.
  std::string Finding(const Evidence& evidence, bool holds) const {
    const std::string& name = evidence.name;
    const std::string rest = name.substr(name.find('/') + 1);
    if (name.starts_with("capture/")) {
      if (!holds && IsBacklog(backlog_.cause))
        return Say(MsgPattern("{} has a backlog of new uploads"), {Part(rest)});
      return Say(holds ? MsgPattern("{} is recorded")
                       : MsgPattern("nothing shows that {} is recorded now"),
                 {Part(rest)});
    }
    if (name.starts_with(kStandbyPrefix)) {
      return Say(holds ? MsgPattern("the warm standby {} works")
                       : MsgPattern("nothing shows that the warm standby {} works"),
                 {Part(name)});
    }
    if (name.starts_with("notify/")) {
      return Say(holds ? MsgPattern("messages from {} arrive")
                       : MsgPattern("messages from {} do not reach everybody"),
                 {SiteName(rest)});
    }
    if (name == "source" && holds && !verdict_.captures_nothing) return {};
    const std::tuple<std::string_view, MsgPattern, MsgPattern> findings[] = {
        {"source", MsgPattern("data has been recorded"), MsgPattern("no data is being recorded")},
        {"sites", MsgPattern("the other site holds it all"),
         MsgPattern("the newest data is perhaps at one site only")},
        {"packages", MsgPattern("the packages are counted"),
         MsgPattern("the packages are not counted yet")},
        {"drill", MsgPattern("no restore drill has failed or is late"),
         MsgPattern("a restore drill has failed or is late")},
        {"alarms", MsgPattern("no alarm is open"), MsgPattern("an alarm is open")}};
    for (const auto& [known, good, bad] : findings) {
      if (known == name) return Say(holds ? good : bad);
    }
    return ForStaff() ? TextIn(language, evidence.text) : "";
  }

  void EvidenceSection() {
    Section(MsgPattern("Evidence"),
            Say(MsgPattern(
                "The data is called safe only while all of this is proven, and recently so.")));
    Html("<table class=evidence>");
    for (const Evidence& evidence : verdict_.evidence) {
      const bool holds = StillHolds(evidence);
      const std::string finding = Finding(evidence, holds);
      if (finding.empty()) continue;
      Html("<tr><td>");
      State(holds ? Severity::kOk : Severity::kWarning, SiteName(finding));
      const bool timed = evidence.time_us != 0;
      Html("<td class=wide>{}<td class=n>{}",
           {timed ? Timestamp(evidence.time_us) : "",
            timed ? Say(MsgPattern("{} ago"), {Age(evidence.time_us)}) : ""});
    }
    Html("</table>\n");
    EndSection();
  }

  const NodeSnapshot& node_;
  const std::string& log_;
  const LogFacts& facts_;
  const UploadBacklog backlog_ = BacklogOf(facts_.proof.captures);
  const PackageReader& reader_;
  const LogVerdict verdict_;
  const Result<LogAccess> access_;
  Result<LogAccess::Seen> seen_;
  const TakeoverNews takeover_;
  Result<OutageAccount> outages_ = OutageAccount();
  RecoveryText taken_over_;             // if takeover_ is found
  std::optional<RecoveryText> outage_;  // while this mirror has no primary
  std::deque<TenderInfo>
      doubted_;  // the packages of seen_ that may have lost a file in the takeover
};

HttpAnswer RenderLogOrHub(const NodeSnapshot& snapshot, const HttpQuery& query,
                          const PackageReader& packages) {
  std::string log = Parameter(query, "log");
  if (log.empty() && snapshot.logs.size() == 1) log = snapshot.logs.begin()->first;
  if (!snapshot.logs.contains(log)) return RenderHub(snapshot, query, packages);
  return StatusPage(snapshot, log, query, packages).Write();
}

// Searches give up first, so that a late one costs only its own part of the page.
std::optional<HttpAnswer> RenderInTime(const NodeSnapshot& snapshot, const HttpQuery& query,
                                       PackageReader reader) {
  constexpr int64_t kSearchesMs = 1'500, kPageMs = 2'500, kEachLogMs = 10;
  if (snapshot.from_memory) return std::nullopt;
  reader.wait_ms = std::min(reader.wait_ms, kSearchesMs);
  reader.until_ms = MonoMs() + kSearchesMs;
  // A call that is late goes on after this request has ended, so it owns copies of all it uses.
  const auto account = reader.account ? std::make_shared<const Account>(*reader.account) : nullptr;
  reader.account = account.get();
  return reader.calls->Call<HttpAnswer>(
      kPageMs + kEachLogMs * std::ssize(snapshot.logs),
      [snapshot, query, reader, account] { return RenderLogOrHub(snapshot, query, reader); });
}

}  // namespace

HttpAnswer RenderStatusPage(const NodeSnapshot& snapshot, const HttpQuery& query,
                            const PackageReader& packages) {
  const HtmlPage asked(query, snapshot.wall_us);
  if (packages.calls == nullptr || AsksForPackages(asked) || !asked.Asked("wait").empty())
    return RenderLogOrHub(snapshot, query, packages);
  if (std::optional<HttpAnswer> whole = RenderInTime(snapshot, query, packages))
    return *std::move(whole);
  // The disk is slow. This page has no catalog and no history, so it reads nothing.
  NodeSnapshot in_memory = snapshot;
  in_memory.delays = nullptr;
  in_memory.outages = nullptr;
  return RenderLogOrHub(in_memory, query, {.account = packages.account, .late = true});
}

}  // namespace kembar
