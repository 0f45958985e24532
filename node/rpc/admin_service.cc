// SPDX-License-Identifier: Apache-2.0
// The service Admin (admin.proto): status, failover, quarantine and the other calls of an operator.

#include <algorithm>
#include <chrono>
#include <future>
#include <map>
#include <set>
#include <utility>

#include "kembar/v1/admin.grpc.pb.h"
#include "node/connection/connection.h"
#include "node/connection/credentials.h"
#include "node/rpc/dial_back.h"
#include "node/rpc/hub_description.h"
#include "node/rpc/log_description.h"
#include "node/rpc/lost_records.h"
#include "node/rpc/own_people.h"
#include "node/rpc/revocation_exchange.h"
#include "node/rpc/services.h"
#include "node/rpc/space_calls.h"
#include "node/rpc/verify_calls.h"
#include "node/service/log.h"
#include "node/service/mutex.h"
#include "node/service/random.h"
#include "node/signing/notary.h"
#include "node/view/never_arrived.h"
#include "proto/wire/convert.h"
#include "proto/wire/proof.h"
#include "proto/wire/release.h"
#include "proto/wire/rpc_status.h"
#include "proto/wire/signed_order.h"
#include "replicator/base/utf8.h"
#include "replicator/health/alarms/peers.h"
#include "replicator/schema/items.h"

namespace kembar {
namespace {

using grpc::ServerContext;

constexpr size_t kQuarantineReadBytes = size_t{256} << 10;
constexpr std::chrono::seconds kOrderWait{30};  // for an order whose caller sets no deadline
constexpr int64_t kPauseMsMax = 600'000;

void DescribeDocuments(const NodeState& state, const std::string& log, v1::DocumentsHeld* out) {
  if (!state.documents.contains(log)) return;
  const DocumentsHere& here = state.documents.at(log);
  out->set_checked_to(here.checked_to);
  if (here.missing != nullptr) out->set_missing(here.missing->size());
  for (const std::string& package : state.lacking_packages.at(log)) out->add_packages(package);
}

// The logs share the space for subjects, so that the answer of a hub stays small.
void AddAlarmsAndNotes(const NodeFacts& facts, v1::StatusResponse* out) {
  const size_t bytes_max =
      std::clamp<size_t>((size_t{1} << 20) / std::max<size_t>(facts.logs.size(), 1),
                         size_t{1} << 10, size_t{256} << 10);
  for (Alarm& alarm : WorstFirst(NodeAlarms(facts))) {
    alarm.subjects = FewSubjects(alarm.subjects, bytes_max);
    ToProto(alarm, facts.node, out->add_alarms());
  }
  for (Alarm& note : NodeNotes(facts)) {
    note.subjects = FewSubjects(note.subjects, bytes_max);
    ToProto(note, facts.node, out->add_notes());
  }
}

Status CheckText(const char* field, const std::string& text) {
  if (text.size() <= kControlTextBytesMax) return {};
  return {Code::kInvalid, Msg("{}: longer than {} bytes", {field, kControlTextBytesMax})};
}

// The last epoch that began with an accepted loss; 0: none did.
uint64_t LastLoss(const ReplicaStatus& status) {
  const std::vector<EpochEntry> losses = status.history.LatestLosses();
  return losses.empty() ? 0 : losses.back().epoch;
}

// The caller says whether a failover may lose records, because only it has heard all nodes. But the
// node detects one case itself: the last primary may have acknowledged alone, and is left out.
bool MustBeLossy(const ReplicaStatus& status, const ControlState& next) {
  return status.control.config.mode != Mode::kMaxProtection &&
         !next.config.HasMember(status.control.primary);
}

// The peers that belong to an institution; none if its name is empty.
std::set<std::string> NodesOf(const std::string& institution, const PeerViews& peers) {
  std::set<std::string> names;
  for (const auto& [name, peer] : peers) {
    if (!institution.empty() && peer.institution == institution) names.insert(name);
  }
  return names;
}

void DescribeRevocations(RevocationExchange::Answers answers, const PeerViews& peers,
                         v1::RevocationStatus* out) {
  for (const Revocation& one : answers.list) ToProto(one, out->add_revocations());
  for (const auto& [name, peer] : peers) {
    v1::RevocationsAtPeer* to = out->add_peers();
    to->set_name(name);
    to->set_linked(peer.linked);
    to->set_link_refused(!peer.refused.empty());
    if (peer.release) ToProto(*peer.release, to->mutable_release());
    for (const RevocationVerdict one : answers.verdicts[name])
      to->mutable_verdicts()->push_back(static_cast<char>(one));
  }
}

// What only people of this node's institution may do to it; see CheckOwnPerson.
constexpr MsgPattern kRemovesData("remove a log or records from");

// Gives an order, and waits for its reply. It may still be carried out after the wait has ended.
Result<Reply> AwaitReply(const ServerContext& call,
                         const std::function<void(Engine::ReplyFn)>& give) {
  auto promise = std::make_shared<std::promise<Reply>>();
  std::future<Reply> future = promise->get_future();
  give([promise](const Reply& reply) { promise->set_value(reply); });
  const auto until = std::min(call.deadline(), std::chrono::system_clock::now() + kOrderWait);
  if (future.wait_until(until) != std::future_status::ready) {
    return Status(Code::kTimeout, Msg("the order was not carried out in time, but may be later"),
                  Msg("see: kembarctl status"));
  }
  Reply reply = future.get();
  RETURN_IF_ERROR(reply.status);
  return reply;
}

// The names of the methods hide the type Status and some orders, so these need `kembar::` here.
class AdminService final : public v1::Admin::Service {
 public:
  explicit AdminService(ServiceParts parts) : parts_(std::move(parts)) {}

