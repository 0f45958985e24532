// SPDX-License-Identifier: Apache-2.0
// erasure_site.h — a node in memory around the real ErasureCoordinator and the real rule for
// chunks, for unit tests and for the simulator. It only stores what these two decide.
#pragma once

#include <algorithm>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "replicator/base/check.h"
#include "replicator/content/chunk_rule.h"
#include "replicator/erasure/coordinator.h"
#include "replicator/log/merkle.h"
#include "replicator/schema/items.h"
#include "replicator/schema/limits.h"
#include "replicator/schema/percent.h"
#include "tests/memory_store.h"

namespace kembar {

// A put of a file whose chunks are full, except for the last one, which has one byte.
inline Draft DraftOfFile(const std::string& path, const std::vector<Digest>& chunks,
                         const std::string& package = "paket/1") {
  Document document{
      .path = path, .size = (chunks.size() - 1) * kChunkBytesMax + 1, .chunks = chunks};
  document.sha256 = chunks.front();
  return {.package = package,
          .item = DocumentItem(EncodePath(path)),
          .payload = EncodeDocument(document)};
}

class ErasureSite final : public ErasureHost, public ChunkShelf {
 public:
  static constexpr char kLog[] = "log";

  ErasureSite(std::string site, std::function<int64_t()> now_ms)
      : name(std::move(site)), now_ms_(std::move(now_ms)) {
    facts.node = name;
    Wipe();
  }

  // ---- The log ----

  uint64_t size() const { return frames.size(); }
  RecordView At(uint64_t index) const { return *ViewRecord(frames.at(index - 1)); }
  void Add(const std::string& frame) {
    LogWrite write{.log = kLog};
    auto batch = std::make_shared<FrameBatch>();
    batch->first_index = size() + 1;
    batch->frames = {frame};
    batch->bytes = frame.size();
    batch->prev_root = frontier_.Root();
    frontier_.Append(merkle::HashLeaf(frame), &write.nodes);
    batch->root = frontier_.Root();
    write.batch = std::move(batch);
    CHECK(store.Write(std::span(&write, 1)).ok());
    frames.push_back(frame);
  }
  // The records after this one go to quarantine.
  void Cut(uint64_t after) {
    LogWrite write{.log = kLog};
    write.truncate = Truncation{.after = after, .origin = "a failover"};
    CHECK(store.Write(std::span(&write, 1)).ok());
    quarantined.insert(quarantined.end(), frames.begin() + static_cast<ptrdiff_t>(after),
                       frames.end());
    frames.resize(after);
    commit = std::min(commit, after);
    std::erase_if(cosignatures, [after](const OwnCosignature& one) { return one.size > after; });
    frontier_ = {};
    std::vector<merkle::Node> nodes;
    for (const std::string& frame : frames) frontier_.Append(merkle::HashLeaf(frame), &nodes);
    changed_ = true;
  }
  void Commit(uint64_t index) {
    while (commit < index) {
      const RecordView record = At(++commit);
      changed_ = changed_ || IsControl(record.kind) || ErasureOrders::Concerns(record);
    }
  }
  void Cosign(uint64_t index) {
    if (index > (cosignatures.empty() ? 0 : cosignatures.back().size)) {
      cosignatures.push_back({index, facts.wall_s});
    }
  }

  // ---- Ledger and chunks ----

