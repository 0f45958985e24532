// SPDX-License-Identifier: Apache-2.0
// late_close.h — closes a channel only when its attempt to connect has ended.
//
// gRPC 1.51 loses a connection whose channel is destroyed before the server's first answer
// (grpc/grpc, pull request 32071). That connection stays open, and sends pings, for ever.
//
// Thread-safety: may be called from many threads.
#pragma once

#include <grpcpp/channel.h>

#include <memory>

namespace kembar {

// Returns the same channel. If its last user drops it while it connects, a thread keeps it until
// that attempt has ended. The user does not wait, and neither does the end of the program.
std::shared_ptr<grpc::Channel> WithLateClose(std::shared_ptr<grpc::Channel> channel);

}  // namespace kembar
