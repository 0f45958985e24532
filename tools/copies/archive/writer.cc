// SPDX-License-Identifier: Apache-2.0
#include "tools/copies/archive/writer.h"

#include <algorithm>
#include <deque>
#include <set>
#include <utility>
#include <vector>

#include "node/service/clock.h"
#include "node/service/random.h"
#include "replicator/base/bytes.h"
#include "replicator/log/items.h"
#include "replicator/log/record.h"
#include "replicator/log/record_time.h"
#include "replicator/schema/document.h"
#include "replicator/schema/items.h"
#include "tools/copies/archive/in_order.h"

namespace kembar::archive {
namespace {

constexpr size_t kRecordBlockBytes = size_t{1} << 20;
constexpr size_t kPackBlocksMax = 16'384;  // so a head stays below 1 MB
constexpr size_t kFramesAheadBytes = size_t{8} << 20;
constexpr size_t kChunksPerRequest = 1'024;
// On a slow link one pack is sent at a time, so that a cut loses little.
constexpr size_t kPacksSentAtOnce = 3;
constexpr int64_t kFastPackMs = 10'000;

// A step whose pack is in the store, and whose head is not yet.
struct SentPack {
  HistoryEnd end;
  std::string head;
  uint64_t bytes = 0;
  int64_t took_ms = 0;
};

Result<SentPack> SendPack(const ArchiveReader& archive_reader, SentPack step,
                          std::vector<std::string> blocks, int64_t until_us) {
  const int64_t start_ms = MonoMs();
  for (size_t i = 0; i < blocks.size(); ++i) {
    const PackBlock& block = step.end.head.blocks[i];
    if (block.kind != BlockKind::kChunk || Sha256({blocks[i]}) == block.digest) continue;
    return Status(Code::kUnavailable, Msg("the node has sent a wrong part of a document"),
                  Msg("kembarctl verify"));
  }
  const StepName& name = step.end.name;
  const std::string pack =
      SealPack(archive_reader.key(), name, RandomBytes(kSaltBytes), std::move(blocks));
  RETURN_IF_ERROR(
      archive_reader.store()->Put(PackObject(archive_reader.key(), name), pack, until_us).status());
  step.bytes = pack.size();
  step.took_ms = MonoMs() - start_ms;
  return step;
}

Status BatchWithoutEnd() {
  return {Code::kUnavailable, Msg("the node has sent a batch without an end"),
          Msg("kembarctl verify")};
}

// Fills steps with records and the chunks that they name. A chunk is "owed" while a record of the
// archive names it and no pack holds it; each head lists these, and the next run asks for them
// again.
class StepWriter {
 public:
  StepWriter(const ArchiveReader& archive_reader, ArchiveSource* source,
             const ArchiveRunStart& start, const WriteOptions& options)
      : archive_reader_(archive_reader),
        source_(source),
        options_(options),
        written_{.end = start.end} {
    if (start.end) {
      head_ = start.end->head;
      parent_ = start.end->name;
    }
    first_ = head_.after.size();
    head_.log = archive_reader.log();
    head_.left = start.left;
    if (!options.left_why.empty()) head_.left_why = options.left_why;
    head_.locked_until_us = options.locked_until_us;
    for (const Digest& chunk : head_.owed) Want(chunk, kChunkBytesMax);
    BeginStep();
  }

  Result<ArchiveWriteResult> Run() {
    const Status added = AddEverything();
    // What was under way is kept, also if the node has failed meanwhile.
    while (!sending_.empty() && !store_failed_) RETURN_IF_ERROR(FinishOldest());
    if (!written_.paused) RETURN_IF_ERROR(added);
    return std::move(written_);
  }

 private:
  struct WantedChunk {
    Digest digest;
    uint64_t size;
  };

