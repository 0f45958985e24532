// SPDX-License-Identifier: Apache-2.0
// proven_erasure_test.cc — a proof names the order that has erased a content, and believes it only
// if two institutions have sealed it.
#include "replicator/log/control.h"
#include "tests/unit/erasure_records.h"
#include "tests/unit/replicator/proof/proven_log.h"

namespace kembar::proof {
namespace {

class ProvenRelease : public ProvenLog {
 protected:
  void SetUp() override {
    kept_.keys.push_back(other_.key());
    ControlState first;
    first.log_uuid = "uuid";
    Write(RecordKind::kEpochStart, kNoPackage, "", EncodeControl(first));
    File(kOurs, "a.pdf", "isi");
    put_ = last_;
    Delete(kOurs, "document/a.pdf");
    Row(kTheirs, "row/public.lelang/2");
  }
  void Add(const ErasureRecords::Item& item) {
    Write(RecordKind::kPut, kNoPackage, item.first, item.second);
  }
  Verified Proven(const std::string& package = kOurs) {
    SignBoth();
    ProofOrder order;
    order.package = package;
    return *VerifyContent(*Make(order), kept_.keys);
  }

  const NoteSigner other_ = TestSigner("jambi.go.id/jambi", NoteKeyType::kSigning);
  uint64_t put_ = 0;
};

TEST_F(ProvenRelease, TheOrderComesWithTheLastSignature) {
  const ErasureRecords erasure({put_}, last_);
  Add(erasure.Order());
  Add(erasure.Seal(ErasureAct::kSigned, "tebo", maker_));
  EXPECT_EQ(Proven().entries.size(), 2U);
  Add(erasure.Seal(ErasureAct::kSigned, "jambi", other_));
  const Verified waiting = Proven();
  ASSERT_NE(waiting.ErasureOf(put_), nullptr);
  EXPECT_FALSE(waiting.ErasureOf(put_)->entry.Gone());
  Add(erasure.Seal(ErasureAct::kDone, "tebo", maker_));
  const Verified done = Proven();
  ASSERT_NE(done.ErasureOf(put_), nullptr);
  EXPECT_TRUE(done.ErasureOf(put_)->proven && done.ErasureOf(put_)->entry.Gone());
  EXPECT_EQ(done.ErasureOf(put_)->entry.id, erasure.Id());
  EXPECT_EQ(Proven(kTheirs).entries.size(), 1U) << "the order is none of its business";
}

TEST_F(ProvenRelease, OneSiteAloneProvesNoRelease) {
  const ErasureRecords erasure({put_}, last_);
  Add(erasure.Order());
  Add(erasure.Seal(ErasureAct::kSigned, "tebo", maker_));
  Add(erasure.Seal(ErasureAct::kSigned, "jambi",
                   TestSigner("jambi.go.id/jambi", NoteKeyType::kSigning, "invented")));
  Add(erasure.Seal(ErasureAct::kDone, "tebo", maker_));
  const Verified forged = Proven();
  EXPECT_TRUE(forged.ErasureOf(put_) == nullptr || !forged.ErasureOf(put_)->proven);
}

}  // namespace
}  // namespace kembar::proof
