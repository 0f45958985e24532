// SPDX-License-Identifier: Apache-2.0
#include "node/engine/engine.h"

#include <future>

#include "node/service/clock.h"
#include "node/service/log.h"
#include "node/service/refusals.h"
#include "replicator/base/cause.h"
#include "replicator/base/check.h"
#include "replicator/base/utf8.h"
#include "replicator/log/space_use.h"
#include "replicator/schema/limits.h"

namespace kembar {
namespace {

#ifdef KEMBAR_CHECK_INVARIANTS  // debug builds
constexpr bool kCheckInvariants = true;
#else
constexpr bool kCheckInvariants = false;
#endif

Now EngineNow() { return {.mono_ms = MonoMs(), .wall_us = WallUs()}; }

Status Stopping() {
  return {Code::kCancelled, Msg("the node is stopping"), Msg("retry in a moment")};
}

// The greatest size that the frames of an append can have.
size_t FrameBytesOf(const AppendRequest& request) {
  size_t bytes = 0;
  for (const Draft& draft : request.drafts) {
    bytes += draft.payload.size() + draft.package.size() + draft.item.size() + draft.title.size() +
             draft.value.size() + draft.unit.size() + request.source.size() + kFrameOverheadMax;
    for (const std::string& document : draft.documents) bytes += document.size() + 2;
  }
  return bytes;
}

Status CheckAppendForm(const AppendRequest& request) {
  if (request.drafts.empty()) return {Code::kInvalid, Msg("drafts: an append needs at least one")};
  RETURN_IF_ERROR(ValidateSource(request.source));
  if (request.position == 0) return {Code::kInvalid, Msg("position: must be above 0")};
  for (size_t i = 0; i < request.drafts.size(); ++i) {
    Status status = ValidateDraft(request.drafts[i]);
    if (!status.ok()) return status.Prepend(Msg("drafts[{}]", {i}));
  }
  if (const size_t bytes = FrameBytesOf(request); bytes > kAppendBytesMax) {
    return {Code::kInvalid,
            Msg("drafts: {} bytes, more than the {} that one append may hold",
                {bytes, kAppendBytesMax}),
            Msg("append it in smaller batches")};
  }
  return {};
}

// A log id is a part of keys, URLs, metrics and file names.
Status CheckLogId(const std::string& log) {
  if (!IsPlainName(log, kLogIdBytesMax) || log.front() == '.') {
    return {Code::kInvalid, Msg("log id \"{}\": must be letters, digits, '-', '_' or '.', not "
                                "beginning with '.', and at most {} bytes",
                                {log, kLogIdBytesMax})};
  }
  return {};
}

Status UnknownLog(const std::string& log, const std::string& node) {
  return {Code::kNotFound, Msg("node {} does not hold log {}", {node, log}),
          Msg("see: kembarctl status")};
}

}  // namespace

// ---- Start, turns and stop ---------------------------------------------------------------------

Engine::Engine(EngineOptions options, Store* store, SendToPeer send)
    : options_(std::move(options)),
      store_(store),
      send_(std::move(send)),
      pump_({.self = options_.node,
             .address = options_.address,
             .heartbeat_ms = options_.heartbeat_ms,
             .silence_ms = options_.silence_ms,
             .sources_max = options_.sources_max},
            store, this, kCheckInvariants),
      writer_(store,
              [this](std::vector<WriteResult> results) {
                Post([this, results = std::move(results)](Now now) mutable {
                  pump_.Written(std::move(results), now);
                });
              }),
      reader_(
          store, send_,
          [this](const std::string& log, const ReadDone& done) {
            Post([this, log, done](Now now) { pump_.Step(log, done, now); });
          },
          options_.is_lost) {}

Status Engine::Start() {
  ASSIGN_OR_RETURN(const auto logs, store_->Logs().Prepend(Msg("list the logs of the store")));
  const Now now = EngineNow();
  for (const std::string& log : logs) RETURN_IF_ERROR(pump_.Open(log, now));
  loop_->RunAndWait([this] {
    CHECK(!running_);
    running_ = true;
    Turn();
  });
  return {};
}

void Engine::Stop() {
  const MutexLock stop(&stop_mutex_);
  MutexLock lock(&mutex_);
  stopping_ = true;
  const std::vector<Job> left = std::exchange(jobs_, {});
  lock.Unlock();
  std::vector<LogWrite> last_writes;
  loop_->RunAndWait([&] {
    if (running_) last_writes = pump_.LastWrites();
    running_ = false;
  });
  writer_.Stop();
  reader_.Stop();
  const Status written = last_writes.empty() ? Status() : store_->Write(last_writes);
  if (!written.ok()) LogWarning("commit_not_stored error=\"{}\"", written.ToString());
  loop_->RunAndWait([&] {
    const Reply reply{.status = Stopping()};
    for (const Job& job : left) {
      if (job.cancelled) job.cancelled(reply);
    }
    for (const auto& [ticket, waiter] : std::exchange(waiting_, {})) waiter.done(reply);
  });
  EndWaits();
}

void Engine::Post(std::function<void(Now)> run, ReplyFn cancelled) {
  MutexLock lock(&mutex_);
  if (stopping_) {
    lock.Unlock();
    if (cancelled) cancelled(Reply{.status = Stopping()});
    return;
  }
  const bool first = jobs_.empty();
  jobs_.push_back({std::move(run), std::move(cancelled)});
  lock.Unlock();
  // If jobs were waiting, a turn is scheduled already, and takes this one too.
  if (first) loop_->Run([this] { Turn(); });
}

void Engine::Turn() {
  if (!running_) return;
  std::vector<Job> batch;
  {
    const MutexLock lock(&mutex_);
    batch.swap(jobs_);
  }
  const Now now = EngineNow();
  for (const Job& job : batch) job.run(now);
  pump_.Tick(now);
  pump_.Finish(now);
  for (const auto& [log, ticket] : std::exchange(given_up_, {})) {
    if (!waiting_.contains(ticket)) continue;
    OnReply(log, {.ticket = ticket, .status = WhyWaiting(log, ticket, now)});
  }
  // The timer is only ever moved to an earlier time. INT64_MAX: none is set.
  if (pump_.next_tick_ms() >= tick_ms_) return;
  tick_ms_ = pump_.next_tick_ms();
  loop_->Cancel(tick_timer_);
  tick_timer_ =
      loop_->At(EventLoop::Clock::time_point(std::chrono::milliseconds(tick_ms_)), [this] {
        tick_ms_ = INT64_MAX;
        Turn();
      });
}

// ---- Appends and orders ------------------------------------------------------------------------

Ticket Engine::Append(const std::string& log, AppendRequest request, ReplyFn done) {
  const Ticket ticket = request.ticket = next_ticket_++;
  Status status = CheckAppendForm(request);
  if (const MutexLock lock(&mutex_); status.ok() && jobs_.size() >= options_.queue_max) {
    status =
        Status(Code::kUnavailable,
               Msg("this node is too busy: its queue of {} jobs is full", {options_.queue_max}),
               Msg("retry with the same position in a moment"));
  }
  if (status.ok()) {
    PostOrder(log, std::move(request), ticket, std::move(done));
  } else {
    ++refused_appends_;
    done(Reply{.ticket = ticket, .status = std::move(status)});
  }
  return ticket;
}

void Engine::Order(const std::string& log, Event order, ReplyFn done) {
  const Ticket ticket = next_ticket_++;
  const auto set_ticket = [ticket](auto& event) {
    if constexpr (requires { event.ticket; }) event.ticket = ticket;
  };
  std::visit(set_ticket, order);
  PostOrder(log, std::move(order), ticket, std::move(done));
}

void Engine::PostOrder(const std::string& log, Event order, Ticket ticket, ReplyFn done) {
  auto run = [this, log, order = std::move(order), ticket, done](Now now) mutable {
    Waiter& waiter = waiting_[ticket] = {.done = std::move(done), .since_us = MonoUs()};
    if (const auto* append = std::get_if<AppendRequest>(&order)) {
      waiter.records = append->drafts.size();
      for (const Draft& draft : append->drafts) waiter.bytes += draft.payload.size();
      if (!HasSpace(log, waiter.bytes, waiter.records)) {
        return OnReply(log, {.ticket = ticket, .status = QuotaIsMeasured(log)});
      }
    }
    const Status begun = Begin(log, std::move(order), now);
    if (!begun.ok()) OnReply(log, {.ticket = ticket, .status = begun});
  };
  Post(std::move(run), std::move(done));
}

// True also for a log that is unknown or refused, because the answer then comes from elsewhere.
bool Engine::HasSpace(const std::string& log, uint64_t bytes, size_t records) {
  if (options_.quotas == nullptr || pump_.Find(log) == nullptr) return true;
  return !pump_.SpaceOf(log).refused.empty() ||
         options_.quotas->TakeRecords(log, DiskBytesOfRecords(bytes, records));
}

Status Engine::Begin(const std::string& log, Event order, Now now) {
  if (pump_.Find(log) != nullptr) {
    pump_.Step(log, std::move(order), now);
    return {};
  }
  auto* const create = std::get_if<CreateLog>(&order);
  if (create == nullptr) return UnknownLog(log, options_.node);
  RETURN_IF_ERROR(CheckLogId(log));
  return pump_.Create(log, std::move(*create), now);
}

void Engine::OnReply(const std::string& /*log*/, const Reply& reply) {
  const auto taken = waiting_.extract(reply.ticket);
  if (taken.empty()) return;  // the client has given up
  const Waiter& waiter = taken.mapped();
  if (waiter.records > 0 && !reply.status.ok()) {
    ++refused_appends_;
  } else if (waiter.records > 0) {
    append_seconds_.Observe(static_cast<double>(MonoUs() - waiter.since_us) / 1e6);
    // A retry of a stored append has added nothing.
    if (reply.repeated == nullptr) {
      appended_records_ += waiter.records;
      appended_bytes_ += waiter.bytes;
    }
  }
  waiter.done(reply);
}

// This turn may still decide the answer, so the timeout is handled at the end of the turn.
void Engine::GiveUp(const std::string& log, Ticket ticket) {
  Post([this, log, ticket](Now) { given_up_.emplace_back(log, ticket); });
}

// Explains what an append or order was waiting for when its client gave up. It must not ask the
// store: every status waits for this thread.
Status Engine::WhyWaiting(const std::string& log, Ticket ticket, Now now) const {
  const ReplicaStatus status = pump_.Find(log)->status(now);
  const uint64_t index = pump_.Find(log)->DurableIndexOf(ticket);
  Msg text =
      index != 0
          ? Msg("not acknowledged in time: held here on {} at index {}", {options_.node, index})
          : Msg("not acknowledged in time: not yet durable here on {}", {options_.node});
  std::vector<Msg> waits;
  Cause cause = Cause::kNone;
  for (const PeerStatus& peer : status.peers) {
    if (!peer.member || (index != 0 && peer.durable_index >= index)) continue;
    waits.push_back(peer.connected
                        ? Msg("{} (linked, holds up to {})", {peer.name, peer.durable_index})
                        : Msg("{} (no link)", {peer.name}));
    if (!peer.trouble.empty()) waits.back() += " [" + Msg::Finished(peer.trouble) + "]";
    if (cause == Cause::kNone) cause = peer.trouble_cause;
  }
  if (!waits.empty()) text = Msg("{}, waits for mirror {}", {text, Msg::Join(waits, ", ")});
  return Status(Code::kTimeout, text, Msg("safe to retry with the same source and position"))
      .Because(cause);
}

void Engine::Remove(const std::string& log, RemoveLog order, ReplyFn done) {
  order.ticket = next_ticket_++;
  auto run = [this, log, order, done](Now now) {
    pump_.Finish(now);
    Status status = CheckGone(log, now);
    if (status.ok()) status = pump_.Remove(log, order, now);
    if (!status.ok()) return done(Reply{.status = std::move(status)});
    waiting_[order.ticket].done = done;
    Withdraw(log);
    logs_of_.clear();  // counted again when it is needed
  };
  Post(std::move(run), std::move(done));
}

// Refuses the removal if another node could bring the log back automatically.
Status Engine::CheckGone(const std::string& log, Now now) const {
  const Replica* replica = pump_.Find(log);
  if (replica == nullptr) return UnknownLog(log, options_.node);
  if (replica->is_primary()) return {};  // the other nodes follow it
  for (const Member& other : replica->status(now).control.config.Nodes()) {
    if (other.name == options_.node || !options_.accept_log) continue;
    if (!options_.accept_log(log, other.name)) continue;
    return {
        Code::kPrecondition,
        Msg("the configuration of {} lets {} bring log {} back", {options_.node, other.name, log}),
        Msg("remove {} from accept_logs, or the [[peer]] {}, and type: systemctl reload kembard",
            {log, other.name})};
  }
  return {};
}

void Engine::SetRefused(DiskSpace all, std::map<std::string, DiskSpace> logs) {
  Post([this, all = std::move(all), logs = std::move(logs)](Now now) {
    pump_.SetRefused(all, logs, now);
  });
}

// ---- Peers -------------------------------------------------------------------------------------

void Engine::SetConnected(const std::string& peer, bool connected) {
  Post([this, peer, connected](Now now) { pump_.SetConnected(peer, connected, now); });
}

void Engine::NoteLinkBusy(LinkBusy busy) {
  Post([this, busy = std::move(busy)](Now now) { pump_.NoteLinkBusy(busy, now); });
}

void Engine::NoteProtocol(PeerProtocol seen) {
  Post([this, seen = std::move(seen)](Now now) { pump_.NoteProtocol(seen, now); });
}

void Engine::NoteCallerWaits(const std::string& log) {
  Post([this, log](Now now) { pump_.Step(log, CallerWaits{}, now); });
}

bool Engine::IsStranger(const std::string& peer, const std::string& log) const {
  CHECK(loop_->IsCurrent());
  const Replica* const replica = pump_.Find(log);
  return replica != nullptr && replica->IsStranger(peer);
}

void Engine::PeerMessage(const std::string& peer, const std::string& log, Message message,
                         int64_t late_ms) {
  Post([this, peer, log, late_ms, message = std::move(message)](Now now) mutable {
    if (pump_.Find(log) == nullptr) {
      // A node begins to mirror a log only when it receives a primary's heartbeat.
      if (!std::holds_alternative<Heartbeat>(message)) return;
      if (Status status = Join(log, peer, now); !status.ok()) {
        return ReportRefusal(RefusalKind::kLog, peer, "log " + log + ": " + status.ToString());
      }
      LogInfo("log_joined log={} peer={}", log, peer);
    }
    // The primary sends again what is not acknowledged.
    const auto* const entries = std::get_if<Entries>(&message);
    if (entries && !HasSpace(log, entries->batch->bytes, entries->batch->frames.size())) return;
    pump_.Step(log, Received{peer, std::move(message), late_ms}, now);
  });
}

Status Engine::Join(const std::string& log, const std::string& peer, Now now) {
  RETURN_IF_ERROR(CheckLogId(log));
  if (!options_.accept_log || !options_.accept_log(log, peer)) {
    return {Code::kInvalid, Msg("the configuration does not allow this node to mirror it")};
  }
  const auto [count, uncounted] = logs_of_.try_emplace(peer, 0);
  if (uncounted) {
    for (const std::string& other : Logs()) {
      // After a start, only the log itself names its primary, until that one has spoken.
      const ReplicaStatus status = pump_.Find(other)->status(now);
      if (status.primary == peer || status.control.primary == peer) ++count->second;
    }
  }
  if (count->second >= options_.logs_per_peer_max) {
    return {Code::kFull, Msg("this node mirrors {} {log|logs} of {} already (mirror.logs_per_peer)",
                             {count->second, peer})};
  }
  RETURN_IF_ERROR(pump_.Open(log, now));
  ++count->second;
  return {};
}

// ---- Status ------------------------------------------------------------------------------------

Result<Engine::Statuses> Engine::ReadStatus(const std::string& log) {
  if (loop_->IsCurrent()) return StatusOf(log, EngineNow());
  auto answer = std::make_shared<std::promise<Result<Statuses>>>();
  auto future = answer->get_future();
  Post([this, log, answer](Now now) { answer->set_value(StatusOf(log, now)); },
       [answer](const Reply& reply) { answer->set_value(reply.status); });
  return future.get();
}

Result<Engine::Statuses> Engine::StatusOf(const std::string& log, Now now) const {
  Statuses all;
  for (const std::string& one : log.empty() ? Logs() : std::vector(1, log)) {
    if (const Replica* replica = pump_.Find(one)) all.emplace(one, replica->status(now));
  }
  if (all.empty() && !log.empty()) return UnknownLog(log, options_.node);
  return all;
}

Engine::Stats Engine::stats() const {
  return {.appended_records = appended_records_,
          .appended_bytes = appended_bytes_,
          .refused_appends = refused_appends_,
          .write_group_logs = writer_.group_logs(),
          .append_seconds = append_seconds_.Collect(),
          .write_seconds = writer_.seconds(),
          .catch_up_bytes = reader_.bytes(),
          .store_error = writer_.error()};
}

}  // namespace kembar
