// SPDX-License-Identifier: Apache-2.0
// verify_proof_test.cc — who must have signed a proof, which time it gives, and that no altered
// byte passes.
#include <gtest/gtest.h>

#include <fstream>
#include <iterator>
#include <string>
#include <vector>

#include "replicator/proof/story.h"
#include "tests/unit/assert_ok.h"
#include "tests/unit/replicator/proof/proven_log.h"

namespace kembar::proof {
namespace {

using VerifyProofTest = ProvenLog;

TEST_F(VerifyProofTest, GivesEachRecordTheTimeOfItsFirstCheckpointOfTwo) {
  File(kOurs, "a", "1");
  kept_.notes.push_back(NoteBy({&maker_, &tebo_}, 50));
  File(kTheirs, "b", "1");
  SignBoth(100);
  File(kTheirs, "b", "22");
  SignBoth(200);
  File(kOurs, "a", "22");
  SignBoth(300);
  File(kTheirs, "b", "333");
  SignBoth(400);
  const Result<Verified> verified = Verify(Sealed(FormatProof(*Make())), kept_.keys);
  ASSERT_OK(verified);
  EXPECT_EQ(verified->HeldUs(1), 100 * kSecond);
  EXPECT_EQ(verified->HeldUs(4), 300 * kSecond);
  ASSERT_EQ(verified->checkpoints.size(), 3U);
  EXPECT_EQ(verified->checkpoints.back().held_us, 400 * kSecond);
}

TEST_F(VerifyProofTest, OneInstitutionIsNotTwo) {
  File(kOurs, "a", "1");
  SignBoth();
  ProofFile file = *Make();
  const auto holds = [&](const NoteSigner& a, const NoteSigner& b) {
    const KeptCheckpoints only{{a.key(), b.key()}, {NoteBy({&a, &b}, 5)}};
    file.checkpoints.back().bytes = FormatNote(only.notes.front().note);
    const bool verified = VerifyContent(file, only.keys).ok();
    EXPECT_EQ(MakeProof(store_, only, {kLog, kOurs, last_}).ok(), verified);
    return verified;
  };
  constexpr NoteKeyType kTimed = NoteKeyType::kCosigning;
  EXPECT_TRUE(holds(tebo_, jambi_));
  EXPECT_TRUE(holds(TestSigner("tebo"), TestSigner("jambi")));
  EXPECT_FALSE(holds(tebo_, tebo_));
  EXPECT_FALSE(holds(tebo_, maker_));
  EXPECT_FALSE(holds(jambi_, maker_)) << "a signature without a time";
  EXPECT_FALSE(holds(tebo_, TestSigner("tebo.go.id/tebo", kTimed, "after a rotation")));
  EXPECT_FALSE(holds(TestSigner("tebo"), TestSigner("tebo", kTimed, "after a rotation")));
  EXPECT_FALSE(holds(tebo_, TestSigner("tebo.go.id/cadangan")));
  EXPECT_FALSE(holds(tebo_, TestSigner("Tebo.go.id/cadangan")));
  EXPECT_FALSE(holds(tebo_, TestSigner("cadangan"))) << "it may be of the same institution";
  EXPECT_FALSE(holds(tebo_, TestSigner("baru.go.id/tebo")));
  EXPECT_FALSE(holds(tebo_, TestSigner("jambi.go.id/jambi", kTimed, "tebo.go.id/tebo")));
}

TEST_F(VerifyProofTest, NeedsTheKeysOfBothAndOfTheMaker) {
  File(kOurs, "a", "1");
  SignBoth();
  const std::string proof = Sealed(FormatProof(*Make()));
  for (size_t without = 0; without < kept_.keys.size(); ++without) {
    std::vector<NoteKey> keys = kept_.keys;
    keys.erase(keys.begin() + static_cast<ptrdiff_t>(without));
    EXPECT_EQ(Verify(proof, keys).status().code(), Code::kDenied) << without;
  }
  const std::string text = FormatProof(*Make());
  const NoteSignature stranger = TestSigner("x", NoteKeyType::kSigning).Sign(text);
  EXPECT_FALSE(Verify(FormatNote({text, {maker_.Sign(text), stranger}}), kept_.keys).ok());
}

TEST_F(VerifyProofTest, UnsignedRecordsAreAnErrorOrAreCounted) {
  File(kTheirs, "b", "1");
  EXPECT_EQ(Make().status().code(), Code::kNotFound);
  SignBoth();
  File(kOurs, "a", "1");
  EXPECT_EQ(Make({.signed_part = true}).status().code(), Code::kPrecondition);
  SignBoth();
  File(kTheirs, "b", "22");
  EXPECT_EQ(Make()->unsigned_records, 0U);
  File(kOurs, "a", "22");
  EXPECT_EQ(Make().status().code(), Code::kPrecondition);
  const ProofFile part = *Make({.signed_part = true});
  EXPECT_EQ(part.unsigned_records, 1U);
  EXPECT_EQ(part.records.size(), 1U);
  File(kNoPackage, "c", "1");
  EXPECT_EQ(Make({.package = kNoPackage}).status().code(), Code::kNotFound);
}

TEST_F(VerifyProofTest, ACheckpointOfAnotherHistoryGivesNoEarlierTime) {
  File(kOurs, "a", "1");
  CheckpointNote forked = NoteBy({}, 0);
  forked.checkpoint.root = merkle::EmptyRoot();
  const std::string text = forked.note.text = FormatCheckpoint(forked.checkpoint);
  forked.note.signatures = {tebo_.Sign(text, 1), jambi_.Sign(text, 1)};
  kept_.notes.push_back(forked);
  File(kTheirs, "b", "1");
  SignBoth();
  ProofFile file = *Make();
  ASSERT_EQ(file.checkpoints.size(), 1U);
  const std::string log = kLog;
  const merkle::Path path = *merkle::ProveConsistency(1, 2, StoredNodes(store_, log));
  file.checkpoints.insert(file.checkpoints.begin(), {FormatNote(forked.note), path});
  EXPECT_EQ(VerifyContent(file, kept_.keys).status().code(), Code::kCorrupt);
}

TEST_F(VerifyProofTest, ADamagedRecordOfThePackageIsAnError) {
  File(kOurs, "a", "1");
  File(kTheirs, "b", "1");
  SignBoth();
  ASSERT_TRUE(store_.CorruptFrame(kLog, 2));
  EXPECT_OK(Make());
  EXPECT_EQ(Make({.package = kTheirs}).status().code(), Code::kCorrupt);
}

// The maker has the key of the file's own signature. That must not let it change what was signed.
TEST_F(VerifyProofTest, TheMakerCanAlterNoRecordAndNoHash) {
  File(kTheirs, "b", "1");
  Row(kOurs, "row/bid");
  SignBoth(100);
  File(kTheirs, "b", "22");
  kept_.notes.push_back(NoteBy({&tebo_, &jambi_}, 200));
  kept_.notes.front().note.signatures.erase(kept_.notes.front().note.signatures.begin());
  const std::string text = FormatProof(*Make());
  ASSERT_OK(Verify(Sealed(text), kept_.keys));
  for (size_t at = text.find("\ncheckpoint "); at < text.size(); ++at) {
    std::string altered = text;
    altered[at] = altered[at] == 'A' ? 'B' : 'A';
    const Result<ProofFile> file = ParseProof(altered);
    ASSERT_FALSE(file.ok() && VerifyContent(*file, kept_.keys).ok()) << at;
  }
}

// Two nodes have made this proof. Every later release must accept it.
class FrozenProofTest : public ::testing::Test {
 protected:
  static std::string Frozen(const std::string& name) {
    std::ifstream file(KEMBAR_SOURCE_DIR "/tests/formats/proof/" + name, std::ios::binary);
    return {std::istreambuf_iterator<char>(file), {}};
  }
  const std::string proof_ = Frozen("v1.proof");
  const std::vector<NoteKey> keys_ = *ParseNoteKeys(Frozen("v1.keys"));
};

TEST_F(FrozenProofTest, Holds) {
  const Result<Verified> verified = Verify(proof_, keys_);
  ASSERT_OK(verified);
  EXPECT_EQ(FormatProof(*verified->file), ParseNote(proof_)->text);
  const std::vector<FileStory> stories = FileStories("paket/1", verified->entries);
  ASSERT_EQ(stories.size(), 1U);
  ASSERT_EQ(stories[0].versions.size(), 2U);
  EXPECT_TRUE(stories[0].replaced);
  EXPECT_EQ(stories[0].versions[0].document.sha256, Sha256({"Rp 900 juta"}));
}

TEST_F(FrozenProofTest, NoAlteredRemovedOrAddedBytePasses) {
  ASSERT_OK(Verify(proof_, keys_));
  const size_t signature = proof_.rfind("\n\n");
  for (size_t at = 0; at <= proof_.size(); ++at) {
    const char here = proof_[at];  // at the end, this is the zero byte
    // The signature covers the text before it. From there on, only the form protects a byte.
    std::string others = {static_cast<char>(here ^ 1)};
    if (at >= signature) others += std::string("\0\n\r\t =+/-_AQgw", 14) + here;
    for (const char other : others) {
      ASSERT_FALSE(Verify(std::string(proof_).insert(at, 1, other), keys_).ok()) << "add " << at;
      if (at == proof_.size() || other == here) continue;
      ASSERT_FALSE(Verify(std::string(proof_).replace(at, 1, 1, other), keys_).ok()) << at;
    }
    if (at == proof_.size()) break;
    ASSERT_FALSE(Verify(std::string(proof_).erase(at, 1), keys_).ok()) << "remove " << at;
    ASSERT_FALSE(Verify(proof_.substr(0, at), keys_).ok()) << "cut " << at;
  }
}

TEST_F(FrozenProofTest, NoRemovedOrRepeatedLinePasses) {
  ASSERT_OK(Verify(proof_, keys_));
  for (size_t at = 0, size = 0; at < proof_.size(); at += size) {
    size = proof_.find('\n', at) + 1 - at;
    EXPECT_FALSE(Verify(std::string(proof_).erase(at, size), keys_).ok()) << at;
    EXPECT_FALSE(Verify(std::string(proof_).insert(at, proof_, at, size), keys_).ok()) << at;
  }
}

}  // namespace
}  // namespace kembar::proof