  grpc::Status Status(ServerContext* call, const v1::StatusRequest* request,
                      v1::StatusResponse* response) override {
    if (request->has_caller()) {
      const kembar::Status together =
          CheckTogether(Msg("node {}", {parts_.node}), ThisRelease(), Msg("this program"),
                        FromProto(request->caller()));
      if (!together.ok()) return ToGrpc(together, call);
    }
    const PeerViews peers = parts_.peers();
    auto logs = StatusOf(*call, request->log(), Right::kStatus, peers);
    if (!logs.ok()) return gate_.Answer(request->log(), logs.status(), call);
    NodeState facts = parts_.state(*std::move(logs));
    // Another institution, and whoever asks about one log of several, hears of no other office.
    const std::string institution = ForeignInstitution(*call);
    const bool has_others = engine_->Logs().size() > facts.logs.size();
    if (!institution.empty() && has_others) HideErrorsOfHub(&facts);
    if (!institution.empty() || has_others) {
      HideOtherPeers(NodesOf(institution, peers), &facts);
    }
    const std::shared_ptr<const NodeConfig> config = parts_.config();
    DescribeHub(facts, *config, response->mutable_hub());
    if (institution.empty()) DescribeHubToItsStaff(facts, *config, peers, response->mutable_hub());
    response->set_node(parts_.node);
    response->set_node_uuid(engine_->store()->node_uuid());
    response->set_version(KEMBAR_VERSION);
    ToProto(ThisRelease(), response->mutable_release());
    response->set_address(parts_.address);
    response->set_wall_us(facts.wall_us);
    response->set_scrubbed_us(facts.disk_health.scrubbed_us);
    AddAlarmsAndNotes(facts, response);
    for (const auto& [log, known] : facts.logs) {
      v1::LogStatus* to = response->add_logs();
      ToProto(log, known, to);
      if (SightOf(*call) == Sight::kLocal) to->set_local_index(known.local_index());
      if (request->awaits_primary()) NoteCallerWaits(*call, log, facts);
      DescribeLog(known, to);
      ToProto(known.proof, to->mutable_proof());
      to->mutable_proof()->set_notified_us(facts.notified_us);
      DescribeDocuments(facts, log, to->mutable_documents());
      to->mutable_documents()->set_left_bytes(known.filling.bytes);
      to->mutable_documents()->set_left_s(known.filling.left_s);
      if (!DescribeDamage(facts, log, to->mutable_damage())) to->clear_damage();
      for (v1::PeerStatus& peer : *to->mutable_peers()) {
        const auto now = peers.find(peer.name());
        if (now == peers.end()) continue;
        if (now->second.release) ToProto(*now->second.release, peer.mutable_release());
        // The log knows the address that the peer had when it became a member.
        if (!now->second.address.empty()) peer.set_address(now->second.address);
      }
    }
    DescribeSpace(facts, response);
    if (request->revocations() && institution.empty() && parts_.revocations != nullptr)
      DescribeRevocations(parts_.revocations->answers(), peers, response->mutable_revocations());
    return grpc::Status::OK;
  }

