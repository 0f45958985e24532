// SPDX-License-Identifier: Apache-2.0
// follower_test.cc — folds get what is committed, in order and once, whatever happens to them or to
// the log.
#include "node/view/follower.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <poll.h>

#include <string>
#include <vector>

#include "tests/unit/assert_ok.h"
#include "tests/unit/node/engine_fixture.h"

namespace kembar {
namespace {

using fixture::MakeAppend;
using fixture::MakeControl;
using fixture::TestNode;
using fixture::WaitUntil;
using ::testing::HasSubstr;

// Remembers the indices that it was given.
class ListFold final : public Fold {
 public:
  explicit ListFold(Applied applied = {}) : applied_(applied) {}

  Applied applied(const std::string&) const override {
    MutexLock lock(&mutex_);
    return applied_;
  }
  Status Apply(const std::string&, std::span<const RecordView> records,
               const Applied& end) override {
    MutexLock lock(&mutex_);
    if (!failure_.ok()) return failure_;
    EXPECT_EQ(end.index, applied_.index + records.size());
    for (const RecordView& record : records) {
      text_ += record.index == 0 ? " damaged" : " " + std::to_string(record.index);
    }
    applied_ = end;
    return {};
  }
  Status Rewind(const std::string&, const Applied& committed) override {
    MutexLock lock(&mutex_);
    text_ = "rewound";
    applied_ = from_the_beginning ? Applied{0, merkle::EmptyRoot()} : committed;
    return {};
  }
  Status Forget(const std::string& log) override {
    MutexLock lock(&mutex_);
    text_ = "forgot " + log;
    return failure_;
  }

  std::string text() const {
    MutexLock lock(&mutex_);
    return text_;
  }
  void Fail(Status failure) {
    MutexLock lock(&mutex_);
    failure_ = std::move(failure);
  }
  bool from_the_beginning = true;

 private:
  mutable Mutex mutex_;
  Applied applied_ GUARDED_BY(mutex_);
  std::string text_ GUARDED_BY(mutex_);
  Status failure_ GUARDED_BY(mutex_);
};

class FollowerTest : public ::testing::Test {
 protected:
  FollowerTest() {
    EXPECT_OK(node_.engine->Start());
    CreateLog create{.state = MakeControl({"tebo"}, Mode::kMaxPerformance)};
    create.state.config.sync_mirrors = 0;
    EXPECT_OK(node_.Order("tebo", create).status);
    Append(3);
  }
  void Append(int count) {
    for (; count > 0; --count) {
      EXPECT_OK(node_.Append("tebo", MakeAppend(++position_)).get().status);
    }
    // The engine shows the commit index to others at the end of its turn, after it has answered.
    EXPECT_TRUE(WaitUntil([&] { return node_.engine->CommitIndex("tebo") == position_ + 1; }));
  }
  // Ends before the folds that were made before it.
  std::unique_ptr<CommitFollower> Follow(std::vector<Fold*> folds) {
    auto follower = std::make_unique<CommitFollower>(
        node_.engine.get(), std::move(folds),
        CommitFollowerOptions{.turn_ms = 1, .compare_ms = 1, .read_bytes = 200});
    follower->Start();
    return follower;
  }
  static bool Becomes(const ListFold& fold, const std::string& text) {
    return WaitUntil([&] { return fold.text() == text; });
  }

