// SPDX-License-Identifier: Apache-2.0
#include "node/store/log_scan.h"

#include <algorithm>
#include <bit>
#include <memory>
#include <ranges>
#include <utility>

#include "node/service/compression.h"
#include "node/store/rocks_store.h"
#include "replicator/schema/limits.h"

namespace kembar {
namespace {

// RocksDB compresses smaller blocks together with their neighbours.
constexpr size_t kSmallBlockBytes = 4'096;

Msg RecordLocationMsg(const std::string& log, uint64_t index) {
  return Msg("log {} index {}", {log, index});
}

}  // namespace

Status CorruptAt(const std::string& log, uint64_t index, const Msg& what) {
  return DamagedLog(Msg("{}: {}", {RecordLocationMsg(log, index), what}));
}

Result<RecordView> CheckFrame(const std::string& log, uint64_t index, std::string_view frame) {
  Result<RecordView> record = ViewRecord(frame);
  if (!record.ok()) return record.status().Prepend(RecordLocationMsg(log, index));
  if (record->index == index) return record;
  return CorruptAt(log, index, Msg("the record stored there says index {}", {record->index}));
}

Result<LogEnd> ReadEnd(const DatabaseView& view, Family family, const std::string& key) {
  ASSIGN_OR_RETURN(const auto value, view.Get(family, key));
  if (!value) return LogEnd{.last_index = 0, .root = merkle::EmptyRoot()};
  return DecodeLogEnd(*value).Prepend(Msg("log {}", {keys::Parser(key).Log()}));
}

void BlockWriter::Add(std::string_view hashes, std::string_view frame) {
  ++records_;
  hashes_ += hashes;
  ByteWriter(&frames_).Str(frame);
}

std::string BlockWriter::Take() {
  std::string packed;
  const bool compressed = frames_.size() >= kSmallBlockBytes && Compress(frames_, &packed);
  std::string block;
  ByteWriter out(&block);
  out.Varint(records_);
  out.Raw(hashes_);
  out.Varint(compressed ? frames_.size() : 0);
  out.Raw(compressed ? packed : frames_);
  records_ = 0;
  hashes_.clear();
  frames_.clear();
  return block;
}

// Record `index` completes one subtree for each power of two that divides it.
size_t HashesOf(uint64_t index) { return 1 + static_cast<size_t>(std::countr_zero(index)); }

LogScan::LogScan(const DatabaseView& view, const std::string& log, bool with_frames)
    : log_(log),
      scan_(view, Family::kLog, keys::LogPrefix(log), /*cache=*/!with_frames),
      with_frames_(with_frames) {}

void LogScan::Seek(uint64_t index) {
  const bool ahead = Valid() && index >= first_;
  if (!ahead || index >= first_ + records_.size()) {
    // A caller that reads many records usually needs the next block.
    if (ahead) scan_.Next();
    if (!ahead || (scan_.Valid() && scan_.Number() < index)) scan_.Seek(keys::LogKey(log_, index));
    Load();
  }
  at_ = index > first_ ? index - first_ : 0;
}

void LogScan::SeekToLast() {
  scan_.SeekToLast();
  Load();
  if (Valid()) at_ = records_.size() - 1;
}

void LogScan::Load() {
  records_.clear();
  leaves_.clear();
  at_ = 0;
  damaged_ = {};
  if (!scan_.Valid()) return;
  const uint64_t last = scan_.Number();
  if (const Status read = ReadBlock(last, scan_.value()); !read.ok()) {
    damaged_ = CorruptAt(log_, last, Msg("the block of records is malformed: {}", {read.what()}));
    records_.clear();
  }
}

Status LogScan::ReadBlock(uint64_t last, std::string_view block) {
  ByteReader in(block);
  const uint64_t count = in.Varint();
  if (count == 0 || count > std::min(last, block.size()))
    return {Code::kCorrupt, Msg("wrong count")};
  first_ = last + 1 - count;
  for (uint64_t index = first_; index <= last; ++index) {
    records_.push_back({.hashes = in.Raw(HashesOf(index) * sizeof(Digest)), .frame = {}});
  }
  const uint64_t size = in.Varint();
  if (!in.ok() || size > kAppendBytesMax) return {Code::kCorrupt, Msg("the hashes cannot be read")};
  if (!with_frames_) return {};
  if (size > 0) RETURN_IF_ERROR(Decompress(in.rest(), size, &plain_));
  ByteReader frames(size > 0 ? plain_ : in.rest());
  for (Stored& record : records_) record.frame = frames.Str();
  return frames.AtEnd() ? Status::Ok() : Status(Code::kCorrupt, Msg("the frames cannot be read"));
}

std::string LogScan::BlockToHere() const {
  BlockWriter block;
  for (size_t i = 0; i <= at_; ++i) block.Add(records_[i].hashes, records_[i].frame);
  return block.Take();
}

Status LogScan::Expect(uint64_t wanted) const {
  if (Valid() && index() == wanted) return {};
  RETURN_IF_ERROR(status().Prepend(RecordLocationMsg(log_, wanted)));
  return CorruptAt(log_, wanted, Msg("the record is missing"));
}

Result<RecordView> LogScan::Decode(uint64_t wanted) const {
  RETURN_IF_ERROR(Expect(wanted));
  return CheckFrame(log_, wanted, frame());
}

// A caller that checks two neighbours usually reads on, so the rest of the block is hashed at once.
bool LogScan::HasItsLeaf() {
  const uint64_t before = std::exchange(checked_, index());
  const size_t rest = records_.size() - at_;
  if (leaves_.size() < rest && before != 0 && before + 1 == index()) {
    std::vector<std::string_view> frames(
        std::from_range, std::views::transform(std::span(records_).last(rest), &Stored::frame));
    leaves_ = merkle::HashLeaves(frames);
  }
  const Digest leaf =
      leaves_.size() < rest ? merkle::HashLeaf(frame()) : leaves_[leaves_.size() - rest];
  return hashes().starts_with(AsBytes(leaf));
}

merkle::NodeReader TreeReader(const DatabaseView& view, const std::string& log, uint64_t last_index,
                              SpareReader spare) {
  const auto scan = std::make_shared<LogScan>(view, log, /*with_frames=*/false);
  return [scan, &log, last_index, spare = std::move(spare)](uint8_t level,
                                                            uint64_t offset) -> Result<Digest> {
    const auto location = [&] {
      return Msg("log {} tree node at level {} offset {}", {log, uint32_t{level}, offset});
    };
    if (level > 63 || offset >= (last_index >> level)) {
      return Status(Code::kNotFound, Msg("{}: the log ends before it", {location()}));
    }
    // A node is stored with the last record below it.
    const uint64_t last_leaf = (offset + 1) << level;
    scan->Seek(last_leaf);
    if (const Status found = scan->Expect(last_leaf); !found.ok()) {
      const bool is_highest = level + size_t{1} == HashesOf(last_leaf);
      const std::optional<Digest> copy = is_highest ? spare(last_leaf) : std::nullopt;
      if (copy) return *copy;
      return found.Prepend(location());
    }
    return DigestFromBytes(scan->hashes().substr(level * sizeof(Digest), sizeof(Digest)));
  };
}

}  // namespace kembar
