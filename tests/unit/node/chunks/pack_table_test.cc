// SPDX-License-Identifier: Apache-2.0
// pack_table_test.cc — the bytes of a pack's table of contents.
#include <gtest/gtest.h>

#include <fstream>
#include <string>

#include "node/chunks/pack_format.h"
#include "replicator/base/bytes.h"

namespace kembar {
namespace {

class PackTable : public ::testing::Test {
 protected:
  PackTable() {
    for (const std::string& chunk : {std::string("abc"), std::string(300, 'x')}) {
      bytes_ += pack::EntryHeader(bytes_.size(), Sha256({chunk}), chunk.size()) + chunk;
    }
    std::ifstream(KEMBAR_SOURCE_DIR "/tests/formats/bytes/pack-table-1.txt") >> frozen_;
    frozen_ = FromHex(frozen_).value_or("");
  }
  const PackId id_{"tebo", 255};
  std::string bytes_ = pack::Header(id_), frozen_;
};

// These bytes are a stored format. They never change.
TEST_F(PackTable, TheFrozenExampleIsWrittenAndRead) {
  const auto entries = pack::Parse(id_, 0, bytes_, /*last=*/true).entries;
  EXPECT_EQ(ToHex(pack::EncodeTable(id_, entries)), ToHex(frozen_));
  EXPECT_EQ(pack::DecodeTable(id_, bytes_.size(), frozen_), entries);
}

TEST_F(PackTable, CountsOnlyForItsOwnPackWithThatSize) {
  EXPECT_FALSE(pack::DecodeTable(id_, bytes_.size() - 1, frozen_));
  EXPECT_FALSE(pack::DecodeTable(id_, bytes_.size() + 1, frozen_));
  EXPECT_FALSE(pack::DecodeTable({"tebo", 256}, bytes_.size(), frozen_));
  EXPECT_FALSE(pack::DecodeTable({"toba", 255}, bytes_.size(), frozen_));
}

TEST_F(PackTable, DoesNotCountIfItIsAlteredOrCutOrNewer) {
  for (size_t at = 0; at < frozen_.size(); ++at) {
    std::string altered = frozen_;
    altered[at] ^= 1;
    EXPECT_FALSE(pack::DecodeTable(id_, bytes_.size(), altered)) << at;
    EXPECT_FALSE(pack::DecodeTable(id_, bytes_.size(), frozen_.substr(0, at))) << at;
  }
  std::string newer = frozen_.substr(0, frozen_.size() - sizeof(Digest));
  newer.at(newer.find('1')) = '2';
  newer += AsBytes(Sha256({newer}));
  EXPECT_FALSE(pack::DecodeTable(id_, bytes_.size(), newer));
}

}  // namespace
}  // namespace kembar
