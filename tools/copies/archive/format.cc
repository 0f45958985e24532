// SPDX-License-Identifier: Apache-2.0
#include "tools/copies/archive/format.h"

#include <algorithm>
#include <bit>

#include "node/service/compression.h"
#include "replicator/base/bytes.h"
#include "replicator/base/check.h"
#include "replicator/log/checkpoint.h"
#include "replicator/log/record.h"
#include "replicator/schema/limits.h"

namespace kembar::archive {
namespace {

constexpr std::string_view kObjectMagic = "KEMBARA";
constexpr size_t kObjectHeaderBytes = kObjectMagic.size() + 1 + kSaltBytes;
constexpr size_t kTag = ObjectCipher::kTagBytes;

std::string ObjectHeader(const StepName& step, std::string_view salt) {
  CHECK(salt.size() == kSaltBytes);
  return std::string(kObjectMagic).append(1, static_cast<char>(step.format())).append(salt);
}

void WriteTree(const merkle::Frontier& tree, ByteWriter* out) {
  out->U64(tree.size());
  out->Str(EdgeOf(tree));
}

merkle::Frontier ReadTree(ByteReader* in) {
  const uint64_t records = in->U64();
  Result<merkle::Frontier> tree = TreeOfEdge(records, in->Str());
  if (tree.ok()) return *std::move(tree);
  in->Fail();
  return {};
}

Digest ReadHeadDigest(ByteReader* in) {
  const std::string_view bytes = in->Raw(sizeof(Digest));
  return in->ok() ? DigestFromBytes(bytes) : Digest{};
}

// Reads a count, and then calls `read` as often, unless the input ends.
template <class Read>
void ReadHeadList(ByteReader* in, const Read& read) {
  for (uint64_t count = in->Varint(); count > 0 && in->ok(); --count) read();
}

bool AreValidBlocks(const std::vector<PackBlock>& blocks) {
  uint64_t bytes = 0;
  return std::ranges::all_of(blocks, [&bytes](const PackBlock& block) {
    const bool known = block.kind == BlockKind::kRecords || block.kind == BlockKind::kChunk;
    const uint64_t most = block.kind == BlockKind::kChunk ? kChunkBytesMax : kPackPlainBytesMax;
    if (!known || block.size == 0 || block.size > most) return false;
    bytes += block.size;
    return bytes <= kPackPlainBytesMax;
  });
}

// Empty: it is damaged.
std::string OpenBlock(const ObjectCipher& cipher, uint64_t part, const PackBlock& block,
                      std::string_view sealed) {
  std::string content;
  if (!cipher.Open(part, sealed, &content)) return {};
  if (content.size() != block.size) {
    const std::string packed = std::exchange(content, {});
    if (!Decompress(packed, block.size, &content).ok()) return {};
  }
  if (Sha256({content}) != block.digest) return {};
  return content;
}

}  // namespace

std::string EncodeHead(const StepHead& head) {
  std::string bytes;
  ByteWriter out(&bytes);
  out.Str(head.log);
  out.I64(head.written_us);
  WriteTree(head.before, &out);
  WriteTree(head.after, &out);
  out.Varint(head.blocks.size());
  for (const PackBlock& block : head.blocks) {
    out.U8(static_cast<uint8_t>(block.kind));
    out.Varint(block.size);
    out.Raw(AsBytes(block.digest));
  }
  out.Str(head.checkpoints);
  out.I64(head.last_record_us);
  out.U64(head.signed_records);
  out.I64(head.locked_until_us);
  out.Varint(head.owed.size());
  for (const Digest& chunk : head.owed) out.Raw(AsBytes(chunk));
  out.Varint(head.gaps.size());
  for (const auto& [first, last] : head.gaps) {
    out.U64(first);
    out.U64(last);
  }
  out.Varint(head.left.size());
  for (const std::string& id : head.left) out.Str(id);
  out.Str(head.left_why);
  return bytes;
}

Result<StepHead> DecodeHead(std::string_view bytes) {
  ByteReader in(bytes);
  StepHead head;
  head.log = in.Str();
  head.written_us = in.I64();
  head.before = ReadTree(&in);
  head.after = ReadTree(&in);
  ReadHeadList(&in, [&] {
    PackBlock& block = head.blocks.emplace_back();
    block.kind = static_cast<BlockKind>(in.U8());
    block.size = in.Varint();
    block.digest = ReadHeadDigest(&in);
  });
  head.checkpoints = in.Str();
  head.last_record_us = in.I64();
  head.signed_records = in.U64();
  head.locked_until_us = in.I64();
  ReadHeadList(&in, [&] { head.owed.push_back(ReadHeadDigest(&in)); });
  ReadHeadList(&in, [&] {
    const uint64_t first = in.U64();
    head.gaps.emplace_back(first, in.U64());
  });
  ReadHeadList(&in, [&] {
    if (head.left.emplace_back(in.Str()).size() != kIdDigits) in.Fail();
  });
  head.left_why = in.Str();
  // The name of the log becomes the name of files.
  const bool named = !head.log.empty() && head.log.size() <= kLogIdBytesMax &&
                     head.log.find_first_of(std::string_view("/\0", 2)) == head.log.npos;
  uint64_t passed = 0;
  for (const auto& [first, last] : head.gaps) {
    if (first <= passed || last < first || last > head.after.size()) in.Fail();
    passed = last;
  }
  if (head.IsGap() && head.gaps.back() != std::pair(head.before.size() + 1, head.after.size())) {
    in.Fail();
  }
  if (!in.AtEnd() || !named || head.before.size() > head.after.size() ||
      head.signed_records > head.after.size() || !AreValidBlocks(head.blocks)) {
    return Status(Code::kCorrupt, Msg("its head is not well formed"));
  }
  return head;
}

std::string SealHead(const ArchiveKey& key, const StepName& step, std::string_view salt,
                     std::string_view head) {
  std::string object = ObjectHeader(step, salt);
  ObjectCipher(key, object, HeadObject(step)).Seal(0, head, &object);
  return object;
}

Result<StepHead> OpenHead(const ArchiveKey& key, const StepName& step, std::string_view object) {
  Status damaged(Code::kCorrupt, Msg("its head is damaged"));
  if (object.size() < kObjectHeaderBytes || !object.starts_with(kObjectMagic)) return damaged;
  const auto format = static_cast<uint8_t>(object[kObjectMagic.size()]);
  const ObjectCipher cipher(key, object.substr(0, kObjectHeaderBytes), HeadObject(step));
  std::string bytes;
  if (!cipher.Open(0, object.substr(kObjectHeaderBytes), &bytes) || !IsHeadOf(key, step, bytes)) {
    return damaged;
  }
  // Every format seals its heads in this way. So nobody without the key can state a format.
  if (format > kArchiveFormat) {
    return Status(Code::kUnimplemented,
                  Msg("the archive has format {}, and this program knows formats up to {}",
                      {uint64_t{format}, uint64_t{kArchiveFormat}}),
                  Msg("use a newer kembarctl"));
  }
  ASSIGN_OR_RETURN(StepHead head, DecodeHead(bytes));
  if (format != step.format() || LogFolder(key, head.log, format) != step.folder) return damaged;
  return head;
}

// Part 0 is the table of stored sizes, and each block is sealed as a part of its own, so damage
// behind the table loses only the blocks that it hits. No flag says that a block is compressed: it
// is if it is shorter than the size in the head.
std::string SealPack(const ArchiveKey& key, const StepName& step, std::string_view salt,
                     std::vector<std::string> blocks) {
  std::string sizes, packed;
  size_t bytes = kObjectHeaderBytes + kTag;
  for (std::string& block : blocks) {
    if (Compress(block, &packed) && packed.size() < block.size()) block = packed;
    ByteWriter(&sizes).U32(static_cast<uint32_t>(block.size()));
    bytes += sizeof(uint32_t) + block.size() + kTag;
  }
  std::string object = ObjectHeader(step, salt);
  const ObjectCipher cipher(key, object, PackObject(key, step));
  object.reserve(bytes);
  uint64_t part = 0;
  cipher.Seal(part, sizes, &object);
  // Each block is freed as soon as it is sealed.
  for (std::string& block : blocks) cipher.Seal(++part, std::exchange(block, {}), &object);
  return object;
}

uint64_t PackObjectBytesMax(const std::vector<PackBlock>& blocks) {
  uint64_t bytes = PackBeginningBytes(blocks);
  for (const PackBlock& block : blocks) bytes += block.size + kTag;
  return bytes;
}

uint64_t PackBeginningBytes(const std::vector<PackBlock>& blocks) {
  return kObjectHeaderBytes + blocks.size() * sizeof(uint32_t) + kTag;
}

bool BeginsPack(const ArchiveKey& key, const StepName& step, std::string_view beginning) {
  ByteReader in(beginning);
  const ObjectCipher cipher(key, in.Raw(kObjectHeaderBytes), PackObject(key, step));
  std::string table;
  return cipher.Open(0, in.rest(), &table);
}

bool OpenPack(const ArchiveKey& key, const StepName& step, const std::vector<PackBlock>& blocks,
              std::string_view object, std::vector<std::string>* contents) {
  ByteReader in(object);
  const ObjectCipher cipher(key, in.Raw(kObjectHeaderBytes), PackObject(key, step));
  std::string table;
  if (!cipher.Open(0, in.Raw(blocks.size() * sizeof(uint32_t) + kTag), &table)) return false;
  ByteReader sizes(table);
  for (size_t i = 0; i < blocks.size(); ++i) {
    const std::string_view sealed = in.Raw(uint64_t{sizes.U32()} + kTag);
    if ((*contents)[i].empty()) (*contents)[i] = OpenBlock(cipher, i + 1, blocks[i], sealed);
  }
  return std::ranges::none_of(*contents, [](const std::string& one) { return one.empty(); });
}

Result<std::vector<std::string_view>> FramesOf(const StepHead& head,
                                               const std::vector<std::string>& contents) {
  Status damaged(Code::kCorrupt, Msg("its records are not those that its head states"));
  std::vector<std::string_view> frames;
  if (head.IsGap()) return frames;
  merkle::Frontier tree = head.before;
  for (size_t i = 0; i < head.blocks.size(); ++i) {
    if (head.blocks[i].kind != BlockKind::kRecords) continue;
    for (ByteReader in(contents[i]); !in.AtEnd();) {
      const std::string_view frame = in.Str();
      const Result<RecordView> record = ViewRecord(frame);
      if (!record.ok() || tree.size() == head.after.size() || record->index != tree.size() + 1) {
        return damaged;
      }
      AddToTree(frame, &tree);
      frames.push_back(frame);
    }
  }
  if (tree.size() != head.after.size() || tree.edge() != head.after.edge()) return damaged;
  return frames;
}

Result<bool> IsSignedStep(const StepHead& head) {
  const Result<KeptCheckpoints> kept = ParseKeptCheckpoints(head.checkpoints);
  if (!kept.ok()) return Status(Code::kCorrupt, Msg("its checkpoint cannot be read"));
  bool is_signed = false;
  for (const CheckpointNote& one : kept->notes) {
    const Checkpoint& signed_checkpoint = one.checkpoint;
    const std::optional<CheckpointOrigin> origin = ParseOrigin(signed_checkpoint.origin);
    const bool covers = signed_checkpoint.size >= head.after.size();
    if (!VerifyNote(one.note, kept->keys).ok()) {
      return Status(Code::kCorrupt, Msg("the signature of its checkpoint is wrong"));
    }
    if (!origin || origin->log != head.log ||
        (covers && signed_checkpoint.root != head.after.Root())) {
      return Status(Code::kCorrupt, Msg("its checkpoint does not fit its records"));
    }
    is_signed = is_signed || covers;
  }
  return is_signed;
}

void AddToTree(std::string_view frame, merkle::Frontier* tree) {
  thread_local std::vector<merkle::Node> completed;  // it keeps its memory
  completed.clear();
  tree->Append(merkle::HashLeaf(frame), &completed);
}

std::string EdgeOf(const merkle::Frontier& tree) {
  std::string edge;
  for (const Digest& hash : tree.edge()) edge += AsBytes(hash);
  return edge;
}

Result<merkle::Frontier> TreeOfEdge(uint64_t records, std::string_view edge) {
  if (edge.size() != static_cast<size_t>(std::popcount(records)) * sizeof(Digest)) {
    return Status(Code::kCorrupt, Msg("the Merkle tree after record {} is not known", {records}));
  }
  ByteReader in(edge);
  return merkle::LoadFrontier(
      records, [&in](uint8_t, uint64_t) -> Result<Digest> { return ReadHeadDigest(&in); });
}

}  // namespace kembar::archive
