// SPDX-License-Identifier: Apache-2.0
// parts_test.cc — payloads that are too large for one record come back as they were.
#include "replicator/schema/row.h"

#include <gtest/gtest.h>

#include <map>

#include "replicator/schema/limits.h"
#include "tests/unit/assert_ok.h"

namespace kembar::mapping {
namespace {

class PartsTest : public ::testing::Test {
 protected:
  // What a log would hold for this payload.
  std::string Store(const std::string& payload) {
    for (const auto& [item, part] : capture::PartsOf(payload)) {
      EXPECT_LE(part.size(), kPartBytes);
      parts_[item] = part;
    }
    EXPECT_EQ(capture::StoredDigest(payload), Sha256({capture::StoredPayload(payload)}));
    return capture::StoredPayload(payload);
  }
  Result<std::string> Read(const std::string& reference) {
    return capture::ReadParts(reference, [this](const std::string& item) -> Result<std::string> {
      const auto part = parts_.find(item);
      if (part == parts_.end()) return Status(Code::kCorrupt, Msg("there is no {}", {item}));
      return part->second;
    });
  }

  std::map<std::string, std::string> parts_;
};

TEST_F(PartsTest, APayloadThatFitsIsStoredAsItIs) {
  const std::string payload(kPayloadBytesMax, 'x');
  EXPECT_EQ(Store(payload), payload);
  EXPECT_TRUE(parts_.empty());
}

TEST_F(PartsTest, ALargerOneComesBackFromItsParts) {
  for (const size_t more : {size_t{1}, kPartBytes, kPartBytes + 1}) {
    parts_.clear();
    std::string payload(kPayloadBytesMax + more, 'x');
    payload.front() = 'a';
    payload.back() = 'z';
    const std::string stored = Store(payload);
    EXPECT_TRUE(capture::IsReference(stored));
    EXPECT_EQ(parts_.size(), (payload.size() + kPartBytes - 1) / kPartBytes);
    const Result<std::string> back = Read(stored);
    ASSERT_OK(back);
    EXPECT_TRUE(*back == payload);
  }
}

TEST_F(PartsTest, WrongPartsAreCorrupt) {
  const std::string stored = Store(std::string(kPayloadBytesMax + 1, 'x'));
  const auto whole = parts_;
  parts_.begin()->second[7] = 'y';
  EXPECT_EQ(Read(stored).status().code(), Code::kCorrupt);
  parts_ = whole;
  parts_.erase(parts_.begin());
  EXPECT_EQ(Read(stored).status().code(), Code::kCorrupt);
  for (const char* odd :
       {"payload-part/", "payload-part/1", "payload-part//0", "payload-part/x/y"}) {
    EXPECT_EQ(Read(odd).status().code(), Code::kCorrupt) << odd;
  }
}

}  // namespace
}  // namespace kembar::mapping
