// SPDX-License-Identifier: Apache-2.0
// services.h — the gRPC services that a node offers to clients.
//
// The node owns them and registers them with its server. To shut down, stop the ExchangeRunner and
// the engine, which answer everyone who waits. Then stop the server, and destroy these.
//
// The calls of Log, and Blob.Ensure, run on the server's loop, so that one that waits (for another
// node, or for the next record) holds no thread. All other calls use the synchronous API: there are
// few, and some take long. A slow reader of a streamed answer holds one thread.
//
// Thread-safety: the functions in ServiceParts are called from any thread, at the same time.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "node/config/config.h"
#include "node/content/exchange_runner.h"
#include "node/rpc/gate.h"
#include "node/rpc/links.h"
#include "node/rpc/server.h"
#include "node/view/status_cache.h"
#include "replicator/content/inventory.h"
#include "replicator/log/summary_store.h"

namespace kembar {

namespace v1 {
class StatementRequest;
class StatementResponse;
}  // namespace v1

class CheckpointNotary;
class ErasureRunner;
class RevocationExchange;

// The parts of the node that the services use. These must outlive the services.
struct ServiceParts {
  RpcServer* server = nullptr;
  Engine* engine = nullptr;
  AccessGate* gate = nullptr;
  BlobStore* blobs = nullptr;  // null: Verify does not check documents
  ExchangeRunner* runner = nullptr;
  const DocumentLedgers* ledgers = nullptr;         // null: nothing is known about documents
  const Repairs* repairs = nullptr;                 // null: nothing is known about damage
  CheckpointNotary* notary = nullptr;               // null: nothing is signed
  ErasureRunner* erasure_runner = nullptr;          // null: nothing is erased
  const RevocationExchange* revocations = nullptr;  // null: none are exchanged

  std::string node;     // this node's name
  std::string address;  // where tools and clients reach this node
  std::function<PeerViews()> peers;
  std::function<std::shared_ptr<const NodeConfig>()> config;  // as it is now
  // What the node knows about itself and about these logs. `state` answers in time, if need be from
  // memory. `collect` waits for the disk.
  std::function<NodeState(Engine::Statuses logs)> state, collect;
  // Raises alarms of a source for a while; see SourceTracker::RaiseFor.
  std::function<void(const std::string& log, const std::string& source, std::string_view trouble,
                     int64_t for_ms)>
      raise;
  std::function<Status()> check_files;  // checks the store's files, for Verify
  std::function<Status(const std::string& log, const v1::StatementRequest&, v1::StatementResponse*)>
      statement;
  SummaryStore* summaries = nullptr;  // null: each list of packages takes a full pass
  std::function<bool()> serving;      // false: the node is stopping, or its store is closed

  int64_t wait_ms = 30'000;  // how long an append or an Ensure waits if its client sets no deadline
  size_t stream_requests_max = 1024;  // unanswered requests of one AppendStream
  size_t entries_per_answer = 5000;   // packages or items in one message of Tender
};

std::unique_ptr<grpc::Service> NewLogService(const ServiceParts& parts);
std::unique_ptr<grpc::Service> NewBlobService(const ServiceParts& parts);
std::unique_ptr<grpc::Service> NewTenderService(const ServiceParts& parts);
std::unique_ptr<grpc::Service> NewAdminService(const ServiceParts& parts);
std::unique_ptr<grpc::Service> NewCheckpointsService(const ServiceParts& parts);
std::unique_ptr<grpc::Service> NewErasureService(const ServiceParts& parts);
// grpc.health.v1. gRPC's own version starts threads that take the sockets away from the loop.
std::unique_ptr<grpc::Service> NewHealthService(const ServiceParts& parts);

// ---- For the services themselves ---------------------------------------------------------------

// The result of a streamed answer that could not be written.
inline Status CallerGone() { return {Code::kCancelled, Msg("the caller went away")}; }

// A unary call that waits without a thread. `ask` is the service's generated method that asks for
// the next call. `handle` begins the work: it returns an error, or makes sure that End is called.
template <class Service, class In, class Out>
class WaitingCall final : public AsyncCall {
 public:
  using Responder = grpc::ServerAsyncResponseWriter<Out>;
  using Ask = void (Service::*)(grpc::ServerContext*, In*, Responder*, grpc::CompletionQueue*,
                                grpc::ServerCompletionQueue*, void* tag);
  using Handle = Status (Service::*)(const std::shared_ptr<WaitingCall>&);

  WaitingCall(RpcServer* server, Service* service, Ask ask, Handle handle)
      : AsyncCall(server), service_(service), ask_(ask), handle_(handle) {}

  void Request(void* tag) override {
    (service_->*ask_)(&context, &request, &responder_, queue(), queue(), tag);
  }
  void Begin() override {
    const Status status = (service_->*handle_)({shared_from_this(), this});
    if (!status.ok()) End(status);
  }
  void OnCancel() override {
    if (give_up_) give_up_();
  }

  // `give_up` runs when the client goes away or must not wait longer. It must lead to End.
  void Wait(EventLoop::Job give_up) {
    give_up_ = std::move(give_up);
    SetTimer(GiveUpTime(service_->parts.wait_ms), [this] { OnCancel(); });
  }
  // Sends the response, or the error. Call it exactly once, from any thread.
  void End(const Status& status) {
    Later([this, status] {
      responder_.Finish(response, service_->parts.gate->Answer(request.log(), status, &context),
                        Then([](bool) {}));
    });
  }

  In request;
  Out response;

 private:
  Service* const service_;
  const Ask ask_;
  const Handle handle_;
  Responder responder_{&context};
  EventLoop::Job give_up_;
};

}  // namespace kembar
