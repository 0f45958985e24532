// SPDX-License-Identifier: Apache-2.0
// spot_checks_test.cc — the primary accepts the proof of a mirror that holds its data. It names a
// mirror that lacks a document, or that does not answer.
#include "node/repair/spot_checks.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <atomic>

#include "node/view/follower.h"
#include "tests/unit/assert_ok.h"
#include "tests/unit/node/chunks/damage.h"
#include "tests/unit/node/chunks/payload.h"
#include "tests/unit/node/engine_fixture.h"

namespace kembar {
namespace {

using fixture::MakeControl;
using fixture::WaitUntil;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

constexpr char kCheckedLog[] = "tebo";
constexpr char kChunk[] = "isi dokumen";

// Local packs that can pretend to be in a bucket that is away.
class AbsentPacks final : public PackStore {
 public:
  AbsentPacks(std::unique_ptr<PackStore> local, const std::atomic<bool>* away)
      : local_(std::move(local)), away_(away) {}
  Result<std::string> Read(const PackId& pack, uint64_t at, size_t bytes, PackRead how) override {
    if (*away_) return Status(Code::kUnavailable, Msg("away"));
    return local_->Read(pack, at, bytes, how);
  }
  Status Append(const PackId& pack, uint64_t at, std::span<const std::string_view> parts) override {
    return local_->Append(pack, at, parts);
  }
  Status Seal(const PackId& pack) override { return local_->Seal(pack); }
  Status Delete(const PackId& pack) override { return local_->Delete(pack); }
  Status DeleteLog(const std::string& log) override { return local_->DeleteLog(log); }
  std::vector<PackInfo> ListLocal() const override { return local_->ListLocal(); }
  uint64_t LocalBytes() const override { return local_->LocalBytes(); }

 private:
  const std::unique_ptr<PackStore> local_;
  const std::atomic<bool>* const away_;
};

struct CheckedSite {
  CheckedSite(fixture::TestNode* node_in, const std::function<void(const SpotCheck&)>& send)
      : node(node_in) {
    BlobStoreOptions options;
    options.dir = dir.path() + "/blobs";
    options.wrap_packs = [this](std::unique_ptr<PackStore> local) {
      return Result<std::unique_ptr<PackStore>>(
          std::make_unique<AbsentPacks>(std::move(local), &away));
    };
    blobs = *BlobStore::Open(options);
    ledgers = std::make_unique<DocumentLedgers>(LedgersOptions{.send = [](auto&&...) {}},
                                                node->engine.get(), blobs.get());
    EXPECT_OK(ledgers->Start());
    follower = std::make_unique<CommitFollower>(
        node->engine.get(), std::vector<Fold*>{ledgers.get()}, CommitFollowerOptions{.turn_ms = 5});
    follower->Start();
    checks = std::make_unique<SpotChecks>(
        [send](const std::string&, const std::string&, const SpotCheck& check) { send(check); },
        node->engine.get(), blobs.get(), ledgers.get());
  }
  ~CheckedSite() {
    checks->Stop();
    follower->Stop();
    ledgers->Stop();
  }

  fixture::TestNode* node;
  TempDir dir;
  std::atomic<bool> away = false;
  std::unique_ptr<BlobStore> blobs;
  std::unique_ptr<DocumentLedgers> ledgers;
  std::unique_ptr<CommitFollower> follower;
  std::unique_ptr<SpotChecks> checks;
};

class SpotChecksTest : public ::testing::Test {
 protected:
  SpotChecksTest() {
    nodes_.Link("tebo", "jambi", true);
    EXPECT_OK(
        tebo_.node->Order(kCheckedLog, CreateLog{.state = MakeControl({"tebo", "jambi"})}).status);
    const std::string_view chunk = kChunk;
    const std::vector<Digest> digests = *tebo_.blobs->Put(kCheckedLog, {&chunk, 1});
    AppendRequest request{.source = "documents/uji", .position = 1};
    request.drafts.push_back({.package = "paket/1",
                              .item = "document/a",
                              .payload = DocumentPayload("a", chunk.size(), digests)});
    const Reply reply = tebo_.node->Append(kCheckedLog, std::move(request)).get();
    EXPECT_OK(reply.status);
    EXPECT_TRUE(
        WaitUntil([&] { return tebo_.ledgers->applied(kCheckedLog).index >= reply.index; }));
    // The mirror says that it holds the document.
    tebo_.ledgers->PeerConnected("jambi");
    tebo_.ledgers->Receive("jambi", kCheckedLog, {.known_to = reply.index, .epoch = reply.epoch});
  }

