// SPDX-License-Identifier: Apache-2.0
// ledger_test.cc — the ledger of a log's documents as a fold: applied, taken back when the log is
// cut back, not held up by damaged records; and what of the other nodes' reports counts.
#include "replicator/content/ledger.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "replicator/schema/limits.h"
#include "tests/memory_store.h"
#include "tests/unit/assert_ok.h"
#include "tests/unit/node/chunks/payload.h"
#include "tests/unit/node/store/store_test_log.h"

namespace kembar {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;

class LedgerTest : public ::testing::Test {
 protected:
  LedgerTest() { Write(log_.Append({Control(RecordKind::kEpochStart, Reign("tebo"))})); }

  void Write(LogWrite write) {
    const Status status = WriteOne(store_, std::move(write));
    ASSERT_OK(status);
  }
  // Appends the record of a document of these chunks; its index.
  uint64_t Record(const std::string& path, const std::vector<std::string>& chunks) {
    std::vector<Digest> digests;
    for (const std::string& chunk : chunks) digests.push_back(Sha256({chunk}));
    const uint64_t size = chunks.empty() ? 0 : (chunks.size() - 1) * kChunkBytesMax + 1;
    Write(log_.Append({Put("paket/1", "document/" + path, DocumentPayload(path, size, digests))}));
    return log_.last();
  }
  void BeginEpoch(uint64_t epoch) {
    log_.set_epoch(epoch);
    Write(log_.Append({Control(RecordKind::kEpochStart, Reign("jambi"))}));
  }
  // As the node does, until there is nothing new.
  void Follow() {
    while (true) {
      const LedgerPosition& at = ledger_.position();
      const Result<Digest> root = store_.RootAt("log", at.index);
      const bool same = root.ok() && *root == at.root;
      if (same && at.index == log_.last()) return;
      const LedgerStep step = same ? Step(at) : *StepBack(store_, "log", at);
      steps_ += step.cut ? 100 : 1;
      std::vector<Digest> missing;
      for (const Digest& digest : step.Chunks()) {
        if (!held_.contains(digest)) missing.push_back(digest);
      }
      ledger_.Apply(step, missing);
    }
  }
  LedgerStep Step(const LedgerPosition& at) const {
    FrameBatch batch;
    for (uint64_t index = at.index + 1; index <= log_.last(); ++index) {
      batch.frames.push_back(damaged_ == index ? std::string() : log_.frames()[index - 1]);
    }
    return StepOf(at, *ViewRecords(batch), log_.Root(log_.last()));
  }
  void Store(const std::string& chunk) {
    const Digest digest = Sha256({chunk});
    held_.insert(digest);
    ledger_.Stored(std::span(&digest, 1));
  }
  std::set<uint64_t> Missing() const {
    const auto missing = ledger_.Documents().missing;
    return {missing->begin(), missing->end()};
  }

