// SPDX-License-Identifier: Apache-2.0
#include "replicator/content/backlog.h"

#include <algorithm>
#include <utility>

#include "replicator/schema/limits.h"

namespace kembar {
namespace {

bool HasUnreadableRecord(const DocumentChunks& document) {
  return document.size == 0 && document.chunks == std::vector{kUnreadableRecord};
}

bool LacksAChunk(const DocumentChunks& document, const std::set<Digest>& missing) {
  return std::ranges::any_of(document.chunks,
                             [&missing](const Digest& one) { return missing.contains(one); });
}

}  // namespace

// ---- Documents come and go ---------------------------------------------------------------------

void Backlog::Add(std::span<const DocumentChunks> documents, std::span<const Digest> missing) {
  const std::set<Digest> not_held(missing.begin(), missing.end());
  for (const DocumentChunks& document : documents) {
    if (!LacksAChunk(document, not_held) || !missing_.insert(document.index)) continue;
    shared_.reset();
    // When such a record is repaired, the ledger goes back to it.
    if (!HasUnreadableRecord(document)) Enter(document, not_held, listed_ < open_max_);
  }
}

void Backlog::AddUnread(const PackedIndices& documents) {
  if (documents.empty()) return;
  for (PackedIndices* const set : {&missing_, &unsized_, &to_read_}) set->InsertAll(documents);
  shared_.reset();
}

void Backlog::Enter(const DocumentChunks& document, const std::set<Digest>& missing, bool open) {
  bytes_ += document.size;
  if (document.size == 0) {
    unsized_.insert(document.index);
    to_read_.insert(document.index);
  }
  if (open || document.size != 0) order_.Add(document.index, document.time_us);
  if (!open) return;
  open_[document.index] = {.size = document.size, .time_us = document.time_us};
  for (const Digest& digest : document.chunks) {
    if (missing.contains(digest)) Miss(document.index, digest);
  }
}

void Backlog::Miss(uint64_t document, const Digest& digest) {
  if (!chunks_[digest].documents.insert(document).second) return;
  OpenDocument& open = open_.at(document);
  open.chunks.push_back(digest);
  ++open.left;
  ++listed_;
}

void Backlog::Close(uint64_t document) {
  const auto open = open_.extract(document);
  listed_ -= open.mapped().chunks.size();
  for (const Digest& digest : open.mapped().chunks) {
    const auto chunk = chunks_.find(digest);
    if (chunk == chunks_.end()) continue;
    chunk->second.documents.erase(document);
    if (!chunk->second.documents.empty()) continue;
    given_.erase(chunk->second.turn);
    chunks_.erase(chunk);
  }
}

void Backlog::Unqueue(uint64_t document, std::optional<int64_t> time_us) {
  order_.Remove(document, time_us);
  later_.Remove(document, time_us);
}

void Backlog::Leave(uint64_t document, uint64_t size, int64_t time_us) {
  if (open_.contains(document)) Close(document);
  const bool sized = !unsized_.erase(document);
  if (sized) bytes_ -= size;
  Unqueue(document, sized ? time_us : 0);
  to_read_.erase(document);
  unreadable_.erase(document);
}

void Backlog::Erase(uint64_t document) {
  if (const auto open = open_.find(document); open != open_.end()) {
    Leave(document, open->second.size, open->second.time_us);
  }
  if (missing_.erase(document)) shared_.reset();
}

// The sizes of closed documents are known only as a sum. So all are read again when one goes.
void Backlog::CutAfter(uint64_t last) {
  while (!open_.empty() && open_.rbegin()->first > last) Erase(open_.rbegin()->first);
  const size_t before = missing_.size();
  missing_.EraseAfter(last);
  if (missing_.size() == before) return;
  shared_.reset();
  ReadAllAgain();
}

void Backlog::Drop(std::span<const DocumentChunks> documents) {
  bool closed = false;
  for (const DocumentChunks& document : documents) {
    closed = closed || (!open_.contains(document.index) && missing_.contains(document.index));
    Erase(document.index);
  }
  if (closed) ReadAllAgain();
}

// ---- Chunks come and go ------------------------------------------------------------------------

void Backlog::Lost(const Digest& digest, uint64_t document) {
  if (const auto open = open_.find(document); open != open_.end()) {
    Miss(document, digest);
    return order_.Add(document, open->second.time_us);
  }
  const DocumentChunks lacking{document, {digest}};
  Add({&lacking, 1}, lacking.chunks);
}

void Backlog::Stored(std::span<const Digest> digests) {
  for (const Digest& digest : digests) {
    const auto chunk = chunks_.extract(digest);
    if (!chunk) continue;
    given_.erase(chunk.mapped().turn);
    for (const uint64_t document : chunk.mapped().documents) {
      if (--open_.at(document).left == 0) Erase(document);
    }
  }
}

void Backlog::Touch(std::span<const uint64_t> documents) {
  for (const uint64_t document : documents) {
    if (!open_.contains(document) && missing_.contains(document)) to_read_.insert(document);
  }
}

// ---- Reading records ---------------------------------------------------------------------------

// The newest files are fetched first. So no new chunk is given out while unsized closed documents
// still wait to be read. The counts only estimate that: unsized documents that are unreadable or
// open must not block fetching, and there are at most that many of them.
bool Backlog::KnowsAllTimes() const {
  return to_read_.empty() || unsized_.size() <= unreadable_.size() + open_.size();
}

// The document whose turn it is, if it must be read and opened first.
std::optional<uint64_t> Backlog::ClosedFront() const {
  if (order_.empty() || !KnowsAllTimes()) return std::nullopt;
  const uint64_t front = order_.First(1).front();
  return open_.contains(front) ? std::nullopt : std::optional(front);
}

std::vector<uint64_t> Backlog::ToRead(size_t max) const {
  if (ClosedFront()) {
    std::vector<uint64_t> next = order_.First(max);
    std::erase_if(next, [this](uint64_t document) { return open_.contains(document); });
    return next;
  }
  std::vector<uint64_t> documents;
  for (const uint64_t document : to_read_) {
    if (documents.size() == max) break;
    documents.push_back(document);
  }
  return documents;
}

// First those documents are closed that wait for their turn. Then those follow that were asked for
// and have not come, so that they hold no other back.
void Backlog::CloseSomeDocuments() {
  for (const bool asked : {false, true}) {
    if (listed_ <= open_max_ / 2) return;
    for (auto next = open_.begin(); next != open_.end();) {
      const auto& [document, open] = *next++;
      if (open.given != (asked ? open.chunks.size() : 0)) continue;
      if (asked) later_.Add(document, open.time_us);
      Close(document);
    }
  }
}

// Each document leaves and enters again with what its record says, or turns out to be whole. The
// front one is opened even beyond the limit, because fetching waits for it.
void Backlog::Review(std::span<const DocumentChunks> documents, std::span<const Digest> missing) {
  const std::set<Digest> not_held(missing.begin(), missing.end());
  const std::optional<uint64_t> front = ClosedFront();
  if (!documents.empty() && documents.front().index == front) CloseSomeDocuments();
  for (const DocumentChunks& document : documents) {
    const uint64_t index = document.index;
    if (!missing_.contains(index)) continue;
    const bool open = open_.contains(index);
    if (open && !to_read_.contains(index)) continue;  // it was read twice
    if (HasUnreadableRecord(document)) {
      to_read_.erase(index);
      unreadable_.insert(index);
      if (!open) Unqueue(index, std::nullopt);
      continue;
    }
    Leave(index, document.size, document.time_us);
    if (LacksAChunk(document, not_held)) {
      Enter(document, not_held, open || index == front || listed_ < open_max_);
    } else {
      Erase(index);
    }
  }
}

void Backlog::RetryUnreadable() { to_read_.InsertAll(unreadable_); }

void Backlog::ReadAllAgain() {
  unsized_ = missing_;
  unreadable_ = {};
  order_ = later_ = {};
  bytes_ = 0;
  for (const auto& [document, open] : open_) {
    bytes_ += open.size;
    if (open.size != 0) unsized_.erase(document);
    if (open.given < open.chunks.size()) order_.Add(document, open.time_us);
  }
  to_read_ = unsized_;
}

// ---- Answers -----------------------------------------------------------------------------------

void Backlog::Give(const Digest& digest, int64_t now_us, std::vector<Digest>* out) {
  out->push_back(digest);
  given_[++turns_] = {digest, now_us};
  given_.erase(std::exchange(chunks_.at(digest).turn, turns_));
}

void Backlog::GiveNew(size_t max, int64_t now_us, std::vector<Digest>* out) {
  if (order_.empty()) std::swap(order_, later_);
  while (out->size() < max && !order_.empty()) {
    const auto front = open_.find(order_.First(1).front());
    if (front == open_.end()) return;
    OpenDocument& open = front->second;
    for (; out->size() < max && open.given < open.chunks.size(); ++open.given) {
      const auto chunk = chunks_.find(open.chunks[open.given]);
      if (chunk != chunks_.end() && chunk->second.turn == 0) Give(chunk->first, now_us, out);
    }
    if (open.given == open.chunks.size()) order_.Remove(front->first, open.time_us);
  }
}

// Chunks that no site has are asked for again and again. They leave half of the capacity to the
// others.
std::vector<Digest> Backlog::Next(size_t max, int64_t since_us, int64_t now_us) {
  std::vector<Digest> digests;
  const auto repeat = [&, last_turn = turns_](size_t most) {
    while (digests.size() < most && !given_.empty()) {
      const auto [turn, given] = *given_.begin();
      if (turn > last_turn || given.time_us > since_us) return;
      Give(given.digest, now_us, &digests);
    }
  };
  repeat(max / 2);
  if (KnowsAllTimes()) GiveNew(max, now_us, &digests);
  repeat(max);
  return digests;
}

std::shared_ptr<const PackedIndices> Backlog::Shared() const {
  if (shared_ == nullptr) shared_ = std::make_shared<const PackedIndices>(missing_);
  return shared_;
}

uint64_t Backlog::missing_bytes() const {
  if (!KnowsAllTimes()) return 0;
  uint64_t bytes = bytes_;
  for (const auto& [document, open] : open_) {
    // An open document still lacks at most `left` full chunks. The rest of its size has come.
    bytes -= open.size - std::min<uint64_t>(open.size, open.left * kChunkBytesMax);
  }
  return bytes;
}

}  // namespace kembar
