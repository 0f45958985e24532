// SPDX-License-Identifier: Apache-2.0
// ledgers_test.cc — the ledgers of a node's logs at work: they follow the engine and the store of
// chunks, survive a restart without reading everything again, and tell the other nodes.
#include "node/content/ledgers.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <filesystem>

#include "node/service/clock.h"
#include "node/view/follower.h"
#include "replicator/base/time.h"
#include "replicator/erasure/coordinator.h"
#include "replicator/log/merkle.h"
#include "replicator/schema/carrier.h"
#include "tests/unit/assert_ok.h"
#include "tests/unit/node/chunks/damage.h"
#include "tests/unit/node/chunks/payload.h"
#include "tests/unit/node/engine_fixture.h"
#include "tests/unit/node/store/rocks_test_util.h"

namespace kembar {
namespace {

using fixture::MakeControl;
using fixture::TestNode;
using fixture::WaitUntil;
using ::testing::ElementsAre;
using ::testing::IsEmpty;

class LedgersTest : public ::testing::Test {
 protected:
  LedgersTest() {
    OpenBlobs();
    for (const char* log : {"log", "other"}) {
      const auto state = MakeControl({"tebo", "jambi"}, Mode::kMaxPerformance);
      EXPECT_OK(node_.Order(log, CreateLog{.state = state}).status);
    }
  }
  ~LedgersTest() override { Stop(); }
  void Stop() {
    follower_.reset();
    ledgers_.reset();
  }

  std::string blob_dir() const { return dir_.path() + "/blobs"; }
  void OpenBlobs() {
    BlobStoreOptions options;
    options.dir = blob_dir();
    blobs_ = *BlobStore::Open(options);
  }
  void Start(LedgersOptions options = {}) {
    options.turn_ms = 2;
    options.send = [this](const std::string& peer, const std::string& log,
                          const Holding& sent_holding) {
      MutexLock lock(&mutex_);
      holdings_[peer + "/" + log].push_back(sent_holding);
    };
    ledgers_ =
        std::make_unique<DocumentLedgers>(std::move(options), node_.engine.get(), blobs_.get());
    blobs_->OnStored([this](const std::string& log, std::span<const Digest> digests) {
      ledgers_->OnStored(log, digests);
    });
    blobs_->OnDamage(
        [this](const std::string& log, const Digest& digest) { ledgers_->OnDamage(log, digest); });
    ASSERT_OK(ledgers_->Start());
    follower_ =
        std::make_unique<CommitFollower>(node_.engine.get(), std::vector<Fold*>{ledgers_.get()},
                                         CommitFollowerOptions{.turn_ms = 2});
    follower_->Start();
  }
  // With everything in blob files.
  void Restart(const std::function<void()>& meanwhile, LedgersOptions options = {}) {
    Stop();
    blobs_.reset();
    meanwhile();
    OpenBlobs();
    Start(std::move(options));
  }
  // Records a document of one chunk; its index.
  uint64_t Record(const std::string& path, const std::string& content,
                  const std::string& log = "log") {
    AppendRequest request;
    request.source = "uji";
    request.position = ++position_;
    request.drafts.push_back(
        {.package = "paket/1",
         .item = "document/" + path,
         .payload = DocumentPayload(path, content.size(), {Sha256({content})})});
    const Reply reply = node_.Append(log, std::move(request)).get();
    EXPECT_OK(reply.status);
    return reply.index;
  }
  void Put(const std::string& content, const std::string& log = "log") {
    const std::string_view chunk = content;
    EXPECT_OK(blobs_->Put(log, std::span(&chunk, 1)));
  }
  bool Checked(uint64_t index, const std::string& log = "log") {
    return WaitUntil([&] { return ledgers_->Documents(log).checked_to >= index; });
  }
  std::set<uint64_t> Missing(const std::string& log = "log") {
    const auto missing = ledgers_->Documents(log).missing;
    return {missing->begin(), missing->end()};
  }
  bool Sends(const std::string& peer_and_log, const std::vector<uint64_t>& missing) {
    return WaitUntil([&] {
      MutexLock lock(&mutex_);
      const auto& all = holdings_[peer_and_log];
      return !all.empty() && all.back().known_to > 0 && all.back().missing == missing;
    });
  }

