// SPDX-License-Identifier: Apache-2.0
// failover_proposer_test.cc — the Proposer against a few nodes that keep their promises: what it
// asks for, in which order, and how it ends.
#include "replicator/failover/proposer.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <functional>
#include <map>

#include "tests/unit/assert_ok.h"
#include "tests/unit/replicator/failover/failover_facts.h"

namespace kembar::failover {
namespace {

using ::testing::Contains;
using ::testing::Each;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::Not;
using ::testing::StartsWith;

const ControlState kPair = MakeControl(Mode::kMaxProtection, {"tebo", "jambi"});
const ControlState kTrio = MakeControl(Mode::kMaxProtection, {"tebo", "jambi", "padang"});

class Nodes {
 public:
  explicit Nodes(std::vector<NodeFact> nodes) : nodes_(std::move(nodes)) {}

  // Does something just before the action that is written like this is carried out, once.
  void Before(const std::string& action, std::function<void()> what) {
    before_[action] = std::move(what);
  }
  NodeFact& operator[](const std::string& name) {
    return const_cast<NodeFact&>(*FindNode(nodes_, name));
  }

  ProposerResult Run(Request request) {
    Proposer proposer(std::move(request), 30'000);
    int64_t now_ms = 1;
    for (auto action = proposer.Begin(now_ms); action; action = proposer.Step(answer_, now_ms)) {
      now_ms += 1 + action->after_ms;
      std::visit([this](const auto& what) { CarryOut(what); }, action->what);
    }
    return proposer.result();
  }

  // "ask", "confirm", "pause tebo", "fence jambi 2", "promote jambi 2" …
  const std::vector<std::string>& actions() const { return actions_; }
  const ControlState& promoted() const { return promoted_; }
  const std::vector<std::string>& account() const { return account_; }

 private:
  void Note(const std::string& action) {
    actions_.push_back(action);
    if (const auto at = before_.find(action); at != before_.end()) {
      const auto what = std::move(at->second);
      before_.erase(at);
      what();
    }
  }

  void CarryOut(const AskStatus& action) {
    Note(action.node.empty() ? "ask" : "ask " + action.node);
    answer_ = Seen{nodes_};
  }
  void CarryOut(const Confirm& action) {
    account_ = action.account;
    Note("confirm");
    answer_ = Confirmed{true, action.account};
  }
  void CarryOut(const Pause& action) {
    Note((action.for_ms == 0 ? "resume " : "pause ") + action.node);
    answer_ = Paused{};
  }
  void CarryOut(const Fence& action) {
    Fenced fenced;
    for (const std::string& name : action.nodes) {
      Note("fence " + name + " " + EpochText(action.epoch));
      fenced.answers.push_back(Promise(name, action));
    }
    answer_ = std::move(fenced);
  }
  Result<NodeFact> Promise(const std::string& name, const Fence& fence) {
    NodeFact& node = (*this)[name];
    if (!node.reachable) return Status(Code::kTimeout, Msg("{} is not responding", {name}));
    if (node.promised_epoch >= fence.epoch && node.promised_to != fence.candidate) {
      return Status(Code::kFenced, Msg("{} has promised to {}", {name, node.promised_to}));
    }
    node.promised_epoch = fence.epoch;
    node.promised_to = fence.candidate;
    node.is_primary = false;
    return node;
  }
  void CarryOut(const Promote& action) {
    Note("promote " + action.node + " " + EpochText(action.epoch));
    if (!promote_status_.ok()) {
      answer_ = Promoted{std::exchange(promote_status_, {})};
      return;
    }
    promoted_ = action.state;
    NodeFact& node = (*this)[action.node];
    node.is_primary = true;
    node.epoch = action.epoch;
    node.last_index = node.held.durable_index = node.commit_index = node.held.durable_index + 1;
    node.held.history.Append({.epoch = action.epoch, .first_index = node.last_index});
    answer_ = Promoted{{}, node.last_index};
  }

 public:
  Status promote_status_;  // the answer to the next Promote

 private:
  std::vector<NodeFact> nodes_;
  std::map<std::string, std::function<void()>> before_;
  std::vector<std::string> actions_;
  std::vector<std::string> account_;
  ControlState promoted_;
  Answer answer_;
};

TEST(Proposer, ReplacesALostPrimary) {
  Nodes nodes({MakeSilent("tebo"), MakeNode("jambi", kPair)});
  const ProposerResult result =
      nodes.Run({.to = "jambi", .without = {"tebo"}, .reason = "fire", .actor = "budi@noc"});
  ASSERT_OK(result.status);
  EXPECT_THAT(nodes.actions(), ElementsAre("ask", "confirm", "ask", "fence jambi 2",
                                           "promote jambi 2", "ask jambi"));
  EXPECT_TRUE(result.lossless);
  EXPECT_TRUE(result.acknowledging);
  EXPECT_EQ(result.epoch, MakeEpoch(2, DirectoryOf("jambi")));
  EXPECT_EQ(result.from_index, 101u);
  EXPECT_EQ(nodes.promoted().primary, "jambi");
  EXPECT_EQ(nodes.promoted().reason, "fire");
  EXPECT_FALSE(nodes.promoted().lossy);
  EXPECT_THAT(nodes.promoted().known, HasSubstr("complete: site jambi holds records 1 to 100"));
  EXPECT_EQ(nodes.promoted().config.members.size(), 1u);
}

TEST(Proposer, LeavesNoNodeOutThatAnotherOneHears) {
  Nodes nodes({MakeSilent("tebo"), MakeNode("jambi", kPair)});
  nodes["jambi"].linked_ms_ago = {{"tebo", 600}};
  const ProposerResult result =
      nodes.Run({.to = "jambi", .without = {"tebo"}, .accept_loss = true});
  EXPECT_THAT(result.status.message(), HasSubstr("site jambi still hears site tebo"));
  EXPECT_THAT(result.status.hint(), HasSubstr("ip route add blackhole"));
  EXPECT_THAT(nodes.actions(), ElementsAre("ask", "ask", "ask", "ask"));
}

TEST(Proposer, ContactBeforeTheCommandDoesNotCount) {
  Nodes nodes({MakeSilent("tebo"), MakeNode("jambi", kPair)});
  nodes["jambi"].linked_ms_ago = {{"tebo", 0}};
  nodes.Before("ask", [&] {
    nodes.Before("ask", [&] { nodes["jambi"].linked_ms_ago = {{"tebo", 60'000}}; });
  });
  EXPECT_OK(nodes.Run({.to = "jambi", .without = {"tebo"}}).status);
}

TEST(Proposer, LooksAgainAfterItsQuestion) {
  Nodes nodes({MakeSilent("tebo"), MakeNode("jambi", kPair)});
  nodes.Before("confirm", [&] { nodes["tebo"] = MakeNode("tebo", kPair); });
  EXPECT_THAT(nodes.Run({.to = "jambi", .without = {"tebo"}}).status.message(),
              HasSubstr("site tebo responds"));
  EXPECT_THAT(nodes.actions(), ElementsAre("ask", "confirm", "ask"));
}

// The primary goes on without its mirror: nobody can prove that the mirror was not let go on.
TEST(Proposer, KeepsTheAssuranceThatAnEpochReliesOn) {
  Nodes nodes({MakeNode("tebo", kPair), MakeSilent("jambi")});
  const ProposerResult result =
      nodes.Run({.to = "tebo", .without = {"jambi"}, .actor = "budi@noc"});
  ASSERT_OK(result.status);
  EXPECT_FALSE(result.lossless);
  EXPECT_THAT(result.assurance, HasSubstr("jambi did not go on without tebo"));
  EXPECT_EQ(nodes.promoted().assurance, result.assurance);
  EXPECT_EQ(nodes.promoted().actor, "budi@noc");
  EXPECT_FALSE(nodes.promoted().lossy);
  EXPECT_THAT(nodes.account(), Contains(HasSubstr("complete ON YOUR WORD")));
  EXPECT_THAT(nodes.account(), Contains(HasSubstr("is not an old copy")));
}

TEST(Proposer, AsksTheCandidateBeforeTheOthers) {
  Nodes nodes({MakeSilent("tebo"), MakeNode("jambi", kTrio), MakeNode("padang", kTrio)});
  ASSERT_OK(nodes.Run({.to = "padang"}).status);
  EXPECT_THAT(nodes.actions(), ElementsAre("ask", "confirm", "fence padang 2", "fence jambi 2",
                                           "promote padang 2", "ask padang"));
}

TEST(Proposer, RefusesAPossibleLossBeforeAnythingIsChanged) {
  Nodes nodes({MakeSilent("tebo"), MakeNode("jambi", kTrio, 90), MakeNode("padang", kTrio)});
  const ProposerResult result = nodes.Run({.to = "jambi"});
  EXPECT_EQ(result.status.code(), Code::kInvalid);
  EXPECT_EQ(result.better, "padang");
  EXPECT_THAT(result.status.hint(), StartsWith("fail over to padang"));
  EXPECT_THAT(nodes.actions(), ElementsAre("ask"));
}

TEST(Proposer, MarksALossThatWasAccepted) {
  Nodes nodes({MakeSilent("tebo"), MakeNode("jambi", kTrio, 90), MakeNode("padang", kTrio)});
  const ProposerResult result = nodes.Run({.to = "jambi", .accept_loss = true});
  ASSERT_OK(result.status);
  EXPECT_FALSE(result.lossless);
  EXPECT_TRUE(nodes.promoted().lossy);
  EXPECT_THAT(nodes.promoted().known, HasSubstr("accepted: site padang holds more"));
}

TEST(Proposer, SaysWhenTheNodesAreFencedButNothingIsProven) {
  Nodes nodes({MakeSilent("tebo"), MakeNode("jambi", kTrio), MakeNode("padang", kTrio)});
  nodes.Before("fence padang 2", [&] { nodes["padang"].reachable = false; });
  const ProposerResult result = nodes.Run({.to = "jambi"});
  EXPECT_THAT(result.status.message(), HasSubstr("the log has no primary until"));
  EXPECT_THAT(nodes.actions(), Each(Not(StartsWith("promote"))));
}

TEST(Proposer, TriesAgainWithAHigherEpochWhenAnotherPromiseStands) {
  Nodes nodes({MakeSilent("tebo"), MakeNode("jambi", kTrio), MakeNode("padang", kTrio)});
  nodes.Before("fence padang 2", [&] {
    nodes["padang"].promised_epoch = 4 * kFirstEpoch;
    nodes["padang"].promised_to = "padang";
  });
  const ProposerResult result = nodes.Run({.to = "jambi"});
  ASSERT_OK(result.status);
  EXPECT_EQ(result.epoch, MakeEpoch(5, DirectoryOf("jambi")));
}

TEST(Proposer, GivesWayToANewPrimary) {
  Nodes nodes({MakeSilent("tebo"), MakeNode("jambi", kTrio), MakeNode("padang", kTrio)});
  nodes.Before("fence jambi 2", [&] {
    for (const char* name : {"jambi", "padang"}) {
      nodes[name].promised_epoch = nodes[name].epoch = 3 * kFirstEpoch;
      nodes[name].promised_to = "padang";
    }
    nodes["padang"].is_primary = true;
  });
  const ProposerResult result = nodes.Run({.to = "jambi"});
  EXPECT_EQ(result.status.code(), Code::kFenced);
  EXPECT_THAT(result.status.message(), HasSubstr("has made padang primary in epoch 3"));
  EXPECT_TRUE(nodes["padang"].is_primary);
}

// The other operator's failover to padang ends while this operator reads the account. This one
// then puts padang down, and sees from the promises that padang holds more than jambi.
TEST(Proposer, HandsTheLogBackToAPrimaryThatItPutDown) {
  Nodes nodes({MakeSilent("tebo"), MakeNode("jambi", kTrio), MakeNode("padang", kTrio)});
  nodes.Before("confirm", [&] {
    NodeFact& padang = nodes["padang"];
    padang = MakeNode("padang", kTrio, 105, 2);
    padang.held.control.primary = "padang";
    padang.is_primary = true;
    padang.promised_epoch = kFirstEpoch;  // so that the first fence succeeds
  });
  const ProposerResult result = nodes.Run({.to = "jambi"});
  EXPECT_EQ(result.status.code(), Code::kFenced);
  EXPECT_THAT(result.status.message(), HasSubstr("it goes on as primary in epoch 3"));
  EXPECT_THAT(nodes.actions(), ElementsAre("ask", "confirm", "fence jambi 2", "fence padang 2",
                                           "fence padang 3", "fence jambi 3", "promote padang 3"));
  EXPECT_EQ(nodes.promoted().primary, "padang");
  EXPECT_FALSE(nodes.promoted().lossy);
}

// Here jambi has promised the higher epoch when padang, which knows nothing of it, is primary.
TEST(Proposer, DoesNotLeaveANewPrimaryWithoutItsMirror) {
  Nodes nodes({MakeSilent("tebo"), MakeNode("jambi", kTrio), MakeNode("padang", kTrio)});
  nodes["jambi"].promised_epoch = 3 * kFirstEpoch;
  nodes.Before("fence padang 4", [&] {
    NodeFact& padang = nodes["padang"];
    padang = MakeNode("padang", kTrio, 105, 2);
    padang.held.control.primary = "padang";
    padang.is_primary = true;
    padang.promised_epoch = 4 * kFirstEpoch;
    padang.promised_to = "tebo";
  });
  const ProposerResult result = nodes.Run({.to = "jambi"});
  EXPECT_THAT(result.status.message(), HasSubstr("it goes on as primary in epoch 5"));
  EXPECT_TRUE(nodes["padang"].is_primary);
  EXPECT_EQ(nodes["jambi"].promised_to, "padang");
}

TEST(Proposer, PromotesAgainWhenTheAnswerWasLost) {
  Nodes nodes({MakeSilent("tebo"), MakeNode("jambi", kPair)});
  nodes.promote_status_ = Status(Code::kTimeout, Msg("no response"));
  ASSERT_OK(nodes.Run({.to = "jambi", .without = {"tebo"}}).status);
  EXPECT_THAT(nodes.actions(), ElementsAre("ask", "confirm", "ask", "fence jambi 2",
                                           "promote jambi 2", "promote jambi 2", "ask jambi"));
}

TEST(Proposer, ASwitchoverLetsTheCandidateCatchUp) {
  Nodes nodes({MakeNode("tebo", kPair), MakeNode("jambi", kPair, 90)});
  nodes.Before("pause tebo", [&] {
    nodes.Before("ask",
                 [&] { nodes.Before("ask", [&] { nodes["jambi"] = MakeNode("jambi", kPair); }); });
  });
  const ProposerResult result = nodes.Run({.to = "jambi", .switchover = true});
  ASSERT_OK(result.status);
  EXPECT_TRUE(result.lossless);
  EXPECT_THAT(nodes.account(), Contains(HasSubstr("it stops taking records first")));
  EXPECT_THAT(nodes.actions(),
              ElementsAre("ask", "confirm", "pause tebo", "ask", "ask", "fence jambi 2",
                          "fence tebo 2", "promote jambi 2", "ask jambi"));
}

TEST(Proposer, AnAbandonedSwitchoverLeavesThePrimaryAsItWas) {
  Nodes nodes({MakeNode("tebo", kPair), MakeNode("jambi", kPair, 90)});
  const ProposerResult result = nodes.Run({.to = "jambi", .switchover = true});
  EXPECT_EQ(result.status.code(), Code::kTimeout);
  EXPECT_THAT(result.status.message(),
              HasSubstr("tebo goes on as primary: jambi holds 90 records, tebo 100"));
  EXPECT_EQ(nodes.actions().back(), "resume tebo");
  EXPECT_THAT(nodes.actions(), Each(Not(StartsWith("fence"))));
}

TEST(Proposer, ASwitchoverNeedsThePrimary) {
  Nodes nodes({MakeSilent("tebo"), MakeNode("jambi", kTrio), MakeNode("padang", kTrio)});
  const ProposerResult result = nodes.Run({.to = "jambi", .switchover = true});
  EXPECT_EQ(result.status.code(), Code::kUnavailable);
  EXPECT_THAT(result.status.hint(), HasSubstr("failover --to jambi --without tebo"));
}

TEST(Proposer, WaitsAMomentForACandidateThatChecksItsDocuments) {
  Nodes nodes({MakeSilent("tebo"), MakeNode("jambi", kPair)});
  nodes["jambi"].documents.checked_to = 99;
  nodes.Before("ask",
               [&] { nodes.Before("ask", [&] { nodes["jambi"].documents.checked_to = 100; }); });
  nodes.Before("confirm", [&] { nodes["jambi"].documents.checked_to = 99; });
  nodes.Before("fence jambi 2", [&] {
    nodes.Before("fence jambi 2", [&] { nodes["jambi"].documents.checked_to = 100; });
  });
  const ProposerResult result = nodes.Run({.to = "jambi", .without = {"tebo"}});
  ASSERT_OK(result.status);
  EXPECT_TRUE(result.lossless);
  EXPECT_THAT(nodes.actions(), ElementsAre("ask", "ask", "confirm", "ask", "fence jambi 2",
                                           "fence jambi 2", "promote jambi 2", "ask jambi"));
}

// The primary is alive, but out of reach for this operator: the candidate goes on receiving
// records.
TEST(Proposer, RecordsThatArriveMeanwhileDoNotHoldItUp) {
  Nodes nodes({MakeSilent("tebo"), MakeNode("jambi", kTrio), MakeNode("padang", kTrio)});
  nodes["jambi"].documents.checked_to = 95;
  nodes.Before("ask", [&] {
    nodes.Before("ask", [&] {
      nodes["jambi"] = MakeNode("jambi", kTrio, 110);
      nodes["jambi"].documents.checked_to = 105;
    });
  });
  nodes.Before("confirm", [&] { nodes["jambi"].documents.checked_to = 110; });
  EXPECT_TRUE(nodes.Run({.to = "jambi"}).lossless);
}

TEST(Proposer, DocumentsThatAreGivenUpDoNotMarkTheRecordsAsLost) {
  Nodes nodes({MakeSilent("tebo"), MakeNode("jambi", kPair)});
  nodes["jambi"].documents.missing = 2;
  nodes["jambi"].documents.packages = {"tender/7"};
  Request request{.to = "jambi", .without = {"tebo"}};
  const ProposerResult refused = nodes.Run(request);
  EXPECT_THAT(refused.status.message(), HasSubstr("2 documents are missing at jambi, of tender/7"));
  EXPECT_THAT(refused.status.hint(), HasSubstr("wait until jambi has its documents"));
  request.accept_loss = true;
  const ProposerResult result = nodes.Run(request);
  ASSERT_OK(result.status);
  EXPECT_FALSE(result.lossless);
  EXPECT_FALSE(nodes.promoted().lossy);
  EXPECT_THAT(nodes.promoted().known, HasSubstr("accepted: 2 documents"));
}

}  // namespace
}  // namespace kembar::failover