  Status AddEverything() {
    ASSIGN_OR_RETURN(erased_, source_->ReadErased());
    ASSIGN_OR_RETURN(const ArchiveSource::Reach reach, source_->Now());
    RETURN_IF_ERROR(AddRecords(reach.committed));
    // Only the checkpoint is left, so the turn is finished even if its time is over.
    may_pause_ = false;
    RETURN_IF_ERROR(StopOwingErased());
    const bool needed = has_news_ || options_.must_write;
    // Without news, a step is written only to add a signature that the archive still lacks.
    if (head_.after.size() == 0 || (!needed && head_.signed_records == first_)) return {};
    const Result<bool> is_signed = AddCheckpoints();
    if (is_signed.ok() && *is_signed) {
      head_.signed_records = head_.after.size();
    } else if (!needed) {
      return is_signed.status();
    }
    // The records are worth keeping, whatever is wrong with their checkpoint.
    if (!is_signed.ok()) head_.checkpoints.clear();
    if (!inside_batch_ && !store_failed_) RETURN_IF_ERROR(EndStep());
    return is_signed.status();
  }

  // Goes on to the newest checkpoint, which may cover more records than the run began with.
  Result<bool> AddCheckpoints() {
    ASSIGN_OR_RETURN(const KeptCheckpoints kept, source_->Checkpoints(head_.after.size()));
    if (kept.notes.empty()) return false;
    for (const CheckpointNote& one : kept.notes) RETURN_IF_ERROR(AddRecords(one.checkpoint.size));
    head_.checkpoints = FormatKeptCheckpoints(kept);
    Result<bool> is_signed = IsSignedStep(head_);
    if (is_signed.ok()) return is_signed;
    return Status(Code::kPrecondition, Msg("the node: {}", {is_signed.status().what()}),
                  Msg("kembarctl verify"));
  }

  // ---- Records ----

  Status AddRecords(uint64_t to) {
    while (head_.after.size() < to) {
      // The node is never kept waiting within an answer, because a pack may take minutes.
      std::vector<ArchiveSource::Entry> entries;
      size_t bytes = 0;
      RETURN_IF_ERROR(source_->Read(head_.after.size() + 1, to, [&](ArchiveSource::Entry entry) {
        bytes += entry.frame.size() + sizeof entry;
        entries.push_back(std::move(entry));
        return bytes < kFramesAheadBytes;
      }));
      if (entries.empty())
        return {Code::kUnavailable, Msg("the node has not sent its newest records")};
      RETURN_IF_ERROR(LearnKnownChunks(entries));
      for (const ArchiveSource::Entry& entry : entries) {
        RETURN_IF_ERROR(entry.frame.empty() ? AddGap(entry) : AddFrame(entry.frame));
        if (options_.progress) options_.progress(head_.after.size() - first_, to - first_);
      }
    }
    if (inside_batch_) return BatchWithoutEnd();
    return AddWantedChunks();
  }

  Status AddFrame(std::string_view frame) {
    const Result<RecordView> record = ViewRecord(frame);
    if (!record.ok() || record->index != head_.after.size() + 1) {
      return {Code::kUnavailable, Msg("the node has sent a wrong record"), Msg("kembarctl verify")};
    }
    ByteWriter(&frames_).Str(frame);
    if (frames_.size() >= kRecordBlockBytes) EndRecordBlock();
    AddToTree(frame, &head_.after);
    head_.last_record_us = RecordTime(*record);
    if (record->package != kNoPackage || !record->item.starts_with(kArchivePrefix)) {
      has_news_ = true;
    }
    WantChunksOf(*record);
    // A step ends with a whole batch, because a node takes no part of one.
    inside_batch_ = !record->batch_end;
    const bool has_space = bytes_ < kPackPlainBytesMax - 2 * kPayloadBytesMax;
    if (inside_batch_) return has_space ? Status() : BatchWithoutEnd();
    if (wanted_.size() >= kChunksPerRequest || wanted_bytes_ >= options_.pack_bytes) {
      RETURN_IF_ERROR(AddWantedChunks());
    }
    return IsFull() ? EndFullStep() : Status();
  }

  Status AddGap(const ArchiveSource::Entry& lost) {
    Result<merkle::Frontier> after = TreeOfEdge(lost.last_lost, lost.edge);
    if (!after.ok() || lost.last_lost <= head_.after.size()) {
      return {Code::kPrecondition,
              Msg("the node does not know the log's hashes after its lost records")};
    }
    if (bytes_ + frames_.size() > 0) RETURN_IF_ERROR(EndStep());
    head_.gaps.emplace_back(head_.after.size() + 1, lost.last_lost);
    head_.after = *std::move(after);
    inside_batch_ = false;
    return EndStep();
  }

