// SPDX-License-Identifier: Apache-2.0
#include "replicator/proof/verify.h"

#include <algorithm>
#include <utility>

#include "replicator/log/item_index.h"
#include "replicator/log/record_time.h"
#include "replicator/proof/links.h"

namespace kembar::proof {
namespace {

constexpr int64_t kProofTimeMaxS = 253'402'300'799;  // the end of the year 9999
constexpr MsgPattern kKeysHint("ask each institution for its present keys");

bool IsSameName(std::string_view a, std::string_view b) {
  const auto lower = [](char c) { return c >= 'A' && c <= 'Z' ? c - 'A' + 'a' : c + 0; };
  return std::ranges::equal(a, b, {}, lower, lower);
}

bool AreIndependent(const NoteKey& a, const NoteKey& b) {
  if (a.public_key == b.public_key || IsSameName(a.Site(), b.Site())) return false;
  const std::string one = a.Institution(), other = b.Institution();
  if (one.empty() || other.empty()) return one == other;
  return !IsSameName(one, other);
}

Result<HeldCheckpoint> VerifyHeld(const BytesWithPath& tied, std::span<const NoteKey> keys) {
  ASSIGN_OR_RETURN(CheckpointNote parsed, ParseCheckpointNote(tied.bytes));
  Result<std::vector<GoodSignature>> good = VerifyNote(parsed.note, keys);
  if (good.status().code() != Code::kDenied) RETURN_IF_ERROR(good.status());
  const std::optional<int64_t> held_us = good.ok() ? TimeOfTwo(*good) : std::nullopt;
  if (!held_us) {
    return Status(Code::kDenied, Msg("these keys do not show that two institutions have signed it"),
                  kKeysHint);
  }
  return HeldCheckpoint{{std::move(parsed.checkpoint), *std::move(good)}, *held_us};
}

// Each checkpoint needs the signatures of two institutions, and a Merkle consistency proof that the
// last one extends it.
Status VerifyCheckpoints(std::span<const NoteKey> keys, Verified* out) {
  const std::vector<BytesWithPath>& all = out->file->checkpoints;
  if (all.empty()) return {Code::kInvalid, Msg("it has no checkpoint")};
  for (const BytesWithPath& tied : all) {
    ASSIGN_OR_RETURN(out->checkpoints.emplace_back(), VerifyHeld(tied, keys));
  }
  const Checkpoint& last = out->checkpoints.back().checkpoint;
  out->origin = ParseOrigin(last.origin).value_or(CheckpointOrigin());
  uint64_t before = 0;
  for (size_t i = 0; i < all.size(); ++i) {
    const Checkpoint& one = out->checkpoints[i].checkpoint;
    const std::optional<CheckpointOrigin> origin = ParseOrigin(one.origin);
    if (!origin || origin->log != out->origin.log || origin->log_uuid != out->origin.log_uuid ||
        one.size <= before ||
        !merkle::IsConsistent(one.size, one.root, last.size, last.root, all[i].path)) {
      return {Code::kCorrupt, Msg("its checkpoints are not those of one history")};
    }
    before = one.size;
  }
  return {};
}

// Each record needs a Merkle inclusion proof against the last checkpoint. A withheld entry has
// none: it rests on the maker's signature alone.
Status VerifyRecords(Verified* out) {
  const Checkpoint& last = out->checkpoints.back().checkpoint;
  const ProofFile& file = *out->file;
  std::vector<RecordView>& entries = out->entries;
  bool own = false;
  for (const BytesWithPath& tied : file.records) {
    ASSIGN_OR_RETURN(RecordView record, ViewRecord(tied.bytes));
    if (record.index == 0 || !merkle::IsIncluded(merkle::HashLeaf(tied.bytes), record.index - 1,
                                                 last.size, last.root, tied.path)) {
      return {Code::kCorrupt, Msg("its record {} is not in the signed log", {record.index})};
    }
    if (!IsItem(record.kind) || record.package == kWithheldPackage ||
        (!entries.empty() && record.index <= entries.back().index)) {
      return {Code::kInvalid, Msg("its lines are not as Kembar writes them")};
    }
    // A node of an earlier release puts such records into a proof, too.
    // Their source may not write that item (replicator/schema/authors.h), so they do not count.
    if (IsIgnored(record)) continue;
    own = own || record.package == file.package;
    entries.push_back(std::move(record));
  }
  if (!own || file.package == kNoPackage) {
    return {Code::kInvalid, Msg("it has no record of its package")};
  }
  for (const auto& [index, item] : file.withheld) entries.push_back(WithheldEntry(index, item));
  std::ranges::sort(entries, {}, &RecordView::index);
  if (entries.front().index == 0 || entries.back().index > last.size ||
      std::ranges::adjacent_find(entries, {}, &RecordView::index) != entries.end()) {
    return {Code::kInvalid, Msg("its lines are not as Kembar writes them")};
  }
  return {};
}

bool IsSealedByTwo(const ErasureEntry& entry, std::span<const NoteKey> keys) {
  for (const NoteKey& a : keys) {
    for (const NoteKey& b : keys) {
      const bool sealed =
          entry.signatures.contains(a.Site()) && entry.signatures.contains(b.Site());
      if (sealed && AreIndependent(a, b)) return true;
    }
  }
  return false;
}

void FindErasures(std::span<const NoteKey> keys, Verified* out) {
  ErasureOrders orders(std::vector<NoteKey>(keys.begin(), keys.end()), out->origin.log_uuid);
  for (const RecordView& record : out->entries) orders.Take(record);
  for (const auto& [id, entry] : orders.entries()) {
    if (!entry.Gone() && (!entry.Agreed() || entry.cancelled.index != 0)) continue;
    out->erasures.push_back({entry, entry.Agreed() && IsSealedByTwo(entry, keys)});
  }
}

}  // namespace

std::optional<int64_t> TimeOfTwo(std::span<const GoodSignature> signatures) {
  std::optional<int64_t> earliest;
  for (const GoodSignature& a : signatures) {
    for (const GoodSignature& b : signatures) {
      const bool timed = a.key.type == NoteKeyType::kCosigning && b.key.type == a.key.type;
      // Each pair comes in both orders, so `a` is taken as its later signature.
      if (!timed || a.time_s < b.time_s || a.time_s > kProofTimeMaxS) continue;
      if (!AreIndependent(a.key, b.key)) continue;
      earliest = std::min(earliest.value_or(INT64_MAX), a.time_s * 1'000'000);
    }
  }
  return earliest;
}

const Verified::Erasure* Verified::ErasureOf(uint64_t put) const {
  const auto rank = [](const Erasure& one) { return std::pair(one.proven, one.entry.Gone()); };
  const Erasure* found = nullptr;
  for (const Erasure& one : erasures) {
    if (!std::ranges::binary_search(one.entry.order.puts, put)) continue;
    if (found == nullptr || rank(one) > rank(*found)) found = &one;
  }
  return found;
}

int64_t Verified::HeldUs(uint64_t index) const {
  const auto size = [](const HeldCheckpoint& one) { return one.checkpoint.size; };
  const auto covering = std::ranges::lower_bound(checkpoints, index, {}, size);
  return covering == checkpoints.end() ? 0 : covering->held_us;
}

int64_t Verified::AppendedUs(uint64_t index) const {
  const auto found = std::ranges::lower_bound(entries, index, {}, &RecordView::index);
  return found == entries.end() || found->index != index ? 0 : RecordTime(*found);
}

std::vector<uint64_t> Verified::ClockJumps() const {
  constexpr int64_t kSetBackUs = 2'000'000, kAheadUs = 60'000'000;
  std::vector<uint64_t> indices;
  for (const RecordView& record : entries) {
    const int64_t time_us = RecordTime(record);
    const bool set_back = record.time_us > kSetBackUs && time_us < record.time_us - kSetBackUs;
    if (set_back || time_us > HeldUs(record.index) + kAheadUs) indices.push_back(record.index);
  }
  return indices;
}

Result<Verified> VerifyContent(ProofFile file, std::span<const NoteKey> keys) {
  if (file.made_s > uint64_t{kProofTimeMaxS}) {
    return Status(Code::kInvalid, Msg("its lines are not as Kembar writes them"));
  }
  Verified verified;
  verified.file = std::make_shared<const ProofFile>(std::move(file));
  RETURN_IF_ERROR(VerifyCheckpoints(keys, &verified));
  RETURN_IF_ERROR(VerifyRecords(&verified));
  FindErasures(keys, &verified);
  return verified;
}

Result<Verified> Verify(std::string_view bytes, std::span<const NoteKey> keys) {
  if (!bytes.starts_with(kProofStart))
    return Status(Code::kInvalid, Msg("it is not a proof of Kembar"));
  const Status altered(
      Code::kCorrupt, Msg("it was changed or cut after it was made"),
      Msg("ask for the file again, as an attachment; the text of a mail breaks its lines"));
  const Result<SignedNote> note = ParseNote(bytes);
  // A reader of notes ignores the signatures of unknown keys, so anybody could add one.
  if (!note.ok() || note->signatures.size() != 1) return altered;
  const Result<std::vector<GoodSignature>> seal = VerifyNote(*note, keys);
  if (seal.status().code() == Code::kDenied) {
    return Status(
        Code::kDenied,
        Msg("the key with which {} made it is not known", {note->signatures.front().name}),
        kKeysHint);
  }
  if (!seal.ok() || seal->front().key.type != NoteKeyType::kSigning) return altered;
  ASSIGN_OR_RETURN(ProofFile file, ParseProof(note->text));
  ASSIGN_OR_RETURN(Verified verified, VerifyContent(std::move(file), keys));
  verified.maker = seal->front().key;
  return verified;
}

}  // namespace kembar::proof
