// SPDX-License-Identifier: Apache-2.0
#include "node/rpc/gate.h"

#include <grpcpp/grpcpp.h>

#include <mutex>
#include <optional>
#include <vector>

#include "node/connection/credentials.h"
#include "node/rpc/read_trace.h"
#include "node/service/refusals.h"
#include "replicator/base/join.h"
#include "replicator/schema/authors.h"
#include "replicator/schema/items.h"
#include "replicator/text/texts.h"

namespace kembar {
namespace {

constexpr size_t kForeignShares = 8;

// Names a caller by the certificate, or by the address if there is no certificate.
std::string CallerOf(const grpc::ServerContextBase& call) {
  const Result<Identity> caller = CertifiedPeer(*call.auth_context());
  if (caller.ok()) return caller->ToString();
  const std::string address = call.peer();
  return address.substr(0, address.rfind(':'));
}

// The sources under which a caller may report: its own name, or that of a warm standby's agent.
bool IsForReports(std::string_view source) {
  return source.starts_with(kPersonSource) || AuthorOf(source) == kByAgent;
}

// gRPC calls both methods on the thread that serves the call, and sends the answer between them.
class ThreadLimit final : public grpc::Server::GlobalCallbacks {
  void PreSynchronousRequest(grpc::ServerContext* call) override {
    Result<std::shared_ptr<void>> entered = limit_.Enter(*call);
    if (!entered.ok()) return call->TryCancel();
    Slot() = *std::move(entered);
  }
  void PostSynchronousRequest(grpc::ServerContext* /*call*/) override { Slot().reset(); }