  bool LedgerFits() const {
    const Result<Digest> root = store.RootAt(kLog, ledger_.index);
    return root.ok() && *root == ledger_.root;
  }
  uint64_t ledger_to() const { return LedgerFits() ? ledger_.index : 0; }
  void Follow() {
    if (!LedgerFits()) Take(*StepBack(store, kLog, ledger_));
    if (ledger_.index >= commit) return;
    const FrameBatch more = *store.Read(kLog, ledger_.index + 1, commit, SIZE_MAX);
    Take(StepOf(ledger_, *ViewRecords(more), more.root));
  }
  int64_t wall_us() const { return facts.wall_s * 1'000'000; }
  void Put(const Digest& chunk) {
    if (!chunks.insert(chunk).second) return;
    SetMark(chunk, MarkOfStored(*MarkOf(chunk), uploads.FreshMark(chunk, wall_us())));
    uploads.Stored(chunk);
  }
  void Ask(const Digest& chunk, const blob::UploadClaim& claim = {}) {
    CHECK(uploads.HasAsked(chunk, claim) || uploads.Ask(this, chunk, claim, wall_us()).ok());
  }
  // Sweeps for the week, and for what was given up.
  Status Collect() {
    const std::string log = kLog;
    const RecordsHere here{ledger_to(), commit, size(), size() == 0 ? 0 : At(size()).epoch};
    const auto spare = [&](std::set<Digest>* some) {
      return SpareOutsideLedger({store, log, here.ledger_to}, some);
    };
    using enum ChunkSweep::Cause;
    if (here.KnowsCommitted())
      RETURN_IF_ERROR(SweepMarked(this, {kWeek, wall_us()}, spare).status());
    return SweepGivenUp(this, with_uploads_, here, wall_us(), spare).status();
  }
  std::set<Digest> Lacks() const {
    std::set<Digest> lacks;
    for (const auto& [chunk, put] : references) {
      if (!chunks.contains(chunk)) lacks.insert(chunk);
    }
    return lacks;
  }

  // ---- Life ----

  Status Start(bool damaged = false) {
    news = {};
    uploads = {};
    changed_ = true;
    coordinator = std::make_unique<ErasureCoordinator>(&store, kLog, this, NowMs());
    return coordinator->Start(std::map(saved), damaged);
  }
  Status Poll() {
    return changed_ || coordinator->busy() ? coordinator->Poll(std::exchange(changed_, false))
                                           : Status();
  }
  // A new disk, with new keys. The node is down afterwards.
  void Wipe() {
    coordinator.reset();
    store.Wipe();
    frames.clear();
    quarantined.clear();
    frontier_ = {};
    commit = 0;
    cosignatures.clear();
    chunks.clear();
    marks.clear();
    references.clear();
    saved.clear();
    ledger_ = {.root = merkle::EmptyRoot()};
    signer = std::make_unique<NoteSigner>(name, NoteKeyType::kSigning,
                                          AsBytes(Sha256({name, std::to_string(++disks)})));
    facts.keys = {signer->key()};
  }
  void Meet(const ErasureSite& other) {
    const NoteKey& key = other.signer->key();
    if (std::ranges::count(facts.keys, key) == 0) facts.keys.push_back(key);
  }

  // ---- ErasureHost ----

  int64_t NowMs() override { return now_ms_(); }
  Result<ErasureFacts> Facts() override {
    facts.status.last_index = facts.status.durable_index = size();
    facts.status.commit_index = commit;
    facts.cosigned_to = cosignatures.empty() ? 0 : cosignatures.back().size;
    facts.ledger_to = ledger_to();
    return facts;
  }
  Result<std::vector<OwnCosignature>> Cosignatures() override { return cosignatures; }
  Result<std::string> Seal(std::string_view text) override {
    return FormatNote({std::string(text), {signer->Sign(text)}});
  }
  Status Save(const std::string& key, std::string value) override {
    RETURN_IF_ERROR(before_write());
    on_save(key, value);
    saved[key] = std::move(value);
    return {};
  }
  void Publish(const ErasureNews& now) override {
    news = now;
    uploads.NoteAsks(now.notes_asks);
  }
  void Append(Draft draft) override { outbox.push_back(std::move(draft)); }
  Result<std::vector<Digest>> Missing(std::span<const Digest> some) override {
    std::vector<Digest> missing(some.begin(), some.end());
    std::erase_if(missing, [this](const Digest& one) { return chunks.contains(one); });
    return missing;
  }
  Result<std::vector<uint64_t>> DocumentsWith(const Digest& chunk) override {
    std::vector<uint64_t> puts;
    for (auto at = references.lower_bound({chunk, 0}); at != references.end() && at->first == chunk;
         ++at) {
      puts.push_back(at->second);
    }
    return puts;
  }
  Status Unname(std::span<const DocumentChunks> documents) override {
    RETURN_IF_ERROR(before_write());
    for (const DocumentChunks& document : documents) {
      for (const Digest& chunk : document.chunks) references.erase({chunk, document.index});
    }
    return {};
  }
  Status RestartLedger() override {
    RETURN_IF_ERROR(before_write());
    Take({.cut = true, .position = {.root = merkle::EmptyRoot()}});
    return {};
  }
  Status Delete(std::span<const Digest> some, bool again, uint64_t ledger_index) override {
    if (ledger_.index < ledger_index) return {Code::kUnavailable, Msg::Plain("behind")};
    using enum ChunkSweep::Cause;
    if (!again) RETURN_IF_ERROR(NoteUnwanted(this, with_uploads_, some));
    return SweepThese(this, {again ? kErasureAgain : kErasure}, some).status();
  }

