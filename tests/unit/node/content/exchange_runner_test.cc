// SPDX-License-Identifier: Apache-2.0
// exchange_runner_test.cc — the runner over a real store and engine, its links made up: a peer that
// hangs or is away holds up nobody else's documents, what a damaged store has lost is set aside at
// the start, and an Ensure is answered whenever it is given up.
#include "node/content/exchange_runner.h"
#include "replicator/schema/limits.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <atomic>
#include <deque>
#include <filesystem>
#include <semaphore>

#include "node/view/follower.h"
#include "tests/unit/assert_ok.h"
#include "tests/unit/node/chunks/damage.h"
#include "tests/unit/node/chunks/payload.h"
#include "tests/unit/node/engine_fixture.h"

namespace kembar {
namespace {

namespace fs = std::filesystem;
using fixture::MakeControl;
using fixture::TestNode;
using fixture::WaitUntil;

class RunnerTest : public ::testing::Test {
 protected:
  RunnerTest() {
    OpenBlobs();
    EXPECT_OK(node_.engine->Start());
  }
  ~RunnerTest() override {
    if (follower_) follower_->Stop();
    if (ledgers_) ledgers_->Stop();
    if (runner_) runner_->Stop();
  }
  std::string blob_dir() const { return dir_.path() + "/blobs"; }
  void OpenBlobs() {
    BlobStoreOptions options;
    options.dir = blob_dir();
    blobs_ = *BlobStore::Open(options);
  }
  void PutAndClose(const std::vector<std::string_view>& chunks) {
    digests_ = *blobs_->Put("log", chunks);
    blobs_.reset();
  }
  void Start(int64_t fetch_ms = 5) {
    LedgersOptions ledgers_options{.turn_ms = 5, .ask_again_ms = 60'000};
    ledgers_options.send = [](const std::string&, const std::string&, const Holding&) {};
    ledgers_ = std::make_unique<DocumentLedgers>(std::move(ledgers_options), node_.engine.get(),
                                                 blobs_.get());
    ExchangeRunnerOptions options;
    options.node = "tebo";
    options.fetch_ms = fetch_ms;
    options.recheck_ms = 5;
    options.send = [this](const std::string& peer, blob::Message message) {
      const auto* request = std::get_if<blob::Request>(&message);
      if (request == nullptr) return;
      std::lock_guard lock(mutex_);
      asked_[peer].insert(request->digests.begin(), request->digests.end());
      order_.insert(order_.end(), request->digests.begin(), request->digests.end());
      if (const auto held = at_peer_.find(request->digests.front()); held != at_peer_.end()) {
        const auto& [digest, bytes] = *held;
        return runner_->Receive(
            peer, blob::Piece{.id = {request->log, digest}, .total = bytes.size(), .data = bytes});
      }
      if (order_.size() > lack_) return;
      runner_->Receive(peer, blob::NotHeld{request->log, request->digests});
    };
    runner_ = std::make_unique<ExchangeRunner>(std::move(options), node_.engine.get(), blobs_.get(),
                                               ledgers_.get());
    ASSERT_OK(ledgers_->Start());
    follower_ =
        std::make_unique<CommitFollower>(node_.engine.get(), std::vector<Fold*>{ledgers_.get()},
                                         CommitFollowerOptions{.turn_ms = 5});
    follower_->Start();
    runner_->Start();
  }
  // A log that also `peer` holds.
  void Create(const std::string& log, const std::string& peer) {
    ASSERT_OK(
        node_.Order(log, CreateLog{.state = MakeControl({"tebo", peer}, Mode::kMaxPerformance)})
            .status);
  }
  // Records a document that is not here, of so many chunks.
  std::vector<Digest> RecordMissing(const std::string& log, uint64_t chunks) {
    std::vector<Digest> digests;
    for (uint64_t i = 0; i < chunks; ++i) digests.push_back(Sha256({log, std::to_string(i)}));
    AppendRequest request;
    request.source = "uji";
    request.position = 1;
    request.drafts.push_back({.package = "paket/1",
                              .item = "document/a",
                              .payload = DocumentPayload("a", chunks * kChunkBytesMax, digests)});
    const Reply reply = node_.Append(log, std::move(request)).get();
    EXPECT_OK(reply.status);
    return digests;
  }
  bool Asked(const std::string& peer, const Digest& digest) {
    std::lock_guard lock(mutex_);
    return asked_[peer].contains(digest);
  }
  // How many chunks were asked for, of anybody, before the first of these; all, if none was.
  size_t AskedBefore(const std::vector<Digest>& digests) {
    std::lock_guard lock(mutex_);
    const std::set<Digest> these(digests.begin(), digests.end());
    const auto first = std::find_if(order_.begin(), order_.end(),
                                    [&](const Digest& digest) { return these.contains(digest); });
    return static_cast<size_t>(first - order_.begin());
  }
  size_t AskedInAll() {
    std::lock_guard lock(mutex_);
    return order_.size();
  }
  bool AllLack(const std::vector<std::string>& logs) {
    return WaitUntil([&] { return ledgers_->Lacking() == logs; });
  }

  TempDir dir_;
  std::unique_ptr<BlobStore> blobs_;
  TestNode node_{"tebo", nullptr};
  std::unique_ptr<DocumentLedgers> ledgers_;
  std::unique_ptr<CommitFollower> follower_;
  std::unique_ptr<ExchangeRunner> runner_;
  std::mutex mutex_;
  std::map<std::string, std::set<Digest>> asked_;
  std::vector<Digest> order_;  // in which chunks were asked for, of all peers
  size_t lack_ = 0;            // so many are answered: not held
  std::vector<Digest> digests_;
  std::map<Digest, std::string> at_peer_;  // these are sent when they are asked for
};

TEST_F(RunnerTest, EachChunkThatArrivesBringsTheNextWithoutATimer) {
  constexpr size_t kChunks = 300;
  Create("log", "jambi");
  const std::vector<Digest> digests = RecordMissing("log", kChunks);
  for (size_t i = 0; i < kChunks; ++i) at_peer_[digests[i]] = "log" + std::to_string(i);
  Start(/*fetch_ms=*/3'600'000);
  ASSERT_TRUE(AllLack({"log"}));
  runner_->PeerConnected("jambi");
  runner_->Receive("jambi", blob::Offer{"log", {digests.front()}});
  EXPECT_TRUE(WaitUntil([&] { return blobs_->Stats().chunks == kChunks; }));
}

TEST_F(RunnerTest, APeerThatHangsHoldsUpNoOtherLog) {
  Create("far", "hung");
  Create("near", "jambi");
  Start();
  runner_->PeerConnected("hung");
  runner_->PeerConnected("jambi");
  RecordMissing("far", 400);
  ASSERT_TRUE(WaitUntil([&] { return runner_->counters().wanted >= 64; }));
  const auto digests = RecordMissing("near", 1);
  EXPECT_TRUE(WaitUntil([&] { return Asked("jambi", digests[0]); }));
}

TEST_F(RunnerTest, LogsThatShareAPeerShareWhatItMayBeAskedFor) {
  Create("a", "jambi");
  Create("z", "jambi");
  const auto a = RecordMissing("a", 1'000);
  const auto z = RecordMissing("z", 1'000);
  lack_ = 96;  // so that it is not asked for more than at first
  Start();
  ASSERT_TRUE(AllLack({"a", "z"}));
  runner_->PeerConnected("jambi");
  ASSERT_TRUE(WaitUntil([&] { return AskedInAll() > 96; }));
  EXPECT_LE(AskedBefore(a), 96u);
  EXPECT_LE(AskedBefore(z), 96u);
}

TEST_F(RunnerTest, ManyLogsThatShareAPeerTakeTurns) {
  std::vector<std::string> names;
  std::vector<Digest> last;
  for (char c = 'a'; c <= 'l'; ++c) {
    names.emplace_back(1, c);
    Create(names.back(), "jambi");
    last = RecordMissing(names.back(), 1'000);
  }
  lack_ = 20'000;  // all
  Start();
  ASSERT_TRUE(AllLack(names));
  runner_->PeerConnected("jambi");
  ASSERT_TRUE(WaitUntil([&] { return AskedInAll() > 1'500; }));
  EXPECT_LE(AskedBefore(last), 1'500u);
}

TEST_F(RunnerTest, WhatNobodyCanBeAskedForIsAskedForAsSoonAsSomebodyIsLinked) {
  Create("far", "bungo");
  Create("near", "jambi");
  const auto far = RecordMissing("far", 1);
  Start();
  runner_->PeerConnected("jambi");
  // By then it has been the turn of the log `far`, too.
  ASSERT_TRUE(WaitUntil([&] { return ledgers_->Documents("far").missing->size() == 1; }));
  const auto near = RecordMissing("near", 1);
  ASSERT_TRUE(WaitUntil([&] { return Asked("jambi", near[0]); }));
  runner_->PeerConnected("bungo");
  EXPECT_TRUE(WaitUntil([&] { return Asked("bungo", far[0]); }));
}

TEST_F(RunnerTest, WhatADamagedStoreHasLostIsSetAsideAtTheStart) {
  PutAndClose({"one", "two", "three"});
  RemovePacks(blob_dir());
  OpenBlobs();
  EXPECT_EQ(blobs_->Missing("log", digests_)->size(), 0u);
  Start();
  EXPECT_TRUE(WaitUntil([&] { return !blobs_->doubtful(); }));
  EXPECT_EQ(blobs_->Missing("log", digests_)->size(), 3u);
}

TEST_F(RunnerTest, ADamagedStoreThatCannotBeReadIsCheckedAgainUntilItCan) {
  std::vector<std::string> chunks = {"one", "two"};
  if (Sha256({chunks[1]}) < Sha256({chunks[0]})) std::swap(chunks[0], chunks[1]);
  PutAndClose({chunks[0]});
  const std::vector<fs::path> unreadable = FilesBelow(blob_dir(), ".pack");
  RemovePacks(blob_dir());
  OpenBlobs();
  PutAndClose({chunks[1]});
  RemovePacks(blob_dir());
  OpenBlobs();
  // Reading it is an error that does not tell of damage.
  for (const fs::path& file : unreadable) fs::create_symlink(file, file);
  Start();
  // Chunks are checked in order of name, so by then reading the other has failed.
  ASSERT_TRUE(WaitUntil([&] { return blobs_->Missing("log", digests_)->size() == 1; }));
  EXPECT_TRUE(blobs_->doubtful());
  for (const fs::path& file : unreadable) fs::remove(file);
  EXPECT_TRUE(WaitUntil([&] { return !blobs_->doubtful(); }));
  digests_.push_back(Sha256({chunks[0]}));
  EXPECT_EQ(blobs_->Missing("log", digests_)->size(), 2u);
}

TEST_F(RunnerTest, AnEnsureIsAnsweredWheneverItIsGivenUp) {
  const auto state = MakeControl({"tebo", "jambi"});  // its mirror never comes
  node_.engine->Order("log", CreateLog{.state = state}, [](const Reply&) {});
  Start();
  const auto digests = *blobs_->Put("log", std::vector<std::string_view>{"chunk"});
  constexpr int kAtOnce = 32;
  std::counting_semaphore<> slots(kAtOnce);
  std::atomic<int> timeouts{0};
  const auto has_space = [&slots] { return slots.try_acquire_for(std::chrono::seconds(10)); };
  constexpr int kRounds = 20'000;
  std::deque<uint64_t> asked;
  for (int round = 0; round < kRounds; ++round) {
    ASSERT_TRUE(has_space()) << round;
    asked.push_back(runner_->Ensure("log", digests, [&](const Result<uint32_t>& result) {
      if (result.status().code() == Code::kTimeout) ++timeouts;
      slots.release();
    }));
    // Some others are asked for first, so it is given up before, while or after it begins.
    while (asked.size() > static_cast<size_t>(round % (kAtOnce / 2))) {
      runner_->GiveUp(asked.front());
      asked.pop_front();
    }
  }
  for (const uint64_t id : asked) runner_->GiveUp(id);
  for (int i = 0; i < kAtOnce; ++i) ASSERT_TRUE(has_space()) << i;
  EXPECT_EQ(timeouts, kRounds);
}

}  // namespace
}  // namespace kembar
