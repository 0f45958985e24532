// SPDX-License-Identifier: Apache-2.0
// engine_turn.cc — what the loop's thread does: it gives all waiting events to the pump, and
// carries out the pump's results.
#include <spdlog/spdlog.h>

#include <chrono>
#include <utility>

#include "node/engine/engine_impl.h"
#include "node/service/refusals.h"
#include "replicator/base/check.h"
#include "replicator/base/utf8.h"
#include "replicator/schema/limits.h"

namespace kembar {
namespace {

using std::chrono::milliseconds;
using std::chrono::steady_clock;

// A log id is a part of keys, URLs, metrics and file names.
Status CheckLogId(const std::string& log) {
  if (!IsPlainName(log, kLogIdBytesMax) || log.front() == '.') {
    return {Code::kInvalid, "log id \"" + log +
                                "\": must be letters, digits, '-', '_' or '.', not beginning "
                                "with '.', and at most " +
                                std::to_string(kLogIdBytesMax) + " bytes"};
  }
  return {};
}

Status UnknownLog(const std::string& log, const std::string& node) {
  return {Code::kNotFound, "node " + node + " does not hold log " + log, "see: kembarctl status"};
}

}  // namespace

Now EngineNow() { return {.mono_ms = MonoMs(), .wall_us = WallUs()}; }

// ---- The turn ----------------------------------------------------------------------------------

void Engine::Impl::Turn() {
  if (!running) return;
  std::vector<EngineItem> batch;
  {
    const MutexLock lock(&mutex);
    batch.swap(items);
  }
  const Now now = EngineNow();
  for (const EngineItem& item : batch) item.run(now);
  pump.Tick(now);
  pump.Finish(now);
  AnswerWhoGaveUp(now);
  if (pump.next_tick_ms() >= tick_ms) return;
  tick_ms = pump.next_tick_ms();
  loop->Cancel(tick_timer);
  tick_timer = loop->At(steady_clock::time_point(milliseconds(tick_ms)), [this] {
    tick_ms = INT64_MAX;
    Turn();
  });
}

// ---- Answers -----------------------------------------------------------------------------------

void Engine::Impl::OnReply(const std::string& /*log*/, const Reply& reply) {
  auto it = waiting.find(reply.ticket);
  if (it == waiting.end()) return;  // the client has given up
  const WaitingReply waiter = std::move(it->second);
  waiting.erase(it);
  if (waiter.append && !reply.status.ok()) {
    refused_appends.fetch_add(1, std::memory_order_relaxed);
  } else if (waiter.append) {
    append_seconds.Observe(static_cast<double>(MonoUs() - waiter.since_us) / 1e6);
    if (reply.repeated == nullptr) {
      appended_records.fetch_add(waiter.records, std::memory_order_relaxed);
      appended_bytes.fetch_add(waiter.bytes, std::memory_order_relaxed);
    }
  }
  waiter.done(reply);
}

// ---- Orders and messages -----------------------------------------------------------------------

void Engine::Impl::OnOrder(const std::string& log, Event order, Ticket ticket, ReplyFn done,
                           Now now) {
  const bool known = pump.Find(log) != nullptr;
  auto* create = std::get_if<CreateLog>(&order);
  if (!known) {
    Status status = create == nullptr ? UnknownLog(log, options.node) : CheckLogId(log);
    if (status.ok()) status = pump.Create(log, std::move(*create), now);
    if (!status.ok()) {
      if (std::holds_alternative<AppendRequest>(order)) ++refused_appends;
      return done(Reply{.ticket = ticket, .status = std::move(status)});
    }
  }
  WaitingReply waiter{.done = std::move(done)};
  if (auto* append = std::get_if<AppendRequest>(&order)) {
    waiter.append = true;
    waiter.source = append->source;
    waiter.position = append->position;
    waiter.records = append->drafts.size();
    for (const Draft& draft : append->drafts) waiter.bytes += draft.payload.size();
  }
  waiting.emplace(ticket, std::move(waiter));
  if (known) pump.Step(log, std::move(order), now);
}

// Refuses the removal if another node could bring the log back automatically.
Status Engine::Impl::CheckGone(const std::string& log, Now now) const {
  const Replica* replica = pump.Find(log);
  if (replica == nullptr) return UnknownLog(log, options.node);
  if (replica->is_primary()) return {};  // the other nodes follow it
  const Config config = replica->status(now).control.config;
  for (const auto& nodes : {config.members, config.left_out}) {
    for (const Member& other : nodes) {
      if (other.name == options.node || !options.accept_log) continue;
      if (!options.accept_log(log, other.name)) continue;
      return {Code::kPrecondition,
              "the configuration of " + options.node + " lets " + other.name + " bring log " + log +
                  " back",
              "remove " + log + " from accept_logs, or the [[peer]] " + other.name +
                  ", and type: systemctl reload kembard"};
    }
  }
  return {};
}

void Engine::Impl::OnRemove(const std::string& log, const RemoveLog& order, ReplyFn done, Now now) {
  pump.Finish(now);
  Status status = CheckGone(log, now);
  if (status.ok()) status = pump.Remove(log, order, now);
  if (!status.ok()) return done(Reply{.status = std::move(status)});
  waiting.emplace(order.ticket, WaitingReply{.done = std::move(done)});
  commits.Remove(log);
  logs_of.clear();  // counted again when it is needed
}

void Engine::Impl::AnswerWhoGaveUp(Now now) {
  for (const auto& [log, ticket] : std::exchange(given_up, {})) {
    auto it = waiting.find(ticket);
    if (it == waiting.end()) continue;
    const WaitingReply waiter = std::move(it->second);
    waiting.erase(it);
    if (waiter.append) refused_appends.fetch_add(1, std::memory_order_relaxed);
    waiter.done(Reply{.ticket = ticket, .status = WhyWaiting(log, waiter, now)});
  }
}

bool Engine::IsStranger(const std::string& peer, const std::string& log) const {
  CHECK(impl_->loop->IsCurrent());
  const Replica* const replica = impl_->pump.Find(log);
  return replica != nullptr && replica->IsStranger(peer);
}

void Engine::Impl::OnMessage(const std::string& peer, const std::string& log, Message message,
                             Now now) {
  if (pump.Find(log) == nullptr) {
    // A node begins to mirror a log only when it receives a primary's heartbeat.
    if (!std::holds_alternative<Heartbeat>(message)) return;
    if (Status status = Join(log, peer, now); !status.ok()) {
      return ReportRefusal(Refused::kLog, peer, "log " + log + ": " + status.ToString());
    }
    spdlog::info("log_joined log={} peer={}", log, peer);
  }
  pump.Step(log, Received{peer, std::move(message)}, now);
}

Status Engine::Impl::Join(const std::string& log, const std::string& peer, Now now) {
  RETURN_IF_ERROR(CheckLogId(log));
  if (!options.accept_log || !options.accept_log(log, peer)) {
    return {Code::kInvalid, "the configuration does not allow this node to mirror it"};
  }
  const auto [count, uncounted] = logs_of.try_emplace(peer, 0);
  if (uncounted) {
    for (const std::string& other : commits.Logs()) {
      if (pump.Find(other)->status(now).primary == peer) ++count->second;
    }
  }
  if (count->second >= options.logs_per_peer_max) {
    return {Code::kFull, "this node mirrors " + std::to_string(count->second) + " logs of " + peer +
                             " already (mirror.logs_per_peer)"};
  }
  RETURN_IF_ERROR(pump.Open(log, now));
  ++count->second;
  return {};
}

Result<std::map<std::string, ReplicaStatus>> Engine::Impl::StatusOf(const std::string& log,
                                                                    Now now) const {
  std::map<std::string, ReplicaStatus> all;
  for (const std::string& one : log.empty() ? commits.Logs() : std::vector{log}) {
    if (const Replica* replica = pump.Find(one)) all.emplace(one, replica->status(now));
  }
  if (all.empty() && !log.empty()) return UnknownLog(log, options.node);
  return all;
}

// Explains what an append or order was waiting for when its client gave up.
Status Engine::Impl::WhyWaiting(const std::string& log, const WaitingReply& waiter, Now now) const {
  const ReplicaStatus status = pump.Find(log)->status(now);
  uint64_t index = 0;
  if (waiter.append) {
    Result<uint64_t> found = store->FindPosition(log, waiter.source, waiter.position);
    if (found.ok()) index = *found;
  }
  std::string text = "not acknowledged in time: ";
  if (index != 0) {
    text += "held here on " + options.node + " at index " + std::to_string(index);
  } else {
    text += "not yet durable here on " + options.node;
  }
  std::string waits;
  for (const PeerStatus& peer : status.peers) {
    if (!peer.member || (index != 0 && peer.durable_index >= index)) continue;
    waits += (waits.empty() ? "" : ", ") + peer.name;
    if (!peer.connected) {
      waits += " (no link)";
    } else {
      waits += " (linked, holds up to " + std::to_string(peer.durable_index) + ")";
    }
    if (!peer.trouble.empty()) waits += " [" + peer.trouble + "]";
  }
  if (!waits.empty()) text += ", waits for mirror " + waits;
  return {Code::kTimeout, text, "safe to retry with the same source and position"};
}

}  // namespace kembar
