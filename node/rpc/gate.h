// SPDX-License-Identifier: Apache-2.0
// gate.h — the logs of a node, as far as each caller may use them. Every handler asks here first:
// which log is the call about, and may its caller do that there?
//
// Thread-safety: any thread.
#pragma once

#include <cstddef>
#include <map>
#include <memory>
#include <string>

#include "node/engine/engine.h"
#include "node/rpc/access.h"
#include "node/service/mutex.h"
#include "proto/wire/rpc_status.h"

namespace kembar {

// The institution of a caller who belongs to another one than this node; otherwise empty.
std::string ForeignInstitution(const grpc::ServerContextBase& call);

// Counts the answers that a caller has not read to their end. Each holds memory, and some hold a
// thread. Another institution counts as one caller, because it can sign as many names as it likes.
// All other institutions together may have eight times as many as one caller.
class StreamLimit {
 public:
  explicit StreamLimit(size_t each_caller) : each_caller_(each_caller) {}
  // The answer counts as long as the result lives. kFull: this caller has too many.
  Result<std::shared_ptr<void>> Enter(const grpc::ServerContextBase& call);

 private:
  const size_t each_caller_;
  Mutex mutex_;
  std::map<std::string, size_t> of_ GUARDED_BY(mutex_);  // by caller
  size_t foreign_ GUARDED_BY(mutex_) = 0;
};

// Every call that is served on a thread of gRPC's holds it as long as its caller likes: he need
// only not read the answer. So from now on a caller's calls are cancelled when he holds too many.
// Call this before the program starts its first server.
void LimitThreadsOfCallers();

class Gate {
 public:
  // Without `access` everybody may do everything.
  Gate(Engine* engine, Access* access) : engine_(engine), access_(access) {}

  // The log that a call asks for; if it names none, the only one that its caller may use so.
  // kDenied: he has not this right there. kNotFound, kInvalid: there is none, or several.
  Result<std::string> Log(const grpc::ServerContextBase& call, Right right,
                          const std::string& asked) const;
  // The same for an append. Whether a log exists that the call names, the engine says.
  Result<std::string> LogToAppend(const grpc::ServerContextBase& call, const std::string& asked,
                                  const std::string& source) const;
  // For calls about a log that does not exist yet, and about several logs.
  Status Check(const grpc::ServerContextBase& call, const Wish& wish) const;
  Verdict Judge(const grpc::AuthContext& connection, const Wish& wish) const;
  // Whether callers are known by their certificates.
  bool knows_callers() const { return access_ != nullptr; }
  // Who gives an order: the certificate says it, and without one the caller himself.
  std::string Actor(const grpc::ServerContextBase& call, const std::string& said) const;

  // Runs `handler` with the log that the call asks for, and returns the answer for its Status.
  template <class Handler>
  grpc::Status Serve(grpc::ServerContextBase* call, Right right, const std::string& asked,
                     const Handler& handler) const {
    const Result<std::string> log = Log(*call, right, asked);
    return Answer(asked, log.ok() ? handler(*log) : log.status(), call);
  }
  // A streamed answer holds a thread until the client has read it. Its handler keeps the result.
  Result<std::shared_ptr<void>> EnterStream(const grpc::ServerContextBase& call) {
    return streams_.Enter(call);
  }

  // Like ToGrpc, but kNotPrimary also names the primary. kCancelled means that the node is
  // stopping, so the client may retry: it becomes kUnavailable.
  //
  // kNotPrimary asks the engine, so don't call this inside one of its callbacks.
  grpc::Status Answer(const std::string& log, const Status& status,
                      grpc::ServerContextBase* call) const;

 private:
  bool Allows(const grpc::ServerContextBase& call, const Wish& wish) const;

  Engine* const engine_;
  Access* const access_;
  StreamLimit streams_{64};
};

}  // namespace kembar