  void EndRecordBlock() {
    if (frames_.empty()) return;
    const Digest digest = Sha256({frames_});
    AddBlock(BlockKind::kRecords, digest, std::exchange(frames_, {}));
  }

  // ---- Chunks ----

  void WantChunksOf(const RecordView& record) {
    if (record.kind != RecordKind::kPut || !IsDocument(record.item)) return;
    // The node has erased this content. The archive owes the order instead; see StopOwingErased.
    if (erased_.here.contains(record.index)) {
      owed_.insert(kOwedOrder);
      return;
    }
    const Result<Document> document = DecodeDocument(record.payload);
    if (!document.ok()) return;
    for (size_t i = 0; i < document->chunks.size(); ++i) {
      if (!known_.contains(document->chunks[i])) Want(document->chunks[i], document->ChunkBytes(i));
    }
  }

  // The archive holds or owes every chunk that its records name. The node has the same records, and
  // is nearer than the heads of all steps. A chunk about which it is not sure is sent again.
  Status LearnKnownChunks(const std::vector<ArchiveSource::Entry>& entries) {
    known_.clear();
    if (first_ == 0) return {};
    std::vector<Digest> chunks;
    for (const ArchiveSource::Entry& entry : entries) {
      const Result<RecordView> record = ViewRecord(entry.frame);
      if (!record.ok()) continue;
      const std::vector<Digest> named = ChunksNamedBy(record->kind, record->item, record->payload);
      chunks.insert(chunks.end(), named.begin(), named.end());
    }
    if (chunks.empty()) return {};
    ASSIGN_OR_RETURN(const std::vector<uint64_t> uses, source_->FirstUses(chunks, first_));
    for (size_t i = 0; i < chunks.size(); ++i) {
      const auto hides = [index = uses[i]](const auto& gap) {
        return gap.first <= index && index <= gap.second;
      };
      // A chunk is not sure to be archived if its first record was erased or lies in a gap.
      if (uses[i] == 0 || erased_.anywhere.contains(uses[i])) continue;
      if (std::ranges::none_of(head_.gaps, hides)) known_.insert(chunks[i]);
    }
    return {};
  }

  // When the archive holds the orders, it no longer owes what only erased puts name.
  Status StopOwingErased() {
    if (owed_.empty() || erased_.here.empty() || head_.after.size() < erased_.shown_at) return {};
    const std::vector<Digest> chunks(owed_.begin(), owed_.end());
    ASSIGN_OR_RETURN(const std::vector<uint64_t> uses,
                     source_->FirstUses(chunks, head_.after.size()));
    for (size_t i = 0; i < chunks.size(); ++i) {
      if (uses[i] != 0 && chunks[i] != kOwedOrder) continue;
      owed_.erase(chunks[i]);
      named_.erase(chunks[i]);
      has_news_ = true;
    }
    return {};
  }

  void Want(const Digest& chunk, uint64_t size) {
    if (!named_.insert(chunk).second) return;
    owed_.insert(chunk);
    wanted_.push_back({chunk, size});
    wanted_bytes_ += size;
  }

  Status AddWantedChunks() {
    while (!wanted_.empty()) {
      if (IsFull()) RETURN_IF_ERROR(EndFullStep());
      std::vector<Digest> digests;
      for (uint64_t bytes = bytes_;
           !wanted_.empty() && bytes < options_.pack_bytes && digests.size() < kChunksPerRequest;
           wanted_.pop_front()) {
        digests.push_back(wanted_.front().digest);
        bytes += wanted_.front().size;
      }
      RETURN_IF_ERROR(source_->ReadChunks(digests, [this](const Digest& digest, std::string chunk) {
        if (chunk.empty() || chunk.size() > kChunkBytesMax) return;  // no chunk has this digest
        owed_.erase(digest);
        has_news_ = true;
        AddBlock(BlockKind::kChunk, digest, std::move(chunk));
      }));
    }
    wanted_bytes_ = 0;
    return {};
  }

  // ---- Steps ----

  void AddBlock(BlockKind kind, const Digest& digest, std::string content) {
    head_.blocks.push_back({kind, content.size(), digest});
    bytes_ += content.size();
    blocks_.push_back(std::move(content));
  }

