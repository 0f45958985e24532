// SPDX-License-Identifier: Apache-2.0
// gate.h — checks the rights of callers on logs. Every handler asks here first which log its call
// is about, and whether the caller may use that log.
//
// Thread-safety: any thread.
#pragma once

#include <cstddef>
#include <functional>
#include <map>
#include <memory>
#include <span>
#include <string>

#include "node/engine/engine.h"
#include "node/rpc/access.h"
#include "node/service/mutex.h"
#include "proto/wire/rpc_status.h"

namespace kembar {

// Returns the caller's institution if it is not that of this node, and otherwise an empty text.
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
  std::map<std::string, size_t> of_ GUARDED_BY(mutex_);  // how many streams each caller has open
  size_t foreign_ GUARDED_BY(mutex_) = 0;
};

// A synchronous call holds a thread of gRPC until its caller has read the answer. This function
// makes the process cancel the new calls of a caller who already holds too many threads. Call this
// before the program starts its first server.
void LimitThreadsOfCallers();

class AccessGate {
 public:
  // Returns the institution of the office whose log this is; empty: it is not known.
  using OfficeOf = std::function<std::string(const std::string& log)>;
  // Without `access` everybody may do everything.
  AccessGate(Engine* engine, AccessControl* access, OfficeOf office_of = {})
      : engine_(engine), access_(access), office_of_(std::move(office_of)) {}

  // Returns the log `asked`. If that is empty, returns the only log on which the caller has
  // `right`. kDenied: the caller lacks the right. kNotFound: there is no such log. kInvalid:
  // several fit.
  Result<std::string> Log(const grpc::ServerContextBase& call, Right right,
                          const std::string& asked) const;
  // Like Log, for an append. It does not check that the log `asked` exists; the engine does that.
  Result<std::string> LogToAppend(const grpc::ServerContextBase& call, const std::string& asked,
                                  const std::string& source) const;
  // Whether the caller may write these items as `source` (replicator/schema/authors.h). `log` is
  // the result of LogToAppend.
  Status CheckAuthors(const grpc::ServerContextBase& call, const std::string& log,
                      const std::string& source, std::span<const Draft> drafts) const;
  // For an order to the primary that changes the office and raises no alarm. Whatever access.toml
  // says, it must come from the office's institution or from that of this node.
  Status CheckInCharge(const grpc::ServerContextBase& call, const std::string& log) const;
  // These check only the right, so the log need not exist. Check also logs a refusal.
  Status Check(const grpc::ServerContextBase& call, const AccessRequest& request) const;
  AccessDecision Judge(const grpc::AuthContext& connection, const AccessRequest& request) const;
  // Whether callers are known by their certificates.
  bool knows_callers() const { return access_ != nullptr; }
  // Returns who gives an order: the identity in the certificate, or without TLS the name `claimed`.
  std::string Actor(const grpc::ServerContextBase& call, const std::string& claimed) const;
  // Call this before contents or rows are sent (node/rpc/read_trace.h).
  static void NoteReading(const grpc::ServerContextBase& call, const std::string& log);

  // Runs `handler` with the log that the call asks for, and returns the answer for its Status.
  template <class Handler>
  grpc::Status Serve(grpc::ServerContextBase* call, Right right, const std::string& asked,
                     const Handler& handler) const {
    const Result<std::string> log = Log(*call, right, asked);
    return Answer(asked, log.ok() ? handler(*log) : log.status(), call);
  }
  // A streamed answer holds a thread until the client has read it. Keep the result that long.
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
  bool Allows(const grpc::ServerContextBase& call, const AccessRequest& request) const;

  Engine* const engine_;
  AccessControl* const access_;
  const OfficeOf office_of_;
  StreamLimit streams_{64};
};

}  // namespace kembar
