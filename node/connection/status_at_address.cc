// SPDX-License-Identifier: Apache-2.0
#include "node/connection/status_at_address.h"

#include <grpcpp/grpcpp.h>

#include <algorithm>
#include <climits>

#include "kembar/v1/admin.grpc.pb.h"
#include "node/connection/connection.h"
#include "node/connection/probe.h"
#include "proto/wire/rpc_status.h"

namespace kembar {

Result<v1::StatusResponse> StatusAtAddress(const std::string& address,
                                           std::chrono::milliseconds wait) {
  SideProbe probe(address, wait);
  const auto admin = v1::Admin::NewStub(
      Connect(address, static_cast<int>(std::min<int64_t>(wait.count(), INT_MAX))));
  grpc::ClientContext call;
  call.set_deadline(std::chrono::system_clock::now() + wait);
  v1::StatusResponse response;
  Status failure = FromGrpc(admin->Status(&call, {}, &response), call);
  if (failure.ok()) return response;
  if (failure.code() != Code::kUnavailable && failure.code() != Code::kTimeout) return failure;
  return probe.Explain(failure, std::chrono::seconds(3));
}

}  // namespace kembar
