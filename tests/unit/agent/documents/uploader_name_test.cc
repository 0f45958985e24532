// SPDX-License-Identifier: Apache-2.0
// uploader_name_test.cc — no two running agents can give up each other's chunks.
#include "tools/agent/documents/uploader_name.h"

#include <gtest/gtest.h>

#include "node/service/random.h"

namespace kembar::documents {
namespace {

TEST(UploaderNames, OneStaysAfterARestartButIsNeverShared) {
  const std::string capture = RandomUuid();
  const std::string before = TakeUploaderName(capture).name;
  const UploaderName first = TakeUploaderName(capture), second = TakeUploaderName(capture);
  EXPECT_EQ(first.name, before);
  EXPECT_NE(second.name, first.name);
  EXPECT_NE(TakeUploaderName(capture).name, second.name);
  EXPECT_NE(TakeUploaderName(capture + "/other").name, first.name);
}

}  // namespace
}  // namespace kembar::documents
