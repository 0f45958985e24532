// SPDX-License-Identifier: Apache-2.0
// admin_service.cc — see services.h.
#include <grpcpp/grpcpp.h>
#include <spdlog/spdlog.h>

#include <algorithm>
#include <chrono>
#include <future>
#include <map>
#include <set>
#include <utility>

#include "kembar/v1/admin.grpc.pb.h"
#include "node/rpc/services.h"
#include "node/service/mutex.h"
#include "node/service/random.h"
#include "node/view/verify.h"
#include "proto/wire/convert.h"
#include "proto/wire/credentials.h"
#include "proto/wire/rpc_status.h"
#include "replicator/base/utf8.h"
#include "replicator/log/items.h"

namespace kembar {
namespace {

using grpc::ServerContext;

constexpr size_t kQuarantineReadBytes = size_t{256} << 10;
constexpr std::chrono::seconds kOrderWait{30};  // for an order whose caller sets no deadline
constexpr int64_t kPauseMsMax = 600'000;
constexpr size_t kPackagesNamedMax = 20;  // with missing documents

void ToProto(const SourceSeen& source, v1::SourceStatus* out) {
  out->set_source(ReadableText(source.source));
  out->set_last_index(source.index);
  out->set_last_time_us(source.time_us);
  out->set_retired(source.retired);
  out->set_silent_ms(source.silent_ms);
  for (const Alarm& alarm : source.alarms) out->add_troubles(ReadableText(AlarmText(alarm)));
}

void ToProto(const PackageCounts& counts, v1::PackageTotals* out) {
  out->set_as_of(counts.as_of);
  out->set_complete(counts.complete);
  out->set_incomplete(counts.incomplete);
  out->set_at_risk(counts.at_risk);
}

Status CheckText(const char* field, const std::string& text) {
  if (text.size() <= kControlTextBytesMax) return {};
  return {Code::kInvalid,
          std::string(field) + ": longer than " + std::to_string(kControlTextBytesMax) + " bytes"};
}

// People who have agreed that somebody else destroys data of a log.
class Approvals {
 public:
  enum class Act : uint8_t { kLoss, kRemoval };
  struct Approval {
    std::shared_ptr<const grpc::AuthContext> connection;  // says whether he still has the right
    uint64_t last_loss = 0;  // see LastLoss. The next accepted loss uses the approval up.
    std::chrono::steady_clock::time_point time = std::chrono::steady_clock::now();
  };

  void Add(const std::string& log, Act act, const std::string& person, Approval approval) {
    const MutexLock lock(&mutex_);
    given_[{log, act}][person] = std::move(approval);
  }
  void Forget(const std::string& log) {
    const MutexLock lock(&mutex_);
    std::erase_if(given_, [&](const auto& entry) { return entry.first.first == log; });
  }

  // Those of the last hour, by person.
  std::map<std::string, Approval> Of(const std::string& log, Act act) {
    const auto since = std::chrono::steady_clock::now() - std::chrono::hours(1);
    const MutexLock lock(&mutex_);
    auto& people = given_[{log, act}];
    std::erase_if(people, [&](const auto& entry) { return entry.second.time < since; });
    return people;
  }

 private:
  Mutex mutex_;
  std::map<std::pair<std::string, Act>, std::map<std::string, Approval>> given_ GUARDED_BY(mutex_);
};

// The last epoch that began with an accepted loss; 0: none did.
uint64_t LastLoss(const ReplicaStatus& status) {
  uint64_t last = 0;
  for (const EpochEntry& entry : status.history.entries()) {
    if (entry.lossy) last = entry.epoch;
  }
  return last;
}

// The caller says whether a failover may lose records, because only he has heard all nodes. This
// case the node sees by itself: the last primary may have acknowledged alone, and is left out.
bool MustBeLossy(const ReplicaStatus& status, const ControlState& next) {
  return status.control.config.mode != Mode::kMaxProtection &&
         !next.config.HasMember(status.control.primary);
}

bool Belongs(const std::string& node, const ReplicaStatus& status) {
  return status.primary == node || status.control.config.Find(node) != nullptr;
}

// What an institution keeps for another one is given up or destroyed by its own people only,
// whatever rights others have here.
Status CheckOwnPerson(const ServerContext& call) {
  if (ForeignInstitution(call).empty()) return {};
  return {Code::kDenied,
          "only people of " + OwnIdentity()->institution +
              " may remove a log or records from this node",
          "somebody of that site types this command"};
}

class AdminService final : public v1::Admin::Service {
  using Act = Approvals::Act;

