// SPDX-License-Identifier: Apache-2.0
// Which node of a hub judges which log, and reports which silent node.
#include "tools/notify/hub_watch.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tools/notify/message.h"
#include "tools/notify/receiver_scope.h"

namespace kembar::notify {
namespace {

// Five nodes. Node N is called hubN, and has N offices.
class HubWatchTest : public testing::Test {
 protected:
  static constexpr int kNodes = 5;

  static client::NodeView NodeOfHub(int number, bool responds) {
    const std::string digit = std::to_string(number);
    client::NodeView node{.name = "hub" + digit, .address = "h:" + digit, .reachable = responds};
    node.in_hub_list = true;
    if (!responds) {
      node.error = Status(Code::kUnavailable, Msg::Plain("refused"));
      return node;
    }
    node.status.mutable_hub()->set_only_hub(true);
    for (int i = 1; i <= kNodes; ++i) {
      v1::HubNode* const listed = node.status.mutable_hub()->add_nodes();
      listed->set_name("hub" + std::to_string(i));
      listed->set_address("h:" + std::to_string(i));
      if (i <= number) node.status.add_logs()->set_log("office" + digit + std::to_string(i));
    }
    return node;
  }

  static NotifierConfig ConfigOf(int number) {
    return {.site = "hub" + std::to_string(number), .nodes = {"h:" + std::to_string(number)}};
  }

  // One run of each working node's timer. Returns the messages, by the number of the sender.
  std::map<int, std::string> RunTimers(const std::set<int>& silent) {
    now_ += 60;
    std::vector<client::NodeView> nodes;
    for (int i = 1; i <= kNodes; ++i) nodes.push_back(NodeOfHub(i, !silent.contains(i)));
    std::map<int, std::string> messages;
    for (int i = 1; i <= kNodes; ++i) {
      if (silent.contains(i)) continue;
      const NotifierConfig config = ConfigOf(i);
      NotifyState state = DecodeNotifyState(files_[i]);
      Observation seen{.logs = {{"own", {.safe = true}}}};
      HubWatch(config, state, nodes).AddNodes(&seen);
      state.Remember(seen, now_);
      EXPECT_TRUE(ScopeOfReceiver({"own"}, state, seen).state.alarms.empty());
      state.receivers["r"].weekly = now_;
      const News news = state.NewsFor("r", seen, now_);
      for (const std::string& line :
           ComposeMessage(config.site, state, news, Language::kEnglish, seen.logs, {}))
        messages[i] += line;
      state.NoteDelivered("r", news, now_);
      state.Tidy({"r"}, now_);
      files_[i] = EncodeNotifyState(state);
    }
    return messages;
  }

  int64_t now_ = 1'800'000'000;
  std::map<int, std::string> files_;
};

TEST_F(HubWatchTest, TheNextTwoReportASilentNodeOnceAndThenItsReturn) {
  using testing::ElementsAre, testing::HasSubstr, testing::Pair;
  EXPECT_TRUE(RunTimers({}).empty());
  const auto alarm = testing::AllOf(HasSubstr("CRITICAL"), testing::Not(HasSubstr("safe now")),
                                    HasSubstr("hub4 (h:4), which mirrors 4 offices"));
  EXPECT_THAT(RunTimers({4}), ElementsAre(Pair(1, alarm), Pair(5, alarm)));
  EXPECT_TRUE(RunTimers({4}).empty());
  now_ += kOverAfterS;
  EXPECT_THAT(RunTimers({}), ElementsAre(Pair(1, HasSubstr("OVER")), Pair(5, HasSubstr("OVER"))));
}

TEST_F(HubWatchTest, ANodeWhoseWatchersAreSilentIsReportedUntilItIsBack) {
  using testing::ElementsAre, testing::HasSubstr, testing::Pair;
  const auto first = HasSubstr("hub1 (h:1) is not responding, and it is not known how many");
  EXPECT_THAT(RunTimers({1, 2, 3}), ElementsAre(Pair(4, first), Pair(5, first)));
  now_ += kOverAfterS;
  const std::map<int, std::string> later = RunTimers({1});
  EXPECT_THAT(later.at(2), first);
  EXPECT_THAT(later.at(4), testing::AllOf(HasSubstr("OVER"), testing::Not(first)));
}

TEST_F(HubWatchTest, ANodeJudgesOnlyItsOwnOfficesEvenWhileItIsDown) {
  NotifierConfig config = ConfigOf(1);
  config.nodes.emplace_back("h:2");
  std::vector<client::NodeView> nodes = {NodeOfHub(1, true), NodeOfHub(2, true)};
  for (client::NodeView& node : nodes) node.in_hub_list = false;
  NotifyState state;
  Observation seen;
  HubWatch(config, state, nodes).AddNodes(&seen);
  EXPECT_THAT(HubWatch(config, state, nodes).OwnLogs(), testing::ElementsAre("office11"));
  state.Remember(seen, now_);
  nodes[0] = {.address = "h:1", .error = Status(Code::kUnavailable, Msg::Plain("refused"))};
  EXPECT_TRUE(HubWatch(config, state, nodes).OwnLogs().empty());
  EXPECT_FALSE(HubWatch(config, state, nodes).own_error().ok());
  config.site = "monitor";  // a server without a node
  EXPECT_EQ(HubWatch(config, state, nodes).OwnLogs().size(), 2U);
}

TEST_F(HubWatchTest, AnOfficeDoesNotReportItsHubAsANode) {
  const NotifierConfig config{.site = "tebo", .nodes = {"t:1", "h:1"}};
  std::vector<client::NodeView> nodes = {NodeOfHub(1, true),
                                         {.name = "tebo", .address = "t:1", .reachable = true}};
  NotifyState state;
  for (const bool responds : {true, false}) {
    nodes[0] = NodeOfHub(1, responds);
    Observation seen;
    HubWatch(config, state, nodes).AddNodes(&seen);
    state.Remember(seen, now_);
    EXPECT_TRUE(seen.alarms.empty());
  }
}

}  // namespace
}  // namespace kembar::notify
