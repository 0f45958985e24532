// SPDX-License-Identifier: Apache-2.0
#include "tools/common/client/follower.h"

#include <grpcpp/grpcpp.h>

#include <algorithm>
#include <chrono>

#include "proto/wire/convert.h"

namespace kembar::client {
namespace {

Msg Ago(int64_t ms) { return ms < 0 ? Msg("never seen") : Msg("last seen {} s ago", {ms / 1000}); }

// Calls the primary. After a timeout, the error says what the primary waits for.
template <class Request, class Response>
Result<Response> CallAndExplain(PrimaryFollower* follower,
                                grpc::Status (v1::Log::Stub::*method)(grpc::ClientContext*,
                                                                      const Request&, Response*),
                                const Request& request, Millis timeout) {
  Response response;
  const auto call = [&](NodeStubs& node, grpc::ClientContext* context) {
    return (*node.log.*method)(context, request, &response);
  };
  const Status status = follower->Call(call, Deadline::After(timeout));
  if (status.ok()) return response;
  return status.code() == Code::kTimeout ? follower->WhyNotAcknowledged(timeout) : status;
}

}  // namespace

Status PrimaryFollower::FindLog() {
  cluster_->LimitToLog(log_);
  if (!cluster_->Refresh(kBriefRefresh).ok()) RETURN_IF_ERROR(cluster_->Refresh());
  ASSIGN_OR_RETURN(log_, cluster_->ResolveLog(log_));
  return {};
}

Result<std::shared_ptr<NodeStubs>> PrimaryFollower::Get(const Deadline& deadline) {
  // A primary whose connection has ended may have been replaced. A hinted one has none yet.
  if (!current_ || (!hinted_ && current_->channel->GetState(false) != GRPC_CHANNEL_READY)) {
    current_ = nullptr;
    ASSIGN_OR_RETURN(const NodeView* primary, cluster_->WaitForPrimary(log_, deadline));
    current_ = cluster_->Stubs(primary->address);
  }
  cluster_->HangUpExcept(current_->address);
  return current_;
}

void PrimaryFollower::Failed(const PrimaryHint& hint) {
  // Follow a hint only to a node that has answered before, because its name was checked then.
  const auto is_named = [&hint](const NodeView& node) {
    return node.reachable && node.address == hint.address;
  };
  hinted_ = !hinted_ && current_ != nullptr && hint.address != current_->address &&
            std::ranges::any_of(cluster_->nodes(), is_named);
  current_ = hinted_ ? cluster_->Stubs(hint.address) : nullptr;
}

Status PrimaryFollower::Call(const CallFn& call, const Deadline& deadline, Millis attempt,
                             const std::stop_token& stop) {
  Backoff backoff;
  Status last;
  do {
    if (stop.stop_requested()) return {Code::kCancelled, Msg("stopping")};
    const Result<std::shared_ptr<NodeStubs>> node = Get(deadline.Within(attempt));
    if (!node.ok()) {
      if (last.ok()) last = node.status();
      continue;
    }
    grpc::ClientContext context;
    // Give the call a little more time than we wait, so that the node can say what is missing.
    Deadline::After(std::min(attempt, deadline.remaining()) + Millis(500)).ApplyTo(&context);
    const grpc::Status result = call(**node, &context);
    Status status = FromGrpc(result, context);
    if (status.ok()) hinted_ = false;
    if (status.ok() || !IsRetryable(status.code())) return status;
    Failed(PrimaryFrom(context));
    // Keep the most telling error: a later one without an explanation does not replace it.
    if (last.ok() || !IsUnexplained(result)) last = std::move(status);
  } while (backoff.Wait(deadline));
  return last;
}

Status PrimaryFollower::WhyNotAcknowledged(Millis waited) {
  const Msg what = Msg("not acknowledged within {} ms", {waited.count()});
  const Msg hint = Msg("retry: the same source and position are never appended twice");
  if (Status status = cluster_->Refresh(kBriefRefresh); !status.ok()) return status.Prepend(what);
  const NodeView* primary = cluster_->Primary(log_);
  if (primary == nullptr) {
    return Status(Code::kTimeout, Msg("{}: log {} has no reachable primary", {what, log_}),
                  Msg("see kembarctl status"));
  }
  const v1::LogStatus& log = *primary->Log(log_);
  Msg mirrors;
  for (const v1::PeerStatus& peer : log.peers()) {
    if (!peer.member()) continue;
    Msg state = Msg::Finished(peer.trouble());
    if (peer.trouble().empty()) {
      state = peer.connected() ? Msg("holds {} of {}", {peer.durable_index(), log.last_index()})
                               : Msg("not connected, {}", {Ago(peer.contact_ms_ago())});
    }
    mirrors += "; " + Msg("mirror {}: {}", {peer.name(), state});
  }
  return Status(
      Code::kTimeout,
      Msg("{}: primary {} is {}{}", {what, primary->name, LogStateText(log.state()), mirrors}),
      hint);
}

v1::Draft MakeDraft(v1::RecordKind kind, const std::string& package, const std::string& item,
                    std::string payload) {
  v1::Draft draft;
  draft.set_kind(kind);
  draft.set_package(package);
  draft.set_item(item);
  draft.set_payload(std::move(payload));
  return draft;
}

v1::Draft MakeDraft(const v1::Record& record) {
  v1::Draft draft = MakeDraft(record.kind(), record.package(), record.item(), record.payload());
  draft.set_title(record.title());
  draft.set_value(record.value());
  draft.set_unit(record.unit());
  *draft.mutable_documents() = record.documents();
  return draft;
}

Result<v1::AppendResponse> AppendOnce(PrimaryFollower* follower, const v1::AppendRequest& request,
                                      Millis timeout) {
  return CallAndExplain(follower, &v1::Log::Stub::Append, request, timeout);
}

Result<v1::SourcePositionResponse> ReadSourcePosition(PrimaryFollower* follower,
                                                      const std::string& source,
                                                      const Deadline& deadline) {
  auto request = RequestFor<v1::SourcePositionRequest>(follower->log());
  request.set_source(source);
  return CallAndExplain(follower, &v1::Log::Stub::SourcePosition, request, deadline.remaining());
}

Result<v1::AppendResponse> AppendNext(PrimaryFollower* follower, const std::string& source,
                                      std::vector<v1::Draft> drafts, uint64_t* last, Millis timeout,
                                      uint64_t epoch) {
  if (*last == 0) {
    ASSIGN_OR_RETURN(const v1::SourcePositionResponse answer,
                     ReadSourcePosition(follower, source, Deadline::After(timeout)));
    *last = answer.position();
  }
  // Use the clock, because the log does not show the position of an append that still waits.
  const auto now = std::chrono::system_clock::now().time_since_epoch();
  const auto now_us = std::chrono::duration_cast<std::chrono::microseconds>(now).count();
  *last = std::max(*last + 1, static_cast<uint64_t>(now_us));
  auto request = RequestFor<v1::AppendRequest>(follower->log());
  request.set_source(source);
  request.set_position(*last);
  request.set_epoch(epoch);
  for (v1::Draft& draft : drafts) *request.add_drafts() = std::move(draft);
  return AppendOnce(follower, request, timeout);
}

Status ReadCommitted(PrimaryFollower* follower, const Deadline& deadline,
                     const std::function<Status(NodeStubs*)>& read) {
  Backoff backoff;
  while (true) {
    ASSIGN_OR_RETURN(const std::shared_ptr<NodeStubs> node, follower->Get(deadline));
    Status status = read(node.get());
    if (!status.ok()) follower->Failed();
    if (status.code() != Code::kGap || !backoff.Wait(deadline)) return status;
  }
}

}  // namespace kembar::client
