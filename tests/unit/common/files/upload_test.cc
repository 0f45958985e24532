// SPDX-License-Identifier: Apache-2.0
// upload_test.cc — chunks reach the primary once, and again when another primary lacks them.
#include "tools/common/files/upload.h"

#include <gtest/gtest.h>

#include <atomic>
#include <semaphore>
#include <thread>

#include "replicator/schema/limits.h"
#include "tests/unit/assert_ok.h"
#include "tests/unit/common/files/fake_node.h"

namespace kembar::files {
namespace {

// Answers a Put with `fault`, if that is an error.
class NodeWithFaults : public fixture::FakeNode {
 public:
  grpc::Status Put(grpc::ServerContext* context, const v1::PutRequest* request,
                   v1::PutResponse* response) override {
    const kembar::Status error = fault ? fault(context) : kembar::Status();
    return error.ok() ? FakeNode::Put(context, request, response) : ToGrpc(error, context);
  }
  grpc::Status Ensure(grpc::ServerContext* context, const v1::ChunksRequest* request,
                      v1::EnsureResponse* response) override {
    if (mirror_is_slow) return ToGrpc({Code::kTimeout, Msg("the mirror lacks some")}, context);
    return FakeNode::Ensure(context, request, response);
  }
  std::function<kembar::Status(grpc::ServerContext*)> fault;
  std::atomic<bool> mirror_is_slow = false;
};

// Adds chunks of the largest size. Four of them fill a window, which travels in the background.
Status AddLargeChunks(Uploader* uploader, int count) {
  for (int i = 0; i < count; ++i) {
    const std::string chunk(kChunkBytesMax, static_cast<char>(i));
    RETURN_IF_ERROR(uploader->Add(Sha256({chunk}), chunk));
  }
  return {};
}

class UploadTest : public ::testing::Test {
 protected:
  // As many chunks as are sent at once.
  void AddWindow() {
    for (int i = 0; i < 4'096; ++i) {
      const std::string chunk = "chunk " + std::to_string(i);
      ASSERT_OK(uploader_.Add(Sha256({chunk}), chunk));
    }
  }

  std::atomic<int> puts_ = 0;
  NodeWithFaults node_;
  client::Cluster cluster_{{node_.address()}};
  client::PrimaryFollower follower_{&cluster_, "tebo"};
  Uploader uploader_{&follower_, {}, {}};
};

TEST_F(UploadTest, SendsOnlyWhatThePrimaryLacks) {
  node_.AddChunk("chunk 7");
  AddWindow();
  ASSERT_OK(uploader_.Ensure());
  EXPECT_EQ(uploader_.totals().chunks, 4'096u);
  EXPECT_EQ(uploader_.totals().sent, 4'095u);
}

// As when another node has become the primary after the chunks were put.
TEST_F(UploadTest, SaysWhenThePrimaryLacksWhatWasPut) {
  AddWindow();
  node_.LoseChunk(Sha256({"chunk 7"}));
  const Status status = uploader_.Ensure();
  EXPECT_EQ(status.code(), Code::kGap) << status.ToString();
  EXPECT_NE(status.message().find("the primary changed: a chunk is not here"), std::string::npos)
      << status.ToString();
  uploader_.Clear();
  AddWindow();
  EXPECT_OK(uploader_.Ensure());
  EXPECT_EQ(uploader_.totals().sent, 4'097u);
}

TEST_F(UploadTest, AWindowThatFailsInTheBackgroundIsSentAgain) {
  node_.AddChunk(std::string(kChunkBytesMax, 5));
  node_.fault = [this](grpc::ServerContext*) {
    return ++puts_ == 2 ? Status(Code::kUnavailable, Msg("not now")) : Status();
  };
  ASSERT_OK(AddLargeChunks(&uploader_, 22));
  ASSERT_OK(uploader_.Ensure());
  EXPECT_EQ(uploader_.totals().sent, 21u);
  EXPECT_EQ(uploader_.totals().bytes_sent, 21 * kChunkBytesMax);
  EXPECT_EQ(node_.bytes_put(), 21 * kChunkBytesMax);
}

TEST_F(UploadTest, AWaitForTheMirrorsThatHasFailedGoesOnWhenItIsRepeated) {
  AddWindow();
  ASSERT_OK(uploader_.Flush());
  node_.mirror_is_slow = true;
  MirrorWait ensuring(follower_, uploader_.TakeDigests(), 0, client::Millis(2'000));
  ASSERT_TRUE(ensuring.Wait(std::chrono::minutes(1)));
  EXPECT_EQ(ensuring.result().code(), Code::kTimeout) << "the mirror is not in sync either";
  node_.mirror_is_slow = false;
  ensuring.Repeat();
  ASSERT_TRUE(ensuring.Wait(std::chrono::minutes(1)));
  EXPECT_OK(ensuring.result());
}

TEST_F(UploadTest, AWindowThatHurriesIsPaidForLater) {
  Uploader limited(&follower_, {.bytes_per_s = 1}, {});
  for (const char letter : {'a', 'b'}) {
    const std::string chunk(3'600, letter);
    limited.Expedite();
    ASSERT_OK(limited.Add(Sha256({chunk}), chunk));
    ASSERT_OK(limited.Ensure());
  }
  EXPECT_GT(limited.Pause(0), std::chrono::minutes(110));
  EXPECT_EQ(limited.Pause(7'200), client::Millis(0));
}

TEST_F(UploadTest, ALastingErrorInTheBackgroundIsReported) {
  node_.fault = [](grpc::ServerContext*) { return Status(Code::kDenied, Msg("not you")); };
  ASSERT_OK(AddLargeChunks(&uploader_, 5));
  EXPECT_EQ(uploader_.Ensure().message(), "send chunks: not you");
}

TEST_F(UploadTest, TheCallerGoesOnWhileAWindowTravelsAndMayAbandonIt) {
  std::binary_semaphore arrived(0);
  node_.fault = [&arrived](grpc::ServerContext* context) {
    arrived.release();
    while (!context->IsCancelled()) std::this_thread::yield();
    return Status(Code::kCancelled, Msg("the caller is gone"));
  };
  Uploader patient(&follower_, {.timeout = std::chrono::hours(1)}, {});
  ASSERT_OK(AddLargeChunks(&patient, 8));
  arrived.acquire();
  patient.Clear();
  EXPECT_EQ(patient.totals().sent, 0u);
}

}  // namespace
}  // namespace kembar::files
