// SPDX-License-Identifier: Apache-2.0
// engine.cc — see engine.h: the public side, start and stop. The turn is in engine_turn.cc.
#include "node/engine/engine.h"

#include <future>
#include <utility>

#include "node/engine/engine_impl.h"
#include "replicator/base/check.h"
#include "replicator/schema/items.h"
#include "replicator/schema/limits.h"

namespace kembar {
namespace {

#ifdef KEMBAR_CHECK_INVARIANTS  // debug builds
constexpr bool kCheckInvariants = true;
#else
constexpr bool kCheckInvariants = false;
#endif

Status Stopping() { return {Code::kCancelled, "the node is stopping", "retry in a moment"}; }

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
  if (request.drafts.empty()) return {Code::kInvalid, "drafts: an append needs at least one"};
  RETURN_IF_ERROR(ValidateSource(request.source));
  if (request.position == 0) return {Code::kInvalid, "position: must be above 0"};
  for (size_t i = 0; i < request.drafts.size(); ++i) {
    Status status = ValidateDraft(request.drafts[i]);
    if (status.ok() && request.drafts[i].item.starts_with(kSchemaPrefix) &&
        !request.source.starts_with(kDatabaseSources)) {
      status = {Code::kDenied, "only the capture of a database may append the SQL of its schema"};
    }
    if (!status.ok()) return status.Prepend("drafts[" + std::to_string(i) + "]");
  }
  if (const size_t bytes = FrameBytesOf(request); bytes > kAppendBytesMax) {
    return {Code::kInvalid,
            "drafts: " + std::to_string(bytes) + " bytes, more than the " +
                std::to_string(kAppendBytesMax) + " that one append may hold",
            "append it in smaller batches"};
  }
  return {};
}

void SetTicket(Event* event, Ticket ticket) {
  std::visit(
      [ticket](auto& e) {
        if constexpr (requires { e.ticket; }) e.ticket = ticket;
      },
      *event);
}

}  // namespace

Engine::Impl::Impl(EngineOptions options_in, Store* store_in, SendFn send_in)
    : options(std::move(options_in)),
      store(store_in),
      send(std::move(send_in)),
      pump({.self = options.node,
            .address = options.address,
            .heartbeat_ms = options.heartbeat_ms,
            .silence_ms = options.silence_ms,
            .sources_max = options.sources_max},
           store, this, kCheckInvariants),
      writer(store,
             [this](std::vector<WriteResult> results) {
               Post([this, results = std::move(results)](Now now) mutable {
                 pump.Written(std::move(results), now);
               });
             }),
      reader(store, send, [this](const std::string& log, const ReadDone& done) {
        Post([this, log, done](Now now) { pump.Step(log, done, now); });
      }) {}

void Engine::Impl::Post(std::function<void(Now)> run, ReplyFn cancelled) {
  bool first = false;
  {
    MutexLock lock(&mutex);
    if (!stopping) {
      first = items.empty();
      items.push_back({std::move(run), std::exchange(cancelled, nullptr)});
    }
  }
  if (first) loop->Run([this] { Turn(); });
  if (cancelled) cancelled(Reply{.status = Stopping()});
}

bool Engine::Impl::QueueFull() const {
  MutexLock lock(&mutex);
  return items.size() >= options.queue_max;
}

Engine::Engine(EngineOptions options, Store* store, SendFn send)
    : impl_(std::make_unique<Impl>(std::move(options), store, std::move(send))) {}

Engine::~Engine() { Stop(); }

Status Engine::Start() {
  Result<std::vector<std::string>> logs = impl_->store->Logs();
  if (!logs.ok()) return logs.status().Prepend("list the logs of the store");
  const Now now = EngineNow();
  for (const std::string& log : *logs) RETURN_IF_ERROR(impl_->pump.Open(log, now));
  impl_->loop->RunAndWait([this] {
    CHECK(!impl_->running);
    impl_->running = true;
    impl_->Turn();
  });
  return {};
}

void Engine::Stop() {
  MutexLock stop(&impl_->stop_mutex);
  {
    MutexLock lock(&impl_->mutex);
    impl_->stopping = true;
  }
  impl_->loop->RunAndWait([this] { impl_->running = false; });
  impl_->writer.Stop();
  impl_->reader.Stop();
  impl_->loop->RunAndWait([this] { impl_->AnswerCancelled(); });
  impl_->commits.Close();
}

void Engine::Impl::AnswerCancelled() {
  const Reply reply{.ticket = 0, .status = Stopping()};
  std::vector<EngineItem> left;
  {
    MutexLock lock(&mutex);
    left.swap(items);
  }
  for (const EngineItem& item : left) {
    if (item.cancelled) item.cancelled(reply);
  }
  std::unordered_map<Ticket, WaitingReply> cut;
  cut.swap(waiting);
  for (auto& [ticket, waiter] : cut) waiter.done(reply);
}