  TestNode node_{"tebo", nullptr};
  uint64_t position_ = 0;
};

TEST_F(FollowerTest, GivesEachCommittedRecordOnce) {
  ListFold all;
  ListFold newer;
  newer.from_the_beginning = false;
  const auto follower = Follow({&all, &newer});
  EXPECT_TRUE(Becomes(all, "rewound 1 2 3 4"));
  EXPECT_TRUE(Becomes(newer, "rewound"));
  Append(2);
  EXPECT_TRUE(Becomes(all, "rewound 1 2 3 4 5 6"));
  EXPECT_TRUE(Becomes(newer, "rewound 5 6"));
}

TEST_F(FollowerTest, GoesOnWhereAFoldStands) {
  ListFold stored({2, *node_.store.RootAt("tebo", 2)});
  const auto follower = Follow({&stored});
  EXPECT_TRUE(Becomes(stored, " 3 4"));
}

TEST_F(FollowerTest, RewindsWhatIsOfAnotherLog) {
  ListFold same_length({4, Sha256({"another"})});
  ListFold longer({9, Sha256({"another"})});
  const auto follower = Follow({&same_length, &longer});
  EXPECT_TRUE(Becomes(same_length, "rewound 1 2 3 4"));
  EXPECT_TRUE(Becomes(longer, "rewound 1 2 3 4"));
}

TEST_F(FollowerTest, ADamagedRecordDoesNotHideTheOthers) {
  // The new engine remembers nothing of what was written. It adds record 5 when it begins to lead.
  node_.Restart();
  ASSERT_TRUE(node_.store.CorruptFrame("tebo", 3));
  ASSERT_OK(node_.engine->Start());
  ListFold fold;
  const auto follower = Follow({&fold});
  EXPECT_TRUE(Becomes(fold, "rewound 1 2 damaged 4 5"));
}

TEST_F(FollowerTest, AFoldThatFailsDoesNotHoldUpTheOthers) {
  ListFold failing;
  ListFold sound;
  failing.Fail({Code::kIo, Msg("no room")});
  const auto follower = Follow({&failing, &sound});
  EXPECT_TRUE(Becomes(sound, "rewound 1 2 3 4"));
  EXPECT_TRUE(WaitUntil([&] { return !follower->status("tebo").ok(); }));
  EXPECT_THAT(follower->status("tebo").message(), HasSubstr("no room"));
  failing.Fail({});
  EXPECT_TRUE(Becomes(failing, "rewound 1 2 3 4"));
  EXPECT_TRUE(WaitUntil([&] { return follower->status("tebo").ok(); }));
}

TEST_F(FollowerTest, ARemovedLogIsForgottenBeforeItMayBeginAgain) {
  ListFold fold;
  const auto follower = Follow({&fold});
  EXPECT_TRUE(Becomes(fold, "rewound 1 2 3 4"));
  fold.Fail({Code::kIo, Msg("no room")});
  const Status removed = node_.Remove("tebo");
  EXPECT_OK(removed);
  EXPECT_TRUE(WaitUntil([&] { return !follower->status("-").ok(); }));
  CreateLog create{.state = MakeControl({"tebo"}, Mode::kMaxPerformance)};
  create.state.config.sync_mirrors = 0;
  EXPECT_EQ(node_.Order("tebo", create).status.code(), Code::kUnavailable);
  fold.Fail({});
  EXPECT_TRUE(WaitUntil([&] { return node_.store.Removed()->empty(); }));
  EXPECT_EQ(fold.text(), "forgot tebo");
  EXPECT_OK(node_.Order("tebo", create).status);
}

// A removal ends just after the follower has read the list of removed logs.
struct StoreWithLateList final : MemoryStore {
  StoreWithLateList() : MemoryStore("uuid-tebo") {}

  Status FinishRemoval(const std::string& log) override {
    ++removals;
    WaitUntil([this] { return lists > 0; });
    return MemoryStore::FinishRemoval(log);
  }
  Result<std::vector<std::string>> Removed() const override {
    Result<std::vector<std::string>> list = MemoryStore::Removed();
    if (removals > 0 && ++lists == 1) {
      WaitUntil([this] { return MemoryStore::Removed()->empty(); });
      ::poll(nullptr, 0, 20);  // the thread that has removed the log ends meanwhile
    }
    return list;
  }

  std::atomic<int> removals = 0;
  mutable std::atomic<int> lists = 0;  // read since the first removal began
};

// A second removal would destroy a log that has been created again under that name.
TEST(Follower, RemovesALogOnlyOnce) {
  StoreWithLateList store;
  TestNode node("tebo", nullptr);
  const EngineOptions options{.node = "tebo",
                              .address = "tebo:1",
                              .accept_log = [](const auto&, const auto&) { return false; }};
  node.engine = std::make_unique<Engine>(options, &store, [](auto...) {});
  ASSERT_OK(node.engine->Start());
  CreateLog create{.state = MakeControl({"tebo"}, Mode::kMaxPerformance)};
  create.state.config.sync_mirrors = 0;
  ASSERT_OK(node.Order("tebo", create).status);
  ASSERT_OK(node.Remove("tebo"));
  CommitFollower follower(node.engine.get(), {}, {.turn_ms = 1});
  follower.Start();
  EXPECT_TRUE(WaitUntil([&store] { return store.lists >= 10; }));
  follower.Stop();
  EXPECT_EQ(store.removals.load(), 1);
}

}  // namespace
}  // namespace kembar
