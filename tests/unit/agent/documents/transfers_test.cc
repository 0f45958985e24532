// SPDX-License-Identifier: Apache-2.0
// transfers_test.cc — files travel in slices: a small one passes a large one, and the upload of a
// file that is deleted or changed stops.
#include "tools/agent/documents/transfers.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <atomic>

#include "node/service/clock.h"
#include "replicator/schema/limits.h"
#include "tests/unit/agent/documents/source_case.h"
#include "tests/unit/assert_ok.h"

namespace kembar::documents {
namespace {

// Its mirror gets only single urgent chunks while the link is `blocked`.
class NodeWithSlowLink : public fixture::FakeNode {
 public:
  grpc::Status Ensure(grpc::ServerContext* context, const v1::ChunksRequest* request,
                      v1::EnsureResponse* response) override {
    WaitUntil([&] {
      return !blocked || (request->urgency() != 0 && request->digests_size() == 1) ||
             context->IsCancelled();
    });
    return FakeNode::Ensure(context, request, response);
  }
  std::atomic<bool> blocked = true;
};

class TransfersTest : public SourceCase {
 protected:
  static constexpr uint64_t kDumpChunks = 70;  // too large to be urgent

  // No two chunks are equal. The file is sparse.
  void SetUp() override {
    std::ofstream out(root_ / "dump", std::ios::binary);
    for (uint64_t chunk = 0; chunk < kDumpChunks; ++chunk) {
      out.seekp(static_cast<std::streamoff>(chunk * kChunkBytesMax)) << chunk;
    }
    out.close();
    MakeReady("dump");
    for (int turn = 0; turn < 4; ++turn) ASSERT_OK(Turn());
  }

  void MakeReady(const std::string& path) {
    candidates_.Touch(path);
    candidates_.Judge([this](const std::string& name, SettleTimer* settling) {
      settling->IsStable(*tree_->Stat(name), 1, 0);
      return Candidates::Verdict::kReady;
    });
  }

  Status Turn() {
    const Transfers::Questions questions{[](const std::string&, Status*) { return Status(); },
                                         [](const std::string&) { return false; }};
    ASSIGN_OR_RETURN(auto files, transfers_.Continue(*tree_, &candidates_, questions, &failed_));
    for (ReadFileVersion& file : files) {
      candidates_.NoteRecorded(file.document.path);
      arrived_.push_back(std::move(file.document));
    }
    return {};
  }
  bool AwaitArrivals(size_t count) {
    return WaitUntil([&] { return !Turn().ok() || arrived_.size() == count; }) &&
           arrived_.size() == count;
  }
  void ExpectDumpArrives() {
    fake_node_.blocked = false;
    ASSERT_TRUE(AwaitArrivals(arrived_.size() + 1));
    Document whole;
    ASSERT_OK(files::ReadContent(*tree_, "dump", nullptr, &whole));
    EXPECT_EQ(EncodeDocument(arrived_.back()), EncodeDocument(whole));
    EXPECT_FALSE(transfers_.busy());
  }

