// SPDX-License-Identifier: Apache-2.0
#include "tools/copies/archive/history_reader.h"

#include <algorithm>
#include <map>
#include <set>
#include <utility>
#include <vector>

#include "node/copy/log_copy.h"
#include "node/service/files.h"
#include "replicator/log/checkpoint.h"
#include "replicator/log/erasure_orders.h"
#include "replicator/log/items.h"
#include "replicator/log/record.h"

namespace kembar::archive {
namespace {

// Keeps the damage of the lowest step.
void NoteDamage(uint64_t number, const Status& damage, ArchiveReadResult* reading) {
  if (damage.ok() || (reading->damaged_step != 0 && reading->damaged_step <= number)) return;
  reading->damage = damage;
  reading->damaged_step = number;
}

void NoteMissingObject(uint64_t number, ArchiveReadResult* reading) {
  if (number == 0) return;
  NoteDamage(number, AtStep(number, Status(Code::kCorrupt, Msg("an object is missing"))), reading);
}

uint64_t BytesOfStep(const ArchiveStep& step) {
  uint64_t bytes = 0;
  for (const std::string& content : step.contents) bytes += content.size();
  return bytes;
}

// The texts are those of steps whose checkpoints were read already.
std::vector<NoteKey> KeysOfArchive(const std::string& checkpoints) {
  Result<KeptCheckpoints> kept = ParseKeptCheckpoints(checkpoints);
  return kept.ok() ? std::move(kept->keys) : std::vector<NoteKey>();
}

class HistoryReader {
 public:
  // Without `copy`, it only checks.
  HistoryReader(const ArchiveReader& archive_reader, const StepChain& chain, LogCopy* copy)
      : archive_reader_(archive_reader),
        chain_(chain),
        copy_(copy),
        had_records_(copy == nullptr ? 0 : copy->records()),
        had_not_(copy == nullptr ? std::vector<Digest>() : copy->Missing()) {}

  Result<ArchiveReadResult> Run(const HistoryEnd& end, const StepProgress& progress) {
    NoteMissingObject(chain_.first_missing, &reading_);
    const ArchiveReader::Wanted wanted = [this](const StepHead& head) { return !HadAllOf(head); };
    RETURN_IF_ERROR(archive_reader_.ReadSteps(chain_.steps, wanted, [&](const ArchiveStep& step) {
      ++reading_.steps;
      if (progress) progress(reading_.steps, chain_.steps.size());
      return Take(step);
    }));
    reading_.records = tree_.size();
    reading_.root = tree_.Root();
    ForgetErased(end);
    reading_.missing_chunks = lacking_.size();
    // A chunk that the head lists as owed (not sent yet) is missing, but no damage. kOwedOrder says
    // that erased contents were skipped and their order is not archived yet, so any may be such.
    for (const Digest& chunk : end.head.owed) lacking_.erase(chunk);
    if (std::ranges::count(end.head.owed, kOwedOrder) != 0) lacking_.clear();
    for (const auto& entry : lacking_) {
      // The chunk may belong into the step that is damaged.
      if (!reading_.damage.ok()) break;
      Damaged(entry.second.begin()->second,
              Status(Code::kCorrupt, Msg("no pack holds a part of its documents")));
    }
    for (const StepName& step : chain_.steps) {
      if (step.number < reading_.damaged_step) reading_.intact_to = step.id;
    }
    return std::move(reading_);
  }

  const std::string& checkpoints() const { return checkpoints_; }

 private:
  void Damaged(uint64_t number, const Status& why) {
    NoteDamage(number, AtStep(number, why), &reading_);
  }

  // A run owes each chunk that it lacks, unless its node has erased it. So an order explains only
  // what is not owed, and a forged one explains nothing.
  void ForgetErased(const HistoryEnd& end) {
    if (erasure_frames_.empty()) return;
    ErasureOrders orders(KeysOfArchive(checkpoints_));
    for (const std::string& frame : erasure_frames_) orders.Take(*ViewRecord(frame));
    const ErasedPuts erased = orders.MayBeGone();
    const std::set<Digest> owed(end.head.owed.begin(), end.head.owed.end());
    for (auto& entry : lacking_) {
      if (owed.contains(entry.first)) continue;
      std::erase_if(entry.second,
                    [&erased](const auto& put) { return erased.contains(put.first); });
    }
    std::erase_if(lacking_, [](const auto& entry) { return entry.second.empty(); });
  }