  // What the primary's status says about the mirror.
  std::string Trouble() {
    std::map<std::string, ReplicaStatus> logs = {{kCheckedLog, tebo_.node->StatusOf(kCheckedLog)}};
    tebo_.checks->AddTroubles(&logs);
    return logs[kCheckedLog].peers.at(0).trouble;
  }
  std::string TroubleAfterAnswer() {
    const int before = answers_;
    tebo_.checks->Ask();
    EXPECT_TRUE(WaitUntil([&] { return answers_ > before; }));
    return Trouble();
  }

  fixture::Nodes nodes_;
  std::atomic<int> answers_ = 0;
  std::atomic<bool> silent_ = false;
  std::atomic<bool> reflects_ = false;  // the mirror sends everything back as it has come
  std::atomic<int> sent_ = 0;           // by the primary
  CheckedSite jambi_{&nodes_.Add("jambi"), [this](const SpotCheck& answer) {
                       tebo_.checks->Receive("jambi", kCheckedLog, answer);
                       ++answers_;
                     }};
  CheckedSite tebo_{&nodes_.Add("tebo"), [this](const SpotCheck& question) {
                      EXPECT_FALSE(question.chunk.empty());
                      ++sent_;
                      if (reflects_) return tebo_.checks->Receive("jambi", kCheckedLog, question);
                      if (!silent_) jambi_.checks->Receive("tebo", kCheckedLog, question);
                    }};
};

TEST_F(SpotChecksTest, AMirrorThatLacksADocumentIsNamedUntilItHasIt) {
  EXPECT_THAT(TroubleAfterAnswer(), HasSubstr("cannot show"));
  const std::string_view chunk = kChunk;
  ASSERT_OK(jambi_.blobs->Put(kCheckedLog, {&chunk, 1}));
  EXPECT_THAT(TroubleAfterAnswer(), IsEmpty());
}

TEST_F(SpotChecksTest, OneLostQuestionIsNoTroubleButSilenceIs) {
  silent_ = true;
  tebo_.checks->Ask();
  tebo_.checks->Ask();
  EXPECT_THAT(Trouble(), IsEmpty());
  tebo_.checks->Ask();
  EXPECT_THAT(Trouble(), HasSubstr("does not show"));
}

TEST_F(SpotChecksTest, AMirrorWhoseBucketIsAwayIsNotSaidToHaveLostADocument) {
  const std::string_view chunk = kChunk;
  ASSERT_OK(jambi_.blobs->Put(kCheckedLog, {&chunk, 1}));
  jambi_.away = true;
  EXPECT_TRUE(WaitUntil([&] {
    tebo_.checks->Ask();
    return !Trouble().empty();
  }));
  EXPECT_THAT(Trouble(), HasSubstr("does not show"));
  jambi_.checks->Stop();
  EXPECT_EQ(answers_, 0);
}

TEST_F(SpotChecksTest, AMirrorCannotGetTheProofFromItsPrimary) {
  reflects_ = true;
  tebo_.checks->Ask();
  EXPECT_TRUE(WaitUntil([&] { return !Trouble().empty(); }));
}

TEST_F(SpotChecksTest, ARightAnswerLastsForTenTurns) {
  const std::string_view chunk = kChunk;
  ASSERT_OK(jambi_.blobs->Put(kCheckedLog, {&chunk, 1}));
  EXPECT_THAT(TroubleAfterAnswer(), IsEmpty());
  for (int turn = 1; turn < 10; ++turn) tebo_.checks->Ask();
  EXPECT_EQ(sent_, 1);
  EXPECT_THAT(TroubleAfterAnswer(), IsEmpty());
}

// A primary asks about all its logs at the same time.
TEST_F(SpotChecksTest, QuestionsAboutManyLogsAreAllAnswered) {
  const std::vector<std::string> logs = {"a", "b", "c", "d", "e", "f", "g", "h"};
  for (const std::string& log : logs) {
    ASSERT_OK(tebo_.node->Order(log, CreateLog{.state = MakeControl({"tebo", "jambi"})}).status);
    ASSERT_TRUE(WaitUntil([&] {
      return jambi_.node->engine->Holds(log) && jambi_.node->StatusOf(log).primary == "tebo";
    }));
  }
  for (const std::string& log : logs)
    jambi_.checks->Receive("tebo", log, {.nonce = "n", .index = 1});
  EXPECT_TRUE(WaitUntil([&] { return answers_ == 8; }));
}

TEST_F(SpotChecksTest, AnOldAnswerProvesNothing) {
  SpotCheck old{.nonce = "old", .index = 1, .proof = "x"};
  tebo_.checks->Receive("jambi", kCheckedLog, old);
  EXPECT_THAT(Trouble(), IsEmpty());
}

}  // namespace
}  // namespace kembar
