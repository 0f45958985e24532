// SPDX-License-Identifier: Apache-2.0
#include "node/content/exchange_runner.h"

#include <algorithm>
#include <chrono>
#include <memory>

#include "node/service/clock.h"
#include "node/service/log.h"
#include "replicator/base/bytes.h"
#include "replicator/base/cause.h"

namespace kembar {
namespace {

using std::chrono::milliseconds;

// A peer from which fewer than kFetchBelow chunks are expected is asked for more, up to kFetchMax.
// They are few, because a newer file has to wait for them.
constexpr size_t kFetchBelow = 64;
constexpr size_t kFetchMax = 96;
constexpr size_t kFetchShare = 32;  // chunks of one log, before the next log has its turn
constexpr size_t kSavedTogetherBytes = size_t{8} << 20;
constexpr size_t kFreshChunksMax = 4'096;
constexpr milliseconds kOfferAheadFor{500};
constexpr std::chrono::minutes kPassAbandonsAgain{10};  // a link may drop a message

Status RunnerStopped() { return {Code::kCancelled, Msg("the node is stopping")}; }

}  // namespace

void ExchangeRunner::Start() {
  loop_.Run([this] { Tick(); });
  planner_.Every(milliseconds(options_.refresh_ms), [this] { Refresh(); });
  planner_.Every(milliseconds(options_.fetch_ms), [this] { FetchMissing(); });
  checker_.Run([this] { CheckStore(); });
  loop_.Every(kPassAbandonsAgain, [this] { passed_.clear(); });
  maintainer_.Every(milliseconds(options_.refresh_ms), [this] { MaintainStore(); });
}

void ExchangeRunner::MaintainStore() {
  const Status tended = blobs_->Maintain();
  if (!tended.ok() && std::exchange(maintenance_error_, tended.ToString()) != tended.ToString()) {
    LogError("packs_not_tended error=\"{}\"", maintenance_error_);
  }
}

// The ledgers say nothing until this has succeeded, so it is repeated after an error.
void ExchangeRunner::CheckStore() {
  const Status checked =
      blobs_->doubtful() ? blobs_->EndDoubts([this] { return !stopping_; }) : Status();
  if (checked.code() == Code::kCancelled) return;
  if (!checked.ok()) LogError("chunks_unverified error=\"{}\"", checked.ToString());
  const milliseconds pause(checked.ok() ? options_.refresh_ms : options_.recheck_ms);
  checker_.After(pause, [this] { CheckStore(); });
}

void ExchangeRunner::Stop() {
  stopping_ = true;
  planner_.Stop();  // first, because it waits for the loop
  loop_.Stop();
  workers_.Stop();
  loaders_.Stop();
  savers_.Stop();
  maintainer_.Stop();
  checker_.Stop();
  MutexLock lock(&mutex_);
  const std::map<uint64_t, Waiting> left = std::exchange(waiting_, {});
  lock.Unlock();
  for (const auto& [id, waiting] : left) waiting.done(RunnerStopped());
}

// ---- Events and actions ------------------------------------------------------------------------

void ExchangeRunner::Post(blob::Event event) {
  loop_.Run([this, event = std::move(event)]() mutable { Step(std::move(event)); });
}

void ExchangeRunner::Tick() {
  ticked_us_ = MonoUs();
  tick_us_ = INT64_MAX;
  rate_ = options_.rate ? options_.rate() : 0;
  Step(blob::Tick{rate_});
}

void ExchangeRunner::Step(blob::Event event) {
  // An idle exchange gets few Ticks, but a new limit holds from the next chunk on.
  if (std::holds_alternative<blob::Loaded>(event) && options_.rate && options_.rate() != rate_)
    Tick();
  NoteForAbandons(&event);
  for (blob::Action& action : exchange_.Step(std::move(event), MonoUs())) {
    std::visit([this](auto& one) { Do(one); }, action);
  }
  if (const int64_t due_us = exchange_.WakeAt(ticked_us_); due_us < tick_us_) {
    tick_us_ = due_us;
    loop_.Cancel(tick_timer_);
    const EventLoop::Clock::time_point due{std::chrono::microseconds(due_us)};
    tick_timer_ = loop_.At(due, [this] { Tick(); });
  }
  const MutexLock lock(&mutex_);
  counters_ = exchange_.counters();
}

void ExchangeRunner::Do(blob::Send& action) {
  options_.send(action.peer, std::move(action.message));
}

void ExchangeRunner::Do(blob::Lookup& action) {
  workers_.Run([this, lookup = std::move(action)] {
    blob::LookupDone lookup_done{.peer = lookup.peer, .log = lookup.log};
    // Contents are accepted only for logs that this node holds and has space for. The offer is
    // repeated later.
    if (!engine_->Holds(lookup.log)) return Post(std::move(lookup_done));
    if (const Status refused = blobs_->CheckAccepts(lookup.log); !refused.ok()) {
      lookup_done.no_space = refused.message();
      lookup_done.no_space_cause = refused.cause();
    }
    const Status noted = blobs_->NoteAsked(lookup.log, lookup.digests, lookup.claim);
    const auto missing = noted.ok() ? blobs_->Missing(lookup.log, lookup.digests) : noted;
    if (!missing.ok()) {
      LogError("chunks_unreadable error=\"{}\"", missing.status().ToString());
      return Post(std::move(lookup_done));
    }
    lookup_done.missing = *missing;
    const std::set<Digest> lacking(missing->begin(), missing->end());
    for (const Digest& digest : lookup.digests) {
      if (!lacking.contains(digest)) lookup_done.held.push_back(digest);
    }
    Post(std::move(lookup_done));
  });
}

bool ExchangeRunner::TakeFresh(const blob::ChunkId& chunk) {
  const MutexLock lock(&mutex_);
  return fresh_.erase(chunk) > 0;
}

// A chunk that was just hashed is not hashed again. If the receiver finds it wrong, it asks once
// more, and then the chunk is checked here.
void ExchangeRunner::Do(blob::Load& action) {
  loaders_.Run([this, load = std::move(action)] {
    Result<std::string> chunk = TakeFresh(load.id)
                                    ? blobs_->GetUnchecked(load.id.log, load.id.digest)
                                    : blobs_->Get(load.id.log, load.id.digest);
    blob::Loaded loaded{.peer = load.peer, .id = load.id};
    if (chunk.ok()) {
      loaded.chunk = std::make_shared<const std::string>(*std::move(chunk));
    } else if (chunk.status().code() != Code::kNotFound &&
               chunk.status().code() != Code::kCorrupt) {
      LogError("chunk_unreadable error=\"{}\"", chunk.status().ToString());
    }
    Post(std::move(loaded));
  });
}

// The chunks that come while a log is written wait, and then share one write and one sync.
void ExchangeRunner::Do(blob::Save& action) {
  const MutexLock lock(&mutex_);
  const auto [unsaved, is_new] = unsaved_.try_emplace(action.id.log);
  unsaved->second.push_back(std::move(action));
  if (is_new) savers_.Run([this, log = unsaved->first] { SaveWaiting(log); });
}

void ExchangeRunner::SaveWaiting(const std::string& log) {
  MutexLock lock(&mutex_);
  std::deque<blob::Save>& waiting = unsaved_.at(log);
  std::vector<blob::Save> saves;
  size_t bytes = 0;
  for (; !waiting.empty() && bytes < kSavedTogetherBytes; waiting.pop_front()) {
    bytes += saves.emplace_back(std::move(waiting.front())).chunk->size();
  }
  lock.Unlock();
  std::vector<HashedChunk> chunks;
  chunks.reserve(saves.size());
  for (const blob::Save& save : saves) chunks.push_back({save.id.digest, *save.chunk});
  const Status saved = blobs_->PutHashed(log, chunks);
  if (!saved.ok()) LogWarning("chunk_not_saved log={} error=\"{}\"", log, saved.ToString());
  for (const blob::Save& save : saves) Post(blob::Saved{save.id, saved});
  if (saved.ok()) {
    ledgers_->NoteFetched(log, bytes);
    FetchSoon();
  }
  lock.Lock();
  if (waiting.empty()) {
    unsaved_.erase(log);
  } else {
    savers_.Run([this, log] { SaveWaiting(log); });  // behind the other logs
  }
}

void ExchangeRunner::Do(blob::Ensured& action) { Finish(action.id, action.sites); }

void ExchangeRunner::Do(blob::GaveUp& action) {
  MutexLock lock(&mutex_);
  const auto waiting = waiting_.find(action.id);
  const bool has_claim = waiting != waiting_.end() && waiting->second.claim.uploader != 0;
  lock.Unlock();
  if (action.no_space && has_claim) {
    return Finish(
        action.id,
        Status(Code::kFull, action.lacking,
               Msg("free up disk space at that site; see what uses it: kembarctl space --at SITE"))
            .Because(Cause::kNoSpace));
  }
  Finish(action.id,
         Status(Code::kTimeout, action.lacking,
                Msg("these chunks are durable at the primary; ask again, or see: kembarctl status"))
             .Because(action.cause));
}

void ExchangeRunner::Finish(uint64_t id, Result<uint32_t> result) {
  MutexLock lock(&mutex_);
  const auto taken = waiting_.extract(id);
  lock.Unlock();
  if (!taken.empty()) taken.mapped().done(std::move(result));
}

// ---- Ensure ------------------------------------------------------------------------------------

uint64_t ExchangeRunner::Ensure(const std::string& log, std::vector<Digest> digests, Done done,
                                uint64_t urgency, const blob::UploadClaim& claim, Sight sight) {
  MutexLock lock(&mutex_);
  const uint64_t id = next_id_++;
  waiting_[id] = {.log = log, .done = std::move(done), .claim = claim, .sight = sight};
  lock.Unlock();
  // Stop may have answered its waiters already. The job below then finds no entry, if it runs.
  if (stopping_) Finish(id, RunnerStopped());
  workers_.Run([this, id, log, urgency, claim, sight, digests = std::move(digests)] {
    const Status begun = BeginEnsure(id, log, digests, urgency, claim, sight);
    if (!begun.ok()) Finish(id, begun);
  });
  return id;
}

// Nobody waits for the answer. A mirror that has got the offer goes on fetching after GiveUp.
void ExchangeRunner::OfferAhead(const std::string& log, std::vector<Digest> digests,
                                const blob::UploadClaim& claim) {
  {
    const MutexLock lock(&mutex_);
    if (fresh_.size() >= kFreshChunksMax) fresh_.clear();
    for (const Digest& digest : digests) fresh_.insert({log, digest});
  }
  const uint64_t id = Ensure(
      log, std::move(digests), [](const Result<uint32_t>&) {}, 0, claim);
  loop_.After(kOfferAheadFor, [this, id] { GiveUp(id); });
}

Result<blob::EnsureChanged> ExchangeRunner::MirrorsOf(const std::string& log, Sight sight) const {
  ASSIGN_OR_RETURN(const auto statuses, engine_->ReadStatus(log));
  const ReplicaStatus& status = statuses.begin()->second;
  if (status.role != Role::kPrimary) {
    return Status(Code::kNotPrimary,
                  Msg("node {} is not the primary of log {}", {options_.node, log}));
  }
  blob::EnsureChanged now{.need = status.control.config.RequiredMirrors()};
  if (sight == Sight::kLocal && status.runs_ahead) now.need = 0;
  for (const PeerStatus& peer : status.peers) {
    if (peer.member) now.mirrors.push_back(peer.name);
  }
  return now;
}

Status ExchangeRunner::BeginEnsure(uint64_t id, const std::string& log,
                                   const std::vector<Digest>& digests, uint64_t urgency,
                                   const blob::UploadClaim& claim, Sight sight) {
  ASSIGN_OR_RETURN(const blob::EnsureChanged now, MirrorsOf(log, sight));
  RETURN_IF_ERROR(blobs_->NoteAsked(log, digests, claim));
  ASSIGN_OR_RETURN(const std::vector<Digest> missing, blobs_->Missing(log, digests));
  if (!missing.empty()) {
    return {Code::kPrecondition,
            Msg("{} of these chunks are not held by node {}, such as {}",
                {missing.size(), options_.node, ToHex(missing.front())}),
            Msg("find them with Missing, and Put them first")};
  }
  const MutexLock lock(&mutex_);
  const auto waiting = waiting_.find(id);
  if (waiting == waiting_.end()) return {};
  Post(blob::Ensure{.id = id,
                    .log = log,
                    .digests = digests,
                    .mirrors = now.mirrors,
                    .need = now.need,
                    .urgency = urgency,
                    .claim = claim});
  // The exchange ignores a GiveUp that comes before its Ensure, so it is repeated here.
  if (waiting->second.given_up) Post(blob::GiveUp{id});
  return {};
}

void ExchangeRunner::GiveUp(uint64_t id) {
  const MutexLock lock(&mutex_);
  const auto waiting = waiting_.find(id);
  if (waiting == waiting_.end()) return;
  waiting->second.given_up = true;
  Post(blob::GiveUp{id});
}

// Updates who the log's mirrors are, so that no Ensure waits for one that has left.
void ExchangeRunner::Refresh() {
  std::map<std::pair<std::string, Sight>, std::vector<uint64_t>> ids;
  MutexLock lock(&mutex_);
  for (const auto& [id, waiting] : waiting_) ids[{waiting.log, waiting.sight}].push_back(id);
  lock.Unlock();
  for (const auto& [asked, of_log] : ids) {
    const Result<blob::EnsureChanged> now = MirrorsOf(asked.first, asked.second);
    for (const uint64_t id : of_log) {
      if (now.ok()) {
        Post(blob::EnsureChanged{.id = id, .mirrors = now->mirrors, .need = now->need});
      } else {
        Finish(id, now.status());
        Post(blob::GiveUp{id});
      }
    }
  }
}

// ---- Chunks that are given up ------------------------------------------------------------------

Status ExchangeRunner::Abandon(blob::Abandon abandon) {
  ASSIGN_OR_RETURN(const auto statuses, engine_->ReadStatus(abandon.log));
  const ReplicaStatus& status = statuses.begin()->second;
  if (status.role != Role::kPrimary) {
    return {Code::kNotPrimary,
            Msg("node {} is not the primary of log {}", {options_.node, abandon.log})};
  }
  abandon.epoch = status.history.LastEpoch();
  abandon.last_index = status.last_index;
  for (const PeerStatus& peer : status.peers) {
    if (!peer.connected || peer.contact_ms_ago < 0) continue;
    loop_.Run([this, name = peer.name, abandon] { PassOn(name, abandon); });
  }
  blobs_->Abandon(std::move(abandon));
  return {};
}

// The uploader repeats itself, but the link need not.
void ExchangeRunner::PassOn(const std::string& peer, const blob::Abandon& abandon) {
  if (passed_[peer][abandon.log].emplace(abandon.claim, abandon.epoch).second)
    options_.send(peer, abandon);
}

// A peer that is linked again may have restarted. Only the primary speaks for the uploaders.
void ExchangeRunner::NoteForAbandons(blob::Event* event) {
  if (const auto* const up = std::get_if<blob::PeerUp>(event)) passed_.erase(up->peer);
  auto* const received = std::get_if<blob::Received>(event);
  if (received == nullptr || !std::holds_alternative<blob::Abandon>(received->message)) return;
  auto& abandon = std::get<blob::Abandon>(received->message);
  if (!engine_->Holds(abandon.log)) return;
  const auto statuses = engine_->ReadStatus(abandon.log);
  // `promised_to` is the node that this one accepts as the log's primary.
  if (statuses.ok() && statuses->begin()->second.hard.promised_to == received->peer) {
    blobs_->Abandon(std::exchange(abandon, {}));
  }
}

// ---- Missing chunks ----------------------------------------------------------------------------

// Each chunk that arrives frees a slot for another one, so only the link and the disks set the
// pace.
void ExchangeRunner::FetchSoon() {
  if (fetch_due_.exchange(true)) return;
  planner_.Run([this] {
    fetch_due_ = false;
    FetchMissing();
  });
}

// Logs that share a source take turns, also from one pass to the next. So a log that lacks much
// does not delay another one, and what one log does not use goes to the others.
void ExchangeRunner::FetchMissing() {
  const std::vector<std::string> lacking = ledgers_->Lacking();  // sorted
  std::erase_if(starts_,
                [&](const auto& one) { return !std::ranges::binary_search(lacking, one.first); });
  if (lacking.empty()) return;
  FetchSlots slots;
  loop_.RunAndWait([&] {
    for (const auto& [peer, wanted] : exchange_.wanted_of()) {
      if (wanted < kFetchBelow) slots[peer] = kFetchMax - wanted;
    }
  });
  const auto next = std::upper_bound(lacking.begin(), lacking.end(), served_);
  std::deque<std::string> logs(next, lacking.end());
  logs.insert(logs.end(), lacking.begin(), next);
  while (!slots.empty() && !logs.empty()) {
    std::string log = std::move(logs.front());
    logs.pop_front();
    if (FetchSome(log, &slots)) logs.push_back(std::move(log));
  }
}

// If no node can be asked now, nothing is taken from the ledger, because the ledger would not
// return these chunks again for a while.
bool ExchangeRunner::FetchSome(const std::string& log, FetchSlots* slots) {
  // While the packs are read for the index, most of what seems to be missing is here.
  if (blobs_->recovering(log)) return false;
  auto statuses = engine_->ReadStatus(log);
  if (!statuses.ok()) return false;
  const ReplicaStatus& status = statuses->begin()->second;
  // The primary comes first: it had the chunks when it acknowledged the record.
  std::vector<std::string> sources = {status.primary};
  for (const Member& member : status.control.config.members) {
    if (member.name != status.primary) sources.push_back(member.name);
  }
  std::erase_if(sources, [slots](const std::string& source) { return !slots->contains(source); });
  if (sources.empty() || !blobs_->CheckAccepts(log).ok()) return false;
  const FetchStart::Records records{.at_primary = status.primary_last_index,
                                    .here = status.durable_index,
                                    .in_ledger = ledgers_->applied(log).index};
  // Fetching waits until the records are here, or stop coming. Only they show the newest files.
  if (!starts_[log].MayFetch(records, MonoUs())) return false;
  const auto first = slots->find(sources.front());
  const size_t share = std::min(kFetchShare, first->second);
  std::vector<Digest> digests = ledgers_->NextMissing(log, share);
  if (digests.empty()) return false;
  first->second -= digests.size();
  if (first->second == 0) slots->erase(first);
  served_ = log;
  Post(blob::Fetch{log, std::move(digests), std::move(sources)});
  return true;
}

blob::ExchangeCounters ExchangeRunner::counters() const {
  MutexLock lock(&mutex_);
  return counters_;
}

}  // namespace kembar
