// SPDX-License-Identifier: Apache-2.0
// follower.h — finds the primary of a log, and finds it again when it changes.
//
// Thread-safety: none; used by one thread, like its Cluster, which must outlive it.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "proto/wire/rpc_status.h"
#include "tools/common/client/cluster.h"

namespace kembar::client {

class PrimaryFollower {
 public:
  PrimaryFollower(Cluster* cluster, std::string log) : cluster_(cluster), log_(std::move(log)) {}

  // Asks the nodes again, and sets log() to the name that they use (Cluster::ResolveLog).
  Status FindLog();
  // Returns the last known primary. If none is known, or the connection to it has ended, searches
  // for it until the deadline.
  Result<std::shared_ptr<NodeStubs>> Get(const Deadline& deadline);
  // Reports that a call to the node from Get failed. The next Get uses the node that the hint
  // names, because a search waits for each silent node. Without a hint, and after a second hint in
  // a row, it searches.
  void Failed(const PrimaryHint& hint = {});

  // Calls the primary until it answers, a retry cannot solve the error, or the deadline passes. One
  // attempt takes about `attempt` at most. `stop` is noticed between attempts (kCancelled).
  using CallFn = std::function<grpc::Status(NodeStubs&, grpc::ClientContext*)>;
  Status Call(const CallFn& call, const Deadline& deadline, Millis attempt = Millis::max(),
              const std::stop_token& stop = {});

  const std::string& log() const { return log_; }
  // For another thread: a follower that knows the same primary, and uses a `copy` of cluster().
  const Cluster& cluster() const { return *cluster_; }
  PrimaryFollower On(Cluster* copy) const {
    PrimaryFollower other(copy, log_);
    other.current_ = current_;
    return other;
  }
  // Asks the primary why an append was not acknowledged. The error names its state and its mirrors.
  Status WhyNotAcknowledged(Millis waited);

 private:
  Cluster* const cluster_;
  std::string log_;
  std::shared_ptr<NodeStubs> current_;
  bool hinted_ = false;  // current_ came from a hint, and no Call to it has succeeded yet
};

// Creates one record of a batch. The caller may then set the details of its package.
v1::Draft MakeDraft(v1::RecordKind kind, const std::string& package, const std::string& item,
                    std::string payload);
// Turns a record into a draft, so that it can be appended again.
v1::Draft MakeDraft(const v1::Record& record);

// Appends one batch and waits until it is acknowledged. Until the timeout, it repeats the call with
// the same source and position, also when the primary changes.
Result<v1::AppendResponse> AppendOnce(PrimaryFollower* follower, const v1::AppendRequest& request,
                                      Millis timeout);

// Appends one batch under the next position of `source`. `last` remembers the position; 0: it is
// not known yet. Use it only for records that may be repeated, such as a current state.
// `epoch` is as in AppendRequest.
Result<v1::AppendResponse> AppendNext(PrimaryFollower* follower, const std::string& source,
                                      std::vector<v1::Draft> drafts, uint64_t* last, Millis timeout,
                                      uint64_t epoch = 0);
// Asks the primary for the last position of a source.
Result<v1::SourcePositionResponse> ReadSourcePosition(PrimaryFollower* follower,
                                                      const std::string& source,
                                                      const Deadline& deadline);

// Calls `read` with the primary. `read` reads as of an index that is known to be committed. After a
// restart, a primary learns from its mirrors what is committed, and answers kGap until then. So
// `read` is repeated on kGap, until the deadline. It must not use results of a failed attempt.
// After any other error, `read` may have used half of an answer. So the caller repeats it, and
// that call searches for the primary again.
Status ReadCommitted(PrimaryFollower* follower, const Deadline& deadline,
                     const std::function<Status(NodeStubs*)>& read);

}  // namespace kembar::client