  // Whether an interrupted restore has written this step. Other threads call it too.
  bool HadAllOf(const StepHead& head) const {
    const auto lacked = [this](const PackBlock& block) {
      return std::ranges::binary_search(had_not_, block.digest);
    };
    return had_records_ != 0 && head.after.size() <= had_records_ &&
           std::ranges::none_of(head.blocks, lacked);
  }

  Status Take(const ArchiveStep& step) {
    const StepHead& head = step.head;
    NoteDamage(step.name.number, step.damage, &reading_);
    if (head.log.empty()) return {};
    reading_.bytes += BytesOfStep(step);
    RETURN_IF_ERROR(TakeChunks(step));
    const bool follows = head.before.size() == tree_.size() && head.before.edge() == tree_.edge();
    // Records may be skipped only after a gap or after damage, and only forwards.
    const bool may_skip = lost_before_ || !reading_.damage.ok();
    if (!follows && !(may_skip && head.before.size() > tree_.size())) {
      Damaged(step.name.number,
              Status(Code::kCorrupt, Msg("it does not continue the step before it")));
      return {};
    }
    // A gap is written only if records follow it.
    lost_before_ =
        step.frames.empty() && head.after.size() > had_records_ && head.after.size() > tree_.size();
    if (lost_before_) return {};
    if (!follows) ++reading_.gaps;
    RETURN_IF_ERROR(TakeFrames(step));
    tree_ = head.after;
    const Result<bool> is_signed = IsSignedStep(head);
    Damaged(step.name.number, is_signed.status());
    if (!is_signed.ok()) return {};
    if (*is_signed) reading_.signed_records = tree_.size();
    // A check needs only the keys, and the newest note comes with all of them.
    if (copy_ == nullptr && !head.checkpoints.empty()) checkpoints_.clear();
    checkpoints_ += head.checkpoints;
    return {};
  }

  Status TakeChunks(const ArchiveStep& step) {
    for (size_t i = 0; i < step.contents.size(); ++i) {
      const PackBlock& block = step.head.blocks[i];
      if (block.kind != BlockKind::kChunk || step.contents[i].empty()) continue;
      if (copy_ != nullptr) {
        RETURN_IF_ERROR(copy_->AddChunk(block.digest, step.contents[i]));
      } else {
        held_.insert(block.digest);
        lacking_.erase(block.digest);
      }
    }
    return {};
  }

  Status TakeFrames(const ArchiveStep& step) {
    uint64_t index = step.head.before.size();
    if (copy_ != nullptr && index > copy_->records()) {
      RETURN_IF_ERROR(copy_->AddGap(index, EdgeOf(step.head.before)));
    }
    for (const std::string_view frame : step.frames) {
      if (++index <= had_records_) continue;
      if (copy_ != nullptr) {
        RETURN_IF_ERROR(copy_->AddRecord(frame));
        continue;
      }
      ASSIGN_OR_RETURN(const RecordView record, ViewRecord(frame));
      if (ErasureOrders::Concerns(record)) erasure_frames_.emplace_back(frame);
      for (const Digest& chunk : ChunksNamedBy(record.kind, record.item, record.payload)) {
        if (!held_.contains(chunk)) lacking_[chunk].emplace(index, step.name.number);
      }
    }
    return {};
  }

