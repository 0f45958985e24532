// SPDX-License-Identifier: Apache-2.0
// RecordRepairer with a damaged record that a peer lacks. tests/sim/corruption.h tests the rest.
#include "replicator/core/record_repairer.h"

#include <gtest/gtest.h>

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "replicator/log/record.h"
#include "tests/memory_store.h"
#include "tests/unit/assert_ok.h"

namespace kembar {
namespace {

// Eight records. The fourth is stored with its leaf hash and with two inner nodes of the tree.
class RepairerDisk final : public MemoryStore {
 public:
  static constexpr uint64_t kDamaged = 4;
  enum class Harm : uint8_t { kInnerNode, kFrame, kFrameAndLeaf };

  explicit RepairerDisk(Harm harm) : MemoryStore("uuid"), harm_(harm) {
    FrameBatch batch{.first_index = 1};
    LogWrite write{.log = "tebo"};
    merkle::Frontier frontier;
    for (uint64_t index = 1; index <= 8; ++index) {
      Record record;
      record.index = index;
      record.epoch = 1;
      record.package = "tender/1";
      record.item = "row";
      record.payload = "payload";
      batch.frames.push_back(EncodeRecord(record));
      frontier.Append(merkle::HashLeaf(batch.frames.back()), &write.nodes);
    }
    true_frame = batch.frames[kDamaged - 1];
    write.batch = std::make_shared<const FrameBatch>(std::move(batch));
    EXPECT_OK(Write({&write, 1}));
  }

  Status VisitStored(const std::string& log, uint64_t from, uint64_t to,
                     const StoredVisitor& each) const override {
    uint64_t index = from;
    const auto harmed = [&](std::string_view sound_frame, std::string_view sound_hashes) {
      if (index++ != kDamaged) return each(sound_frame, sound_hashes);
      std::string frame(sound_frame), hashes(sound_hashes);
      (harm_ == Harm::kInnerNode ? hashes[sizeof(Digest)] : frame.back()) ^= 1;
      if (harm_ == Harm::kFrameAndLeaf) {
        hashes.replace(0, sizeof(Digest), AsBytes(merkle::HashLeaf(frame)));
      }
      return each(frame, hashes);
    };
    return MemoryStore::VisitStored(log, from, to, harmed);
  }
  Status Pick(const std::string& log, std::span<const uint64_t> indices,
              const FrameVisitor& each) const override {
    if (harm_ == Harm::kFrame && indices.front() == kDamaged) {
      return {Code::kCorrupt, Msg("the record is missing")};
    }
    return MemoryStore::Pick(log, indices, each);
  }

  std::string true_frame;

 private:
  const Harm harm_;
};

// Runs one round of the repairer, in which only the peer "holder" has the damaged record.
std::optional<LogWrite> RepairOneRound(const RepairerDisk& disk,
                                       const std::vector<std::string>& peers) {
  RecordRepairer repairer("tebo", &disk);
  EXPECT_OK(repairer.Check(1, RepairerDisk::kDamaged));
  EXPECT_EQ(repairer.damaged().ranges(),
            (IndexRanges::Map{{RepairerDisk::kDamaged, RepairerDisk::kDamaged}}));
  for (int asked = 0; asked < 10; ++asked) {
    const std::optional<RecordRepairer::Ask> ask = *repairer.Tick(0, peers);
    if (!ask) return std::nullopt;
    RecordRepairAnswer answer{.first_index = ask->first_index};
    if (ask->peer == "holder") answer.frames = {disk.true_frame};
    if (std::optional<LogWrite> write = repairer.OnAnswer(ask->peer, answer)) return write;
  }
  ADD_FAILURE() << "the round does not end";
  return std::nullopt;
}

TEST(Mender, MendsATreeNodeFromItsOwnFrameIfThePeerLacksIt) {
  const RepairerDisk disk(RepairerDisk::Harm::kInnerNode);
  const std::optional<LogWrite> write = RepairOneRound(disk, {"lacking"});
  ASSERT_TRUE(write);
  EXPECT_EQ(write->batch->first_index, RepairerDisk::kDamaged);
  EXPECT_EQ(write->batch->frames, std::vector{disk.true_frame});
  EXPECT_EQ(write->nodes.size(), 3u);
  for (const merkle::Node& node : write->nodes) {
    EXPECT_EQ(node.hash, *disk.TreeNode("tebo", node.level, node.offset));
  }
}

TEST(Mender, NeverWritesAWrongFrameOfItsOwnAndAsksTheNextPeer) {
  for (const auto harm : {RepairerDisk::Harm::kFrame, RepairerDisk::Harm::kFrameAndLeaf}) {
    const RepairerDisk disk(harm);
    EXPECT_FALSE(RepairOneRound(disk, {"lacking"}));
    const std::optional<LogWrite> write = RepairOneRound(disk, {"lacking", "holder"});
    ASSERT_TRUE(write);
    EXPECT_EQ(write->batch->frames, std::vector{disk.true_frame});
  }
}

}  // namespace
}  // namespace kembar