 public:
  AdminService(const Gate& gate, AdminServiceOptions options)
      : gate_(gate), engine_(gate.engine()), options_(std::move(options)) {}

  grpc::Status Status(ServerContext* context, const v1::StatusRequest* request,
                      v1::StatusResponse* response) override {
    auto logs = StatusOf(*context, request->log(), Right::kStatus);
    if (!logs.ok()) return ToAnswer(logs.status(), context);
    response->set_node(options_.node);
    response->set_node_uuid(engine_->store()->node_uuid());
    response->set_version(options_.version);
    response->set_address(options_.address);
    response->set_http_address(options_.http_address);
    std::map<std::string, std::string> linked;
    if (options_.linked) linked = options_.linked();
    NodeFacts facts = options_.facts(*std::move(logs));
    HideOtherPeers(*context, &linked, &facts);
    for (const auto& [peer, address] : linked) response->add_linked(peer);
    response->set_wall_us(facts.wall_us);
    response->set_disk_full_us(facts.disk_full_us);
    for (const Alarm& alarm : NodeAlarms(facts)) {
      ToProto(alarm, options_.node, response->add_alarms());
    }
    for (const auto& [log, known] : facts.logs) {
      v1::LogStatus* to = response->add_logs();
      ToProto(log, known, to);
      for (v1::PeerStatus& peer : *to->mutable_peers()) {
        // The log knows the address that the peer had when it became a member.
        const auto now = linked.find(peer.name());
        if (now != linked.end() && !now->second.empty()) peer.set_address(now->second);
      }
      to->set_quarantines(known.quarantines);
      to->set_stored_bytes(known.space.bytes);
      to->set_quota_bytes(known.space.quota_bytes);
      for (const SourceSeen& source : known.sources) ToProto(source, to->add_sources());
      to->set_begun_us(known.drills.log_begun_us);
      if (known.drills.last.time_us != 0) to->set_drill(EncodeDrill(known.drills.last));
      if (known.packages) ToProto(*known.packages, to->mutable_packages());
      FillDocuments(log, to->mutable_documents());
    }
    return grpc::Status::OK;
  }

  grpc::Status CreateLog(ServerContext* context, const v1::CreateLogRequest* request,
                         v1::CreateLogResponse* response) override {
    const auto create = [&]() -> kembar::Status {
      if (request->log().empty()) return {Code::kInvalid, "log: must be named"};
      RETURN_IF_ERROR(gate_.Check(*context, {.right = Right::kAdminister, .log = request->log()}));
      kembar::CreateLog order{.state = {.log_uuid = RandomUuid(),
                                        .primary = options_.node,
                                        .reason = request->reason(),
                                        .actor = gate_.Actor(*context, request->actor())}};
      RETURN_IF_ERROR(FromProto(request->config(), &order.state.config).Prepend("config"));
      RETURN_IF_ERROR(ValidateControl(order.state));
      ASSIGN_OR_RETURN(const Reply reply, Await(request->log(), std::move(order), context));
      response->set_epoch(reply.epoch);
      response->set_index(reply.index);
      return {};
    };
    return ToAnswer(create(), context);
  }