  // ---- ChunkShelf ----

  Status ForEachMark(const std::function<void(const Digest&, const ChunkMark&)>& visit) override {
    for (const auto& [chunk, mark] : marks) visit(chunk, mark);
    return {};
  }
  Status ChangeEach(std::span<const Digest> some,
                    const std::function<Status(const Digest&)>& change) override {
    for (const Digest& chunk : some) {
      RETURN_IF_ERROR(before_write());
      RETURN_IF_ERROR(change(chunk));
    }
    return {};
  }
  Result<std::optional<ChunkMark>> MarkOf(const Digest& chunk) override {
    const auto mark = marks.find(chunk);
    return mark == marks.end() ? std::nullopt : std::optional(mark->second);
  }
  Result<bool> IsHeld(const Digest& chunk) override { return chunks.contains(chunk); }
  Result<bool> IsNamed(const Digest& chunk) override { return !DocumentsWith(chunk)->empty(); }
  void SetMark(const Digest& chunk, const std::optional<ChunkMark>& mark) override {
    marks.erase(chunk);
    if (mark) marks[chunk] = DecodeChunkMark(EncodeChunkMark(*mark), EncodeClaimOfMark(*mark));
  }
  Status Erase(const Digest& chunk) override {
    if (chunks.contains(chunk)) on_delete(chunk);
    chunks.erase(chunk);
    return {};
  }

  const std::string name;
  // The disk.
  MemoryStore store{"uuid"};
  std::vector<std::string> frames, quarantined;
  uint64_t commit = 0;
  std::vector<OwnCosignature> cosignatures;
  std::set<Digest> chunks;
  std::map<Digest, ChunkMark> marks;
  std::set<std::pair<Digest, uint64_t>> references;
  std::map<std::string, std::string> saved;
  std::unique_ptr<NoteSigner> signer;
  uint64_t disks = 0;
  // The process. The test sets the facts that Facts does not.
  std::unique_ptr<ErasureCoordinator> coordinator;  // null: the node is down
  ErasureFacts facts;
  ErasureNews news;
  ChunkUploads uploads;
  std::vector<Draft> outbox;
  std::function<Status()> before_write = [] { return Status(); };
  std::function<void(const std::string&, const std::string&)> on_save = [](auto&, auto&) {};
  std::function<void(const Digest&)> on_delete = [](auto&) {};

 private:
  void Take(const LedgerStep& step) {
    if (step.cut) {
      std::erase_if(references, [&](const auto& one) { return one.second > step.position.index; });
    }
    for (const DocumentChunks& document : step.documents) {
      if (news.erased != nullptr && news.erased->contains(document.index)) continue;
      for (const Digest& chunk : document.chunks) {
        references.emplace(chunk, document.index);
        if (RecordEndsMarks(document.index, news.ordered_to)) marks.erase(chunk);
      }
    }
    ledger_ = step.position;
  }

  const std::function<int64_t()> now_ms_;
  merkle::Frontier frontier_;
  LedgerPosition ledger_;
  bool changed_ = true;
  const WithUploads with_uploads_ = [this](const auto& use) { use(uploads); };
};

// The frame of a draft. Its source is one that may write this item.
inline std::string FrameOfDraft(Draft draft, uint64_t index, uint64_t epoch, uint64_t position) {
  std::string source = "kembarctl/siti";
  if (draft.item.starts_with(kErasureDonePrefix)) source = "node/primary";
  if (IsControl(draft.kind)) source.clear();
  return EncodeRecord({.index = index,
                       .epoch = epoch,
                       .time_us = 1,
                       .kind = draft.kind,
                       .source = source,
                       .position = source.empty() ? 0 : position,
                       .package = std::move(draft.package),
                       .item = std::move(draft.item),
                       .title = std::move(draft.title),
                       .documents = std::move(draft.documents),
                       .payload = std::move(draft.payload)});
}

}  // namespace kembar
