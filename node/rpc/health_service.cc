// SPDX-License-Identifier: Apache-2.0
// gRPC's standard health service.
#include <poll.h>

#include <utility>

#include "grpc/health/v1/health.grpc.pb.h"
#include "node/rpc/services.h"
#include "replicator/base/msg.h"

namespace kembar {
namespace {

using grpc::health::v1::HealthCheckRequest;
using grpc::health::v1::HealthCheckResponse;

constexpr int kHealthEveryMs = 200;

class HealthService final : public grpc::health::v1::Health::Service {
 public:
  explicit HealthService(ServiceParts parts) : parts_(std::move(parts)) {}

  grpc::Status Check(grpc::ServerContext* /*call*/, const HealthCheckRequest* request,
                     HealthCheckResponse* response) override {
    response->set_status(StatusOf(request->service()));
    if (response->status() != HealthCheckResponse::SERVICE_UNKNOWN) return grpc::Status::OK;
    return {grpc::StatusCode::NOT_FOUND, Msg("this node has no such service").English()};
  }

  grpc::Status Watch(grpc::ServerContext* call, const HealthCheckRequest* request,
                     grpc::ServerWriter<HealthCheckResponse>* writer) override {
    const auto slot = parts_.gate->EnterStream(*call);
    if (!slot.ok()) return ToGrpc(slot.status(), call);
    for (HealthCheckResponse sent; !call->IsCancelled(); ::poll(nullptr, 0, kHealthEveryMs)) {
      const auto status = StatusOf(request->service());
      if (status == sent.status()) continue;
      sent.set_status(status);
      if (!writer->Write(sent)) break;
    }
    return grpc::Status::CANCELLED;
  }

 private:
  HealthCheckResponse::ServingStatus StatusOf(const std::string& service) const {
    for (const char* known : {"", "kembar.v1.Log", "kembar.v1.Admin", "kembar.v1.Tender",
                              "kembar.v1.Blob", "kembar.v1.Replication"}) {
      if (service != known) continue;
      return parts_.serving() ? HealthCheckResponse::SERVING : HealthCheckResponse::NOT_SERVING;
    }
    return HealthCheckResponse::SERVICE_UNKNOWN;
  }

  const ServiceParts parts_;
};

}  // namespace

std::unique_ptr<grpc::Service> NewHealthService(const ServiceParts& parts) {
  return std::make_unique<HealthService>(parts);
}

}  // namespace kembar
