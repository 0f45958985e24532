// SPDX-License-Identifier: Apache-2.0
// runner.cc — see runner.h.
#include "node/content/runner.h"

#include <pthread.h>
#include <spdlog/spdlog.h>

#include <algorithm>
#include <chrono>
#include <deque>
#include <memory>
#include <utility>

#include "node/service/clock.h"
#include "replicator/base/bytes.h"

namespace kembar {
namespace {

using std::chrono::microseconds;
using std::chrono::milliseconds;
using std::chrono::steady_clock;

// A peer from which fewer than kFetchBelow chunks are expected is asked for more, up to kFetchMax.
constexpr size_t kFetchBelow = 128;
constexpr size_t kFetchMax = 256;
constexpr size_t kFetchShare = 32;  // chunks of one log, before the next log has its turn

// The log's mirrors, as its primary sees them.
std::vector<std::string> MirrorsOf(const ReplicaStatus& status) {
  std::vector<std::string> mirrors;
  for (const PeerStatus& peer : status.peers) {
    if (peer.member) mirrors.push_back(peer.name);
  }
  return mirrors;
}

}  // namespace

BlobRunner::BlobRunner(BlobRunnerOptions options, Engine* engine, BlobStore* blobs,
                       Ledgers* ledgers)
    : options_(std::move(options)), engine_(engine), blobs_(blobs), ledgers_(ledgers) {}

BlobRunner::~BlobRunner() { Stop(); }

void BlobRunner::Start() {
  thread_ = std::thread([this] {
    pthread_setname_np(pthread_self(), "kembar-exch");
    Run();
  });
  if (blobs_->doubtful()) checker_.After(milliseconds(0), [this] { CheckStore(); });
}

// The ledgers say nothing until this has succeeded, so it is repeated after an error.
void BlobRunner::CheckStore() {
  const Status checked = blobs_->CheckAll([this] {
    MutexLock lock(&mutex_);
    return !stopping_;
  });
  if (checked.ok() || checked.code() == Code::kCancelled) return;
  spdlog::error("chunks_unverified error=\"{}\"", checked.ToString());
  checker_.After(milliseconds(options_.recheck_ms), [this] { CheckStore(); });
}

void BlobRunner::Stop() {
  {
    MutexLock lock(&mutex_);
    stopping_ = true;
  }
  wake_.NotifyAll();
  if (thread_.joinable()) thread_.join();
  workers_.Stop();
  checker_.Stop();
  std::map<uint64_t, Waiting> left;
  {
    MutexLock lock(&mutex_);
    left.swap(waiting_);
  }
  for (auto& [id, waiting] : left) {
    waiting.done(Status(Code::kCancelled, "the node is stopping"));
  }
}

void BlobRunner::Post(blob::Event event) {
  {
    MutexLock lock(&mutex_);
    events_.push_back(std::move(event));
  }
  wake_.NotifyOne();
}

void BlobRunner::Run() {
  std::vector<blob::Event> turn;
  MutexLock lock(&mutex_);
  while (!stopping_) {
    turn.swap(events_);
    lock.Unlock();
    for (blob::Event& event : turn) Step(std::move(event), MonoUs());
    turn.clear();
    RunTimely(MonoUs());
    lock.Lock();
    counters_ = exchange_.counters();
    const auto wake_at = steady_clock::time_point(microseconds(exchange_.WakeAt(MonoUs())));
    while (!stopping_ && events_.empty() && wake_.WaitUntil(&lock, wake_at)) {
    }
  }
}

void BlobRunner::RunTimely(int64_t now_us) {
  if (exchange_.WakeAt(ticked_us_) <= now_us) {
    ticked_us_ = now_us;
    Step(blob::Tick{options_.rate ? options_.rate() : 0}, now_us);
  }
  const auto begins = [now_us](std::atomic<int64_t>* at_us) {
    if (now_us < *at_us) return false;
    *at_us = INT64_MAX;
    return true;
  };
  if (begins(&refresh_at_us_)) {
    workers_.Run([this] {
      Refresh();
      refresh_at_us_ = MonoUs() + options_.refresh_ms * 1'000;
    });
  }
  if (begins(&fetch_at_us_)) {
    workers_.Run([this, room = RoomOf(exchange_.wanted_of())] {
      FetchMissing(room);
      fetch_at_us_ = MonoUs() + options_.fetch_ms * 1'000;
    });
  }
}

// ---- Actions -----------------------------------------------------------------------------------

void BlobRunner::Step(blob::Event event, int64_t now_us) {
  for (blob::Action& action : exchange_.Step(std::move(event), now_us)) {
    std::visit([this](auto& a) { Do(a); }, action);
  }
}

void BlobRunner::Do(blob::Send& action) { options_.send(action.peer, std::move(action.message)); }

void BlobRunner::Do(blob::Look& action) {
  workers_.Run([this, look = std::move(action)] {
    blob::Looked looked{.peer = look.peer, .log = look.log};
    // Contents are accepted only for logs that this node holds and has room for. The offer is
    // repeated later.
    const bool wanted = engine_->Holds(look.log);
    if (!wanted || !blobs_->WhyRefused(look.log).empty()) return Post(std::move(looked));
    const auto missing = blobs_->Missing(look.log, look.digests);
    if (!missing.ok()) {
      spdlog::error("chunks_unreadable error=\"{}\"", missing.status().ToString());
      return Post(std::move(looked));
    }
    looked.missing = *missing;
    const std::set<Digest> lacking(missing->begin(), missing->end());
    for (const Digest& digest : look.digests) {
      if (!lacking.contains(digest)) looked.held.push_back(digest);
    }
    Post(std::move(looked));
  });
}

void BlobRunner::Do(blob::Load& action) {
  workers_.Run([this, load = std::move(action)] {
    Result<std::string> chunk = blobs_->Get(load.id.log, load.id.digest);
    blob::Loaded loaded{.peer = load.peer, .id = load.id};
    if (chunk.ok()) {
      loaded.chunk = std::make_shared<const std::string>(*std::move(chunk));
    } else if (chunk.status().code() != Code::kNotFound &&
               chunk.status().code() != Code::kCorrupt) {
      spdlog::error("chunk_unreadable error=\"{}\"", chunk.status().ToString());
    }
    Post(std::move(loaded));
  });
}

void BlobRunner::Do(blob::Save& action) {
  workers_.Run([this, save = std::move(action)] {
    const std::string_view chunk = *save.chunk;
    Status saved = blobs_->Put(save.id.log, std::span(&chunk, 1)).status();
    if (!saved.ok()) {
      spdlog::warn("chunk_not_saved log={} error=\"{}\"", save.id.log, saved.ToString());
    }
    Post(blob::Saved{save.id, std::move(saved)});
  });
}

void BlobRunner::Do(blob::Ensured& action) { Finish(action.id, action.sites); }

void BlobRunner::Do(blob::GaveUp& action) {
  Finish(action.id,
         Status(Code::kTimeout, action.lacking,
                "these chunks are durable at the primary; ask again, or see: kembarctl status"));
}

void BlobRunner::Finish(uint64_t id, Result<uint32_t> result) {
  Done done;
  {
    MutexLock lock(&mutex_);
    const auto it = waiting_.find(id);
    if (it == waiting_.end()) return;
    done = std::move(it->second.done);
    waiting_.erase(it);
  }
  done(std::move(result));
}

// ---- Ensure ------------------------------------------------------------------------------------

uint64_t BlobRunner::Ensure(const std::string& log, std::vector<Digest> digests, Done done) {
  uint64_t id = 0;
  {
    MutexLock lock(&mutex_);
    if (!stopping_) {
      id = next_id_++;
      waiting_.emplace(id, Waiting{.log = log, .done = done});
    }
  }
  if (id == 0) {
    done(Status(Code::kCancelled, "the node is stopping"));
    return 0;
  }
  workers_.Run([this, id, digests = std::move(digests)] { BeginEnsure(id, digests); });
  return id;
}

Result<ReplicaStatus> BlobRunner::AsPrimary(const std::string& log) const {
  ASSIGN_OR_RETURN(auto statuses, engine_->ReadStatus(log));
  ReplicaStatus& status = statuses.begin()->second;
  if (status.role == Role::kPrimary) return std::move(status);
  return Status(Code::kNotPrimary, "node " + options_.node + " is not the primary of log " + log);
}

void BlobRunner::BeginEnsure(uint64_t id, const std::vector<Digest>& digests) {
  std::string log;
  {
    MutexLock lock(&mutex_);
    const auto it = waiting_.find(id);
    if (it == waiting_.end()) return;
    log = it->second.log;
  }
  const Result<ReplicaStatus> status = AsPrimary(log);
  if (!status.ok()) return Finish(id, status.status());
  const auto missing = blobs_->Missing(log, digests);
  if (!missing.ok()) return Finish(id, missing.status());
  if (!missing->empty()) {
    return Finish(id, Status(Code::kPrecondition,
                             std::to_string(missing->size()) + " of these chunks are not held by " +
                                 "node " + options_.node + ", such as " + ToHex(missing->front()),
                             "find them with Missing, and Put them first"));
  }
  blob::Ensure ensure{.id = id,
                      .log = log,
                      .digests = digests,
                      .mirrors = MirrorsOf(*status),
                      .need = status->control.config.RequiredMirrors()};
  {
    MutexLock lock(&mutex_);
    const auto it = waiting_.find(id);
    if (it == waiting_.end()) return;
    events_.push_back(std::move(ensure));
    // The exchange has ignored a GiveUp that came before.
    if (it->second.given_up) events_.push_back(blob::GiveUp{id});
  }
  wake_.NotifyOne();
}

void BlobRunner::GiveUp(uint64_t id) {
  {
    MutexLock lock(&mutex_);
    const auto it = waiting_.find(id);
    if (it == waiting_.end()) return;
    it->second.given_up = true;
    events_.push_back(blob::GiveUp{id});
  }
  wake_.NotifyOne();
}

// Updates who the log's mirrors are, so that no Ensure waits for one that has left.
void BlobRunner::Refresh() {
  std::map<uint64_t, std::string> logs;
  {
    MutexLock lock(&mutex_);
    for (const auto& [id, waiting] : waiting_) logs[id] = waiting.log;
  }
  std::map<std::string, Result<ReplicaStatus>> statuses;
  for (const auto& [id, log] : logs) {
    auto known = statuses.find(log);
    if (known == statuses.end()) known = statuses.emplace(log, AsPrimary(log)).first;
    const Result<ReplicaStatus>& status = known->second;
    if (!status.ok()) {
      Finish(id, status.status());
      Post(blob::GiveUp{id});
      continue;
    }
    Post(blob::EnsureChanged{
        .id = id, .mirrors = MirrorsOf(*status), .need = status->control.config.RequiredMirrors()});
  }
}

// ---- Missing chunks ----------------------------------------------------------------------------

// Logs that share a source take turns, also from one pass to the next. So a log that lacks much
// does not delay another one, and what one log does not use goes to the others.
void BlobRunner::FetchMissing(Room room) {
  const std::vector<std::string> lacking = ledgers_->Lacking();  // sorted
  const auto next = std::upper_bound(lacking.begin(), lacking.end(), served_);
  std::deque<std::string> logs(next, lacking.end());
  logs.insert(logs.end(), lacking.begin(), next);
  while (!room.empty() && !logs.empty()) {
    std::string log = std::move(logs.front());
    logs.pop_front();
    if (FetchSome(log, &room)) logs.push_back(std::move(log));
  }
}

BlobRunner::Room BlobRunner::RoomOf(const std::map<std::string, size_t>& wanted_of) {
  Room room;
  for (const auto& [peer, wanted] : wanted_of) {
    if (wanted < kFetchBelow) room[peer] = kFetchMax - wanted;
  }
  return room;
}

// If no node can be asked now, nothing is taken from the ledger, because the ledger would not
// return these chunks again for a while.
bool BlobRunner::FetchSome(const std::string& log, Room* room) {
  std::vector<std::string> sources = SourcesOf(log, *room);
  if (sources.empty() || !blobs_->WhyRefused(log).empty()) return false;
  const auto first = room->find(sources.front());
  const size_t share = std::min(kFetchShare, first->second);
  std::vector<Digest> digests = ledgers_->NextMissing(log, share);
  if (digests.empty()) return false;
  const bool more = digests.size() == share;
  first->second -= digests.size();
  if (first->second == 0) room->erase(first);
  served_ = log;
  Post(blob::Fetch{log, std::move(digests), std::move(sources)});
  return more;
}

std::vector<std::string> BlobRunner::SourcesOf(const std::string& log, const Room& room) {
  auto statuses = engine_->ReadStatus(log);
  if (!statuses.ok()) return {};
  const ReplicaStatus& status = statuses->begin()->second;
  // The primary comes first: it had the chunks when it acknowledged the record.
  std::vector<std::string> sources = {status.primary};
  for (const Member& member : status.control.config.members) {
    if (member.name != status.primary) sources.push_back(member.name);
  }
  std::erase_if(sources, [&room](const std::string& source) { return !room.contains(source); });
  return sources;
}

blob::ExchangeCounters BlobRunner::counters() const {
  MutexLock lock(&mutex_);
  return counters_;
}

}  // namespace kembar