  MemoryStore store_{"uuid"};
  TestLog log_{"log"};
  Ledger ledger_;
  std::set<Digest> held_;
  uint64_t damaged_ = 0;  // a record that cannot be read
  int steps_ = 0;
};

TEST_F(LedgerTest, KnowsWhichVersionsOfDocumentsAreNotWhole) {
  Store("one");
  Record("a", {"one"});
  const uint64_t b = Record("b", {"one", "two"});
  Write(log_.Append(Puts(3, "mentions document/ in its payload")));
  const uint64_t c = Record("b", {"three", "two"});
  Record("empty", {});
  Follow();
  EXPECT_EQ(ledger_.position().index, log_.last());
  EXPECT_EQ(ledger_.position().root, log_.Root(log_.last()));
  EXPECT_THAT(Missing(), ElementsAre(b, c));
  EXPECT_EQ(ledger_.backlog().open_chunks(), 2u);
  Store("two");
  EXPECT_THAT(Missing(), ElementsAre(c));
  Store("three");
  EXPECT_THAT(Missing(), IsEmpty());
}

TEST_F(LedgerTest, AChunkThatIsLostIsMissingInEveryDocumentThatHasIt) {
  Store("one");
  const uint64_t a = Record("a", {"one"});
  const uint64_t b = Record("b", {"one"});
  Follow();
  const std::vector<uint64_t> documents = {a, b, b + 1};  // the last is not applied yet
  ledger_.Lost(Sha256({"one"}), documents);
  EXPECT_THAT(Missing(), ElementsAre(a, b));
  EXPECT_THAT(ledger_.NextMissing(10, 0, 1), ElementsAre(Sha256({"one"})));
}

TEST_F(LedgerTest, ARecordThatIsNoDocumentIsNotWholeAndNobodyIsAskedForIt) {
  Write(log_.Append({Put("paket/1", "document/x", "no JSON")}));
  Follow();
  EXPECT_THAT(Missing(), ElementsAre(log_.last()));
  EXPECT_THAT(ledger_.NextMissing(10, 0, 1), IsEmpty());
}

TEST_F(LedgerTest, ADamagedRecordHidesNoOther) {
  Write(log_.Append(Puts(40)));
  const uint64_t bad = Record("a", {"one"});
  const uint64_t b = Record("b", {"two"});
  damaged_ = bad;
  Follow();
  EXPECT_EQ(ledger_.position().index, log_.last());
  EXPECT_EQ(ledger_.position().unreadable, bad);
  EXPECT_THAT(Missing(), ElementsAre(bad, b));
}

TEST_F(LedgerTest, GoesBackToWhereTheLogWasCut) {
  const uint64_t a = Record("a", {"one"});
  const uint64_t cut = log_.last();
  Record("b", {"one", "two"});
  Record("c", {"three"});
  Follow();
  Write(log_.Truncate(cut));
  BeginEpoch(2);
  Store("four");
  Record("d", {"four"});  // as long as before
  steps_ = 0;
  Follow();
  EXPECT_EQ(steps_, 101);  // once back, once forth
  EXPECT_THAT(Missing(), ElementsAre(a));
  EXPECT_EQ(ledger_.backlog().open_chunks(), 1u);
  EXPECT_EQ(ledger_.position().root, log_.Root(log_.last()));
  EXPECT_EQ(ledger_.position().epochs.EpochOf(cut + 1), 2u);
}

TEST_F(LedgerTest, AMendedRecordIsLookedAtAgain) {
  Store("one");
  const uint64_t bad = Record("a", {"one"});
  const uint64_t b = Record("b", {"two"});
  damaged_ = bad;
  Follow();
  EXPECT_THAT(Missing(), ElementsAre(bad, b));
  // The same records come again from the primary, up to a point behind the damage.
  const std::vector<std::string> frames = log_.frames();
  damaged_ = 0;
  Write(log_.Truncate(bad - 1));
  Write(log_.Append({*DecodeRecord(frames[bad - 1])}));
  Follow();
  EXPECT_THAT(Missing(), IsEmpty());
}

TEST_F(LedgerTest, NothingIsClaimedAfterALogWasReplacedByAnother) {
  Record("a", {"one"});
  Follow();
  Write(log_.Truncate(0));
  Write(log_.Append({Control(RecordKind::kEpochStart, Reign("bungo"))}));  // the same epoch
  Write(log_.Append(Puts(1)));
  Follow();
  EXPECT_THAT(Missing(), IsEmpty());
  EXPECT_EQ(ledger_.position().index, 2u);
}

TEST_F(LedgerTest, MissingChunksAreGivenOutInTurnAndOnceInAWhile) {
  Record("a", {"one", "two"});
  Record("b", {"one", "three"});
  Follow();
  std::set<Digest> given;
  for (int i = 0; i < 3; ++i) {
    const std::vector<Digest> next = ledger_.NextMissing(1, 100, 200 + i);
    ASSERT_EQ(next.size(), 1u);
    given.insert(next[0]);
  }
  EXPECT_EQ(given.size(), 3u);
  EXPECT_THAT(ledger_.NextMissing(10, 100, 300), IsEmpty());
  EXPECT_EQ(ledger_.NextMissing(10, 201, 400).size(), 2u);
}

TEST_F(LedgerTest, APositionSurvivesTheDisk) {
  Record("a", {"one"});
  BeginEpoch(7);
  Follow();
  const LedgerPosition& position = ledger_.position();
  const std::string bytes = EncodeLedgerPosition(position);
  const Result<LedgerPosition> read = DecodeLedgerPosition(bytes);
  ASSERT_OK(read);
  EXPECT_EQ(read->index, position.index);
  EXPECT_EQ(read->root, position.root);
  EXPECT_EQ(read->epochs, position.epochs);
  for (size_t size = 0; size < bytes.size(); ++size) {
    EXPECT_EQ(DecodeLedgerPosition(bytes.substr(0, size)).status().code(), Code::kCorrupt);
  }
}

// ---- Statements ----

TEST(Holding, SpeaksOnlyAboutWhatIsKnown) {
  const Holding holding{.known_to = 7, .epoch = 1, .missing = {3, 6}};
  EXPECT_TRUE(holding.Holds(1));
  EXPECT_FALSE(holding.Holds(3));
  EXPECT_FALSE(holding.Holds(6));
  EXPECT_TRUE(holding.Holds(7));
  EXPECT_FALSE(holding.Holds(8));
}

TEST_F(LedgerTest, AStatementListsSoManyDocumentsAndIsSilentAboutTheRest) {
  const uint64_t a = Record("a", {"one"});
  const uint64_t b = Record("b", {"two"});
  BeginEpoch(2);
  const uint64_t c = Record("c", {"three"});
  Follow();
  EXPECT_EQ(ledger_.OwnHolding(), (Holding{c, 2, {a, b, c}}));
  EXPECT_EQ(ledger_.OwnHolding(2), (Holding{b, 1, {a, b}}));
}

TEST_F(LedgerTest, WhatAnotherNodeSaidCountsOnlyAboutTheSameRecords) {
  Record("a", {"one"});  // record 2 of epoch 1
  BeginEpoch(3);         // record 3
  Follow();
  const auto counts = [this](uint64_t known_to, uint64_t epoch) {
    ledger_.Hear("jambi", {known_to, epoch, {}});
    return ledger_.Others().contains("jambi");
  };
  EXPECT_TRUE(counts(2, 1));
  EXPECT_TRUE(counts(3, 3));
  EXPECT_TRUE(counts(900, 3));  // that node is ahead, in the same epoch
  EXPECT_FALSE(counts(3, 2));   // its log went on under another primary
  EXPECT_FALSE(counts(900, 4));
  EXPECT_FALSE(counts(0, 0));
  EXPECT_TRUE(counts(2, 1));
  ledger_.Forget("jambi");
  EXPECT_THAT(ledger_.Others(), IsEmpty());
}

}  // namespace
}  // namespace kembar
