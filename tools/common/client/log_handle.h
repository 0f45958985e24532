// SPDX-License-Identifier: Apache-2.0
// log_handle.h — the connection to the nodes of one log, for a command that a person has typed.
//
// It connects when it is first used. Copies share the connection, and differ only in how they read.
//
// Thread-safety: none; used by one thread.
#pragma once

#include <map>
#include <memory>
#include <string>
#include <vector>

#include "proto/wire/rpc_status.h"
#include "replicator/schema/items.h"
#include "tools/common/client/appender.h"
#include "tools/common/client/audience.h"
#include "tools/common/client/cluster.h"
#include "tools/common/client/follower.h"
#include "tools/common/client/reader.h"

namespace kembar::client {

// Returns the name of this machine; empty: it is not known.
std::string HostName();
// Returns the operator's name for the log: the one in the certificate, or else "user@host".
std::string Actor();
inline std::string OwnSource() { return kPersonSource + Actor(); }

class LogHandle {
 public:
  struct Options {
    std::string nodes = {};     // HOST:PORT[,HOST:PORT…]
    std::string log = {};       // empty: the nodes' only log
    Millis timeout{30'000};     // without progress
    bool only_these = false;    // the other sites of the log are not asked
    bool awaits_absent = true;  // see Cluster::AwaitAbsentSites
    bool whole_hub = false;     // see Cluster::AskWholeHub
    Sight sight = Sight::kCommitted;
  };
  LogHandle() = default;  // it must be assigned before it is used
  // `audience` must outlive all copies.
  LogHandle(Options options, Audience* audience);

  // A copy that reads from this site. Empty: from the best one.
  LogHandle At(std::string site) const;
  // A copy that gets all it can out of a damaged last copy, and notes there what is lost. Null:
  // damage is an error.
  LogHandle PastDamage(std::shared_ptr<DamageLosses> losses) const;
  // Copies with a connection of their own.
  LogHandle NotAwaitingAbsentSites() const;  // except for the site of at(); see cluster.h
  LogHandle AskingWholeHub() const;
  LogHandle WithSight(Sight sight) const;
  LogHandle OfLog(std::string log) const;
  LogHandle OfNodes(std::string nodes) const;
  LogHandle OfOnlyNode(std::string address) const;

  // Returns the cluster, after one Refresh. kUnavailable: no node answers.
  // For `lost`, see Cluster::PresumeLost.
  Result<Cluster*> Connect(const std::vector<std::string>& lost = {}) const;
  // Connects, and finds the log that the options name, or the only one. The functions below do it,
  // too.
  Status Open() const;
  // These two are valid after Open has succeeded.
  Cluster* cluster() const;
  const std::string& log() const;
  // Returns the site with this name. Fails if it does not answer.
  Result<const NodeView*> Site(const std::string& name) const;
  // Returns the primary, or else the node with the highest commit index. If that node is making
  // the index of the log, this waits for it until the timeout. So does Reader.
  Result<const NodeView*> BestNode() const;
  // Returns the node to read from: that of at(), or else BestNode. It skips damage, if losses() is
  // set and no other site has repaired the damage or could.
  Result<std::shared_ptr<NodeStubs>> Reader() const;
  // Reader notes once that a mirror has records which it cannot show yet. A command whose answer
  // does not depend on these calls this first.
  void OmitUncommittedNote() const;
  // Returns the object that finds the primary for appends. The connection owns it.
  Result<PrimaryFollower*> Follower() const;
  Result<std::shared_ptr<NodeStubs>> Primary() const;
  // Appends one record and waits until it is acknowledged. If `position` is 0, chooses a new one.
  // If the record is not committed, the audience is told so.
  Result<v1::AppendResponse> Append(v1::Draft draft, const std::string& source = OwnSource(),
                                    uint64_t position = 0) const;
  // The same for a new version of an item, from this operator.
  Result<v1::AppendResponse> Put(const std::string& package, const std::string& item,
                                 std::string payload) const;
  // Returns an appender for `source` that knows the source's last position. Call Open first.
  Result<std::unique_ptr<Appender>> StartAppender(const std::string& source,
                                                  Appender::AckFn on_ack) const;

  const Options& options() const { return options_; }
  const std::string& at() const { return at_; }
  const std::shared_ptr<DamageLosses>& losses() const { return losses_; }
  Audience* audience() const { return audience_; }
  Millis timeout() const { return options_.timeout; }
  Deadline deadline() const { return Deadline::After(timeout()); }

 private:
  struct Connection;
  LogHandle WithNewConnection(Options options) const;
  Status AwaitIndex(const NodeView& node) const;

  Options options_;
  Audience* audience_ = nullptr;
  std::string at_;
  std::shared_ptr<DamageLosses> losses_;
  std::shared_ptr<Connection> connection_;
};

}  // namespace kembar::client