  grpc::Status Fence(ServerContext* context, const v1::FenceRequest* request,
                     v1::FenceResponse* response) override {
    return Administer(context, *request, [&](const std::string& log) -> kembar::Status {
      // Epoch 0 asks for no promise: the node says only what it holds.
      if (request->epoch() != 0) {
        RETURN_IF_ERROR(ValidateNodeName(request->candidate()).Prepend("candidate"));
      }
      kembar::FenceRequest order{.epoch = request->epoch(), .candidate = request->candidate()};
      ASSIGN_OR_RETURN(const Reply reply, Await(log, std::move(order), context));
      if (reply.fence) ToProto(*reply.fence, response);
      FillDocuments(log, response->mutable_documents());
      return {};
    });
  }

  grpc::Status Promote(ServerContext* context, const v1::PromoteRequest* request,
                       v1::PromoteResponse* response) override {
    return Administer(context, *request, [&](const std::string& log) -> kembar::Status {
      kembar::PromoteRequest order{.epoch = request->epoch()};
      RETURN_IF_ERROR(FromProto(request->control(), &order.state).Prepend("control"));
      order.state.actor = gate_.Actor(*context, order.state.actor);
      order.state.approved_by.clear();
      ASSIGN_OR_RETURN(const auto before, engine_->ReadStatus(log));
      // An order that is repeated begins nothing.
      if (gate_.knows_callers() && order.epoch > before.at(log).history.LastEpoch()) {
        if (MustBeLossy(before.at(log), order.state)) order.state.lossy = true;
        if (order.state.lossy && !request->emergency()) {
          ASSIGN_OR_RETURN(order.state.approved_by, SecondPerson(log, Act::kLoss, *context));
        }
      }
      ASSIGN_OR_RETURN(const Reply reply, Await(log, std::move(order), context));
      response->set_epoch(reply.epoch);
      response->set_index(reply.index);
      return {};
    });
  }

  grpc::Status Approve(ServerContext* context, const v1::ApproveRequest* request,
                       v1::ApproveResponse* /*response*/) override {
    return Administer(context, *request, [&](const std::string& log) -> kembar::Status {
      const Act act = request->remove() ? Act::kRemoval : Act::kLoss;
      if (request->ask() || !gate_.knows_callers())
        return SecondPerson(log, act, *context).status();
      ASSIGN_OR_RETURN(const Identity caller, CertifiedPeer(*context->auth_context()));
      if (caller.kind != Identity::Kind::kPerson) return {Code::kDenied, "only a person can agree"};
      ASSIGN_OR_RETURN(const auto now, engine_->ReadStatus(log));
      approvals_.Add(log, act, caller.ToString(), {context->auth_context(), LastLoss(now.at(log))});
      return {};
    });
  }

  grpc::Status PauseAppends(ServerContext* context, const v1::PauseAppendsRequest* request,
                            v1::PauseAppendsResponse* /*response*/) override {
    return Administer(context, *request, [&](const std::string& log) -> kembar::Status {
      const int64_t for_ms = request->for_ms();
      if (for_ms < 0 || for_ms > kPauseMsMax) {
        return {Code::kInvalid, "for_ms: must be 0 to " + std::to_string(kPauseMsMax)};
      }
      return Await(log, kembar::PauseAppends{.for_ms = for_ms}, context).status();
    });
  }

  grpc::Status ChangeConfig(ServerContext* context, const v1::ChangeConfigRequest* request,
                            v1::ChangeConfigResponse* response) override {
    return Administer(context, *request, [&](const std::string& log) -> kembar::Status {
      kembar::ChangeConfig order{.actor = gate_.Actor(*context, request->actor()),
                                 .reason = request->reason()};
      RETURN_IF_ERROR(FromProto(request->config(), &order.config).Prepend("config"));
      RETURN_IF_ERROR(CheckText("actor", order.actor));
      RETURN_IF_ERROR(CheckText("reason", order.reason));
      ASSIGN_OR_RETURN(const Reply reply, Await(log, std::move(order), context));
      response->set_index(reply.index);
      return {};
    });
  }