  bool IsFull() const {
    return bytes_ + frames_.size() >= options_.pack_bytes || blocks_.size() >= kPackBlocksMax;
  }

  void BeginStep() {
    head_.before = head_.after;
    head_.blocks.clear();
    head_.checkpoints.clear();
    bytes_ = 0;
  }

  int64_t LockEnd() const {
    return options_.lock_us == 0 ? 0 : options_.now_us() + options_.lock_us;
  }

  // A pause leaves the archive as an interruption does, but loses no pack.
  Status EndFullStep() {
    RETURN_IF_ERROR(EndStep());
    written_.paused = may_pause_ && options_.now_us() - began_us_ >= options_.turn_us;
    return written_.paused ? Status(Code::kCancelled, Msg("stopping")) : Status();
  }

  Status EndStep() {
    EndRecordBlock();
    while (sending_.size() >= at_once_) RETURN_IF_ERROR(FinishOldest());
    const int64_t until_us = LockEnd();
    head_.written_us = options_.now_us();
    head_.locked_until_us = std::min(head_.locked_until_us, until_us);
    head_.owed.assign(owed_.begin(), owed_.end());
    SentPack step{.end = {.name = {}, .head = head_}, .head = EncodeHead(head_)};
    if (step.head.size() > kHeadBytesMax - kRecordBlockBytes || !DecodeHead(step.head).ok()) {
      return {Code::kUnavailable, Msg("the node lacks too many documents, or has sent wrong ones"),
              Msg("wait until the site is in sync, or name another one with --at")};
    }
    const std::string folder =
        parent_ ? parent_->folder : LogFolder(archive_reader_.key(), head_.log);
    parent_ = step.end.name =
        NameStep(archive_reader_.key(), folder, parent_ ? &*parent_ : nullptr, step.head);
    sending_.Start(
        [this, sent = std::move(step), blocks = std::exchange(blocks_, {}), until_us]() mutable {
          return SendPack(archive_reader_, std::move(sent), std::move(blocks), until_us);
        });
    has_news_ = true;
    BeginStep();
    return {};
  }

  Status FinishOldest() {
    store_failed_ = true;  // no later head may be written without this one
    ASSIGN_OR_RETURN(SentPack step, sending_.Next());
    const StepName& name = step.end.name;
    const std::string head =
        SealHead(archive_reader_.key(), name, RandomBytes(kSaltBytes), step.head);
    RETURN_IF_ERROR(archive_reader_.store()->Put(HeadObject(name), head, LockEnd()).status());
    store_failed_ = false;
    at_once_ = step.took_ms < kFastPackMs ? kPacksSentAtOnce : 1;
    ++written_.steps;
    written_.bytes += step.bytes + head.size();
    written_.end = std::move(step.end);
    return {};
  }

  const ArchiveReader& archive_reader_;
  ArchiveSource* const source_;
  const WriteOptions& options_;
  ArchiveWriteResult written_;
  uint64_t first_ = 0;  // how many records the archive had before this run
  const int64_t began_us_ = options_.now_us();
  bool may_pause_ = true;
  bool has_news_ = false;
  ErasedContents erased_;

  // The step that is being filled.
  std::optional<StepName> parent_;
  StepHead head_;
  std::vector<std::string> blocks_;
  uint64_t bytes_ = 0;  // of `blocks_`
  std::string frames_;  // the next block of records
  bool inside_batch_ = false;

  std::set<Digest> known_;  // chunks of the records at hand that the first `first_` records name
  std::set<Digest> named_;  // all others that this run has met
  std::set<Digest> owed_;   // those of `named_` that are in no pack
  std::deque<WantedChunk> wanted_;  // those of `owed_` that were not asked for yet
  uint64_t wanted_bytes_ = 0;

  size_t at_once_ = 1;
  bool store_failed_ = false;
  InOrder<Result<SentPack>> sending_;
};

}  // namespace

Result<ArchiveWriteResult> WriteSteps(const ArchiveReader& archive_reader, ArchiveSource* source,
                                      const ArchiveRunStart& start, const WriteOptions& options) {
  return StepWriter(archive_reader, source, start, options).Run();
}

}  // namespace kembar::archive
