// SPDX-License-Identifier: Apache-2.0
#include "node/rpc/dial_back.h"

#include <grpcpp/grpcpp.h>

#include <chrono>

#include "kembar/v1/admin.grpc.pb.h"
#include "node/connection/connection.h"

namespace kembar {

Status DialPeerBack(const PeerViews& peers, const std::string& name, const std::string& institution,
                    v1::DialBackResponse* response) {
  constexpr std::chrono::seconds kWait{9};  // as long as the tools of this site would wait
  const auto peer = peers.find(name);
  if (peer == peers.end() || (!institution.empty() && peer->second.institution != institution))
    return {Code::kNotFound, Msg("site {} is not known", {name})};
  response->set_address(peer->second.dialled_at);
  if (response->address().empty()) return {};
  grpc::ClientContext context;
  context.set_deadline(std::chrono::system_clock::now() + kWait);
  v1::StatusResponse answer;
  const grpc::Status asked =
      v1::Admin::NewStub(Connect(response->address()))->Status(&context, {}, &answer);
  // A peer that refuses the question was reached too.
  response->set_reached(asked.ok() ? answer.node() == name
                                   : asked.error_code() == grpc::PERMISSION_DENIED);
  return {};
}

}  // namespace kembar
