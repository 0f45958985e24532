// SPDX-License-Identifier: Apache-2.0
// signer_test.cc — what primaries and mirrors sign: single cases, and seeded runs in which messages
// are lost, nodes restart and the primary lies.
#include "replicator/checkpoints/signer.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <deque>
#include <random>

#include "replicator/checkpoints/kept_notes.h"
#include "tests/unit/assert_ok.h"

namespace kembar {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;

// Each character of `records` is one record. Its root stands for the Merkle root.
struct SigningSite {
  explicit SigningSite(const std::string& site)
      : name(site),
        keys{NoteSigner(site, NoteKeyType::kSigning, AsBytes(Sha256({site, "1"}))),
             NoteSigner(site, NoteKeyType::kCosigning, AsBytes(Sha256({site, "4"}))),
             {}} {
    keys.all = {keys.signing.key(), keys.cosigning.key()};
    status.primary = "tebo";
    status.role = site == "tebo" ? Role::kPrimary : Role::kMirror;
    status.control.log_uuid = "uuid";
    status.control.config.members = {{"tebo", "", 1}, {"jambi", "", 2}, {"bungo", "", 3}};
    status.history.Append({kFirstEpoch, 1, false, false});
    if (site == "tebo") status.peers = {{.name = "jambi"}, {.name = "bungo"}};
  }
  void Hold(const std::string& all, size_t committed = SIZE_MAX) {
    records = all;
    status.durable_index = all.size();
    status.commit_index = std::min(committed, all.size());
  }
  HeldLog Held() const {
    return {"lpse", status,
            [this](uint64_t size) -> Result<Digest> { return Sha256({records.substr(0, size)}); }};
  }
  void Restart() {
    signer = LogSigner(*DecodeSigningState(EncodeSigningState(signer.state())), signer.keys());
  }
  uint64_t Signed() const { return signer.Facts().signed_index; }
  std::vector<Condition> Alarms() const {
    std::vector<Condition> all;
    for (const Alarm& alarm : signer.Facts().alarms) all.push_back(alarm.condition);
    return all;
  }

  std::string name, records;
  SiteKeys keys;
  ReplicaStatus status;
  LogSigner signer;
};

class SignerTest : public ::testing::Test {
 protected:
  struct Sent {
    std::string from, to;
    CheckpointMessage message;
  };

