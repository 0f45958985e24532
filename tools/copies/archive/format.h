// SPDX-License-Identifier: Apache-2.0
// format.h — the bytes of the two objects of a step: its head and its pack
// (docs/internals/formats.md).
//
// Every decoder takes any bytes. Pure: the caller gives the random salt.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "replicator/base/digest.h"
#include "replicator/base/status.h"
#include "replicator/log/merkle.h"
#include "tools/copies/archive/key.h"
#include "tools/copies/archive/names.h"

namespace kembar::archive {

inline constexpr size_t kSaltBytes = 32;
// A reader refuses larger ones.
inline constexpr uint64_t kHeadBytesMax = uint64_t{64} << 20;
inline constexpr uint64_t kPackPlainBytesMax = uint64_t{128} << 20;

enum class BlockKind : uint8_t { kRecords = 1, kChunk = 2 };

// A part of a pack: some frames, each as a `str`, or one chunk of a document.
struct PackBlock {
  BlockKind kind = BlockKind::kChunk;
  uint64_t size = 0;  // without compression; never 0
  Digest digest{};

  bool operator==(const PackBlock&) const = default;
};

// No chunk has this digest. An archive owes it while it lacks erased contents, and does not yet
// hold the order that explains this.
inline constexpr Digest kOwedOrder{};

struct StepHead {
  // ---- About this step ----
  std::string log;
  int64_t written_us = 0;
  merkle::Frontier before, after;  // the log's tree without and with the records of this step
  std::vector<PackBlock> blocks;
  std::string checkpoints;  // signed notes and public keys; empty: this step has none

  // ---- About the whole archive up to this step ----
  int64_t last_record_us = 0;
  uint64_t signed_records = 0;  // `after.size()` of the newest step that is signed
  int64_t locked_until_us = 0;  // no lock ends before this time; 0: there may be no locks
  std::vector<Digest> owed;     // chunks that records name, but that are in no pack yet
  // The first and the last index of records that the node could not read. Each is a step by itself.
  std::vector<std::pair<uint64_t, uint64_t>> gaps;
  std::vector<std::string> left;  // the ids of ends that were left on purpose
  std::string left_why;           // the reason for the last of them

  bool IsGap() const { return !gaps.empty() && gaps.back().second > before.size(); }
};

std::string EncodeHead(const StepHead& head);
// kCorrupt: it is not well formed.
Result<StepHead> DecodeHead(std::string_view bytes);

// `head` is the result of EncodeHead. `salt` has kSaltBytes random bytes that are never used again.
std::string SealHead(const ArchiveKey& key, const StepName& step, std::string_view salt,
                     std::string_view head);
// kCorrupt: it is not the head with this name. kUnimplemented: it states a newer format.
Result<StepHead> OpenHead(const ArchiveKey& key, const StepName& step, std::string_view object);

// Compresses and encrypts the blocks.
std::string SealPack(const ArchiveKey& key, const StepName& step, std::string_view salt,
                     std::vector<std::string> blocks);
// No pack with these blocks is larger.
uint64_t PackObjectBytesMax(const std::vector<PackBlock>& blocks);
// How many bytes of a pack BeginsPack needs.
uint64_t PackBeginningBytes(const std::vector<PackBlock>& blocks);
// Whether the owner of the key has sealed these bytes as the beginning of this pack.
bool BeginsPack(const ArchiveKey& key, const StepName& step, std::string_view beginning);
// `contents` has an entry for each of `blocks`. Fills each empty entry for which `object` has an
// intact block. So the versions of a damaged pack can complete each other. True: none is empty now.
bool OpenPack(const ArchiveKey& key, const StepName& step, const std::vector<PackBlock>& blocks,
              std::string_view object, std::vector<std::string>* contents);

// Returns the frames of a step, which point into `contents`. kCorrupt: they are not the records
// that lead from `head.before` to `head.after`.
Result<std::vector<std::string_view>> FramesOf(const StepHead& head,
                                               const std::vector<std::string>& contents);

// Checks the signatures of `head.checkpoints`. True: one of them signs exactly `head.after`.
// kCorrupt: a signature is wrong, or a checkpoint contradicts `head.after`.
Result<bool> IsSignedStep(const StepHead& head);

// Adds a record to the tree.
void AddToTree(std::string_view frame, merkle::Frontier* tree);
// The hashes of a tree's right edge, joined, and the reverse. kCorrupt: their number is wrong.
std::string EdgeOf(const merkle::Frontier& tree);
Result<merkle::Frontier> TreeOfEdge(uint64_t records, std::string_view edge);

}  // namespace kembar::archive
