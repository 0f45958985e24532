// SPDX-License-Identifier: Apache-2.0
// gate.h — the logs of a node, as far as each caller may use them. Every handler asks here first:
// which log is the call about, and may its caller do that there?
//
// Thread-safety: any thread.
#pragma once

#include <cstddef>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <utility>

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
  Result<std::shared_ptr<void>> Enter(const grpc::ServerContextBase& call) const;

 private:
  struct Counts {
    Mutex mutex;
    std::map<std::string, size_t> of GUARDED_BY(mutex);  // by caller
    size_t foreign GUARDED_BY(mutex) = 0;
  };
  size_t each_caller_;
  std::shared_ptr<Counts> counts_ = std::make_shared<Counts>();
};

// Every call that is served on a thread of gRPC's holds it as long as its caller likes: he need
// only not read the answer. So from now on a caller's calls are cancelled when he holds too many.
// Call this before the program starts its first server.
void LimitThreadsOfCallers();

class Gate {
 public:
  // Without `access` everybody may do everything.
  Gate(Engine* engine, std::shared_ptr<Access> access = nullptr)  // NOLINT(*-explicit-constructor)
      : engine_(engine), access_(std::move(access)) {}

  Engine* engine() const { return engine_; }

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
  bool Allows(const grpc::ServerContextBase& call, const Wish& wish) const;
  // Whether callers are known by their certificates.
  bool knows_callers() const { return access_ != nullptr; }
  // Who gives an order: the certificate says it, and without one the caller himself.
  std::string Actor(const grpc::ServerContextBase& call, const std::string& said) const;
  // A text for the log, after the name that the certificate says.
  std::string Signed(const grpc::ServerContextBase& call, const std::string& text) const;

  // Runs the handler of a streamed answer, which holds a thread until the client has read it.
  template <class Context, class Handler>
  auto Stream(Context* call, const Handler& handler) const -> decltype(handler()) {
    const auto slot = threads_.Enter(*call);
    return slot.ok() ? handler() : ToGrpc(slot.status(), call);
  }

  // Like ToGrpc, for what a client of the Log, Admin or Blob service is told. kNotPrimary also
  // names the primary. kCancelled means that the node is stopping, so the client may retry:
  // kUnavailable.
  //
  // kNotPrimary asks the engine, so don't call this inside one of its callbacks.
  grpc::Status Answer(const std::string& log, const Status& status,
                      grpc::ServerContextBase* call) const;

 private:
  Engine* engine_;
  std::shared_ptr<Access> access_;
  StreamLimit threads_{64};
};

}  // namespace kembar
