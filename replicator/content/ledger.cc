// SPDX-License-Identifier: Apache-2.0
#include "replicator/content/ledger.h"

#include <algorithm>
#include <utility>

#include "replicator/base/bytes.h"
#include "replicator/log/merkle.h"
#include "replicator/schema/document.h"
#include "replicator/schema/items.h"

namespace kembar {

bool Holding::Holds(uint64_t index) const {
  return index <= known_to && !std::binary_search(missing.begin(), missing.end(), index);
}

// ---- Position and steps ------------------------------------------------------------------------

std::string EncodeLedgerPosition(const LedgerPosition& position) {
  std::string bytes;
  ByteWriter out(&bytes);
  out.U64(position.index);
  out.Str(AsBytes(position.root));
  out.U64(position.unreadable);
  out.Varint(position.epochs.entries().size());
  for (const EpochEntry& entry : position.epochs.entries()) {
    out.U64(entry.epoch);
    out.U64(entry.first_index);
  }
  return bytes;
}

Result<LedgerPosition> DecodeLedgerPosition(std::string_view bytes) {
  ByteReader in(bytes);
  LedgerPosition position;
  position.index = in.U64();
  const std::string_view root = in.Str();
  position.unreadable = in.U64();
  std::vector<EpochEntry> entries;
  for (uint64_t left = in.Varint(); left > 0 && in.ok(); --left) {
    EpochEntry& entry = entries.emplace_back();
    entry.epoch = in.U64();
    entry.first_index = in.U64();
  }
  if (!in.AtEnd() || root.size() != sizeof(Digest) || !EpochHistory::WellFormed(entries)) {
    return Status(Code::kCorrupt, Msg("the position of a ledger of documents is malformed"));
  }
  position.root = DigestFromBytes(root);
  position.epochs = EpochHistory(std::move(entries));
  return position;
}

std::vector<Digest> LedgerStep::Chunks() const {
  std::vector<Digest> all;
  for (const DocumentChunks& document : documents) {
    all.insert(all.end(), document.chunks.begin(), document.chunks.end());
  }
  return all;
}

LedgerStep StepOf(const LedgerPosition& at, std::span<const RecordView> records,
                  const Digest& root) {
  LedgerStep step{.position = at};
  LedgerPosition& position = step.position;
  position.root = root;
  for (const RecordView& record : records) {
    const uint64_t index = ++position.index;
    if (record.epoch > position.epochs.LastEpoch()) position.epochs.Append({record.epoch, index});
    if (record.index == 0) {
      if (position.unreadable == 0) position.unreadable = index;
      step.documents.push_back({index, {kUnreadableRecord}});
    } else if (record.kind == RecordKind::kPut && IsDocument(record.item)) {
      Result<Document> document = DecodeDocument(record.payload);
      step.documents.push_back({index, {kUnreadableRecord}});
      if (document.ok()) step.documents.back().chunks = std::move(document->chunks);
    }
  }
  return step;
}

Result<LedgerStep> StepBack(const Store& store, const std::string& log, const LedgerPosition& at) {
  ASSIGN_OR_RETURN(const Recovered now, store.Recover(log));
  uint64_t to = EpochHistory::CommonIndex(at.epochs, at.index, now.history, now.last_index);
  // The epochs are the same but the records differ: start again from the beginning.
  const Result<Digest> root = store.RootAt(log, at.index);
  const bool only_mended = at.unreadable != 0 && root.ok() && *root == at.root;
  if (to >= at.index && !only_mended) to = 0;
  // A damaged record may have been mended, so it must be read again.
  if (at.unreadable != 0) to = std::min(to, at.unreadable - 1);
  LedgerStep back{.cut = true, .position = {.index = to, .root = merkle::EmptyRoot()}};
  if (to == 0) return back;
  ASSIGN_OR_RETURN(back.position.root, store.RootAt(log, to));
  for (const EpochEntry& entry : at.epochs.entries()) {
    if (entry.first_index <= to) back.position.epochs.Append(entry);
  }
  return back;
}

// ---- The ledger --------------------------------------------------------------------------------

void Ledger::Miss(uint64_t document, const Digest& digest) {
  if (!chunks_[digest].documents.insert(document).second) return;
  if (documents_[document]++ == 0) shown_.reset();
}

void Ledger::Release(uint64_t document) {
  const auto it = documents_.find(document);
  if (--it->second > 0) return;
  documents_.erase(it);
  shown_.reset();
}

void Ledger::Apply(const LedgerStep& step, std::span<const Digest> missing) {
  for (auto it = chunks_.begin(); step.cut && it != chunks_.end();) {
    std::set<uint64_t>& documents = it->second.documents;
    while (!documents.empty() && *documents.rbegin() > step.position.index) {
      Release(*documents.rbegin());
      documents.erase(std::prev(documents.end()));
    }
    it = documents.empty() ? chunks_.erase(it) : std::next(it);
  }
  const std::set<Digest> not_held(missing.begin(), missing.end());
  for (const DocumentChunks& document : step.documents) {
    for (const Digest& digest : document.chunks) {
      if (not_held.contains(digest)) Miss(document.index, digest);
    }
  }
  position_ = step.position;
}

void Ledger::Stored(std::span<const Digest> digests) {
  for (const Digest& digest : digests) {
    const auto chunk = chunks_.find(digest);
    if (chunk == chunks_.end()) continue;
    for (const uint64_t document : chunk->second.documents) Release(document);
    chunks_.erase(chunk);
  }
}

void Ledger::Lost(const Digest& digest, std::span<const uint64_t> documents) {
  for (const uint64_t document : documents) {
    // Later ones have not been applied yet.
    if (document <= position_.index) Miss(document, digest);
  }
}

void Ledger::Drop(std::span<const DocumentChunks> documents) {
  for (const DocumentChunks& document : documents) {
    for (const Digest& digest : document.chunks) {
      const auto chunk = chunks_.find(digest);
      if (chunk == chunks_.end() || chunk->second.documents.erase(document.index) == 0) continue;
      Release(document.index);
      if (chunk->second.documents.empty()) chunks_.erase(chunk);
    }
  }
}

DocumentsHere Ledger::Documents() const {
  if (shown_ == nullptr) {
    std::set<uint64_t> missing;
    for (const auto& [index, chunks] : documents_) missing.insert(missing.end(), index);
    shown_ = std::make_shared<const std::set<uint64_t>>(std::move(missing));
  }
  return {position_.index, shown_};
}

std::vector<Digest> Ledger::NextMissing(size_t max, int64_t since_us, int64_t now_us) {
  std::vector<Digest> digests;
  auto it = chunks_.upper_bound(next_);
  for (size_t seen = 0; seen < chunks_.size() && digests.size() < max; ++seen, ++it) {
    if (it == chunks_.end()) it = chunks_.begin();
    next_ = it->first;
    if (it->first == kUnreadableRecord || it->second.given_us > since_us) continue;
    it->second.given_us = now_us;
    digests.push_back(it->first);
  }
  return digests;
}

Holding Ledger::Statement(size_t missing_max) const {
  Holding holding{.known_to = position_.index};
  for (const auto& [index, chunks] : documents_) {
    holding.missing.push_back(index);
    if (holding.missing.size() < missing_max) continue;
    holding.known_to = index;
    break;
  }
  holding.epoch = position_.epochs.EpochOf(holding.known_to);
  return holding;
}

void Ledger::Hear(const std::string& node, Holding holding) {
  told_[node] = std::make_shared<const Holding>(std::move(holding));
}

Told Ledger::Others() const {
  Told others;
  for (const auto& [node, holding] : told_) {
    const uint64_t common = std::min(holding->known_to, position_.index);
    if (common > 0 && holding->epoch == position_.epochs.EpochOf(common)) others[node] = holding;
  }
  return others;
}

}  // namespace kembar
