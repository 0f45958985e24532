// SPDX-License-Identifier: Apache-2.0
// upload_test.cc — chunks reach the primary once, and again when another primary lacks them.
#include "tools/documents/upload.h"

#include <gtest/gtest.h>

#include "tests/unit/documents/fake_node.h"

namespace kembar::documents {
namespace {

class UploadTest : public ::testing::Test {
 protected:
  // As many chunks as are sent at once.
  void AddWindow() {
    for (int i = 0; i < 4'096; ++i) {
      const std::string chunk = "chunk " + std::to_string(i);
      ASSERT_TRUE(uploader_.Add(Sha256({chunk}), chunk).ok());
    }
  }

  fixture::FakeNode node_;
  client::Cluster cluster_{{node_.address()}};
  client::PrimaryFollower follower_{&cluster_, "tebo"};
  Uploader uploader_{&follower_, {}, {}};
};

TEST_F(UploadTest, SendsOnlyWhatThePrimaryLacks) {
  node_.AddChunk("chunk 7");
  AddWindow();
  ASSERT_TRUE(uploader_.Ensure().ok());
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
  EXPECT_TRUE(uploader_.Ensure().ok());
  EXPECT_EQ(uploader_.totals().sent, 4'097u);
}

}  // namespace
}  // namespace kembar::documents