  grpc::Status DialBack(ServerContext* call, const v1::DialBackRequest* request,
                        v1::DialBackResponse* response) override {
    const auto slot = gate_.EnterStream(*call);
    if (!slot.ok()) return ToGrpc(slot.status(), call);
    const std::string institution = ForeignInstitution(*call);
    return ToGrpc(DialPeerBack(parts_.peers(), request->node(), institution, response), call);
  }

  grpc::Status RaiseAlarms(ServerContext* call, const v1::RaiseAlarmsRequest* request,
                           v1::OrderResponse* /*response*/) override {
    return gate_.Serve(call, Right::kAppend, request->log(), [&](const std::string& log) {
      RETURN_IF_ERROR(gate_.LogToAppend(*call, log, request->reporter()).status());
      const Draft trouble{.item = kTroublePrefix + request->source()};
      RETURN_IF_ERROR(gate_.CheckAuthors(*call, log, request->reporter(), {&trouble, 1}));
      parts_.raise(log, request->source(), request->alarms(), request->for_ms());
      return kembar::Status();
    });
  }

  grpc::Status CreateLog(ServerContext* call, const v1::ConfigRequest* request,
                         v1::OrderResponse* response) override {
    const std::string& log = request->log();
    const auto create = [&]() -> kembar::Status {
      if (log.empty()) return {Code::kInvalid, Msg("log: must be named")};
      RETURN_IF_ERROR(gate_.Check(*call, {.right = Right::kAdminister, .log = log}));
      kembar::CreateLog order{.state = {.log_uuid = RandomUuid(),
                                        .primary = parts_.node,
                                        .reason = request->reason(),
                                        .actor = gate_.Actor(*call, request->actor())}};
      RETURN_IF_ERROR(FromProto(request->config(), &order.state.config).Prepend(Msg("config")));
      RETURN_IF_ERROR(ValidateControl(order.state));
      return Order(*call, log, std::move(order), response);
    };
    return gate_.Answer(log, create(), call);
  }

  grpc::Status Fence(ServerContext* call, const v1::FenceRequest* request,
                     v1::FenceResponse* response) override {
    return gate_.Serve(call, Right::kAdminister, request->log(), [&](const std::string& log) {
      // Epoch 0 asks for no promise: the node says only what it holds.
      if (request->epoch() != 0) {
        RETURN_IF_ERROR(ValidateNodeName(request->candidate()).Prepend(Msg("candidate")));
        NoteOrder(*call, log, request->epoch(), request->candidate());
      }
      const FenceRequest order{.epoch = request->epoch(), .candidate = request->candidate()};
      ASSIGN_OR_RETURN(const Reply reply, Order(*call, log, order));
      ASSIGN_OR_RETURN(Engine::Statuses status, engine_->ReadStatus(log));
      const NodeState state = parts_.collect(std::move(status));
      DescribeDocuments(state, log, response->mutable_documents());
      if (!DescribeDamage(state, log, response->mutable_damage())) response->clear_damage();
      if (!reply.fence) return reply.status;
      if (parts_.ledgers != nullptr) {
        const auto absent =
            NeverArrived(*engine_->store(), *parts_.ledgers, log, state.logs.at(log));
        // After an error, all missing documents stay a doubt.
        if (absent.ok()) response->mutable_documents()->set_never_arrived(absent->size());
      }
      const std::optional<LostEnd>& end = state.logs.at(log).lost_end;
      response->set_end_lost(end && !end->settled);
      const auto& held = reply.fence->held;
      response->set_promised_epoch(reply.fence->promised_epoch);
      response->set_promised_to(reply.fence->promised_to);
      response->set_commit_index(reply.fence->commit_index);
      response->set_directory(held.directory);
      response->set_seen_epoch(held.seen_epoch);
      response->set_durable_index(held.durable_index);
      response->set_alarm(held.alarm);
      ToProto(held.history, response->mutable_history());
      ToProto(held.control, response->mutable_control());
      return reply.status;
    });
  }

