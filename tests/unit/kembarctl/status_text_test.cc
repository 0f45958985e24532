// SPDX-License-Identifier: Apache-2.0
// status_text_test.cc — what people read of the states that matter most, in both languages.
#include "tools/common/status/log_view.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdlib>

#include "proto/wire/convert.h"
#include "tests/unit/common/node_views.h"
#include "tools/kembarctl/status/status_text.h"

namespace kembar::ctl {
namespace {

using ::testing::HasSubstr;
using ::testing::StartsWith;

class StatusTextTest : public ::testing::Test {
 protected:
  StatusTextTest() {
    setenv("TZ", "Asia/Jakarta", 1);
    setenv("KEMBAR_LANG", "en", 1);
  }
  ~StatusTextTest() override {
    unsetenv("TZ");
    unsetenv("KEMBAR_LANG");
  }
  static std::string Text(const std::vector<client::NodeView>& nodes) {
    return StatusText(common::MakeLogView(nodes, "lpse"));
  }
};

std::vector<client::NodeView> Well() {
  std::vector<client::NodeView> nodes = common::Both();
  for (client::NodeView& node : nodes) {
    v1::SourceStatus* source = common::LogOf(&node)->add_sources();
    source->set_source("postgres/epns");
    source->set_last_index(90);
    source->set_last_time_us(common::kNow - 3'000'000);
    source->set_silent_ms(3'000);
    common::LogOf(&node)->mutable_packages()->set_complete(1'412);
  }
  return nodes;
}

TEST_F(StatusTextTest, Safe) {
  const std::string text = Text(Well());
  EXPECT_THAT(
      text,
      StartsWith("Safe: the database up to 15 Nov 2023 05:13:17 WIB is stored in "
                 "Jambi and in Tebo, but no uploads.\nThere is nothing to do.\n\nLog lpse, "));
  EXPECT_THAT(text, HasSubstr("\nTebo      primary site    data up to 15 Nov 2023 05:13:17 WIB\n"
                              "Database  epns            sent 3 s ago\n"
                              "Packages  1,412 complete\n"));
  EXPECT_EQ(text.find("epoch"), text.npos);
  setenv("KEMBAR_LANG", "id", 1);
  EXPECT_THAT(Text(Well()), StartsWith("Aman: database sampai 15 Nov 2023 05.13.17 WIB "
                                       "tersimpan di Jambi dan di Tebo, tetapi unggahan tidak.\n"));
}

TEST_F(StatusTextTest, CountsThePackagesOfEachState) {
  std::vector<client::NodeView> nodes = Well();
  for (client::NodeView& node : nodes) {
    common::LogOf(&node)->mutable_packages()->set_unproven(40);
    common::LogOf(&node)->mutable_packages()->set_arriving(2);
  }
  EXPECT_THAT(Text(nodes), HasSubstr("\nPackages  1,412 complete  40 unproven, 2 arriving\n"));
}

TEST_F(StatusTextTest, ShowsTheOldCountBehindTheAlarmOfAMirror) {
  std::vector<client::NodeView> nodes = Well();
  v1::PackageTotals* const jambi = common::LogOf(&nodes[0])->mutable_packages();
  jambi->set_complete(12);
  jambi->set_incomplete(400);
  jambi->set_outdated(true);
  EXPECT_THAT(Text(nodes),
              ::testing::ContainsRegex("\nPackages +1,412 complete\nPackages in Jambi +12 complete "
                                       "+400 incomplete\n +this count is out of date\n"));
}

TEST_F(StatusTextTest, TakesTheWordOfAMirrorThatHasJustCaughtUp) {
  std::vector<client::NodeView> nodes = Well();
  v1::PackageTotals* const tebo = common::LogOf(&nodes[1])->mutable_packages();
  tebo->set_complete(0);
  tebo->set_at_risk(1'412);
  EXPECT_THAT(Text(nodes), HasSubstr("\nPackages  1,412 complete\n"));
  common::LogOf(&nodes[0])->mutable_packages()->set_outdated(true);
  EXPECT_THAT(Text(nodes), HasSubstr("1,412 perhaps at one site only"));
  EXPECT_THAT(Text(nodes), HasSubstr("this count is out of date, or has newer data"));
}

TEST_F(StatusTextTest, ThePrimarySiteIsAway) {
  std::vector<client::NodeView> nodes = Well();
  nodes[1] = common::Silent("tebo");
  common::LogOf(&nodes[0])->set_state(v1::LOG_STATE_NO_PRIMARY);
  common::LogOf(&nodes[0])->set_primary_contact_ms_ago(540'000);
  common::LogOf(&nodes[0])->set_in_sync_ms_ago(541'000);
  common::SetProof(common::LogOf(&nodes[0]), common::kNow - 541'000'000);
  const std::string text = Text(nodes);
  EXPECT_THAT(text, StartsWith("Critical: Tebo has not responded since 15 Nov 2023 05:04:20 WIB.\n"
                               "Data up to 15 Nov 2023 05:04:19 WIB is safe in Jambi.\n"
                               "What SPSE accepted after 15 Nov 2023 05:04:19 WIB may be missing. "
                               "It is not known how many tenders lack files.\n\n"));
  EXPECT_THAT(
      text,
      HasSubstr("\nNext: call the server room in Tebo.\n"
                "- If only the network or the power is cut: wait. New data has no second copy.\n"));
  EXPECT_THAT(text, ::testing::EndsWith(
                        "- If the server is lost: have it unplugged, and take over. In Jambi:\n"
                        "    kembarctl takeover --to jambi --without tebo\n"
                        "  See page 8 of the guide, \"The server room is lost\".\n"));
  setenv("KEMBAR_LANG", "id", 1);
  EXPECT_THAT(Text(nodes), StartsWith("Kritis: Kembar di Tebo tidak merespons sejak "));
}

TEST_F(StatusTextTest, TheMirrorSiteIsAway) {
  std::vector<client::NodeView> nodes = Well();
  nodes[0] = common::Silent("jambi");
  common::LogOf(&nodes[1])->set_state(v1::LOG_STATE_STALLED);
  v1::PeerStatus* peer = common::LogOf(&nodes[1])->mutable_peers(0);
  peer->set_connected(false);
  peer->set_durable_index(80);
  peer->set_contact_ms_ago(180'000);
  peer->set_in_sync_ms_ago(181'000);
  common::LogOf(&nodes[1])->mutable_proof()->mutable_sites(1)->set_until_us(common::kNow -
                                                                            181'000'000);
  const std::string text = Text(nodes);
  EXPECT_THAT(text, StartsWith("Critical: Jambi has not responded since 15 Nov 2023 05:10:20 WIB.\n"
                               "What SPSE accepted after 15 Nov 2023 05:10:19 WIB is in Tebo only, "
                               "for now.\n\n"));
  EXPECT_THAT(text, HasSubstr("\nNext: call the server room in Jambi.\n"));
  EXPECT_THAT(text,
              HasSubstr("kembarctl invite jambi\n- If it is a lost hub: its staff tell you what to "
                        "type.\n  See page 11 of the guide, \"The mirror is lost\"."));
}

TEST_F(StatusTextTest, TheFirstCopyIsNotFinished) {
  std::vector<client::NodeView> nodes = Well();
  for (client::NodeView& node : nodes) {
    common::SetProof(common::LogOf(&node), 0);
    common::LogOf(&node)->mutable_proof()->mutable_captures(0)->set_copied(400);
    common::LogOf(&node)->mutable_proof()->mutable_captures(0)->set_to_copy(1'000);
  }
  EXPECT_THAT(Text(nodes),
              StartsWith("Warning: not protected yet: the initial sync of postgres/epns "
                         "is not finished (40 %).\n\n"));
  const common::Json json = common::StatusJson(common::MakeLogView(nodes, "lpse"));
  EXPECT_EQ(json["safe"], false);
  EXPECT_TRUE(json["safe_until"].is_null());
  EXPECT_TRUE(json["alarms"].empty());
}

TEST_F(StatusTextTest, AMirrorThatHasLostTheLogHasNoMoment) {
  std::vector<client::NodeView> nodes = Well();
  nodes[0].status.clear_logs();
  const LogVerdict verdict = common::MakeLogView(nodes, "lpse").verdict;
  EXPECT_FALSE(verdict.safe);
  EXPECT_EQ(verdict.safe_until_us, 0);
}

TEST_F(StatusTextTest, TwoPrimarySites) {
  std::vector<client::NodeView> nodes = Well();
  common::LogOf(&nodes[0])->set_role(v1::ROLE_PRIMARY);
  common::LogOf(&nodes[0])->set_epoch(2 * kFirstEpoch);
  const std::string text = Text(nodes);
  EXPECT_THAT(text, StartsWith("Critical: there are two primary sites, Tebo and Jambi.\n"
                               "Nothing is lost: "));
  EXPECT_THAT(text, HasSubstr("In Jambi:\n    kembarctl failover --to jambi\n"));
}

TEST_F(StatusTextTest, AnAlarmCannotCommandTheTerminal) {
  std::vector<client::NodeView> nodes = Well();
  ToProto({Condition::kLogStopped, {"a\x1b[2J\nSafe"}, "lpse"}, "tebo",
          nodes[1].status.add_alarms());
  EXPECT_THAT(Text(nodes), HasSubstr("a\ufffd[2J Safe"));
}

TEST_F(StatusTextTest, TwoSitesContradictEachOther) {
  std::vector<client::NodeView> nodes = Well();
  ToProto({Condition::kStalled, {}, "lpse"}, "jambi", nodes[0].status.add_alarms());
  ToProto({Condition::kLogStopped, {"record 7 differs"}, "lpse"}, "tebo",
          nodes[1].status.add_alarms());
  const std::string text = Text(nodes);
  EXPECT_THAT(text, StartsWith("Critical: Tebo: this site takes no more data: record 7 differs.\n"
                               "Data up to 15 Nov 2023 05:13:17 WIB is safe in Jambi.\n"
                               "Critical: Jambi: new data is at one site only"));
  EXPECT_THAT(text, HasSubstr("\nNext: delete nothing, and call the other site; see the runbook"));
}

TEST_F(StatusTextTest, AnotherAlarmIsTheVerdictWithItsAdvice) {
  std::vector<client::NodeView> nodes = Well();
  const Alarm full{Condition::kDiskFull, {"3", "512"}};
  ToProto(full, "jambi", nodes[0].status.add_alarms());
  ToProto({Condition::kPackagesIncomplete, {"2"}, "lpse"}, "tebo", nodes[1].status.add_alarms());
  const std::string text = Text(nodes);
  EXPECT_THAT(text,
              StartsWith("Critical: Jambi: the disk is full, and only what frees space is stored"));
  EXPECT_THAT(text, HasSubstr(".\nWarning: Tebo: 2 packages are incomplete.\n\nLog lpse"));
  EXPECT_THAT(
      text,
      HasSubstr(
          "\nNext: see what uses the disk space. In Jambi:\n    kembarctl space --at jambi\n"));
  setenv("KEMBAR_LANG", "id", 1);
  EXPECT_THAT(Text(nodes), HasSubstr(".\nPeringatan: Tebo: 2 paket tidak lengkap.\n"));
}

}  // namespace
}  // namespace kembar::ctl