  grpc::Status AppendNote(ServerContext* context, const v1::AppendNoteRequest* request,
                          v1::AppendNoteResponse* response) override {
    return Administer(context, *request, [&](const std::string& log) -> kembar::Status {
      RETURN_IF_ERROR(CheckText("text", request->text()));
      kembar::AppendNote order{.text = gate_.Signed(*context, request->text())};
      ASSIGN_OR_RETURN(const Reply reply, Await(log, std::move(order), context));
      response->set_index(reply.index);
      return {};
    });
  }

  grpc::Status Repair(ServerContext* context, const v1::RepairRequest* request,
                      v1::RepairResponse* response) override {
    return Administer(context, *request, [&](const std::string& log) -> kembar::Status {
      RETURN_IF_ERROR(CheckOwnPerson(*context));
      kembar::RepairRequest order{.actor = gate_.Actor(*context, request->actor()),
                                  .reason = request->reason()};
      RETURN_IF_ERROR(CheckText("actor", order.actor));
      RETURN_IF_ERROR(CheckText("reason", order.reason));
      ASSIGN_OR_RETURN(const Reply reply, Await(log, std::move(order), context));
      response->set_quarantined(reply.quarantined);
      response->set_from_index(reply.index);
      response->set_primary(reply.primary);
      return {};
    });
  }

  grpc::Status RemoveLog(ServerContext* context, const v1::RemoveLogRequest* request,
                         v1::RemoveLogResponse* /*response*/) override {
    return Administer(context, *request, [&](const std::string& log) -> kembar::Status {
      RETURN_IF_ERROR(CheckOwnPerson(*context));
      RETURN_IF_ERROR(SecondPerson(log, Act::kRemoval, *context).status());
      if (request->root().size() != sizeof(Digest)) return {Code::kInvalid, "root: not a SHA-256"};
      const kembar::RemoveLog order{.records = request->records(),
                                    .root = DigestFromBytes(request->root())};
      spdlog::warn("log_leaves log={} records={} by=\"{}\"", log, order.records,
                   gate_.Actor(*context, context->peer()));
      const auto remove = [&](Engine::ReplyFn done) {
        engine_->Remove(log, order, std::move(done));
      };
      RETURN_IF_ERROR(Await(context, remove).status());
      approvals_.Forget(log);
      return {};
    });
  }

  grpc::Status Verify(ServerContext* context, const v1::VerifyRequest* request,
                      grpc::ServerWriter<v1::VerifyResponse>* writer) override {
    return gate_.Stream(context, [&] { return VerifyLogs(request->log(), context, writer); });
  }

  grpc::Status VerifyLogs(const std::string& asked, ServerContext* context,
                          grpc::ServerWriter<v1::VerifyResponse>* writer) {
    auto logs = StatusOf(*context, asked, Right::kAdminister);
    if (!logs.ok()) return ToAnswer(logs.status(), context);
    // This finds damage outside of records too. It concerns the whole node, so it is reported once,
    // with the first log.
    const kembar::Status files = options_.check_files ? options_.check_files() : kembar::Status();
    if (!files.ok()) {
      v1::VerifyResponse response;
      response.set_log(logs->empty() ? asked : logs->begin()->first);
      response.add_errors(files.ToString());
      if (!writer->Write(response)) return {grpc::StatusCode::CANCELLED, "the caller went away"};
    }
    for (const auto& [log, status] : *logs) {
      v1::VerifyResponse response;
      response.set_log(log);
      bool wanted = true;
      VerifyLog(engine_->store(),
                {.log = log,
                 .last_index = status.durable_index,
                 .commit_index = status.commit_index,
                 .blobs = options_.blobs},
                [&](const VerifyProgress& progress) {
                  response.set_records(progress.records);
                  response.set_blobs(progress.chunks);
                  response.set_done(progress.done);
                  response.mutable_errors()->Assign(progress.errors.begin(), progress.errors.end());
                  wanted = !context->IsCancelled() && writer->Write(response);
                  return wanted;
                });
      if (!wanted) return {grpc::StatusCode::CANCELLED, "the caller went away"};
    }
    return grpc::Status::OK;
  }