  grpc::Status Promote(ServerContext* call, const v1::PromoteRequest* request,
                       v1::OrderResponse* response) override {
    return gate_.Serve(call, Right::kAdminister, request->log(), [&](const std::string& log) {
      PromoteRequest order{.epoch = request->epoch()};
      RETURN_IF_ERROR(FromProto(request->control(), &order.state).Prepend(Msg("control")));
      order.state.actor = gate_.Actor(*call, order.state.actor);
      order.state.approved_by.clear();  // only this node says who has approved
      if (request->signed_order().size() > kSignedOrderBytesMax) {
        return kembar::Status(Code::kInvalid,
                              Msg("signed_order: more than {} bytes", {kSignedOrderBytesMax}));
      }
      if (!request->signed_order().empty()) order.state.order = request->signed_order();
      ASSIGN_OR_RETURN(const auto before, engine_->ReadStatus(log));
      if (order.state.config.mode != before.at(log).control.config.mode)
        RETURN_IF_ERROR(gate_.CheckInCharge(*call, log));
      // A repeated order begins no epoch, so it needs no approval.
      if (gate_.knows_callers() && order.epoch > before.at(log).history.LastEpoch()) {
        if (MustBeLossy(before.at(log), order.state)) order.state.lossy = true;
        if (order.state.lossy && !request->emergency()) {
          ASSIGN_OR_RETURN(order.state.approved_by, SecondPerson(*call, log, Act::kLoss));
        }
      }
      NoteOrder(*call, log, order.epoch, parts_.node);
      // A person of this site who accepts a loss has chosen this node's history. That ends the
      // alarms about signed checkpoints of another one.
      const bool chooses_history = order.state.lossy && CheckOwnPerson(*call, {}).ok();
      RETURN_IF_ERROR(Order(*call, log, std::move(order), response));
      if (chooses_history) SettleSignatures(log);
      return kembar::Status();
    });
  }

  grpc::Status Approve(ServerContext* call, const v1::ApproveRequest* request,
                       v1::OrderResponse* /*response*/) override {
    return gate_.Serve(call, Right::kAdminister, request->log(), [&](const std::string& log) {
      const Act act = request->remove() ? Act::kRemoval : Act::kLoss;
      // With `ask`, the caller gives no approval, and only asks whether another person has.
      if (request->ask() || !gate_.knows_callers()) return SecondPerson(*call, log, act).status();
      ASSIGN_OR_RETURN(const Identity caller, CertifiedPeer(*call->auth_context()));
      if (caller.kind != Identity::Kind::kPerson) {
        return kembar::Status(Code::kDenied, Msg("only a person can agree"));
      }
      ASSIGN_OR_RETURN(const auto now, engine_->ReadStatus(log));
      const MutexLock lock(&mutex_);
      approvals_[log][{act, caller.ToString()}] = {call->auth_context(), LastLoss(now.at(log))};
      return kembar::Status();
    });
  }

  grpc::Status PauseAppends(ServerContext* call, const v1::PauseAppendsRequest* request,
                            v1::OrderResponse* /*response*/) override {
    return gate_.Serve(call, Right::kAdminister, request->log(), [&](const std::string& log) {
      const int64_t for_ms = request->for_ms();
      if (for_ms < 0 || for_ms > kPauseMsMax) {
        return kembar::Status(Code::kInvalid, Msg("for_ms: must be 0 to {}", {kPauseMsMax}));
      }
      return Order(*call, log, kembar::PauseAppends{.for_ms = for_ms}).status();
    });
  }

  grpc::Status ChangeConfig(ServerContext* call, const v1::ConfigRequest* request,
                            v1::OrderResponse* response) override {
    return gate_.Serve(call, Right::kAdminister, request->log(), [&](const std::string& log) {
      kembar::ChangeConfig order{.actor = gate_.Actor(*call, request->actor()),
                                 .reason = request->reason()};
      RETURN_IF_ERROR(FromProto(request->config(), &order.config).Prepend(Msg("config")));
      RETURN_IF_ERROR(CheckText("actor", order.actor));
      RETURN_IF_ERROR(CheckText("reason", order.reason));
      ASSIGN_OR_RETURN(const auto before, engine_->ReadStatus(log));
      const Config &now = before.at(log).control.config, &next = order.config;
      if (now.mode != next.mode || now.solo_after_ms != next.solo_after_ms ||
          now.sync_mirrors != next.sync_mirrors)
        RETURN_IF_ERROR(gate_.CheckInCharge(*call, log));
      return Order(*call, log, std::move(order), response);
    });
  }