Ticket Engine::Append(const std::string& log, AppendRequest request, ReplyFn done) {
  const Ticket ticket = impl_->next_ticket.fetch_add(1, std::memory_order_relaxed);
  request.ticket = ticket;
  Status status = CheckAppendForm(request);
  if (status.ok() && impl_->QueueFull()) {
    status = Status(Code::kUnavailable, "this node is too busy: its queue is full",
                    "retry with the same position in a moment");
  }
  if (!status.ok()) {
    impl_->refused_appends.fetch_add(1, std::memory_order_relaxed);
    done(Reply{.ticket = ticket, .status = std::move(status)});
    return ticket;
  }
  PostOrder(log, std::move(request), ticket, std::move(done));
  return ticket;
}

void Engine::PostOrder(const std::string& log, Event order, Ticket ticket, ReplyFn done) {
  auto run = [impl = impl_.get(), log, order = std::move(order), ticket, done](Now now) mutable {
    impl->OnOrder(log, std::move(order), ticket, std::move(done), now);
  };
  impl_->Post(std::move(run), std::move(done));
}

// This turn may still decide the answer, so the timeout is handled at the end of the turn.
void Engine::GiveUp(const std::string& log, Ticket ticket) {
  impl_->Post([impl = impl_.get(), log, ticket](Now) { impl->given_up.emplace_back(log, ticket); });
}

void Engine::Order(const std::string& log, Event order, ReplyFn done) {
  const Ticket ticket = impl_->next_ticket.fetch_add(1, std::memory_order_relaxed);
  SetTicket(&order, ticket);
  PostOrder(log, std::move(order), ticket, std::move(done));
}

void Engine::Remove(const std::string& log, RemoveLog order, ReplyFn done) {
  order.ticket = impl_->next_ticket.fetch_add(1, std::memory_order_relaxed);
  auto run = [impl = impl_.get(), log, order, done](Now now) {
    impl->OnRemove(log, order, done, now);
  };
  impl_->Post(std::move(run), std::move(done));
}

void Engine::SetConnected(const std::string& peer, bool connected) {
  impl_->Post([impl = impl_.get(), peer, connected](Now now) {
    impl->pump.SetConnected(peer, connected, now);
  });
}

void Engine::PeerMessage(const std::string& peer, const std::string& log, Message message) {
  impl_->Post([impl = impl_.get(), peer, log, message = std::move(message)](Now now) mutable {
    impl->OnMessage(peer, log, std::move(message), now);
  });
}

void Engine::SetRefused(std::string all, std::map<std::string, std::string> logs) {
  impl_->Post([impl = impl_.get(), all = std::move(all), logs = std::move(logs)](Now now) {
    impl->pump.SetRefused(all, logs, now);
  });
}

Result<std::map<std::string, ReplicaStatus>> Engine::ReadStatus(const std::string& log) {
  if (impl_->loop->IsCurrent()) return impl_->StatusOf(log, EngineNow());
  auto answer = std::make_shared<std::promise<Result<std::map<std::string, ReplicaStatus>>>>();
  auto future = answer->get_future();
  impl_->Post(
      [impl = impl_.get(), log, answer](Now now) { answer->set_value(impl->StatusOf(log, now)); },
      [answer](const Reply& reply) { answer->set_value(reply.status); });
  return future.get();
}

uint64_t Engine::CommitIndex(const std::string& log) const {
  return impl_->commits.CommitIndex(log).value_or(0);
}

bool Engine::Holds(const std::string& log) const {
  return impl_->commits.CommitIndex(log).has_value();
}

std::vector<std::string> Engine::Logs() const { return impl_->commits.Logs(); }

std::vector<std::string> Engine::LogsSince(uint64_t* seen) const {
  return impl_->commits.LogsSince(seen);
}

uint64_t Engine::WaitCommit(const std::string& log, uint64_t index, std::function<void()> wake) {
  return impl_->commits.Wait(log, index, std::move(wake));
}

void Engine::CancelWait(uint64_t id) { impl_->commits.Cancel(id); }

Store* Engine::store() const { return impl_->store; }

const RecentBatches& Engine::recent() const { return impl_->writer.recent(); }

Engine::Stats Engine::stats() const {
  const auto get = [](const std::atomic<uint64_t>& n) { return n.load(std::memory_order_relaxed); };
  return {.appended_records = get(impl_->appended_records),
          .appended_bytes = get(impl_->appended_bytes),
          .refused_appends = get(impl_->refused_appends),
          .write_group_logs = impl_->writer.group_logs(),
          .append_seconds = impl_->append_seconds.Collect(),
          .write_seconds = impl_->writer.seconds(),
          .catch_up_bytes = impl_->reader.bytes(),
          .store_error = impl_->writer.error()};
}

}  // namespace kembar