  grpc::Status ListQuarantine(ServerContext* context, const v1::ListQuarantineRequest* request,
                              v1::ListQuarantineResponse* response) override {
    Result<std::string> log = gate_.Log(*context, Right::kRead, request->log());
    if (!log.ok()) return ToAnswer(log.status(), context);
    auto list = engine_->store()->Quarantines(*log);
    if (!list.ok()) return ToAnswer(list.status(), context);
    for (const QuarantineInfo& info : *list) ToProto(info, response->add_entries());
    return grpc::Status::OK;
  }

  grpc::Status ReadQuarantine(ServerContext* context, const v1::ReadQuarantineRequest* request,
                              grpc::ServerWriter<v1::ReadQuarantineResponse>* writer) override {
    return gate_.Stream(
        context, [&] { return ToAnswer(SendQuarantine(*request, context, writer), context); });
  }

 private:
  // Who agrees that the caller destroys data. Without certificates nobody is known, and nobody
  // asked.
  Result<std::string> SecondPerson(const std::string& log, Act act, const ServerContext& call) {
    if (!gate_.knows_callers()) return std::string();
    ASSIGN_OR_RETURN(const auto now, engine_->ReadStatus(log));
    for (const auto& [person, approval] : approvals_.Of(log, act)) {
      if (person != gate_.Actor(call, "") && approval.last_loss == LastLoss(now.at(log)) &&
          gate_.Judge(*approval.connection, {.right = Right::kAdminister, .log = log}).allowed) {
        return person;
      }
    }
    return kembar::Status(
        Code::kPrecondition, "whoever destroys data needs a second person",
        "a colleague runs: kembarctl approve " + options_.node +
            (act == Act::kRemoval ? " --remove"
                                  : "; --emergency goes on without him, and check is critical "
                                    "until he has used kembarctl acknowledge"));
  }

  // Of the log that a call names, or of all on which its caller has this right.
  Result<std::map<std::string, ReplicaStatus>> StatusOf(const ServerContext& call,
                                                        const std::string& asked,
                                                        Right right) const {
    if (!asked.empty()) RETURN_IF_ERROR(gate_.Check(call, {.right = right, .log = asked}));
    const std::string institution = ForeignInstitution(call);
    auto logs = engine_->ReadStatus(asked);
    // Another institution cannot tell a log that is missing from one that is hidden.
    const kembar::Status unknown(Code::kNotFound, "this node shows you no log " + asked);
    if (logs.status().code() == Code::kNotFound && !institution.empty()) return unknown;
    RETURN_IF_ERROR(logs.status());
    std::set<std::string> his;
    if (!institution.empty()) his = options_.peers_of(institution);
    std::erase_if(*logs, [&](const auto& log) {
      const Verdict verdict = gate_.Judge(*call.auth_context(), {.right = right, .log = log.first});
      const auto shares = [&log](const std::string& node) { return Belongs(node, log.second); };
      return !verdict.allowed || (verdict.if_shared && std::ranges::none_of(his, shares));
    });
    if (!asked.empty() && logs->empty()) return unknown;
    return logs;
  }

  // Another institution hears only of its own nodes, and of those of the logs that it may see.
  void HideOtherPeers(const ServerContext& call, std::map<std::string, std::string>* linked,
                      NodeFacts* facts) const {
    const std::string institution = ForeignInstitution(call);
    if (institution.empty()) return;
    const std::set<std::string> his = options_.peers_of(institution);
    const auto hidden = [&](const auto& peer) {
      const auto has = [&peer](const auto& log) { return Belongs(peer.first, log.second); };
      return !his.contains(peer.first) && std::ranges::none_of(facts->logs, has);
    };
    std::erase_if(*linked, hidden);
    std::erase_if(facts->refused_links, hidden);
    std::erase_if(facts->clocks_apart_ms, hidden);
  }