  grpc::Status AppendNote(ServerContext* call, const v1::AppendNoteRequest* request,
                          v1::OrderResponse* response) override {
    return gate_.Serve(call, Right::kAdminister, request->log(), [&](const std::string& log) {
      RETURN_IF_ERROR(CheckText("text", request->text()));
      const std::string author = gate_.knows_callers() ? gate_.Actor(*call, "") + ": " : "";
      return Order(*call, log, kembar::AppendNote{.text = author + request->text()}, response);
    });
  }

  grpc::Status Repair(ServerContext* call, const v1::RepairRequest* request,
                      v1::OrderResponse* response) override {
    return gate_.Serve(call, Right::kAdminister, request->log(), [&](const std::string& log) {
      RETURN_IF_ERROR(CheckOwnPerson(*call, kRemovesData));
      RepairRequest order{.actor = gate_.Actor(*call, request->actor()),
                          .reason = request->reason()};
      RETURN_IF_ERROR(CheckText("actor", order.actor));
      RETURN_IF_ERROR(CheckText("reason", order.reason));
      RETURN_IF_ERROR(Order(*call, log, std::move(order), response));
      SettleSignatures(log);
      return kembar::Status();
    });
  }

  grpc::Status RemoveLog(ServerContext* call, const v1::RemoveLogRequest* request,
                         v1::OrderResponse* /*response*/) override {
    return gate_.Serve(call, Right::kAdminister, request->log(), [&](const std::string& log) {
      RETURN_IF_ERROR(CheckOwnPerson(*call, kRemovesData));
      RETURN_IF_ERROR(engine_->store()->CheckIndexed(log));
      // Sound chunks count as missing then, so no copy can be known to have all that is here.
      if (parts_.blobs != nullptr && parts_.blobs->doubtful(log)) {
        return kembar::Status(Code::kPrecondition,
                              Msg("this node is still reading its documents after damage"),
                              Msg("wait until kembarctl verify ends, and type the command again"));
      }
      RETURN_IF_ERROR(SecondPerson(*call, log, Act::kRemoval).status());
      if (request->root().size() != sizeof(Digest)) {
        return kembar::Status(Code::kInvalid, Msg("root: not a SHA-256"));
      }
      const kembar::RemoveLog order{.records = request->records(),
                                    .root = DigestFromBytes(request->root())};
      LogWarning("log_leaves log={} records={} by=\"{}\"", log, order.records,
                 gate_.Actor(*call, call->peer()));
      RETURN_IF_ERROR(
          AwaitReply(*call, [&](auto done) { engine_->Remove(log, order, done); }).status());
      const kembar::Status forgotten =
          parts_.notary ? parts_.notary->Forget(log) : kembar::Status();
      if (!forgotten.ok()) LogError("checkpoints_left error=\"{}\"", forgotten.ToString());
      const MutexLock lock(&mutex_);
      approvals_.erase(log);
      return kembar::Status();
    });
  }

  grpc::Status Verify(ServerContext* call, const v1::VerifyRequest* request,
                      grpc::ServerWriter<v1::VerifyResponse>* writer) override {
    return gate_.Answer(request->log(), VerifyLogs(*call, request->log(), writer), call);
  }

  grpc::Status ListQuarantine(ServerContext* call, const v1::ListQuarantineRequest* request,
                              v1::ListQuarantineResponse* response) override {
    return gate_.Serve(call, Right::kRead, request->log(), [&](const std::string& log) {
      ASSIGN_OR_RETURN(const auto list, engine_->store()->Quarantines(log));
      for (const QuarantineInfo& info : list) {
        v1::QuarantineEntry* entry = response->add_entries();
        entry->set_id(info.id);
        entry->set_origin(info.origin);
        entry->set_time_us(info.time_us);
        entry->set_first_index(info.first_index);
        entry->set_last_index(info.last_index);
        entry->set_acknowledged_to(info.acknowledged_to);
      }
      return kembar::Status();
    });
  }

