// SPDX-License-Identifier: Apache-2.0
// recorder_test.cc — what the recorder remembers of the log.
#include "tools/documents/recorder.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <atomic>

#include "tests/unit/documents/source_case.h"

namespace kembar::documents {
namespace {

using fixture::FakeNode;
using ::testing::Contains;

class NodeThatHidesMounts : public FakeNode {
 public:
  grpc::Status ListItems(grpc::ServerContext* context, const v1::ListItemsRequest* request,
                         grpc::ServerWriter<v1::ListItemsResponse>* writer) override {
    if (hides && request->item_prefix().starts_with(kMountsPrefix)) {
      return {grpc::StatusCode::UNAVAILABLE, "the node stops"};
    }
    return FakeNode::ListItems(context, request, writer);
  }
  std::atomic<bool> hides = false;
};

// Otherwise the files of a disk that is missing could be taken for deleted.
TEST(Recorder, KeepsTheKnownMountsWhenTheLogCannotBeReadAgain) {
  NodeThatHidesMounts node;
  node.Put("-", kMountsPrefix + std::string("documents/uji"), "arsip\n");
  const Result<capture::Mapping> mapping = capture::Mapping::Parse(kSourceMapping, "m");
  Recorder recorder({node.address()}, "", "documents/uji", {}, &*mapping, {});
  ASSERT_TRUE(recorder.Load().ok());
  node.hides = true;
  EXPECT_FALSE(recorder.Load().ok());
  EXPECT_THAT(recorder.mounts(), Contains("arsip"));
}

}  // namespace
}  // namespace kembar::documents