  TempDir dir_;
  std::unique_ptr<BlobStore> blobs_;
  fixture::Nodes nodes_;
  TestNode& node_ = nodes_.Add("tebo");
  Mutex mutex_;
  std::map<std::string, std::vector<Holding>> holdings_ GUARDED_BY(mutex_);
  std::unique_ptr<DocumentLedgers> ledgers_;
  std::unique_ptr<CommitFollower> follower_;
  uint64_t position_ = 0;
};

TEST_F(LedgersTest, FollowsRecordsAndChunksOfEachLog) {
  Put("one");
  Record("a", "one");
  const uint64_t b = Record("b", "two");
  Start();
  ASSERT_TRUE(Checked(b));
  EXPECT_THAT(Missing(), ElementsAre(b));
  const uint64_t other = Record("a", "one", "other");  // this log does not have that chunk
  ASSERT_TRUE(Checked(other, "other"));
  EXPECT_THAT(Missing("other"), ElementsAre(other));
  EXPECT_THAT(ledgers_->Lacking(), ElementsAre("log", "other"));
  EXPECT_THAT(ledgers_->NextMissing("other", 9), ElementsAre(Sha256({"one"})));
  EXPECT_THAT(ledgers_->NextMissing("other", 9), IsEmpty());
  Put("two");
  EXPECT_THAT(Missing(), IsEmpty());
  EXPECT_THAT(Missing("other"), ElementsAre(other));
}

TEST_F(LedgersTest, AfterARestartAllIsKnownAtOnceAlsoWhatCameAndWentMeanwhile) {
  Put("lost");
  const uint64_t a = Record("a", "lost");
  Record("b", "comes");
  const uint64_t c = Record("c", "never");
  Start();
  ASSERT_TRUE(Checked(c));
  ASSERT_TRUE(node_.store.CorruptFrame("log", a));  // would be seen if it was read again
  Restart([&] {
    FlipInChunk(blob_dir(), "lost", 1);
    OpenBlobs();
    EXPECT_EQ(blobs_->Get("log", Sha256({"lost"})).status().code(), Code::kCorrupt);
    Put("comes");
    blobs_.reset();
  });
  EXPECT_EQ(ledgers_->Documents("log").checked_to, c);
  EXPECT_THAT(Missing(), ElementsAre(a, c));
  Put("lost");
  EXPECT_THAT(Missing(), ElementsAre(c));
}

TEST_F(LedgersTest, ADamagedChunkIsMissingAtOnceInItsDocuments) {
  Put("one");
  const uint64_t a = Record("a", "one");
  Record("b", "two");
  const uint64_t c = Record("c", "one");
  Start();
  ASSERT_TRUE(Checked(c));
  Restart([&] { FlipInChunk(blob_dir(), "one", 1); });
  Put("two");
  EXPECT_THAT(Missing(), IsEmpty());
  ASSERT_EQ(blobs_->Get("log", Sha256({"one"})).status().code(), Code::kCorrupt);
  EXPECT_THAT(Missing(), ElementsAre(a, c));
  EXPECT_EQ(ledgers_->Documents("log").checked_to, c);
}

TEST_F(LedgersTest, WithoutItsFilesTheStoreOfChunksClaimsNothingUntilItIsChecked) {
  Put("one");
  const uint64_t a = Record("a", "one");
  Start();
  ledgers_->PeerConnected("jambi");
  ASSERT_TRUE(Checked(a) && Sends("jambi/log", {}));
  Restart([&] { RemovePacks(blob_dir()); });
  ASSERT_TRUE(blobs_->doubtful());
  EXPECT_EQ(ledgers_->Documents("log").checked_to, 0u);
  ASSERT_OK(blobs_->EndDoubts([] { return true; }));
  EXPECT_EQ(ledgers_->Documents("log").checked_to, a);
  EXPECT_THAT(Missing(), ElementsAre(a));
}

TEST_F(LedgersTest, ALogThatLacksMuchNoticesChunksThatNobodyAskedForAlsoAfterARestart) {
  constexpr size_t kFiles = kOpenChunksMax + 50;
  std::vector<std::string> contents;
  uint64_t last = 0;
  for (size_t i = 0; i < kFiles; ++i) {
    last = Record(std::to_string(i), contents.emplace_back(std::to_string(10'000 + i)));
  }
  const auto lacks = [this](size_t files) {
    return WaitUntil([&] {
      const Filling filling = ledgers_->FillingOf("log");
      return filling.documents == files && filling.bytes == 5 * files;
    });
  };
  Start();
  ASSERT_TRUE(Checked(last) && lacks(kFiles));
  Put(contents.back());
  EXPECT_TRUE(lacks(kFiles - 1));
  Restart([] {});
  EXPECT_EQ(Missing().size(), kFiles - 1);
  EXPECT_TRUE(lacks(kFiles - 1));
  const std::vector<std::string_view> rest(contents.begin() + 1, contents.end());
  ASSERT_OK(blobs_->Put("log", rest));
  EXPECT_TRUE(lacks(1));
  EXPECT_THAT(ledgers_->NextMissing("log", 9), ElementsAre(Sha256({contents.front()})));
}

TEST_F(LedgersTest, DocumentsAreComingOnlyWhileALinkedSiteHoldsOne) {
  Start();
  const uint64_t last = Record("a", "one");
  ASSERT_TRUE(Checked(last));
  const uint64_t epoch = node_.StatusOf("log").epoch;
  ledgers_->PeerConnected("jambi");
  ledgers_->Receive("jambi", "log", {last, epoch, {last}});
  EXPECT_FALSE(ledgers_->FillingOf("log").coming);
  ledgers_->Receive("jambi", "log", {last, epoch, {}});
  EXPECT_TRUE(ledgers_->FillingOf("log").coming);
  ledgers_->PeerDisconnected("jambi");
  EXPECT_FALSE(ledgers_->FillingOf("log").coming);
}

TEST_F(LedgersTest, TellsTheLogsNodesWhatHasChangedAndANewLinkEverything) {
  Start({.pause_ms = 1});
  ledgers_->PeerConnected("jambi");
  ledgers_->PeerConnected("stranger");
  const uint64_t a = Record("a", "one");
  ASSERT_TRUE(Sends("jambi/log", {a}));
  Put("one");
  ASSERT_TRUE(Sends("jambi/log", {}));
  ASSERT_TRUE(Sends("jambi/other", {}));
  {
    MutexLock lock(&mutex_);
    EXPECT_EQ(holdings_.count("stranger/log"), 0u);
    holdings_.clear();
  }
  ledgers_->PeerDisconnected("jambi");
  ledgers_->PeerConnected("jambi");
  EXPECT_TRUE(Sends("jambi/log", {}));
}

TEST_F(LedgersTest, ThatTheLastDocumentHasComeIsToldAtOnce) {
  Start({.pause_ms = 1, .listed_per_s = 1});  // each document listed makes it wait a second
  ledgers_->PeerConnected("jambi");
  for (int i = 0; i < 100; ++i) Record(std::to_string(i), "one");
  ASSERT_TRUE(WaitUntil([&] {
    MutexLock lock(&mutex_);
    return !holdings_["jambi/log"].empty() && !holdings_["jambi/log"].back().missing.empty();
  }));
  Put("one");
  EXPECT_TRUE(Sends("jambi/log", {}));
}

TEST_F(LedgersTest, APeerThatInventsLogsHarmsOnlyItself) {
  Start({.early_logs_max = 2});
  for (const char* log : {"x", "y", "z", "new"}) ledgers_->Receive("bungo", log, {});
  // Both speak before the log is here.
  const Holding holding{1, MakeEpoch(1, DirectoryOf("uuid-tebo")), {}};
  for (const char* peer : {"bungo", "jambi"}) ledgers_->Receive(peer, "new", holding);
  ASSERT_OK(node_.Order("new", CreateLog{.state = MakeControl({"tebo"})}).status);
  ASSERT_TRUE(Checked(1, "new"));
  EXPECT_TRUE(ledgers_->HoldingsOfPeers("new").contains("jambi"));
  EXPECT_FALSE(ledgers_->HoldingsOfPeers("new").contains("bungo"));
}

TEST_F(LedgersTest, WhatAPeerSaidCountsWhileItIsAwayButNotWhenItIsBack) {
  Start();
  const uint64_t last = Record("a", "one");
  ASSERT_TRUE(Checked(last));
  const uint64_t epoch = node_.StatusOf("log").epoch;
  ledgers_->PeerConnected("jambi");
  ledgers_->Receive("jambi", "log", {last, epoch, {last}});
  ledgers_->PeerDisconnected("jambi");
  EXPECT_EQ(*ledgers_->HoldingsOfPeers("log").at("jambi"), (Holding{last, epoch, {last}}));
  EXPECT_THAT(ledgers_->HoldingsOfPeers("other"), IsEmpty());
  ledgers_->PeerConnected("jambi");  // with its disk or with another one
  EXPECT_THAT(ledgers_->HoldingsOfPeers("log"), IsEmpty());
}

TEST_F(LedgersTest, AReleasedPutIsNotMissingAlsoWhenTheLogIsReadAgain) {
  const uint64_t a = Record("a", "one");
  const uint64_t b = Record("b", "two");
  Start();
  ASSERT_TRUE(Checked(b));
  const auto erased = std::make_shared<const ErasedPuts>(ErasedPuts{{a, "id"}});
  ledgers_->SetErasures("log", {.erased = erased});
  const DocumentChunks document{a, {Sha256({"one"})}};
  ASSERT_OK(ledgers_->Unname("log", {&document, 1}));
  EXPECT_THAT(Missing(), ElementsAre(b));
  EXPECT_THAT(ledgers_->NextMissing("log", 9), ElementsAre(Sha256({"two"})));
  EXPECT_EQ(ledgers_->Documents("log").erased, erased);
  ASSERT_OK(ledgers_->Restart("log"));
  const uint64_t c = Record("c", "three");
  ASSERT_TRUE(Checked(c));
  EXPECT_THAT(Missing(), ElementsAre(b, c));
  EXPECT_EQ(ledgers_->DeleteErased("log", document.chunks, false, c + 1).code(),
            Code::kUnavailable);
}

TEST_F(LedgersTest, TheWeekOfFoundChunksBeginsWhenAnotherSiteConfirmsTheRecords) {
  for (const char* content : {"named", "unnamed"}) Put(content);
  Put("of an absent log", "absent");
  const uint64_t last = Record("a", "named");
  Restart([this] {
    for (const auto& entry : std::filesystem::directory_iterator(blob_dir())) {
      if (entry.is_regular_file()) std::filesystem::remove(entry.path());  // only the packs stay
    }
  });
  const auto held_on_day = [&](int64_t day) {
    EXPECT_TRUE(Checked(last));
    ledgers_->CollectUnnamed(WallUs() + day * kDayUs);
    Restart([] {});
    return blobs_->Stats().chunks;
  };
  EXPECT_EQ(held_on_day(10), 3u);
  EXPECT_EQ(held_on_day(20), 3u);
  nodes_.Add("jambi");
  nodes_.Link("tebo", "jambi", true);
  ASSERT_TRUE(WaitUntil([&] { return node_.StatusOf("log").state == LogState::kProtected; }));
  EXPECT_EQ(held_on_day(30), 3u);
  EXPECT_EQ(held_on_day(36), 3u);
  EXPECT_EQ(held_on_day(38), 2u);
  EXPECT_EQ(blobs_->Get("log", Sha256({"unnamed"})).status().code(), Code::kNotFound);
}

// The log ends with a record that is stored but not committed, so the ledger has not read it.
class LedgersCollectTest : public LedgersTest {
 protected:
  void SetUp() override {
    committed_ = Record("a", "committed");
    Start();
    ASSERT_TRUE(Checked(committed_));
    Fill();
    Recovered log = *node_.store.Recover("log");
    const std::string frame =
        EncodeRecord({.index = committed_ + 1,
                      .epoch = log.history.LastEpoch(),
                      .time_us = log.last_time_us,
                      .kind = RecordKind::kPut,
                      .source = "uji",
                      .position = ++position_,
                      .package = "paket/1",
                      .item = "document/b",
                      .payload = DocumentPayload("b", 4, {Sha256({"late"})})});
    FrameBatch batch{.first_index = committed_ + 1, .prev_root = log.frontier.Root()};
    LogWrite write{.log = "log"};
    log.frontier.Append(merkle::HashLeaf(frame), &write.nodes);
    batch.frames = {frame};
    batch.bytes = frame.size();
    batch.root = log.frontier.Root();
    write.batch = std::make_shared<FrameBatch>(std::move(batch));
    ASSERT_OK(node_.store.Write({&write, 1}));
  }
  virtual void Fill() {
    for (const char* content : {"committed", "late", "forgotten"}) Put(content);
  }
  std::vector<std::string> HeldAfterAWeek() {
    ledgers_->CollectUnnamed(WallUs() + 8 * kDayUs);
    return Held();
  }
  std::vector<std::string> Held() {
    std::vector<std::string> held{"committed", "late", "forgotten"};
    std::erase_if(held, [this](auto& one) { return !blobs_->Get("log", Sha256({one})).ok(); });
    return held;
  }

  uint64_t committed_ = 0;
};

TEST_F(LedgersCollectTest, TheContentOfARecordThatWaitsForAMirrorStays) {
  EXPECT_THAT(HeldAfterAWeek(), ElementsAre("committed", "late"));
}

TEST_F(LedgersCollectTest, WhatOneUploaderHasGivenUpGoesWithoutTheWeek) {
  const std::vector<std::string_view> sent = {"dump", "shared", "kept", "forgotten"};
  ASSERT_OK(blobs_->PutAsked("log", sent, {7, 1, 0}));
  ASSERT_OK(blobs_->NoteAsked("log", std::vector{Sha256({"shared"})}, {}));
  const uint64_t epoch = node_.store.Recover("log")->history.LastEpoch();
  blobs_->Abandon({"log", {7, 1, 1}, {Sha256({"kept"})}, epoch, committed_});
  ledgers_->CollectGivenUp(WallUs() + kDayUs);
  for (const std::string_view content : sent) {
    EXPECT_EQ(blobs_->Get("log", Sha256({content})).ok(), content != "dump") << content;
  }
  EXPECT_TRUE(blobs_->LogsWithGivenUp().empty());
}

TEST_F(LedgersCollectTest, TheContentOfAQuarantinedRecordStays) {
  const LogWrite cut{.log = "log", .truncate = Truncation{.after = committed_}};
  ASSERT_OK(node_.store.Write({&cut, 1}));
  EXPECT_THAT(HeldAfterAWeek(), ElementsAre("committed", "late"));
}

TEST_F(LedgersCollectTest, NothingGoesWhileARecordCannotBeRead) {
  ASSERT_TRUE(node_.store.CorruptFrame("log", committed_ + 1));
  EXPECT_THAT(HeldAfterAWeek(), ElementsAre("committed", "late", "forgotten"));
}

class LedgersCarriedTest : public LedgersCollectTest {
 protected:
  void Fill() override {
    std::vector<Digest> dump(17'000);  // more than a site can await
    for (size_t i = 0; i < dump.size(); ++i) dump[i] = Sha256({std::to_string(i)});
    ASSERT_OK(blobs_->NoteAsked("log", dump, {kCarrier}));
    const std::vector<std::string_view> disk = {"committed", "late", "forgotten"};
    ASSERT_OK(blobs_->PutAsked("log", disk, {kCarrier}));
  }
  std::vector<std::string> HeldWhenFull(const std::string& log) {
    ledgers_->Stop();  // so that its thread does not take this sweep
    ledgers_->SetGivingWay({log});
    ledgers_->CollectCarried(WallUs());
    return Held();
  }
};

TEST_F(LedgersCarriedTest, OnlyWhatNoRecordNeedsGivesWayAlsoAfterARestart) {
  EXPECT_THAT(HeldWhenFull("other"), ElementsAre("committed", "late", "forgotten"));
  Restart([] {});
  ASSERT_TRUE(Checked(committed_));
  Put("uploaded");
  EXPECT_THAT(HeldWhenFull("log"), ElementsAre("committed", "late"));
  EXPECT_OK(blobs_->Get("log", Sha256({"uploaded"})));
}

}  // namespace
}  // namespace kembar