  grpc::Status ReadQuarantine(ServerContext* call, const v1::ReadQuarantineRequest* request,
                              grpc::ServerWriter<v1::ReadQuarantineResponse>* writer) override {
    return gate_.Serve(call, Right::kRead, request->log(), [&](const std::string& log) {
      ASSIGN_OR_RETURN(const auto slot, gate_.EnterStream(*call));
      ASSIGN_OR_RETURN(const auto list, engine_->store()->Quarantines(log));
      const auto found = std::ranges::find(list, request->id(), &QuarantineInfo::id);
      if (found == list.end()) {
        return kembar::Status(Code::kNotFound,
                              Msg("log {} has no quarantine {}", {log, request->id()}),
                              Msg("see: kembarctl quarantine list"));
      }
      for (uint64_t next = found->first_index; next <= found->last_index;) {
        ASSIGN_OR_RETURN(const auto frames, engine_->store()->QuarantinedFrames(
                                                log, found->id, next, kQuarantineReadBytes));
        if (frames.empty()) break;
        AccessGate::NoteReading(*call, log);
        v1::ReadQuarantineResponse response;
        for (const std::string& frame : frames) {
          RETURN_IF_ERROR(FrameToProto(frame, /*with_frame=*/true, response.add_records())
                              .Prepend(Msg("quarantined record {}", {next})));
          ++next;
        }
        if (!writer->Write(response)) return CallerGone();
      }
      return kembar::Status();
    });
  }

 private:
  // A person has agreed that somebody else destroys data of a log. This holds for an hour.
  enum class Act : uint8_t { kLoss, kRemoval };
  struct Approval {
    std::shared_ptr<const grpc::AuthContext> connection;  // to check that the right still holds
    uint64_t last_loss = 0;  // see LastLoss. The next accepted loss uses the approval up.
    EventLoop::Clock::time_point until = EventLoop::Clock::now() + std::chrono::hours(1);
  };
  using Approvals = std::map<std::pair<Act, std::string>, Approval>;  // by act and person

  // Tells the notary who orders a change of the primary, before that change can happen.
  void NoteOrder(const ServerContext& call, const std::string& log, uint64_t epoch,
                 const std::string& primary) const {
    if (parts_.notary == nullptr || !gate_.knows_callers()) return;
    const Result<Identity> caller = CertifiedPeer(*call.auth_context());
    if (caller.ok()) parts_.notary->NoteOrder(log, {epoch, primary, caller->institution});
  }

  // The order itself has succeeded. If this fails, an alarm stays, and can be acknowledged.
  void SettleSignatures(const std::string& log) const {
    const kembar::Status settled = parts_.notary ? parts_.notary->Settle(log) : kembar::Status();
    if (!settled.ok()) LogError("signatures_unsettled error=\"{}\"", settled.ToString());
  }

  // Returns the person who has agreed that the caller destroys data. Without TLS none is needed.
  Result<std::string> SecondPerson(const ServerContext& call, const std::string& log, Act act) {
    if (!gate_.knows_callers()) return std::string();
    ASSIGN_OR_RETURN(const auto now, engine_->ReadStatus(log));
    const MutexLock lock(&mutex_);
    Approvals& given = approvals_[log];
    std::erase_if(given,
                  [](const auto& one) { return one.second.until < EventLoop::Clock::now(); });
    for (const auto& [key, approval] : given) {
      const auto& [approved, person] = key;
      if (approved == act && person != gate_.Actor(call, "") &&
          approval.last_loss == LastLoss(now.at(log)) &&
          gate_.Judge(*approval.connection, {.right = Right::kAdminister, .log = log}).allowed) {
        return person;
      }
    }
    return kembar::Status(
        Code::kPrecondition, Msg("whoever destroys data needs a second person"),
        Msg("a colleague types this, with the path of his own certificate: kembarctl --tls-cert "
            "/etc/kembar/person-colleague.pem --log {} approve {}{}",
            {log, parts_.node,
             act == Act::kRemoval ? Msg(" --remove")
                                  : Msg("; --emergency goes on without him, and check is critical "
                                        "until he has used kembarctl acknowledge")}));
  }

