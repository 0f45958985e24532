// SPDX-License-Identifier: Apache-2.0
#include "replicator/proof/make.h"

#include <algorithm>
#include <map>
#include <memory>
#include <ranges>
#include <utility>
#include <vector>

#include "replicator/proof/gather.h"
#include "replicator/proof/verify.h"

namespace kembar::proof {
namespace {

// Finds the notes that a proof can use. A log has thousands, so only those that are asked for are
// checked.
class UsableNotes {
 public:
  UsableNotes(const KeptCheckpoints& kept, uint64_t commit_index, const merkle::NodeReader& read)
      : keys_(kept.keys), read_(read) {
    for (const CheckpointNote& note : kept.notes) {
      if (note.checkpoint.size <= commit_index) notes_.emplace(note.checkpoint.size, &note);
    }
  }

  // Both return null if there is none.
  Result<const CheckpointNote*> Newest() const { return First(notes_.rbegin(), notes_.rend()); }
  Result<const CheckpointNote*> Covering(uint64_t index) const {
    return First(notes_.lower_bound(index), notes_.end());
  }

 private:
  template <class Iterator>
  Result<const CheckpointNote*> First(Iterator at, Iterator end) const {
    for (; at != end; ++at) {
      const CheckpointNote* const note = at->second;
      if (note->note.signatures.size() < 2) continue;
      const Result<std::vector<GoodSignature>> good = VerifyNote(note->note, keys_);
      if (!good.ok() || !TimeOfTwo(*good)) continue;
      const Result<Digest> root = merkle::RootAt(at->first, read_);
      if (root.status().code() != Code::kCorrupt) RETURN_IF_ERROR(root.status());
      if (root.ok() && *root == note->checkpoint.root) return note;
    }
    return static_cast<const CheckpointNote*>(nullptr);
  }

  const std::vector<NoteKey>& keys_;
  const merkle::NodeReader& read_;
  std::multimap<uint64_t, const CheckpointNote*> notes_;  // by size
};

std::vector<uint64_t> IndicesOf(const Gathered& gathered) {
  std::vector<uint64_t> indices(std::from_range, std::views::keys(gathered.frames));
  for (const auto& item : gathered.withheld) indices.push_back(item.first);
  std::ranges::sort(indices);
  return indices;
}

// Adds the agreed orders that erase one of the gathered puts, with their signatures.
Status AddErasureRecords(const Store& store, const std::string& log, uint64_t as_of,
                         const std::vector<NoteKey>& keys, Gathered* gathered) {
  ASSIGN_OR_RETURN(const ErasureOrders orders, ReadErasureOrders(store, log, as_of, keys));
  const auto is_gathered = [gathered](uint64_t put) { return gathered->frames.contains(put); };
  for (const auto& [id, entry] : orders.entries()) {
    if ((!entry.Agreed() && !entry.Gone()) || std::ranges::none_of(entry.order.puts, is_gathered))
      continue;
    RETURN_IF_ERROR(
        store.Pick(log, entry.Records(), [gathered](uint64_t index, std::string_view frame) {
          gathered->frames.emplace(index, frame);
          return true;
        }));
  }
  return {};
}

// Ties the records to `last`, with the first checkpoint that covers each of them.
Status Tie(const Gathered& gathered, const UsableNotes& notes, const CheckpointNote& last,
           const merkle::NodeReader& read, ProofFile* file) {
  const uint64_t size = last.checkpoint.size;
  file->checkpoints.clear();
  file->records.clear();
  uint64_t covered = 0;
  for (const auto& [index, frame] : gathered.frames) {
    ASSIGN_OR_RETURN(merkle::Path path, merkle::ProveInclusion(index - 1, size, read));
    file->records.push_back({frame, std::move(path)});
    if (index <= covered) continue;
    ASSIGN_OR_RETURN(const CheckpointNote* const early, notes.Covering(index));
    covered = early == nullptr ? size : std::min(early->checkpoint.size, size);
    if (covered == size) continue;
    Result<merkle::Path> tie = merkle::ProveConsistency(covered, size, read);
    // Without this checkpoint the proof gives a later time, which is still true.
    if (tie.status().code() == Code::kCorrupt) continue;
    RETURN_IF_ERROR(tie.status());
    file->checkpoints.push_back({FormatNote(early->note), *std::move(tie)});
  }
  file->checkpoints.push_back({FormatNote(last.note), {}});
  return {};
}

Status NotSigned(const std::string& package) {
  return {Code::kPrecondition, Msg("two institutions have not signed the records of {}", {package}),
          Msg("a site of another institution must mirror this log; see kembarctl status")};
}

}  // namespace

merkle::NodeReader StoredNodes(const LogStore& store, const std::string& log) {
  // The paths of a package's records share most of their nodes.
  const auto known = std::make_shared<std::map<std::pair<uint8_t, uint64_t>, Digest>>();
  return [&store, &log, known](uint8_t level, uint64_t offset) -> Result<Digest> {
    const auto found = known->find({level, offset});
    if (found != known->end()) return found->second;
    ASSIGN_OR_RETURN(const Digest hash, store.TreeNode(log, level, offset));
    return (*known)[{level, offset}] = hash;
  };
}

Result<ProofFile> MakeProof(const Store& store, const KeptCheckpoints& kept,
                            const ProofOrder& order) {
  const auto gather = [&](uint64_t as_of) -> Result<Gathered> {
    ASSIGN_OR_RETURN(Gathered found,
                     Gather(store, order.log, as_of, order.package, order.with_shared));
    RETURN_IF_ERROR(AddErasureRecords(store, order.log, as_of, kept.keys, &found));
    return found;
  };
  ASSIGN_OR_RETURN(Gathered gathered, gather(order.commit_index));
  const merkle::NodeReader read = StoredNodes(store, order.log);
  const UsableNotes notes(kept, order.commit_index, read);
  ASSIGN_OR_RETURN(const CheckpointNote* const newest, notes.Newest());
  if (newest == nullptr) return NotSigned(order.package);

  ProofFile file;
  file.package = order.package;
  const std::vector<uint64_t> indices = IndicesOf(gathered);
  const auto first_unsigned = std::ranges::upper_bound(indices, newest->checkpoint.size);
  file.unsigned_records = static_cast<uint64_t>(indices.end() - first_unsigned);
  if (file.unsigned_records > 0) {
    Result<Gathered> part = gather(newest->checkpoint.size);
    if (part.status().code() == Code::kNotFound) return NotSigned(order.package);
    if (!order.signed_part) {
      return Status(
          Code::kPrecondition,
          Msg("two institutions have not signed the newest records of {}", {order.package}),
          Msg("try again when the other site is back, or prove the older records with "
              "--signed-part"));
    }
    ASSIGN_OR_RETURN(gathered, std::move(part));
  }
  file.withheld = gathered.withheld;
  Status tied = Tie(gathered, notes, *newest, read, &file);
  if (tied.code() == Code::kCorrupt) {
    // A gap after the package's records may hide hashes that an earlier tree does not need.
    ASSIGN_OR_RETURN(const CheckpointNote* const first, notes.Covering(IndicesOf(gathered).back()));
    if (first != nullptr) tied = Tie(gathered, notes, *first, read, &file);
  }
  RETURN_IF_ERROR(tied);
  RETURN_IF_ERROR(VerifyContent(file, kept.keys).status().Prepend(Msg("the proof does not hold")));
  return file;
}

}  // namespace kembar::proof
