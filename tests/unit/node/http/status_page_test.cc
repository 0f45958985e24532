// SPDX-License-Identifier: Apache-2.0
// status_page_test.cc — the pages of a log and of a hub: both languages, every state in words, the
// recovery point, and escaping.
#include "node/http/pages.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <cstdlib>
#include <future>
#include <string>

#include "node/http/history_page.h"
#include "replicator/base/time.h"

namespace kembar {
namespace {

constexpr int64_t kPageNowUs = 1'566'000'000'000'000;  // 2019-08-17 00:00 UTC

bool Shows(const std::string& page, const std::string& text) {
  return page.find(text) != std::string::npos;
}

NodeSnapshot Node(LogState state) {
  NodeSnapshot snapshot;
  snapshot.node = "jambi";
  snapshot.version = "0.1.0";
  snapshot.wall_us = kPageNowUs;
  LogFacts& log = snapshot.logs["lpse-tebo"];
  log.role = Role::kMirror;
  log.state = state;
  log.primary = "tebo";
  log.durable_index = log.commit_index = 1'234'567;
  log.primary_last_index = 1'234'569;
  log.primary_contact_ms_ago = 95'000;
  log.in_sync_ms_ago = 1'000;
  const int64_t until_us = kPageNowUs - 3'700'000'000;
  log.proof = {.captures = {{"postgres/epns", until_us, true}},
               .sites = {{"tebo", until_us, 0, true}, {"jambi", until_us, 0, true}}};
  return snapshot;
}

std::string Page(const NodeSnapshot& snapshot, const std::string& language) {
  return RenderStatusPage(snapshot, {{"lang", language}}, {}).body;
}

std::string CommitteePage(const NodeSnapshot& snapshot, const std::string& language) {
  Account account;
  account.all = true;
  return RenderStatusPage(snapshot, {{"lang", language}}, {.account = &account}).body;
}

// What a reader sees without opening anything.
std::string Unfolded(const std::string& page) { return page.substr(0, page.find("<details")); }

TEST(StatusPage, SpeaksIndonesianByDefault) {
  setenv("TZ", "WIB-7", 1);
  EXPECT_TRUE(Shows(Page(Node(LogState::kNoPrimary), "fr"), "<html lang=id>"));
  const std::string page = Page(Node(LogState::kNoPrimary), "");
  EXPECT_TRUE(Shows(page, "<html lang=id>")) << page;
  EXPECT_TRUE(Shows(page, "<title>Kritis: Lpse-tebo<"));
  EXPECT_TRUE(Shows(page, "<h2>Kembar di lokasi utama tidak merespons"));
  EXPECT_TRUE(Shows(page, "Data sampai 05.58.20 WIB aman di Jambi."));
  EXPECT_TRUE(Shows(page, "17 Agu 2019 07.00.00 WIB")) << "the machine's zone";
  EXPECT_TRUE(Shows(page, "\"?lang=en\">English<"));
}

TEST(StatusPage, BeginsWithWhatTheStaffActsOn) {
  setenv("TZ", "WIB-7", 1);
  NodeSnapshot snapshot = Node(LogState::kNoPrimary);
  const DelayHistory history("/nowhere");
  snapshot.delays = &history;
  snapshot.disk_free_bytes = 5'000'000'000;
  snapshot.disk_full_us = kPageNowUs + 100 * kDayUs;
  LogFacts& log = snapshot.logs["lpse-tebo"];
  log.followed = true;
  log.proof.captures[0].wrote = {kPageNowUs - 7'200'000'000, true};
  const std::string page = Unfolded(Page(snapshot, "en"));
  size_t at = 0;
  for (const char* text : {"class=\"verdict bad", ">Next steps<", "<pre>kembarctl ",
                           ">Last 30 days<", "Last restore drill: never", "last write 05:00:00 WIB",
                           "Disk in Jambi: 5", "full around 25 Nov 2019", ">Packages<"}) {
    at = page.find(text, at);
    ASSERT_NE(at, std::string::npos) << text << " in " << page;
  }
  EXPECT_FALSE(Shows(page, "Tell the IT staff"));

  const std::string committee = CommitteePage(snapshot, "en");
  EXPECT_FALSE(Shows(committee, "kembarctl") || Shows(committee, "Next steps")) << committee;
  EXPECT_TRUE(Shows(Unfolded(committee), ">Packages<"));
  EXPECT_FALSE(Shows(Unfolded(committee), "Last 30 days"));
  EXPECT_TRUE(Shows(committee, "Last 30 days"));
}

TEST(StatusPage, GivesItsVerdictWhileTheDiskHangs) {
  std::promise<void> disk;
  TimedCalls calls(/*late_max=*/1);
  NodeSnapshot snapshot = Node(LogState::kNoPrimary);
  const auto expect_verdict_alone = [&] {
    const std::string page = RenderStatusPage(snapshot, {{"lang", "en"}}, {.calls = &calls}).body;
    EXPECT_TRUE(Shows(page, "class=\"verdict bad") && Shows(page, "is safe in Jambi")) << page;
    EXPECT_TRUE(Shows(page, "The details are not known yet") && Shows(page, "wait=1"));
    EXPECT_TRUE(Shows(page, "<meta http-equiv=refresh content=5>"));
  };
  snapshot.from_memory = true;
  expect_verdict_alone();

  snapshot.from_memory = false;
  const auto hang = [read = disk.get_future().share()] {
    read.wait();
    return true;
  };
  EXPECT_FALSE(calls.Call<bool>(0, hang).has_value());
  expect_verdict_alone();
  const HttpQuery waits = {{"lang", "en"}, {"wait", "1"}};
  EXPECT_FALSE(Shows(RenderStatusPage(snapshot, waits, {.calls = &calls}).body, "not known yet"));

  disk.set_value();
  calls.Stop();
  EXPECT_EQ(RenderStatusPage(snapshot, {{"lang", "en"}}, {.calls = &calls}).body,
            Page(snapshot, "en"));
}

TEST(StatusPage, ShowsTheStepsForAHubsOwnAlarmUnfolded) {
  NodeSnapshot snapshot = Node(LogState::kProtected);
  snapshot.logs["lpse-alor"] = snapshot.logs["lpse-tebo"];
  EXPECT_FALSE(Shows(Page(snapshot, "en"), "Next steps"));
  snapshot.page_fault = "no port";
  EXPECT_TRUE(Shows(Unfolded(Page(snapshot, "en")), " class=steps><li>"));
}

// SPSE's server is Tebo.
NodeSnapshot NodeWithAgentAlarm(LogState state, Condition condition) {
  NodeSnapshot snapshot = Node(state);
  const Alarm alarm{.condition = condition, .values = {"a reason"}, .source = "postgres/epns"};
  snapshot.logs["lpse-tebo"].sources = {{.source = "postgres/epns", .alarms = {alarm}},
                                        {"documents/epns"}};
  return snapshot;
}

TEST(StatusPage, NumbersOnlyStepsThatAreAllToBeDone) {
  const std::string choice =
      Page(NodeWithAgentAlarm(LogState::kProtected, Condition::kSourceInDoubt), "en");
  EXPECT_TRUE(Shows(choice, "<ul class=steps><li>Check which database")) << choice;
  EXPECT_TRUE(Shows(choice, "<li>If SPSE&#39;s configuration still names"));
  EXPECT_FALSE(Shows(choice, "<ol"));
  const std::string plain =
      Page(NodeWithAgentAlarm(LogState::kProtected, Condition::kCaptureBlocked), "en");
  EXPECT_TRUE(Shows(plain, "<ol class=steps><li>")) << plain;
}

TEST(StatusPage, DrawsTheLinkBrokenOnlyIfASiteIsSilent) {
  NodeSnapshot stale = Node(LogState::kProtected);
  auto& proof = stale.logs["lpse-tebo"].proof;
  proof.captures[0].fresh = proof.sites[0].fresh = proof.sites[1].fresh = false;
  const std::string page = Page(stale, "en");
  EXPECT_FALSE(Shows(page, "class=\"verdict ok")) << page;
  EXPECT_TRUE(Shows(page, "class=\"between ok\""));
  EXPECT_TRUE(Shows(Page(Node(LogState::kNoPrimary), "en"), "class=\"between bad\""));
}

TEST(StatusPage, AsksNobodyToRepairAnAlarmOnALostServer) {
  const std::string page =
      Page(NodeWithAgentAlarm(LogState::kNoPrimary, Condition::kSourceInDoubt), "en");
  const std::string alarms = page.substr(page.find(">Open alarms<"));
  EXPECT_TRUE(Shows(alarms, "or to work somewhere else")) << alarms;
  EXPECT_TRUE(Shows(alarms, "must wait until Tebo responds"));
  EXPECT_FALSE(Shows(alarms, "In Tebo:"));
  EXPECT_TRUE(Shows(page, "kembarctl takeover"));
}

TEST(StatusPage, KeepsEachOptionOfACommandOnOneLine) {
  NodeSnapshot snapshot = Node(LogState::kNoPrimary);
  snapshot.logs["lpse-tebo"].primary = "<b>";
  const std::string page = Page(snapshot, "en");
  EXPECT_TRUE(Shows(page, " <span class=w>--without</span> &#39;&lt;b&gt;&#39;</pre>")) << page;
}

TEST(StatusPage, LeadsToTheSamePageInTheOtherLanguage) {
  const HttpQuery query = {{"log", "lpse-tebo"}, {"q", "a&b"}, {"\"><", "1"}, {"lang", "id"}};
  const std::string page = RenderStatusPage(Node(LogState::kProtected), query, {}).body;
  EXPECT_TRUE(Shows(page, "?%22%3E%3C=1&amp;log=lpse-tebo&amp;q=a%26b&amp;lang=en\"")) << page;
}

TEST(StatusPage, ShowsTheMomentOfTheVerdictAndItsEvidence) {
  setenv("TZ", "WIB-7", 1);
  const std::string page = Page(Node(LogState::kProtected), "en");
  EXPECT_TRUE(Shows(page, "<title>Safe: Lpse-tebo<")) << page;
  EXPECT_TRUE(Shows(
      page,
      "<h2>The database up to 05:58:20 WIB is stored in Tebo and in Jambi, but no uploads.<"));
  EXPECT_TRUE(Shows(page, "nothing to do in Jambi. This page does not show the alarms of other"));
  EXPECT_TRUE(
      Shows(page, "database is recorded</span><td class=wide>05:58:20 WIB<td class=n>1 h ago"));
  EXPECT_FALSE(Shows(Unfolded(page), "is recorded")) << "the evidence is folded away";
}

TEST(StatusPage, ShowsNoReportOfASilentSiteAsEvidence) {
  const std::string page = Page(Node(LogState::kNoPrimary), "en");
  EXPECT_TRUE(Shows(page, "database is recorded now<")) << page;
  EXPECT_TRUE(Shows(page, "The newest data is perhaps at one site only<"));
  EXPECT_TRUE(Shows(page, "An alarm is open<"));
  EXPECT_FALSE(Shows(page, "holds it all"));
}

TEST(StatusPage, CallsNoUnknownValueZero) {
  const PageWording wording(Language::kEnglish, 0);
  CountAndValue stake;
  PackageInfo package;
  for (const char* unknown : {"", "0.00"}) {
    package.value = unknown;
    stake.Add(package);
    EXPECT_EQ(wording.Rupiah(unknown) + wording.Worth(stake), "");
  }
  package.value = "1500";
  stake.Add(package);
  EXPECT_EQ(wording.Worth(stake), "at least Rp 1,500");
}

TEST(StatusPage, GivesAnArrivingPackageItsOwnColourAndShape) {
  // The class and the icon, in a list and in the package's verdict.
  const auto marks = [](PackageState state) {
    const PackageVerdict verdict = VerdictOfPackage({.state = state}, 0);
    HtmlPage page({}, 0);
    page.State(verdict);
    page.Verdict(verdict);
    return page.End().body;
  };
  const std::string arriving = marks(PackageState::kArriving);
  EXPECT_TRUE(Shows(arriving, "\"state arriving\"") && Shows(arriving, "\"verdict arriving\""));
  for (const PackageState other : {PackageState::kComplete, PackageState::kIncomplete}) {
    const std::string html = marks(other);
    const size_t icon = html.find("<path");
    EXPECT_FALSE(Shows(arriving, html.substr(icon, html.find('>', icon) - icon))) << html;
    EXPECT_FALSE(Shows(html, "arriving"));
  }
}

TEST(StatusPage, GivesPeopleTheirNames) {
  EXPECT_EQ(
      WithPlainNames("spiffe://tebo.go.id/person/siti, and spiffe://jambi.go.id/person/agus."),
      "siti (tebo.go.id), and agus (jambi.go.id).");
  EXPECT_EQ(WithPlainNames("root@tebo spiffe://"), "root@tebo spiffe://");
}

TEST(StatusPage, IsNotGreenWithoutEvidence) {
  NodeSnapshot snapshot = Node(LogState::kProtected);
  snapshot.logs["lpse-tebo"].proof = {.sites = {{"tebo"}, {"jambi"}}};
  const std::string page = Page(snapshot, "en");
  EXPECT_TRUE(Shows(page, "<h2>Not protected yet")) << page;
  EXPECT_TRUE(Shows(page, "No data is being recorded"));
  EXPECT_FALSE(Shows(page, "ata up to"));
}

TEST(StatusPage, SaysWhichPackagesAreWholeAndWhoIsHeard) {
  NodeSnapshot snapshot = Node(LogState::kProtected);
  const std::string log = snapshot.logs.begin()->first;
  snapshot.logs[log].packages = {.as_of = 9, .complete = 1500, .incomplete = 2, .at_risk = 1};
  snapshot.logs[log].sources = {{.source = "postgres/epns", .index = 9, .silent_ms = 12'000},
                                {.source = "postgres/<lama>", .index = 1, .retired = true},
                                {"documents/epns"}};
  const std::string page = Page(snapshot, "en");
  EXPECT_TRUE(Shows(page, "1,500 packages complete · 2 incomplete · 1 perhaps at one site only"))
      << page;
  EXPECT_TRUE(Shows(page, "<h2>2 packages are incomplete"));
  EXPECT_TRUE(Shows(page, "<td>postgres/epns<td>sent 12 s ago"));
  EXPECT_TRUE(Shows(page, "<td>postgres/&lt;lama&gt;<td>retired"));
  EXPECT_TRUE(Shows(page, "only after a login")) << "there is no store to read packages from";
}

TEST(StatusPage, SaysEveryStateInWordsAndColour) {
  const std::pair<LogState, const char*> states[] = {
      {LogState::kProtected, "class=\"verdict ok\""},
      {LogState::kProtected, "</svg>Safe<"},
      {LogState::kCatchingUp, "class=\"verdict warn\""},
      {LogState::kCatchingUp, "</svg>Warning<"},
      {LogState::kStalled, "New data is at one site only"},
      {LogState::kSolo, "The primary site works alone"},
      {LogState::kNoPrimary, "class=\"verdict bad\""},
      {LogState::kNoPrimary, "</svg>Critical<"},
  };
  for (const auto& [state, phrase] : states) {
    EXPECT_TRUE(Shows(Page(Node(state), "en"), phrase)) << phrase;
  }
}

TEST(StatusPage, ShowsWhatAPrimaryKnowsOfItsPeers) {
  NodeSnapshot snapshot = Node(LogState::kStalled);
  ReplicaStatus& status = snapshot.logs["lpse-tebo"];
  status.role = Role::kPrimary;
  status.peers.push_back({.name = "tebo", .member = true, .trouble = "diverged at index 9"});
  const std::string page = Page(snapshot, "en");
  EXPECT_TRUE(Shows(page, "Not responding")) << page;
  EXPECT_TRUE(Shows(page, "ebo: diverged at index 9"));
}

TEST(StatusPage, KeepsInnerNamesAndMessagesOfProgramsFromOfficials) {
  NodeSnapshot snapshot = Node(LogState::kProtected);
  const Alarm blocked{.condition = Condition::kCaptureBlocked,
                      .values = {"the database has identifier 7588120390123456789"},
                      .source = "postgres/epns"};
  snapshot.logs["lpse-tebo"].sources = {{.source = "postgres/epns", .alarms = {blocked}},
                                        {"documents/epns"}};
  const std::string page = Page(snapshot, "id");
  EXPECT_TRUE(Shows(page, "<h2>Database SPSE: perekaman data memerlukan operator.<")) << page;
  EXPECT_FALSE(Shows(page, "identifier"));
  EXPECT_FALSE(Shows(CommitteePage(snapshot, "id"), "postgres/epns"));
  EXPECT_TRUE(Shows(Page(snapshot, "en"), "identifier 7588120390123456789"));
}

TEST(StatusPage, KnowsAnErrorByItsPlaceInTheAlarm) {
  const Alarm alarm{Condition::kUploadsNotSynced, {"1", "surat penawaran.pdf", "Remote I/O"}};
  const PageWording wording(Language::kIndonesian, 0);
  bool cut = false;
  EXPECT_FALSE(Shows(wording.AlarmSentence(alarm, true), "surat penawaran.pdf"));
  EXPECT_FALSE(Shows(wording.AlarmSentence(alarm, true), "Remote"));
  EXPECT_FALSE(Shows(wording.StaffSentence(alarm, &cut), "Remote"));
  EXPECT_TRUE(cut);
}

// This holds for the conditions of later versions too.
TEST(StatusPage, TellsAWorkUnitNoValueOfAnAlarmAboutPackagesOrFiles) {
  for (const ConditionInfo& info : Conditions()) {
    const Alarm alarm{info.condition,
                      std::vector<std::string>(PlacesIn(info.sentence.english), "paket/77")};
    const std::string text = PageWording(Language::kEnglish, 0).AlarmSentence(alarm, false);
    const bool of_data = Shows(std::string(info.sentence.english), "package") ||
                         Shows(std::string(info.sentence.english), "file") ||
                         Shows(std::string(info.sentence.english), ": {}");
    EXPECT_FALSE(of_data && Shows(text, "77")) << text;
  }
}

TEST(StatusPage, DrawsTheDelaysOfTheLastDay) {
  NodeSnapshot snapshot = Node(LogState::kProtected);
  DelayHistory history("/nowhere");  // it says that it cannot be written
  history.Note(snapshot.wall_us - 7'200'000'000, {{"lpse-tebo", 41'000}});
  history.Note(snapshot.wall_us, {{"lpse-tebo", 2'000}});
  snapshot.delays = &history;
  const std::string page = Page(snapshot, "en");
  EXPECT_TRUE(Shows(page,
                    "last 24 hours</h2>\n<small>No data for 1 h (shaded). The longest "
                    "measured delay was 41 s, 2 h ago"))
      << page;
}

constexpr int64_t kPageMinuteUs = 60'000'000, kPageHourUs = 60 * kPageMinuteUs;

// The section "Last 30 days" of a mirror that has this account.
std::string MonthOf(const OutageAccount& account, NodeSnapshot node = Node(LogState::kProtected)) {
  setenv("TZ", "WIB-7", 1);
  const DelayHistory history("/nowhere");
  node.delays = &history;
  HtmlPage page({{"lang", "en"}}, kPageNowUs);
  MonthSection(node, "lpse-tebo", {}, account, nullptr, &page);
  return page.End("", nullptr).body;
}

OutageAccount AccountWith(OutageCause cause, int64_t ago_us, int64_t duration_us) {
  Outage outage{cause, kPageNowUs - ago_us, kPageNowUs - ago_us + duration_us};
  outage.parts = {outage};
  return {{outage}, kPageNowUs - 99 * kDayUs};
}

// The number of bars of this class in the first strip.
int64_t BarsOf(const std::string& page, const std::string& css_class) {
  const size_t begin = page.find("<path class=" + css_class, page.find("<div class=strip>"));
  return std::ranges::count(page.substr(begin, page.find('>', begin) - begin), 'M');
}

TEST(StatusPage, DrawsEachDayOfAnOutageAsTrouble) {
  const std::string page =
      MonthOf(AccountWith(OutageCause::kMirrorSilent, 14 * kDayUs, 11 * kDayUs));
  EXPECT_TRUE(Shows(page,
                    "Network between the sites<small class=warn>last trouble from 3 Aug 2019 "
                    "07:00:00 WIB to 14 Aug 2019 07:00:00 WIB<"))
      << page;
  EXPECT_TRUE(Shows(page, "Recording of SPSE<small>no trouble<"));
  EXPECT_EQ(BarsOf(page, "warn"), 12) << "the first and the last of them in part";
  EXPECT_EQ(BarsOf(page, "ok"), 18);
  EXPECT_EQ(
      BarsOf(MonthOf(AccountWith(OutageCause::kMirrorSilent, 98 * kDayUs, 97 * kDayUs)), "ok"), 1);
}

TEST(StatusPage, NamesBothDaysOfAnOutageOverMidnight) {
  const std::string page = MonthOf(
      AccountWith(OutageCause::kNotRecorded, 7 * kPageHourUs + kPageMinuteUs, 2 * kPageMinuteUs));
  EXPECT_TRUE(Shows(page,
                    "Recording of SPSE<small class=warn>last trouble from 16 Aug 2019 23:59:00 WIB "
                    "to 00:01:00 WIB<"))
      << page;
}

TEST(StatusPage, DoesNotCallDaysFineThatWereNotWatchedOrHadNoMirror) {
  const int64_t then_us = kPageNowUs - 2 * kDayUs;
  for (const OutageAccount& account : {OutageAccount{{}, then_us}, OutageAccount{{}, 1, then_us}}) {
    const std::string page = MonthOf(account);
    EXPECT_TRUE(Shows(page, "Network between the sites<small>no trouble since 15 Aug 2019<"));
    EXPECT_EQ(BarsOf(page, "ok"), 3);
  }
  EXPECT_TRUE(Shows(MonthOf({}), "Network between the sites<small>nothing is known<"));
}

TEST(StatusPage, TellsABacklogFromTroubleInTheHistory) {
  const OutageAccount account{.watched_since_us = kPageNowUs, .backlog_us = kPageNowUs};
  EXPECT_TRUE(Shows(MonthOf(account), "no trouble since 17 Aug 2019; last backlog of uploads"));
  NodeSnapshot node = Node(LogState::kProtected);
  node.logs["lpse-tebo"].proof.captures = {{"documents/f", kPageNowUs - 100'000'000}};
  EXPECT_TRUE(
      Shows(MonthOf(account, node), "Recording of SPSE<small class=warn>confirmed only up to"));
}

TEST(StatusPage, TellsTheCommitteeWhichMirrorIsDown) {
  NodeSnapshot node = Node(LogState::kStalled);
  node.node = "tebo";
  node.logs["lpse-tebo"].role = Role::kPrimary;
  node.logs["lpse-tebo"].peers = {{.name = "jambi", .member = true}};
  const std::string page = CommitteePage(node, "en");
  EXPECT_LT(page.find("The mirror site Jambi is not responding."), page.find("</section>")) << page;
}

TEST(StatusPage, EscapesWhatComesFromOutside) {
  EXPECT_EQ(EscapeHtml("<a href='x'>\"&\""), "&lt;a href=&#39;x&#39;&gt;&quot;&amp;&quot;");
  NodeSnapshot snapshot = Node(LogState::kProtected);
  snapshot.logs["<script>alert(1)</script>"] = snapshot.logs["lpse-tebo"];
  snapshot.logs["lpse-tebo"].trouble = "<b>bad</b>";
  snapshot.unreadable = "<i>";
  const std::string page = Page(snapshot, "en");
  EXPECT_FALSE(Shows(page, "<script"));
  EXPECT_FALSE(Shows(page, "<b>bad"));
  EXPECT_FALSE(Shows(page, "<i>"));
  EXPECT_TRUE(Shows(page, "&lt;script&gt;"));
}

TEST(StatusPage, ShowsTheWorstOfManyOfficesFirst) {
  NodeSnapshot snapshot = Node(LogState::kProtected);
  snapshot.logs["lpse-alor"] = snapshot.logs["lpse-bima"] = snapshot.logs["lpse-empty"] =
      snapshot.logs["lpse-tebo"];
  snapshot.logs["lpse-bima"].state = LogState::kNoPrimary;
  snapshot.logs["lpse-empty"].proof = {.sites = {{"tebo"}, {"jambi"}}};
  const std::string page = Page(snapshot, "en");
  EXPECT_TRUE(Shows(page, "Of 4 offices, 1 critical and 1 in need of a look.")) << page;
  EXPECT_LT(page.find("Lpse-bima: Critical"), page.find("Lpse-empty: Warning"));
  EXPECT_LT(page.find("Lpse-empty: Warning"), page.find("Lpse-alor: Safe"));
  EXPECT_LT(page.find("Lpse-alor: Safe"), page.find("Lpse-tebo: Safe"));
  const std::string found = RenderStatusPage(snapshot, {{"q", "ALO"}}, {}).body;
  EXPECT_TRUE(Shows(found, "Lpse-alor") && !Shows(found, "Lpse-tebo")) << found;
  const std::string one = RenderStatusPage(snapshot, {{"log", "lpse-alor"}}, {}).body;
  EXPECT_TRUE(Shows(one, "<title>Aman: Lpse-alor<")) << one;
}

TEST(StatusPage, SaysThatThereIsNoLog) {
  NodeSnapshot snapshot;
  snapshot.node = "tebo";
  EXPECT_TRUE(Shows(Page(snapshot, "en"), "does not hold a log yet"));
}

}  // namespace
}  // namespace kembar