  // A disk that has lost its newest writes must get them back from the mirror first.
  void NoteCallerWaits(const ServerContext& call, const std::string& log,
                       const NodeState& state) const {
    const std::optional<LostEnd>& end = state.logs.at(log).lost_end;
    if (state.from_memory || (end && !end->settled)) return;
    if (gate_.Judge(*call.auth_context(), {.right = Right::kAppend, .log = log}).allowed)
      engine_->NoteCallerWaits(log);
  }

  // Returns the status of the log `asked`, or of all logs on which the caller has this right.
  Result<Engine::Statuses> StatusOf(const ServerContext& call, const std::string& asked,
                                    Right right, const PeerViews& peers) const {
    if (!asked.empty()) RETURN_IF_ERROR(gate_.Check(call, {.right = right, .log = asked}));
    const std::string institution = ForeignInstitution(call);
    auto logs = engine_->ReadStatus(asked);
    // Another institution cannot tell a log that is missing from one that is hidden.
    const kembar::Status unknown(Code::kNotFound, Msg("this node shows you no log {}", {asked}));
    if (logs.status().code() == Code::kNotFound && !institution.empty()) return unknown;
    RETURN_IF_ERROR(logs.status());
    const std::set<std::string> theirs = NodesOf(institution, peers);
    std::erase_if(*logs, [&](const auto& log) {
      const AccessDecision verdict =
          gate_.Judge(*call.auth_context(), {.right = right, .log = log.first});
      const auto shares = [&log](const std::string& node) { return IsSiteOfLog(node, log.second); };
      return !verdict.allowed || (verdict.if_shared && std::ranges::none_of(theirs, shares));
    });
    if (!asked.empty() && logs->empty()) return unknown;
    return logs;
  }

  kembar::Status VerifyLogs(const ServerContext& call, const std::string& asked,
                            grpc::ServerWriter<v1::VerifyResponse>* writer) {
    ASSIGN_OR_RETURN(const auto slot, gate_.EnterStream(call));
    ASSIGN_OR_RETURN(const auto logs, StatusOf(call, asked, Right::kAdminister, parts_.peers()));
    bool wanted = true;
    const auto report = [&](const std::string& log, const VerifyProgress& progress) {
      v1::VerifyResponse response;
      response.set_log(log);
      response.set_records(progress.records);
      response.set_blobs(progress.chunks);
      response.set_done(progress.done);
      response.mutable_errors()->Assign(progress.errors.begin(), progress.errors.end());
      wanted = wanted && writer->Write(response);
      return wanted;
    };
    // This finds damage outside of records too. It concerns the whole node, so it is reported once,
    // with the first log.
    if (const kembar::Status files = parts_.check_files(); !files.ok()) {
      report(logs.empty() ? asked : logs.begin()->first, {.errors = {files.ToString()}});
    }
    for (const auto& [log, status] : logs) {
      if (!wanted) break;
      VerifyLogAndSummaries(parts_, log, status, std::bind_front(report, log));
    }
    return wanted ? kembar::Status() : CallerGone();
  }

  Result<Reply> Order(const ServerContext& call, const std::string& log, Event order) {
    return AwaitReply(call, [&](auto done) { engine_->Order(log, std::move(order), done); });
  }
  kembar::Status Order(const ServerContext& call, const std::string& log, Event order,
                       v1::OrderResponse* response) {
    ASSIGN_OR_RETURN(const Reply reply, Order(call, log, std::move(order)));
    response->set_epoch(reply.epoch);
    response->set_index(reply.index);
    response->set_quarantined(reply.quarantined);
    return {};
  }

  const ServiceParts parts_;
  AccessGate& gate_ = *parts_.gate;
  Engine* const engine_ = parts_.engine;
  Mutex mutex_;
  std::map<std::string, Approvals> approvals_ GUARDED_BY(mutex_);  // by log
};

}  // namespace

std::unique_ptr<grpc::Service> NewAdminService(const ServiceParts& parts) {
  return std::make_unique<AdminService>(parts);
}

}  // namespace kembar
