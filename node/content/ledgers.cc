// SPDX-License-Identifier: Apache-2.0
#include "node/content/ledgers.h"

#include <algorithm>
#include <chrono>

#include "node/service/clock.h"
#include "node/service/log.h"
#include "node/service/refusals.h"
#include "replicator/content/chunk_rule.h"
#include "replicator/content/outside_ledger.h"
#include "replicator/erasure/coordinator.h"
#include "replicator/log/merkle.h"
#include "replicator/schema/limits.h"

namespace kembar {
namespace {

// Steps without documents are saved only after this many records, which are quick to read again.
constexpr uint64_t kRecordsBetweenSaves = 50'000;
constexpr std::chrono::hours kCollectEvery{1};
constexpr std::chrono::seconds kCollectEarlyEvery{2};
constexpr std::chrono::minutes kUnreadableRetriedEvery{1};
constexpr size_t kBacklogReadTogether = 128;  // records

}  // namespace

Status DocumentLedgers::Start() {
  for (const std::string& log : engine_->Logs()) {
    Result<LedgerStep> loaded = blobs_->LoadLedger(log);
    if (loaded.status().code() == Code::kCorrupt) {
      LogError("ledger_unreadable log={} error=\"{}\"", log, loaded.status().ToString());
      loaded = LedgerStep();  // the log is read again from its beginning
    }
    ASSIGN_OR_RETURN(const LedgerStep saved, std::move(loaded));
    MutexLock lock(&mutex_);
    logs_[log].ledger.Apply(saved, saved.Chunks());
    logs_[log].saved_to = saved.position.index;
  }
  thread_.Every(std::chrono::milliseconds(options_.turn_ms), [this] { SendDueHoldings(); });
  thread_.Run([this] { UpdateBacklogs(); });
  thread_.Every(kUnreadableRetriedEvery, [this] {
    const MutexLock lock(&mutex_);
    for (auto& [log, own] : logs_) own.ledger.backlog().RetryUnreadable();
  });
  thread_.Every(kCollectEvery, [this] { CollectUnnamed(WallUs()); });
  thread_.Every(kCollectEarlyEvery, [this] {
    CollectGivenUp(WallUs());
    CollectCarried(WallUs());
  });
  return {};
}

void DocumentLedgers::SendDueHoldings() {
  const size_t logs_lacking = Lacking().size();
  std::vector<std::string> due;
  const int64_t now_ms = MonoMs();
  {
    MutexLock lock(&mutex_);
    for (const auto& [log, own] : logs_) {
      // When the last missing document has arrived, report that at once: somebody waits for it.
      const bool whole_now =
          own.sent != nullptr && !own.sent->missing.empty() && own.ledger.missing_documents() == 0;
      if (now_ms >= own.send_at_ms || whole_now) due.push_back(log);
    }
  }
  for (const std::string& log : due) SendHolding(log, logs_lacking);
}

RecordsHere DocumentLedgers::LedgerFacts(const std::string& log) const {
  return {.ledger_to = Covers(log),
          .commit_index = engine_->CommitIndex(log),
          .in_doubt = blobs_->doubtful(log) || FirstUnreadable(log) != 0 ||
                      !engine_->store()->CheckIndexed(log).ok()};
}

BlobStore::KeepNeededFn DocumentLedgers::KeepNeededAfter(const std::string& log,
                                                         uint64_t ledger_to) const {
  return [this, log, ledger_to](std::set<Digest>* chunks) {
    if (Covers(log) < ledger_to) {
      return Status(Code::kUnavailable, Msg("the ledger of documents has begun again"));
    }
    return SpareOutsideLedger({*engine_->store(), log, ledger_to}, chunks);
  };
}

// This also deletes chunks that another node sent for a log just while the log was removed.
void DocumentLedgers::CollectUnnamed(int64_t now_us) {
  for (const auto& [log, held] : blobs_->Stats().logs) {
    const auto statuses = engine_->ReadStatus(log);  // it fails for a log that is not here
    const RecordsHere here = LedgerFacts(log);
    if (!here.KnowsCommitted()) continue;
    const bool has_all = statuses.ok() && here.HasAllRecords(statuses->at(log));
    Status done = has_all ? blobs_->BeginWeekOfFound(log, now_us) : Status();
    if (done.ok()) done = blobs_->CollectUnnamed(log, now_us, KeepNeededAfter(log, here.ledger_to));
    if (!done.ok()) LogError("chunks_not_collected log={} error=\"{}\"", log, done.ToString());
  }
}

void DocumentLedgers::CollectGivenUp(int64_t now_us) {
  for (const std::string& log : blobs_->LogsWithGivenUp()) {
    const auto statuses = engine_->ReadStatus(log);
    if (!statuses.ok()) continue;  // the log is not here, or the engine is stopping
    RecordsHere here = LedgerFacts(log);
    here.durable_index = statuses->at(log).durable_index;
    here.last_epoch = statuses->at(log).history.LastEpoch();
    const Status done =
        blobs_->CollectGivenUp(log, here, now_us, KeepNeededAfter(log, here.ledger_to));
    if (!done.ok()) LogError("chunks_not_collected log={} error=\"{}\"", log, done.ToString());
  }
}

void DocumentLedgers::SetGivingWay(std::set<std::string> logs) {
  const MutexLock lock(&mutex_);
  giving_way_ = std::move(logs);
}

// A full site may take no records, so this does not wait for those of the primary. No record was
// acknowledged because of these chunks: its upload would have asked for them here.
void DocumentLedgers::CollectCarried(int64_t now_us) {
  MutexLock lock(&mutex_);
  const std::set<std::string> logs = giving_way_;
  lock.Unlock();
  for (const std::string& log : logs) {
    const RecordsHere here = LedgerFacts(log);
    if (here.in_doubt || here.ledger_to == 0) continue;
    const Status done = blobs_->CollectCarried(log, now_us, KeepNeededAfter(log, here.ledger_to));
    if (!done.ok()) LogError("chunks_not_collected log={} error=\"{}\"", log, done.ToString());
  }
}

// ---- The fold ----------------------------------------------------------------------------------

Applied DocumentLedgers::applied(const std::string& log) const {
  MutexLock lock(&mutex_);
  const auto own = logs_.find(log);
  if (own == logs_.end()) return {};
  return {own->second.ledger.position().index, own->second.ledger.position().root};
}

Status DocumentLedgers::Apply(const std::string& log, std::span<const RecordView> records,
                              const Applied& end) {
  const MutexLock stepping(&stepping_);
  MutexLock lock(&mutex_);
  const Ledger& ledger = logs_[log].ledger;
  if (ledger.position().index + records.size() != end.index) {
    return {Code::kUnavailable, Msg("the ledger of documents has begun again")};
  }
  const LedgerPosition at = ledger.position();
  lock.Unlock();
  return Take(log, StepOf(at, records, end.root));
}

Status DocumentLedgers::Rewind(const std::string& log, const Applied& /*committed*/) {
  const MutexLock stepping(&stepping_);
  MutexLock lock(&mutex_);
  logs_[log].ledger.backlog().RetryUnreadable();
  const bool doubted = logs_[log].doubted;
  const LedgerPosition at = doubted ? LedgerPosition() : logs_[log].ledger.position();
  lock.Unlock();
  // Nothing to undo if the ledger has read every record and still matches the log. That happens
  // after a repair of records that it had read before the disk damaged them.
  const Result<Digest> root = engine_->store()->RootAt(log, at.index);
  if (at.unreadable == 0 && root.ok() && *root == at.root) return {};
  ASSIGN_OR_RETURN(const LedgerStep step, StepBack(*engine_->store(), log, at));
  RETURN_IF_ERROR(Take(log, step));
  lock.Lock();
  if (doubted) logs_[log].doubted = false;
  return {};
}

void DocumentLedgers::Doubt() {
  const MutexLock lock(&mutex_);
  for (auto& [log, own] : logs_) own.doubted = true;
}

void DocumentLedgers::SetDamaged(const std::string& log,
                                 std::shared_ptr<const std::set<std::string>> packages) {
  const MutexLock lock(&mutex_);
  if (packages != nullptr || logs_.contains(log)) logs_[log].damaged = std::move(packages);
}

void DocumentLedgers::SetErasures(const std::string& log, const ErasureNews& news) {
  const MutexLock lock(&mutex_);
  const bool is_empty = news.erased == nullptr && news.cancelled.empty() && news.ordered_to == 0;
  if (is_empty && !logs_.contains(log)) return;
  Log& own = logs_[log];
  own.erased = news.erased;
  own.agreed = news.agreed;
  own.ordered_to = news.ordered_to;
  own.cancelled = news.cancelled;
}

Status DocumentLedgers::Unname(const std::string& log, std::span<const DocumentChunks> documents) {
  const MutexLock stepping(&stepping_);
  RETURN_IF_ERROR(blobs_->Unname(log, documents));
  const MutexLock lock(&mutex_);
  logs_[log].ledger.Drop(documents);
  return {};
}

Status DocumentLedgers::Restart(const std::string& log) {
  const MutexLock stepping(&stepping_);
  return Take(log, {.cut = true, .position = {.root = merkle::EmptyRoot()}});
}

// No step may come between the check of the ledger and the deletion: it could go back.
Status DocumentLedgers::DeleteErased(const std::string& log, std::span<const Digest> chunks,
                                     bool again, uint64_t ledger_to) {
  const MutexLock stepping(&stepping_);
  RETURN_IF_ERROR(engine_->store()->CheckIndexed(log));
  if (Covers(log) < ledger_to || FirstUnreadable(log) != 0) {
    return {Code::kUnavailable, Msg("this site has not checked all its documents yet")};
  }
  return blobs_->DeleteErased(log, chunks, again);
}

bool DocumentLedgers::MayBeErased(const std::string& log, uint64_t put) const {
  const MutexLock lock(&mutex_);
  const auto own = logs_.find(log);
  return own != logs_.end() && own->second.agreed != nullptr && own->second.agreed->contains(put);
}

uint64_t DocumentLedgers::Covers(const std::string& log) const {
  const Applied at = applied(log);
  const Result<Digest> root = engine_->store()->RootAt(log, at.index);
  return root.ok() && *root == at.root ? std::min(at.index, Documents(log).checked_to) : 0;
}

uint64_t DocumentLedgers::FirstUnreadable(const std::string& log) const {
  const MutexLock lock(&mutex_);
  const auto own = logs_.find(log);
  return own == logs_.end() ? 0 : own->second.ledger.position().unreadable;
}

Status DocumentLedgers::Forget(const std::string& log) {
  {
    MutexLock lock(&mutex_);
    logs_.erase(log);
  }
  return blobs_->Remove(log);
}

Status DocumentLedgers::Take(const std::string& log, LedgerStep step) {
  MutexLock lock(&mutex_);
  uint64_t saved_to = logs_[log].saved_to;
  const uint64_t ordered_to = logs_[log].ordered_to;
  if (const auto& erased = logs_[log].erased) {
    std::erase_if(step.documents,
                  [&](const DocumentChunks& one) { return erased->contains(one.index); });
  }
  lock.Unlock();
  uint64_t next_index = 0;
  for (const DocumentChunks& document : step.documents) {
    // One line is enough for a whole gap.
    if (document.chunks != std::vector{kUnreadableRecord}) continue;
    if (std::exchange(next_index, document.index + 1) == document.index) continue;
    LogError("document_unreadable log={} index={} hint=\"see kembarctl verify\"", log,
             document.index);
  }
  // The step is saved first, so that after a restart the node knows at least what it has reported.
  if (step.cut || !step.documents.empty() ||
      step.position.index >= saved_to + kRecordsBetweenSaves) {
    RETURN_IF_ERROR(blobs_->SaveLedger(log, step, ordered_to));
    saved_to = step.position.index;
  }
  lock.Lock();
  // Both calls need the lock: a chunk that is stored or found damaged after the first one is then
  // reported after the step.
  ASSIGN_OR_RETURN(const std::vector<Digest> missing, blobs_->Missing(log, step.Chunks()));
  Ledger& ledger = logs_[log].ledger;
  // The first step of a log also takes the reports that came before the log did.
  if (ledger.position().index == 0) {
    for (auto& [peer, sent] : early_) {
      if (auto early = sent.extract(log)) ledger.Hear(peer, std::move(early.mapped()));
    }
  }
  ledger.Apply(step, missing);
  if (step.cut) ++logs_[log].cuts;
  logs_[log].saved_to = saved_to;
  stepped_.NotifyAll();
  return {};
}

void DocumentLedgers::AwaitChecked(const std::string& log, uint64_t index) const {
  const auto until = std::chrono::steady_clock::now() + std::chrono::seconds(10);
  MutexLock lock(&mutex_);
  do {
    // A ledger in doubt reads the whole log again, which takes long.
    const auto own = logs_.find(log);
    if (own == logs_.end() || own->second.doubted) return;
    if (own->second.ledger.position().index >= index) return;
  } while (stepped_.WaitUntil(&lock, until));
}

// ---- Chunks ------------------------------------------------------------------------------------

void DocumentLedgers::OnStored(const std::string& log, std::span<const Digest> digests) {
  MutexLock lock(&mutex_);
  auto own = logs_.find(log);
  if (own == logs_.end()) return;
  own->second.ledger.Stored(digests);
  if (own->second.ledger.backlog().all_open()) return;
  for (const Digest& digest : digests) {
    lock.Unlock();
    const Result<std::vector<uint64_t>> documents = blobs_->DocumentsWith(log, digest);
    lock.Lock();
    own = logs_.find(log);
    if (own == logs_.end()) return;
    if (!documents.ok()) {
      LogError("ledger_unreadable log={} error=\"{}\"", log, documents.status().ToString());
      return own->second.ledger.backlog().ReadAllAgain();
    }
    own->second.ledger.backlog().Touch(*documents);
  }
}

void DocumentLedgers::OnDamage(const std::string& log, const Digest& digest) {
  MutexLock lock(&mutex_);
  const auto own = logs_.find(log);
  if (own == logs_.end()) return;
  const Result<std::vector<uint64_t>> documents = blobs_->DocumentsWith(log, digest);
  if (documents.ok()) return own->second.ledger.Lost(digest, *documents);
  // The ledger can't be trusted now, so the log is read again from its beginning.
  LogError("ledger_unreadable log={} error=\"{}\"", log, documents.status().ToString());
  own->second.ledger.Apply({.cut = true}, {});
  ++own->second.cuts;
}

std::vector<std::string> DocumentLedgers::Lacking() const {
  MutexLock lock(&mutex_);
  std::vector<std::string> names;
  for (const auto& [log, own] : logs_) {
    if (own.ledger.missing_documents() > 0) names.push_back(log);
  }
  return names;
}

std::vector<Digest> DocumentLedgers::NextMissing(const std::string& log, size_t max) {
  ReadForBacklog(log);
  const int64_t now_us = MonoUs();
  MutexLock lock(&mutex_);
  return logs_[log].ledger.NextMissing(max, now_us - options_.ask_again_ms * 1'000, now_us);
}

// The records are read without the lock. They count only if they are still those of the ledger.
bool DocumentLedgers::ReadForBacklog(const std::string& log) {
  MutexLock lock(&mutex_);
  auto own = logs_.find(log);
  if (own == logs_.end()) return false;
  const std::vector<uint64_t> wanted = own->second.ledger.backlog().ToRead(kBacklogReadTogether);
  if (wanted.empty()) return false;
  const uint64_t cuts = own->second.cuts;
  LedgerStep read{.position = own->second.ledger.position()};
  lock.Unlock();
  read.documents = ReadDocumentChunks(*engine_->store(), log, wanted);
  const Result<Digest> root = engine_->store()->RootAt(log, read.position.index);
  if (!root.ok() || *root != read.position.root) return false;
  lock.Lock();
  own = logs_.find(log);
  if (own == logs_.end() || own->second.cuts != cuts) return false;
  const std::vector<Digest> chunks = read.Chunks();
  const Result<std::vector<Digest>> missing = blobs_->Missing(log, chunks);  // locked, as in Take
  if (!missing.ok()) {
    LogError("chunks_unreadable error=\"{}\"", missing.status().ToString());
    for (DocumentChunks& document : read.documents)
      document = {document.index, {kUnreadableRecord}};
  }
  own->second.ledger.backlog().Review(read.documents, missing.ok() ? *missing : chunks);
  return true;
}

void DocumentLedgers::UpdateBacklogs() {
  bool more = false;
  for (const std::string& log : Lacking()) more = ReadForBacklog(log) || more;
  thread_.After(std::chrono::milliseconds(more ? 0 : options_.turn_ms),
                [this] { UpdateBacklogs(); });
}

void DocumentLedgers::NoteFetched(const std::string& log, uint64_t bytes) {
  const MutexLock lock(&mutex_);
  const auto own = logs_.find(log);
  if (own == logs_.end()) return;
  own->second.pace.Add(bytes, MonoUs());
  if (own->second.ledger.missing_documents() == 0) own->second.pace = {};
}

Filling DocumentLedgers::FillingOf(const std::string& log) const {
  const bool has_space = blobs_->CheckAccepts(log).ok();
  const MutexLock lock(&mutex_);
  const auto found = logs_.find(log);
  if (found == logs_.end() || found->second.ledger.missing_documents() == 0) return {};
  const Log& own = found->second;
  Filling filling{.documents = own.ledger.missing_documents(),
                  .bytes = own.ledger.backlog().missing_bytes(),
                  .coming = has_space && own.ledger.CanBeFilledBy(linked_, own.agreed.get())};
  if (filling.coming) filling.left_s = own.pace.SecondsFor(filling.bytes, MonoUs());
  return filling;
}

// ---- What the nodes say to each other ----------------------------------------------------------

// A new Holding goes to all nodes of the log; a newly linked node gets the last one. A change of
// members is a record, so it causes a new Holding too.
void DocumentLedgers::SendHolding(const std::string& log, size_t logs_lacking) {
  SharedHolding sent;
  std::set<std::string> peers;
  {
    MutexLock lock(&mutex_);
    const auto known = logs_.find(log);
    if (known == logs_.end()) return;  // the log has just been removed
    Log& own = known->second;
    Holding holding = blobs_->doubtful(log) || own.doubted ? Holding() : own.ledger.OwnHolding();
    holding.cancelled = own.cancelled;
    own.send_at_ms = MonoMs() + options_.pause_ms;
    if (own.sent == nullptr || holding != *own.sent) {
      // All logs that lack documents share `listed_per_s`, so a long report delays the next one.
      const size_t listed = holding.missing.size() * std::max<size_t>(logs_lacking, 1);
      own.send_at_ms += static_cast<int64_t>(listed) * 1'000 / options_.listed_per_s;
      own.sent = std::make_shared<const Holding>(std::move(holding));
      own.sent_to.clear();
    }
    std::set_difference(linked_.begin(), linked_.end(), own.sent_to.begin(), own.sent_to.end(),
                        std::inserter(peers, peers.end()));
    own.sent_to.insert(peers.begin(), peers.end());
    sent = own.sent;
  }
  if (peers.empty()) return;
  const auto statuses = engine_->ReadStatus(log);
  if (!statuses.ok()) return;  // the log is not here, or the engine is stopping
  for (const Member& node : statuses->at(log).control.config.Nodes()) {
    if (peers.erase(node.name) > 0) options_.send(node.name, log, *sent);
  }
}

void DocumentLedgers::PeerConnected(const std::string& peer) {
  MutexLock lock(&mutex_);
  linked_.insert(peer);
  early_.erase(peer);
  for (auto& [log, own] : logs_) {
    own.sent_to.erase(peer);
    own.ledger.Forget(peer);
  }
}

void DocumentLedgers::PeerDisconnected(const std::string& peer) {
  MutexLock lock(&mutex_);
  linked_.erase(peer);
}

void DocumentLedgers::Receive(const std::string& peer, const std::string& log, Holding holding) {
  const bool held = engine_->Holds(log);
  MutexLock lock(&mutex_);
  std::map<std::string, Holding>& early = early_[peer];
  early.erase(log);
  if (held || logs_.contains(log)) return logs_[log].ledger.Hear(peer, std::move(holding));
  if (early.size() >= options_.early_logs_max || log.size() > kLogIdBytesMax) {
    return ReportRefusal(RefusalKind::kMessage, peer,
                         "it reports on too many logs that are not here");
  }
  early.emplace(log, std::move(holding));
}

// ---- Answers -----------------------------------------------------------------------------------

DocumentsHere DocumentLedgers::Documents(const std::string& log) const {
  MutexLock lock(&mutex_);
  const auto own = logs_.find(log);
  // While the packs are read, a document that seems to be missing is only not checked yet.
  const bool unknown = own == logs_.end() || blobs_->recovering(log);
  DocumentsHere here = unknown ? Ledger().Documents() : own->second.ledger.Documents();
  if (blobs_->doubtful(log) || (own != logs_.end() && own->second.doubted)) here.checked_to = 0;
  if (own == logs_.end()) return here;
  here.damaged = own->second.damaged;
  here.erased = own->second.erased;
  return here;
}

std::vector<uint64_t> DocumentLedgers::HeldNowhere(const std::string& log,
                                                   const std::string& primary) const {
  const DocumentsHere here = Documents(log);
  if (here.missing == nullptr || here.missing->empty() || here.damaged != nullptr ||
      std::ranges::contains(blobs_->Damaged(), log, &blob::ChunkId::log))
    return {};
  PeerHoldings holdings = HoldingsOfPeers(log);
  uint64_t last = here.checked_to;
  {
    const MutexLock lock(&mutex_);
    for (auto peer = holdings.begin(); peer != holdings.end();)
      peer = linked_.contains(peer->first) ? std::next(peer) : holdings.erase(peer);
    if (linked_.contains(primary))
      last = std::min(last, holdings.contains(primary) ? holdings[primary]->known_to : 0);
  }
  std::vector<uint64_t> absent;
  for (const uint64_t index : *here.missing) {
    const auto holds = [index](const auto& peer) { return peer.second->Holds(index); };
    if (index <= last && std::ranges::none_of(holdings, holds)) absent.push_back(index);
  }
  return absent;
}

PeerHoldings DocumentLedgers::HoldingsOfPeers(const std::string& log) const {
  MutexLock lock(&mutex_);
  const auto own = logs_.find(log);
  return own == logs_.end() ? PeerHoldings() : own->second.ledger.Others();
}

}  // namespace kembar
