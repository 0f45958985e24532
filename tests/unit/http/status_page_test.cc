// SPDX-License-Identifier: Apache-2.0
// status_page_test.cc — node/http/status_page: both languages, every state in words, escaping.
#include "node/http/pages.h"

#include <gtest/gtest.h>

#include <cstdlib>

#include <string>

namespace kembar {
namespace {

bool Shows(const std::string& page, const std::string& text) {
  return page.find(text) != std::string::npos;
}

NodeSnapshot Node(LogState state) {
  NodeSnapshot snapshot;
  snapshot.node = "jambi";
  snapshot.version = "0.1.0";
  snapshot.wall_us = 1'566'000'000'000'000;  // 2019-08-17 00:00 UTC
  ReplicaStatus status;
  status.role = Role::kMirror;
  status.state = state;
  status.primary = "tebo";
  status.durable_index = status.commit_index = 1'234'567;
  status.primary_last_index = 1'234'569;
  status.primary_contact_ms_ago = 95'000;
  status.in_sync_ms_ago = 3'700'000;
  snapshot.logs["lpse-tebo"] = {status};
  return snapshot;
}

std::string Page(const NodeSnapshot& snapshot, const std::string& language) {
  return RenderStatusPage(snapshot, {{"lang", language}}, {}).body;
}

TEST(StatusPage, SpeaksIndonesianByDefault) {
  setenv("TZ", "WIB-7", 1);
  EXPECT_TRUE(Shows(Page(Node(LogState::kNoPrimary), "fr"), "<html lang=id>"));
  const std::string page = Page(Node(LogState::kNoPrimary), "");
  EXPECT_TRUE(Shows(page, "<html lang=id>")) << page;
  EXPECT_TRUE(Shows(page, "<title>Kritis: Lpse-tebo<"));
  EXPECT_TRUE(Shows(page, "<h2>Situs utama tidak menjawab"));
  EXPECT_TRUE(Shows(page, "Data sampai 05.58.20 WIB aman di Jambi."));
  EXPECT_TRUE(Shows(page, "17 Agu 2019 07.00.00 WIB")) << "the machine's zone";
  EXPECT_TRUE(Shows(page, "\"?lang=en\">English<"));
}

TEST(StatusPage, LeadsToTheSamePageInTheOtherLanguage) {
  const HttpQuery query = {{"log", "lpse-tebo"}, {"q", "a&b"}, {"\"><", "1"}, {"lang", "id"}};
  const std::string page = RenderStatusPage(Node(LogState::kProtected), query, {}).body;
  EXPECT_TRUE(Shows(page, "?%22%3E%3C=1&amp;log=lpse-tebo&amp;q=a%26b&amp;lang=en\"")) << page;
}

TEST(StatusPage, SpeaksEnglish) {
  const std::string page = Page(Node(LogState::kProtected), "en");
  EXPECT_TRUE(Shows(page, "<title>Safe: Lpse-tebo<")) << page;
  EXPECT_TRUE(
      Shows(page, "<h2>All tender data up to 05:58:20 WIB is stored in Tebo and in Jambi.<"));
  EXPECT_TRUE(Shows(page, "There is nothing to do."));
  EXPECT_TRUE(Shows(page, "<b>1 h</b>")) << "the age of the newest data at the mirror";
  EXPECT_TRUE(Shows(page, "lang=id"));
}

TEST(StatusPage, NamesNoMomentAfterACaptureFellSilent) {
  setenv("TZ", "WIB-7", 1);
  for (const LogState state : {LogState::kProtected, LogState::kNoPrimary}) {
    NodeSnapshot snapshot = Node(state);
    snapshot.logs.begin()->second.sources = {
        {.source = "postgres/epns", .silent_ms = 7'200'000},
        {.source = "postgres/lama", .silent_ms = 10'800'000, .retired = true}};
    const std::string page = Page(snapshot, "en");
    EXPECT_TRUE(Shows(page, "ata up to 05:00:00 WIB is")) << page;
    EXPECT_TRUE(Shows(page, "<b>2 h</b>"));
  }
}

TEST(StatusPage, SaysWhichPackagesAreWholeAndWhoIsHeard) {
  NodeSnapshot snapshot = Node(LogState::kProtected);
  const std::string log = snapshot.logs.begin()->first;
  snapshot.logs[log].packages = {.as_of = 9, .complete = 1500, .incomplete = 2, .at_risk = 1};
  snapshot.logs[log].sources = {{.source = "postgres/epns", .index = 9, .silent_ms = 12'000},
                                {.source = "postgres/<lama>", .index = 1, .retired = true}};
  const std::string page = Page(snapshot, "en");
  EXPECT_TRUE(
      Shows(page, "1,500 packages whole · 2 packages are incomplete · 1 perhaps at one site only"))
      << page;
  EXPECT_TRUE(Shows(page, "<h2>2 packages are incomplete"));
  EXPECT_TRUE(Shows(page, "<small>postgres/epns</small><td>sent 12 s ago"));
  EXPECT_TRUE(Shows(page, "<small>postgres/&lt;lama&gt;</small><td>retired"));
  EXPECT_TRUE(Shows(page, "only at a local address")) << "there is no store to read packages from";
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
  for (const auto& [state, words] : states) {
    EXPECT_TRUE(Shows(Page(Node(state), "en"), words)) << words;
  }
}

TEST(StatusPage, ShowsWhatAPrimaryKnowsOfItsPeers) {
  NodeSnapshot snapshot = Node(LogState::kStalled);
  ReplicaStatus& status = snapshot.logs["lpse-tebo"];
  status.role = Role::kPrimary;
  status.last_index = 1'234'569;
  PeerStatus peer;
  peer.name = "tebo";
  peer.member = true;
  peer.durable_index = 1'234'560;
  peer.trouble = "diverged at index 9";
  status.peers.push_back(peer);
  const std::string page = Page(snapshot, "en");
  EXPECT_TRUE(Shows(page, "Does not answer")) << page;
  EXPECT_TRUE(Shows(page, "<b>never</b>"));
  EXPECT_TRUE(Shows(page, "ebo: diverged at index 9"));
}

TEST(StatusPage, DrawsTheDelaysOfTheLastDayAndMonth) {
  NodeSnapshot snapshot = Node(LogState::kProtected);
  snapshot.source_silence_ms = 300'000;
  DelayHistory history("/nowhere");  // it says that it cannot be written
  const std::string log = snapshot.logs.begin()->first;
  history.Note(snapshot.wall_us - 7'200'000'000, {{log, {.other_site_ms = 41'000}}});
  history.Note(snapshot.wall_us, {{log, {.other_site_ms = 2'000, .source_ms = 600'000}}});
  snapshot.delays = &history;
  const std::string page = Page(snapshot, "en");
  EXPECT_TRUE(
      Shows(page, "<b>Data to the other site, last 24 hours</b><small>At most 41 s, 2 h ago"))
      << page;
  EXPECT_TRUE(Shows(page, "<b>Silence of a source, last 30 days</b><small>At most 10 min, now"));
  EXPECT_TRUE(Shows(page, "<path class=bad d=\"M95 100V")) << "the silence is beyond its limit";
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

TEST(StatusPage, ShowsTheWorstOfManyLogsFirst) {
  NodeSnapshot snapshot = Node(LogState::kProtected);
  snapshot.logs["lpse-alor"] = snapshot.logs["lpse-bima"] = snapshot.logs["lpse-tebo"];
  snapshot.logs["lpse-bima"].state = LogState::kNoPrimary;
  const std::string page = Page(snapshot, "en");
  EXPECT_TRUE(Shows(page, "Of 3 logs, 1 are critical and 0 need a look.")) << page;
  EXPECT_LT(page.find(">lpse-bima<"), page.find(">lpse-alor<"));
  EXPECT_LT(page.find(">lpse-alor<"), page.find(">lpse-tebo<"));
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
