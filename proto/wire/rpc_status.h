// SPDX-License-Identifier: Apache-2.0
// rpc_status.h — a Status as a gRPC status and back, for servers and for clients.
//
// gRPC has fewer codes than we have. The exact code therefore travels in trailing metadata as
// "kembar-code", and the hint as "kembar-hint". "kembar-words-bin" has the patterns and values of
// both texts, so that the client can translate them. A refusal of a call that only the primary
// answers also carries "kembar-primary-name" and "kembar-primary-address", where these are known.
//
// Thread-safety: pure functions; a context belongs to the thread that handles its call.
#pragma once

#include <string>

#include "replicator/base/status.h"

namespace grpc {
class ClientContext;
class ServerContextBase;
class Status;
}  // namespace grpc

namespace kembar {

// The primary of a log, as a node named it. Both are empty when the node did not know it.
struct PrimaryHint {
  std::string name;
  std::string address;
};

// ---- Servers -----------------------------------------------------------------------------------

// Adds trailing metadata to `context`: call it once for each call.
grpc::Status ToGrpc(const Status& status, grpc::ServerContextBase* context);
void AddPrimary(const PrimaryHint& primary, grpc::ServerContextBase* context);

// ---- Clients: `context` is that of a call that has finished ------------------------------------

Status FromGrpc(const grpc::Status& status, const grpc::ClientContext& context);
PrimaryHint PrimaryFrom(const grpc::ClientContext& context);
// Whether the same request may succeed later, perhaps at another node.
bool IsRetryable(Code code);
// Whether a failure says only that the time was up, and has no message from the node.
bool IsUnexplained(const grpc::Status& status);

}  // namespace kembar