  // Names the packages of the first few missing documents. Each costs the reading of one record.
  void FillDocuments(const std::string& log, v1::DocumentsHeld* out) const {
    if (options_.ledgers == nullptr) return;
    const DocumentsHere here = options_.ledgers->Documents(log);
    out->set_checked_to(here.checked_to);
    if (here.missing == nullptr) return;
    out->set_missing(here.missing->size());
    std::set<std::string> packages;
    size_t looked_at = 0;
    for (const uint64_t index : *here.missing) {
      if (++looked_at > kPackagesNamedMax) break;
      // A record that cannot be read counts as missing, but its package is not known.
      const Result<Record> record = ReadRecord(*engine_->store(), log, index);
      if (record.ok()) packages.insert(ReadableText(record->package));
    }
    for (const std::string& package : packages) out->add_packages(package);
  }

  kembar::Status SendQuarantine(const v1::ReadQuarantineRequest& request, ServerContext* context,
                                grpc::ServerWriter<v1::ReadQuarantineResponse>* writer) {
    ASSIGN_OR_RETURN(const std::string log, gate_.Log(*context, Right::kRead, request.log()));
    ASSIGN_OR_RETURN(const auto list, engine_->store()->Quarantines(log));
    const QuarantineInfo* found = nullptr;
    for (const QuarantineInfo& info : list) {
      if (info.id == request.id()) found = &info;
    }
    if (found == nullptr) {
      return {Code::kNotFound, "log " + log + " has no quarantine " + std::to_string(request.id()),
              "see: kembarctl quarantine list"};
    }
    for (uint64_t next = found->first_index; next <= found->last_index;) {
      ASSIGN_OR_RETURN(const auto frames, engine_->store()->QuarantinedFrames(
                                              log, found->id, next, kQuarantineReadBytes));
      if (frames.empty()) break;
      v1::ReadQuarantineResponse response;
      for (const std::string& frame : frames) {
        RETURN_IF_ERROR(FrameToProto(frame, /*with_frame=*/true, response.add_records())
                            .Prepend("quarantined record " + std::to_string(next)));
        ++next;
      }
      if (context->IsCancelled() || !writer->Write(response)) {
        return {Code::kCancelled, "the caller went away"};
      }
    }
    return {};
  }

  // Gives `act` the log that a request names, if its caller may administer it.
  template <class Request, class Handler>
  grpc::Status Administer(ServerContext* context, const Request& request, const Handler& act) {
    const Result<std::string> log = gate_.Log(*context, Right::kAdminister, request.log());
    return ToAnswer(log.ok() ? act(*log) : log.status(), context, request.log());
  }

  Result<Reply> Await(const std::string& log, Event order, ServerContext* context) {
    return Await(context, [&](Engine::ReplyFn done) {
      engine_->Order(log, std::move(order), std::move(done));
    });
  }

  // The order may still be carried out after this method has stopped waiting.
  Result<Reply> Await(ServerContext* context, const std::function<void(Engine::ReplyFn)>& give) {
    auto promise = std::make_shared<std::promise<Reply>>();
    std::future<Reply> future = promise->get_future();
    give([promise](const Reply& reply) { promise->set_value(reply); });
    const auto now = std::chrono::system_clock::now();
    const auto until = std::min(context->deadline(), now + kOrderWait);
    if (future.wait_until(until) != std::future_status::ready) {
      return kembar::Status(Code::kTimeout,
                            "the order was not carried out in time, but may be later",
                            "see: kembarctl status");
    }
    Reply reply = future.get();
    if (!reply.status.ok()) return reply.status;
    return reply;
  }

  grpc::Status ToAnswer(const kembar::Status& status, ServerContext* context,
                        const std::string& log = {}) const {
    return gate_.Answer(log, status, context);
  }

  const Gate gate_;
  Engine* const engine_;
  const AdminServiceOptions options_;
  Approvals approvals_;
};

}  // namespace

std::unique_ptr<grpc::Service> NewAdminService(const Gate& gate, AdminServiceOptions options) {
  return std::make_unique<AdminService>(gate, std::move(options));
}

}  // namespace kembar
