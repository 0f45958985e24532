// SPDX-License-Identifier: Apache-2.0
// connection.h — sets up both ends of every gRPC connection in Kembar: between nodes, and from
// tools to nodes. The two ends must agree on message sizes, HTTP/2 windows and keepalive.
//
// Each end notices within 33 seconds that the other one is gone. That is long, because the other
// one may be busy. A caller that cannot wait sets a deadline, and a link has pings of its own.
//
// Each streamed answer ends with a trailer that says how many messages it had. A client that has
// read fewer gets kCorrupt in place of OK: gRPC itself says nothing when a message could not be
// decoded.
//
// Thread-safety: any thread.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "replicator/log/sight.h"

namespace grpc {
class AuthMetadataProcessor;
class Channel;
class ServerBuilder;
class ServerContextBase;
}  // namespace grpc

namespace kembar {

// Makes `builder`'s server listen on `address` (HOST:PORT). When the server is built, `port`
// receives the port that it listens on, or 0 if it cannot. It must live until then.
void Listen(const std::string& address, grpc::ServerBuilder* builder, int* port);

// Like Listen, for a program that accepts the connections itself. Once the server runs, it passes
// each one to the returned function. Incoming messages may use `buffer_bytes` in total.
// `access` decides who may call what: see MakeServerCredentials.
std::function<void(int fd)> TakeConnections(
    grpc::ServerBuilder* builder, const std::shared_ptr<grpc::AuthMetadataProcessor>& access,
    size_t buffer_bytes);

// A channel to the server at `address`. It connects at its first use, and again after a failure.
// One attempt may take `attempt_ms`. For `institution`, see MakeChannelCredentials. Each call
// on the channel asks for `sight`.
inline constexpr int kConnectAttemptMs = 5'000;
std::shared_ptr<grpc::Channel> Connect(const std::string& address,
                                       int attempt_ms = kConnectAttemptMs,
                                       const std::optional<std::string>& institution = {},
                                       Sight sight = Sight::kCommitted);
// The sight that the caller has asked for.
Sight SightOf(const grpc::ServerContextBase& call);

}  // namespace kembar