  const ArchiveReader& archive_reader_;
  const StepChain& chain_;
  LogCopy* const copy_;
  // What the copy had before: how many records, and which of their chunks it lacked.
  const uint64_t had_records_;
  const std::vector<Digest> had_not_;
  ArchiveReadResult reading_;
  merkle::Frontier tree_;     // up to the last record that was taken
  bool lost_before_ = false;  // records after that one are lost
  std::string checkpoints_;
  // Only without a copy: the chunks in packs, and the others with each put that names them, and its
  // step.
  std::set<Digest> held_;
  std::map<Digest, std::map<uint64_t, uint64_t>> lacking_;
  std::vector<std::string> erasure_frames_;
};

// A node takes no note with a signature that it cannot check.
void DropUncheckedSignatures(KeptCheckpoints* kept) {
  for (CheckpointNote& one : kept->notes) {
    std::erase_if(one.note.signatures, [kept](const NoteSignature& signature) {
      return std::ranges::none_of(kept->keys,
                                  [&signature](const NoteKey& key) { return signature.IsOf(key); });
    });
  }
}

// `whole`: the archive is intact and owes nothing, so its runs have left out what is missing.
// Otherwise only the seals of all sites show that a content is gone on purpose.
Status NoteErasedInCopy(const std::string& checkpoints, bool whole, LogCopy* copy) {
  if (copy->Missing().empty()) return {};
  ErasureOrders orders(KeysOfArchive(checkpoints));
  RETURN_IF_ERROR(copy->ReadErasures(&orders));
  ErasedPuts erased = orders.MayBeGone();
  std::erase_if(erased,
                [&](const auto& put) { return !whole && !orders.Find(put.second)->Agreed(); });
  RETURN_IF_ERROR(copy->NoteErased(erased));
  return copy->LeaveOut(erased);
}

Status CheckContinues(const ArchiveReader& archive_reader, const StepChain& chain,
                      const HistoryEnd& end, const LogCopy& copy, const std::string& dir) {
  if (copy.records() == 0) return {};
  if (copy.records() <= end.records()) {
    const Result<Digest> root = archive_reader.RootAt(chain, copy.records());
    if (root.status().code() != Code::kCorrupt) RETURN_IF_ERROR(root.status());
    if (root.ok() && *root == copy.root()) return {};
  }
  return {Code::kExists, Msg("{} holds another copy of this log", {dir}),
          Msg("use an empty directory")};
}

}  // namespace

Result<ArchiveReadResult> VerifyHistory(const ArchiveReader& archive_reader, const HistoryEnd& end,
                                        const StepProgress& progress) {
  const StepChain chain = archive_reader.tree().ChainTo(end.name);
  return HistoryReader(archive_reader, chain, nullptr).Run(end, progress);
}

Result<ArchiveReadResult> RestoreHistory(const ArchiveReader& archive_reader, const HistoryEnd& end,
                                         const std::string& dir, const StepProgress& progress) {
  const StepChain chain = archive_reader.tree().ChainTo(end.name);
  ASSIGN_OR_RETURN(LogCopy copy, LogCopy::Open(dir, archive_reader.log(), /*write=*/true));
  RETURN_IF_ERROR(CheckContinues(archive_reader, chain, end, copy, dir));
  HistoryReader reader(archive_reader, chain, &copy);
  ASSIGN_OR_RETURN(ArchiveReadResult reading, reader.Run(end, progress));
  if (!reader.checkpoints().empty()) {
    ASSIGN_OR_RETURN(KeptCheckpoints kept, ParseKeptCheckpoints(reader.checkpoints()));
    DropUncheckedSignatures(&kept);
    RETURN_IF_ERROR(
        WriteFile(dir + "/" + archive_reader.log() + ".checkpoints", FormatKeptCheckpoints(kept)));
  }
  RETURN_IF_ERROR(
      NoteErasedInCopy(reader.checkpoints(), reading.damage.ok() && end.head.owed.empty(), &copy));
  RETURN_IF_ERROR(copy.Sync());
  reading.records = copy.records();
  reading.root = copy.root();
  reading.gaps = copy.gaps().size();
  reading.missing_chunks = copy.Missing().size();
  return reading;
}

Result<ArchiveReadResult> ReadSample(const ArchiveReader& archive_reader, const HistoryEnd& end,
                                     std::span<const StepName> sample) {
  constexpr uint64_t kSampleBytes = uint64_t{32} << 20;
  ArchiveReadResult reading;
  NoteMissingObject(end.first_incomplete, &reading);
  uint64_t older_bytes = 0;
  for (size_t i = 0; i < sample.size() && older_bytes < kSampleBytes; ++i) {
    ASSIGN_OR_RETURN(const ArchiveStep step, archive_reader.ReadStep(sample[i]));
    NoteDamage(step.name.number, step.damage, &reading);
    ++reading.steps;
    reading.bytes += BytesOfStep(step);
    if (step.name != end.name) older_bytes += BytesOfStep(step);
  }
  return reading;
}

}  // namespace kembar::archive