  NodeWithSlowLink fake_node_;
  client::Cluster cluster_{{fake_node_.address()}};
  client::PrimaryFollower follower_{&cluster_, "tebo"};
  const mapping::AttachmentRules rules_{};
  const Result<files::Tree> tree_ = files::Tree::Open(root_.string());
  Candidates candidates_{0};
  DiskSync disk_;
  Transfers transfers_{&follower_, {}, &rules_, &disk_, {}};
  Outcomes failed_;
  std::vector<Document> arrived_;
};

TEST_F(TransfersTest, ABidPassesALargeFileOfWhichOnlyTwoSlicesAreOnTheirWay) {
  Write("bid", "bid");
  MakeReady("bid");
  ASSERT_TRUE(AwaitArrivals(1));
  EXPECT_EQ(arrived_[0].path, "bid");
  EXPECT_LE(fake_node_.bytes_put(), 2 * files::kFirstSliceBytes + 3);
  ExpectDumpArrives();
  EXPECT_EQ(transfers_.totals().chunks, kDumpChunks + 1) << "no chunk was read twice";
}

TEST_F(TransfersTest, LargerUrgentFilesLeaveAPlaceForABid) {
  for (char name = 'a'; name < 'k'; ++name) {
    const std::string path(1, name);
    Write(path, std::string(kChunkBytesMax + 1, name));
    MakeReady(path);
    ASSERT_OK(Turn());
  }
  Write("penawaran", "bid");
  MakeReady("penawaran");
  ASSERT_TRUE(AwaitArrivals(1));
  EXPECT_EQ(arrived_[0].path, "penawaran");
}

TEST_F(TransfersTest, TheUploadOfADeletedFileStops) {
  std::filesystem::remove(root_ / "dump");
  candidates_.Erase("dump");
  ASSERT_OK(Turn());
  ASSERT_EQ(failed_.size(), 1U);
  EXPECT_EQ(failed_[0].second.code(), Code::kNotFound);
  EXPECT_FALSE(transfers_.busy());
  EXPECT_LE(fake_node_.bytes_put(), 2 * files::kFirstSliceBytes);
}

TEST_F(TransfersTest, TheChunksOfAHalfSentFileAreNeededUntilItIsGone) {
  const std::set<std::string> sent = transfers_.Needed();
  ASSERT_FALSE(sent.empty());
  std::filesystem::rename(root_ / "dump", root_ / "moved");
  candidates_.Move("dump", "moved");
  ASSERT_OK(Turn());
  MakeReady("moved");
  EXPECT_FALSE(transfers_.ForgetLeftovers(candidates_, MonoNs() + 10 * kSecondNs));
  EXPECT_EQ(transfers_.Needed(), sent);
  candidates_.Erase("moved");
  EXPECT_TRUE(transfers_.ForgetLeftovers(candidates_, MonoNs() + 20 * kSecondNs));
  EXPECT_TRUE(transfers_.Needed().empty());
}

TEST_F(TransfersTest, AChangedFileBeginsAgain) {
  std::ofstream(root_ / "dump", std::ios::binary | std::ios::in | std::ios::out) << "other";
  std::filesystem::resize_file(root_ / "dump", kDumpChunks * kChunkBytesMax);
  MakeReady("dump");
  ExpectDumpArrives();
  ASSERT_EQ(failed_.size(), 1U);
  EXPECT_EQ(failed_[0].second.code(), Code::kUnavailable);
}

TEST_F(TransfersTest, AFileThatIsWrittenAgainJustBeforeItIsReadMustSettleAgain) {
  Write("bid", "the first bid");
  MakeReady("bid");
  Write("bid", "the sec");
  ASSERT_OK(Turn());
  ASSERT_EQ(failed_.size(), 1U);
  EXPECT_EQ(failed_[0].second.code(), Code::kUnavailable);
  EXPECT_TRUE(arrived_.empty());
}

// As when another node has become the primary.
TEST_F(TransfersTest, AChunkOfAnEarlierSliceThatIsLostIsSentAgain) {
  fake_node_.blocked = false;
  ASSERT_TRUE(WaitUntil(
      [&] { return !Turn().ok() || fake_node_.bytes_put() > 2 * files::kFirstSliceBytes; }));
  std::string first(kChunkBytesMax, '\0');
  first[0] = '0';
  fake_node_.LoseChunk(Sha256({first}));
  Status status;
  ASSERT_TRUE(WaitUntil([&] { return !(status = Turn()).ok() || !arrived_.empty(); }));
  ASSERT_EQ(status.code(), Code::kGap);
  fake_node_.blocked = true;
  EXPECT_EQ(Turn().ToString(), "ok") << "a new slice that is on its way has not failed";
  ExpectDumpArrives();
  EXPECT_EQ(transfers_.totals().sent, kDumpChunks + 1);
}

}  // namespace
}  // namespace kembar::documents
