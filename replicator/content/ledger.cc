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

DocumentChunks DocumentChunksOf(uint64_t index, const RecordView& record) {
  Result<Document> document = DecodeDocument(record.payload);
  if (!IsDocument(record.item) || !document.ok()) return {index, {kUnreadableRecord}};
  // A file that is dated in the future must not stay the newest for ever.
  return {index, std::move(document->chunks), document->size,
          std::min(document->mtime_ns / 1'000, record.time_us)};
}

std::vector<DocumentChunks> ReadDocumentChunks(const Store& store, const std::string& log,
                                               std::span<const uint64_t> documents) {
  std::vector<DocumentChunks> read;
  size_t chunks = 0;
  for (const uint64_t index : documents) {
    DocumentChunks document{index, {kUnreadableRecord}};
    const Status picked = store.Pick(log, {&index, 1}, [&](uint64_t, std::string_view frame) {
      const Result<RecordView> record = ViewRecord(frame);
      if (record.ok()) document = DocumentChunksOf(index, *record);
      return true;
    });
    if (!picked.ok()) document = {index, {kUnreadableRecord}};
    chunks += read.emplace_back(std::move(document)).chunks.size();
    if (chunks >= kOpenChunksMax / 2) break;
  }
  return read;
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
      step.documents.push_back(DocumentChunksOf(index, record));
    }
  }
  return step;
}

Result<LedgerStep> StepBack(const Store& store, const std::string& log, const LedgerPosition& at) {
  ASSIGN_OR_RETURN(const Recovered now, store.Recover(log));
  uint64_t to = EpochHistory::CommonIndex(at.epochs, at.index, now.history, now.last_index);
  // If the epochs show no change, and no repair explains the step back, nothing tells where the
  // records differ: start again from the beginning.
  const Result<Digest> root = store.RootAt(log, at.index);
  const bool only_repaired = at.unreadable != 0 && root.ok() && *root == at.root;
  if (to >= at.index && !only_repaired) to = 0;
  // A damaged record may have been repaired, so it must be read again.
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

void Ledger::Apply(const LedgerStep& step, std::span<const Digest> missing) {
  if (step.cut) backlog_.CutAfter(step.position.index);
  backlog_.Add(step.documents, missing);
  backlog_.AddUnread(step.unread);
  position_ = step.position;
}

void Ledger::Lost(const Digest& digest, std::span<const uint64_t> documents) {
  for (const uint64_t document : documents) {
    // Later ones have not been applied yet.
    if (document <= position_.index) backlog_.Lost(digest, document);
  }
}

Holding Ledger::OwnHolding(size_t missing_max) const {
  Holding holding{.known_to = position_.index};
  for (const uint64_t index : backlog_.missing()) {
    holding.missing.push_back(index);
    if (holding.missing.size() < missing_max) continue;
    holding.known_to = index;
    break;
  }
  holding.epoch = position_.epochs.EpochOf(holding.known_to);
  return holding;
}

void Ledger::Hear(const std::string& node, Holding holding) {
  peer_holdings_[node] = std::make_shared<const Holding>(std::move(holding));
}

PeerHoldings Ledger::Others() const {
  PeerHoldings others;
  for (const auto& [node, holding] : peer_holdings_) {
    const uint64_t common = std::min(holding->known_to, position_.index);
    if (common > 0 && holding->epoch == position_.epochs.EpochOf(common)) others[node] = holding;
  }
  return others;
}

// A node does not list a document as missing that it has erased.
bool Ledger::CanBeFilledBy(const std::set<std::string>& nodes,
                           const std::set<uint64_t>* erased) const {
  for (const auto& [node, holding] : Others()) {
    if (!nodes.contains(node)) continue;
    for (const uint64_t document : backlog_.missing()) {
      if (document > holding->known_to) break;
      if (holding->Holds(document) && (erased == nullptr || !erased->contains(document))) {
        return true;
      }
    }
  }
  return false;
}

}  // namespace kembar