  SigningSite& Site(const std::string& name) {
    return name == "tebo" ? tebo_ : name == "jambi" ? jambi_ : bungo_;
  }
  SignerEffects Poll(SigningSite* site) {
    std::set<std::string> linked = linked_;
    linked.erase(site->name);
    SignerEffects effects = site->signer.Poll(
        site->Held(), {site->name, &site->keys, &linked, {now_ms_, now_ms_ * 1'000}});
    EXPECT_OK(effects.fault);
    for (const auto& [peer, message] : effects.sends) link_.push_back({site->name, peer, message});
    return effects;
  }
  void Deliver(const Sent& sent) {
    Site(sent.to).signer.Receive(sent.from, "", sent.message);
    Poll(&Site(sent.to));
  }
  // Lets time pass, and delivers all messages. They must come to an end.
  void Settle(int64_t ms = 60'000) {
    now_ms_ += ms;
    for (const std::string& name : linked_) Poll(&Site(name));
    for (int count = 0; !link_.empty(); ++count, link_.pop_front()) {
      ASSERT_LT(count, 1'000);
      Deliver(link_.front());
    }
  }
  void BothHold(const std::string& records) {
    tebo_.Hold(records);
    jambi_.Hold(records);
    Settle();
  }
  // The primary forgets what it has signed, as one with an old disk does.
  void Rewrite(const std::string& records) {
    tebo_.signer = LogSigner();
    tebo_.Hold(records);
  }
  void RandomStep(std::mt19937* random, bool lies);

  SigningSite tebo_{"tebo"}, jambi_{"jambi"}, bungo_{"bungo"};
  std::set<std::string> linked_ = {"tebo", "jambi"};
  std::deque<Sent> link_;
  int64_t now_ms_ = 1'000'000;
};

TEST_F(SignerTest, SignsOnlyWhatIsCommittedAndCosignsOnlyWhatIsHeld) {
  tebo_.Hold("abcde", 3);
  jambi_.Hold("ab");
  Settle();
  EXPECT_EQ(tebo_.Signed(), 3U);
  EXPECT_EQ(tebo_.signer.state().last->note.signatures.size(), 1U);
  EXPECT_EQ(jambi_.Signed(), 0U);
  jambi_.Hold("abcde", 2);
  Settle();
  EXPECT_EQ(jambi_.Signed(), 0U);
  jambi_.Hold("abcde", 3);
  Settle(0);
  EXPECT_EQ(tebo_.signer.Facts().cosigned_index, 3U);
  EXPECT_EQ(tebo_.signer.state().cosigned, jambi_.signer.state().cosigned);
  EXPECT_TRUE(IsCosignedBy(jambi_.signer.state().cosigned->note, "tebo"));
}

TEST_F(SignerTest, AnIdleLogNeedsNoWork) {
  BothHold("abc");
  tebo_.signer.Repeat();
  Settle();
  for (SigningSite* site : {&tebo_, &jambi_}) {
    const SigningState before = site->signer.state();
    now_ms_ += 3'600'000;
    const SignerEffects effects = Poll(site);
    EXPECT_THAT(effects.sends, IsEmpty());
    EXPECT_EQ(effects.wake_ms, INT64_MAX);
    EXPECT_EQ(site->signer.state(), before);
  }
}

TEST_F(SignerTest, SignsAtMostOnceASecondAndSendsNothingToAnOlderPeer) {
  linked_ = {"tebo"};
  tebo_.Hold("a");
  EXPECT_THAT(Poll(&tebo_).sends, IsEmpty());
  tebo_.Hold("ab");
  EXPECT_EQ(Poll(&tebo_).wake_ms, now_ms_ + 1'000);
  EXPECT_EQ(tebo_.Signed(), 1U);
  Settle(1'000);
  EXPECT_EQ(tebo_.Signed(), 2U);
}

TEST_F(SignerTest, AMirrorThatIsAlwaysBehindStillCosigns) {
  for (size_t size = 10; size < 30; ++size) {
    tebo_.Hold(std::string(size, 'a'));
    jambi_.Hold(std::string(size - 5, 'a'));
    Settle(1'000);
  }
  EXPECT_GE(tebo_.signer.Facts().cosigned_index, 15U);
}

TEST_F(SignerTest, TwoHistoriesLeaveTwoNotesOfOneSize) {
  BothHold("abcd");
  jambi_.Restart();
  jambi_.status.hard.alarm = "record 3 differs";
  Rewrite("abXYZ");
  Settle();
  jambi_.Restart();
  ASSERT_THAT(jambi_.Alarms(), ElementsAre(Condition::kTwoHistories));
  const Contradiction found = jambi_.signer.state().evidence.at(0);
  EXPECT_EQ(found.first.checkpoint, (Checkpoint{"kembar/lpse/uuid", 4, Sha256({"abcd"})}));
  EXPECT_EQ(found.second.checkpoint, (Checkpoint{"kembar/lpse/uuid", 4, Sha256({"abXY"})}));
  for (const CheckpointNote& one : {found.first, found.second}) {
    EXPECT_OK(VerifyNote(one.note, std::vector{tebo_.keys.signing.key()}));
  }
  EXPECT_FALSE(jambi_.signer.Acknowledge("signed/other", jambi_.Held()));
  EXPECT_TRUE(jambi_.signer.Acknowledge(jambi_.signer.Facts().alarms[0].key, jambi_.Held()));
  Settle();
  EXPECT_THAT(jambi_.Alarms(), IsEmpty());
  EXPECT_EQ(jambi_.signer.state().evidence.size(), 1U);
  EXPECT_EQ(jambi_.signer.state().last, found.first);
}

TEST_F(SignerTest, AShorterNoteContradictsOnlyIfItsRecordsDiffer) {
  BothHold("abcd");
  Rewrite("ab");
  Settle();
  EXPECT_THAT(jambi_.Alarms(), IsEmpty());
  Rewrite("abX");
  Settle();
  EXPECT_THAT(jambi_.Alarms(), ElementsAre(Condition::kTwoHistories));
}

// A mirror's stored commit index is a lower bound, so after a restart its records can be replaced.
TEST_F(SignerTest, AMirrorWhoseRecordsWereReplacedSignsAgainOnlyByOrder) {
  BothHold("abcd");
  jambi_.Restart();
  Rewrite("abXYZ");
  BothHold("abXYZ");
  EXPECT_EQ(jambi_.Signed(), 4U);
  EXPECT_THAT(jambi_.Alarms(), ElementsAre(Condition::kTwoHistories));
  jambi_.signer.Settle(jambi_.Held());
  Settle();
  EXPECT_EQ(jambi_.Signed(), 5U);
  EXPECT_THAT(jambi_.Alarms(), IsEmpty());
}

TEST_F(SignerTest, AnAcceptedLossBeginsAnotherOrigin) {
  BothHold("abcd");
  for (SigningSite* site : {&tebo_, &jambi_}) {
    site->status.history.Append({2 * kFirstEpoch, 3, true, true});
  }
  BothHold("abX");
  EXPECT_THAT(tebo_.Alarms(), ElementsAre(Condition::kSigningFails));
  tebo_.signer.Settle(tebo_.Held());
  Settle();
  EXPECT_THAT(jambi_.Alarms(), ElementsAre(Condition::kSigningFails));
  EXPECT_TRUE(jambi_.signer.Acknowledge(jambi_.signer.Facts().alarms[0].key, jambi_.Held()));
  Settle();
  EXPECT_EQ(tebo_.signer.state().cosigned->checkpoint.origin,
            "kembar/lpse/uuid/after-loss/" + std::to_string(2 * kFirstEpoch));
  EXPECT_THAT(jambi_.signer.state().evidence, IsEmpty());
}

TEST_F(SignerTest, ANodeSpeaksOnlyForItself) {
  jambi_.Hold("ab");
  const Checkpoint checkpoint = *jambi_.Held().CheckpointAt(2);
  const std::string text = FormatCheckpoint(checkpoint);
  const NoteSigner forged("tebo", NoteKeyType::kSigning, std::string(32, 'f'));
  const CheckpointNote note{checkpoint,
                            {text, {forged.Sign(text), bungo_.keys.signing.Sign(text)}}};
  Deliver({"bungo", "jambi", {note, {forged.key(), bungo_.keys.signing.key()}}});
  Deliver({"tebo", "jambi", {note, {}}});
  const NoteSigner stranger("padang", NoteKeyType::kCosigning, std::string(32, 'p'));
  Deliver({"padang", "jambi", {note, {stranger.key()}}});
  EXPECT_THAT(jambi_.signer.keys(), ElementsAre(bungo_.keys.signing.key()));
  EXPECT_EQ(jambi_.Signed(), 0U);
}

TEST_F(SignerTest, AMirrorThatHoldsRecordsAndDoesNotCosignIsAnAlarm) {
  tebo_.Hold("ab");
  for (const uint64_t durable : {1U, 2U}) {
    EXPECT_THAT(tebo_.Alarms(), IsEmpty());
    tebo_.status.peers[0].durable_index = durable;
    for (int minute = 0; minute < 7; ++minute) Settle();
  }
  EXPECT_THAT(tebo_.Alarms(), ElementsAre(Condition::kNotCosigned));
  BothHold("ab");
  EXPECT_THAT(tebo_.Alarms(), IsEmpty());
}

void SignerTest::RandomStep(std::mt19937* random, bool lies) {
  const auto below = [random](size_t count) { return size_t{(*random)()} % count; };
  SigningSite& mirror = below(2) == 0 ? jambi_ : bungo_;
  const size_t what = below(20);
  now_ms_ += static_cast<int64_t>(below(700));
  if (what < 3) {
    tebo_.Hold(tebo_.records + "ab"[below(2)], tebo_.status.commit_index + below(3));
  } else if (what < 7) {
    const size_t held = std::min(mirror.records.size() + below(4), tebo_.records.size());
    mirror.Hold(tebo_.records.substr(0, held), tebo_.status.commit_index);
  } else if (what == 7) {
    (below(3) == 0 ? tebo_ : mirror).Restart();
  } else if (what == 8 && lies) {
    Rewrite(tebo_.records.substr(0, below(tebo_.records.size() + 1)) + "X");
  } else if (!link_.empty()) {
    const auto at = link_.begin() + static_cast<ptrdiff_t>(below(link_.size()));
    const Sent sent = *at;
    if (what != 9) link_.erase(at);  // or it comes twice
    if (what != 10) Deliver(sent);   // or it is lost
  }
}

TEST_F(SignerTest, EachSignatureExtendsTheLastOneWithAnySeed) {
  linked_.insert("bungo");
  int evidence = 0;
  for (uint32_t seed = 1; seed <= 40; ++seed) {
    SCOPED_TRACE(seed);
    std::mt19937 random(seed);
    const bool lies = seed % 2 == 0;
    link_.clear();
    std::map<std::string, std::string> signed_records;
    for (const std::string& name : linked_) Site(name) = SigningSite(name);
    for (int step = 0; step < 150; ++step) {
      RandomStep(&random, lies);
      for (const std::string& name : linked_) {
        SigningSite& site = Site(name);
        Poll(&site);
        const std::optional<CheckpointNote>& last = site.signer.state().last;
        std::string& before = signed_records[name];
        if (!last || last->checkpoint.root == Sha256({before}) || (lies && name == "tebo"))
          continue;
        const std::string now = site.records.substr(0, last->checkpoint.size);
        ASSERT_EQ(last->checkpoint.root, Sha256({now}));
        ASSERT_LE(last->checkpoint.size, site.status.commit_index);
        ASSERT_TRUE(now.starts_with(before));
        before = now;
      }
    }
    evidence += static_cast<int>(jambi_.signer.state().evidence.size());
    if (lies) continue;
    const std::string all = tebo_.records + "z";
    for (const std::string& name : linked_) Site(name).Hold(all);
    Settle();
    for (const std::string& name : linked_) {
      EXPECT_THAT(Site(name).Alarms(), IsEmpty());
      EXPECT_EQ(Site(name).signer.Facts().cosigned_index, tebo_.records.size());
    }
    EXPECT_EQ(tebo_.signer.state().cosigned->note.signatures.size(), 4U);
  }
  EXPECT_GT(evidence, 5);
}

}  // namespace
}  // namespace kembar