  static std::shared_ptr<void>& Slot() {
    thread_local std::shared_ptr<void> slot;
    return slot;
  }
  // With this limit, all other institutions together get at most half of the 2,048 threads.
  StreamLimit limit_{128};
};

}  // namespace

std::string ForeignInstitution(const grpc::ServerContextBase& call) {
  const Identity* const self = OwnIdentity();
  if (self == nullptr) return {};
  const Result<Identity> caller = CertifiedPeer(*call.auth_context());
  if (!caller.ok()) return "an unknown institution";
  return caller->institution == self->institution ? std::string() : caller->institution;
}

void LimitThreadsOfCallers() {
  static std::once_flag once;
  std::call_once(once, [] { grpc::Server::SetGlobalCallbacks(new ThreadLimit); });
}

Result<std::shared_ptr<void>> StreamLimit::Enter(const grpc::ServerContextBase& call) {
  std::string caller = ForeignInstitution(call);
  const size_t foreign = caller.empty() ? 0 : 1;
  if (caller.empty()) caller = CallerOf(call);
  const MutexLock lock(&mutex_);
  const auto counted = of_.find(caller);
  const bool too_many = counted != of_.end() && counted->second >= each_caller_;
  if (too_many || foreign_ + foreign > kForeignShares * each_caller_) {
    const Msg why = too_many ? Msg("{} has reached its limit of {} calls with unread answers",
                                   {caller, CountMsg(each_caller_)})
                             : Msg("other institutions have reached their limit of {} calls with "
                                   "unread answers",
                                   {CountMsg(kForeignShares * each_caller_)});
    ReportRefusal(RefusalKind::kStream, CallerOf(call), why.English());
    return Status(Code::kFull, why, Msg("read them to their end, or cancel them"));
  }
  ++of_[caller];
  foreign_ += foreign;
  return std::shared_ptr<void>(nullptr, [this, caller, foreign](void*) {
    const MutexLock leave(&mutex_);
    foreign_ -= foreign;
    if (--of_[caller] == 0) of_.erase(caller);
  });
}

AccessDecision AccessGate::Judge(const grpc::AuthContext& connection,
                                 const AccessRequest& request) const {
  if (access_ == nullptr) return {.allowed = true};
  const Result<Identity> caller = CertifiedPeer(connection);
  return caller.ok() ? access_->Judge(*caller, request) : AccessDecision();
}

bool AccessGate::Allows(const grpc::ServerContextBase& call, const AccessRequest& request) const {
  return access_ == nullptr || Judge(*call.auth_context(), request).allowed;
}

Status AccessGate::Check(const grpc::ServerContextBase& call, const AccessRequest& request) const {
  if (Allows(call, request)) return {};
  const Result<Identity> known = CertifiedPeer(*call.auth_context());
  // A new connection may show a renewed certificate.
  if (!known.ok()) return {Code::kUnavailable, known.status().what()};
  const std::string caller = known->ToString();
  ReportRefusal(RefusalKind::kCall, caller, "no right to " + request.ToString());
  return {Code::kDenied, Msg("{} has no right here to {}", {caller, request.ToString()}),
          Msg("ask whoever keeps this node's access.toml")};
}

Result<std::string> AccessGate::Log(const grpc::ServerContextBase& call, Right right,
                                    const std::string& asked) const {
  if (!asked.empty()) RETURN_IF_ERROR(Check(call, {.right = right, .log = asked}));
  if (engine_->Holds(asked)) return asked;
  std::vector<std::string> logs = engine_->Logs();
  std::erase_if(
      logs, [&](const std::string& log) { return !Allows(call, {.right = right, .log = log}); });
  if (!asked.empty()) {
    return Status(
        Code::kNotFound, Msg("this node does not hold log {}", {asked}),
        logs.empty() ? Msg("it holds no log yet") : Msg("it holds: {}", {Join(logs, ", ")}));
  }
  if (logs.size() == 1) return logs.front();
  if (logs.empty()) return Status(Code::kNotFound, Msg("this node holds no log yet"));
  return Status(Code::kInvalid,
                Msg("log: must be named, this node holds several: {}", {Join(logs, ", ")}));
}

Result<std::string> AccessGate::LogToAppend(const grpc::ServerContextBase& call,
                                            const std::string& asked,
                                            const std::string& source) const {
  std::string log = asked;
  if (log.empty()) {
    const bool appends = Allows(call, {.right = Right::kAppend});
    ASSIGN_OR_RETURN(log, Log(call, appends ? Right::kAppend : Right::kReport, asked));
  }
  // The right `report` is enough for a source of reports; CheckAuthors then limits its items.
  if (!IsForReports(source) || !Allows(call, {.right = Right::kReport, .log = log})) {
    RETURN_IF_ERROR(Check(call, {.right = Right::kAppend, .log = log, .source = source}));
  }
  // A person's source is "kembarctl/" and a name, which must be that of the certificate.
  if (access_ == nullptr || !source.starts_with(kPersonSource)) return log;
  if (source.substr(std::string_view(kPersonSource).size()) == CallerOf(call)) return log;
  ReportRefusal(RefusalKind::kCall, CallerOf(call), "no right to append as " + source);
  return Status(Code::kDenied, Msg("{} may not append as {}", {CallerOf(call), source}));
}

Status AccessGate::CheckInCharge(const grpc::ServerContextBase& call,
                                 const std::string& log) const {
  const std::string foreign = ForeignInstitution(call);
  if (access_ == nullptr || foreign.empty() || foreign == office_of_(log)) return {};
  return {Code::kDenied,
          Msg("only people of the office {}, or of its primary site, may change this", {log}),
          Msg("somebody of that site types this command")};
}

Status AccessGate::CheckAuthors(const grpc::ServerContextBase& call, const std::string& log,
                                const std::string& source, std::span<const Draft> drafts) const {
  std::optional<KnownCaller> caller;
  const auto may = [&](Right right, const std::string& as) {
    return access_->Judge(caller->who, {.right = right, .log = log, .source = as}).allowed;
  };
  if (access_ != nullptr) {
    const Result<Identity> who = CertifiedPeer(*call.auth_context());
    if (!who.ok()) return {Code::kUnavailable, who.status().what()};
    caller = KnownCaller{.who = *who, .node = OwnIdentity() ? *OwnIdentity() : Identity()};
    caller->administers = who->kind == Identity::Kind::kPerson && may(Right::kAdminister, "");
    caller->only_reports = IsForReports(source) && !may(Right::kAppend, source);
    caller->may_append_as = [&may](const std::string& as) { return may(Right::kAppend, as); };
    caller->in_charge = [&] { return CheckInCharge(call, log); };
  }
  // A note is judged like a put, because a reader may take it for one.
  for (const Draft& draft : drafts) {
    const std::string_view package =
        draft.package.empty() ? kNoPackage : std::string_view(draft.package);
    Status status = CheckAuthor(caller ? &*caller : nullptr, source, package, draft.item);
    if (status.ok()) continue;
    ReportRefusal(RefusalKind::kCall, CallerOf(call), status.message());
    return status;
  }
  return {};
}

std::string AccessGate::Actor(const grpc::ServerContextBase& call,
                              const std::string& claimed) const {
  return access_ == nullptr ? claimed : CallerOf(call);
}

void AccessGate::NoteReading(const grpc::ServerContextBase& call, const std::string& log) {
  TraceReading(CallerOf(call), log);
}

grpc::Status AccessGate::Answer(const std::string& log, const Status& status,
                                grpc::ServerContextBase* call) const {
  if (status.code() == Code::kCancelled) {
    return ToGrpc(Status(Code::kUnavailable, status.what(), status.advice()), call);
  }
  if (status.code() == Code::kNotPrimary) {
    const Result<std::string> resolved = Log(*call, Right::kStatus, log);
    const auto all = resolved.ok() ? engine_->ReadStatus(*resolved) : resolved.status();
    if (all.ok()) {
      const ReplicaStatus& replica = all->begin()->second;
      AddPrimary({replica.primary, replica.primary_address}, call);
    }
  }
  return ToGrpc(status, call);
}

}  // namespace kembar
