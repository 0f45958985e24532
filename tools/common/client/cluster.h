// SPDX-License-Identifier: Apache-2.0
// cluster.h — finds the nodes that hold a log, starting from the few addresses that an operator
// gives, and asks each node for its status.
//
// Refresh asks all known addresses at the same time. It also asks the addresses that control
// records and peers mention. Each NodeView contains only what that node itself answered; nothing is
// guessed for a node that did not answer.
//
// A site is absent if no node has a link to it, and the primary has left it out or the operator
// calls it lost. Once an absent site has been silent, Refresh does not ask it while it stays
// absent. A site that the operator calls lost is asked in the background (silence_proof.h).
//
// Thread-safety: none; used by one thread. Several clusters may share one ChannelPool.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "replicator/base/status.h"
#include "tools/common/client/channel.h"
#include "tools/common/client/deadline.h"

namespace kembar::client {

class LostSiteWatch;

// For Refresh, where a node that is too slow for it is found by the next one.
inline constexpr Millis kBriefRefresh{2'000};

// Whether two names of nodes or logs differ at most in upper and lower case: people read and type
// "Jambi" where the node says "jambi".
bool IsSame(const std::string& a, const std::string& b);

// The last record that the caller who got this status can read.
inline uint64_t ReadableIndex(const v1::LogStatus& log) {
  return std::max(log.commit_index(), log.local_index());
}

struct NodeView {
  std::string name;     // empty: it did not answer, and no other node knows this address
  std::string address;  // the address at which it was asked
  bool reachable = false;
  Status error;  // why it is not reachable
  v1::StatusResponse status;
  std::string institution = {};  // the institution that its certificate names; empty: none
  bool in_hub_list = false;      // mirror.hub_nodes names it; see Cluster::AskWholeHub
  // Not empty: it was not asked, because only this node of the hub trusts its CA.
  std::string trusted_only_at = {};

  // Whether it has answered, and keeps nothing but the copies of offices.
  bool IsHub() const;
  // Names the node in messages: by its name, or else by its address.
  const std::string& label() const { return name.empty() ? address : name; }
  // Returns the node's status of a log. Null: it did not answer, or does not hold the log.
  const v1::LogStatus* Log(const std::string& log) const;
  // kUnavailable: the node is making the index of this log. Then it cannot be read, and its status
  // lacks the sources, drills and archives.
  Status CheckIndexed(const std::string& log) const;
  // Whether it is making that index, or the index of the log's chunks.
  bool MakesAnIndex(const std::string& log) const;
};

// What the operator has said about sites, by their names.
struct AbsenceRules {
  std::set<std::string> presumed_lost = {};  // they may be absent although they are members
  std::string required = {};                 // it is never absent
};

class Cluster {
 public:
  explicit Cluster(std::vector<std::string> seeds, Sight sight = Sight::kCommitted)
      : seeds_(std::move(seeds)),
        channels_(std::make_shared<ChannelPool>(kUsualPatience, sight)),
        owns_pool_(true) {}
  Cluster(std::vector<std::string> seeds, std::shared_ptr<ChannelPool> channels)
      : seeds_(std::move(seeds)), channels_(std::move(channels)), owns_pool_(false) {}

  // From now on, Refresh asks only about this log, and looks only for its nodes. Empty: the only
  // log; if there are several, it asks only the addresses that were given, because a hub may know
  // hundreds of sites.
  void LimitToLog(std::string log) { only_ = std::move(log); }
  // From now on, Refresh asks no address that it has not been given.
  void DisableDiscovery() { discovers_ = false; }
  // Gives an absent site as much time as any other, for callers that must find a second primary.
  // Otherwise Refresh returns shortly after the other sites have answered.
  void AwaitAbsentSites() { awaits_absent_ = true; }
  // For callers that only judge. Refresh also asks the nodes in a hub's mirror.hub_nodes, unless it
  // has found the log of LimitToLog. And it does not ask an office whose CA only its own node of
  // the hub trusts, because that failure would say nothing about the office.
  void AskWholeHub() { asks_whole_hub_ = true; }
  void Require(std::string name) { absence_.required = std::move(name); }

  // Asks all nodes again. kUnavailable when none answers. A node that shares no protocol with this
  // program is not reachable; if no other is, the error is kPrecondition and names both versions.
  // A silent node gets the pool's patience, but at most `longest`: for callers that ask again.
  Status Refresh(Millis longest = Millis::max());
  // Asks one of nodes() again. The list in nodes() does not change.
  NodeView Ask(const std::string& name) const;
  // Waits until one of nodes() has the index of this log, and then renews its status of that log.
  // Pointers to the node and to that status stay valid.
  Status AwaitIndex(const NodeView& node, const std::string& log, const Deadline& deadline);
  const std::vector<NodeView>& nodes() const { return nodes_; }

  // The names of all logs that the nodes hold.
  std::set<std::string> Logs() const;
  // Returns `wanted` if a reachable node holds that log. When `wanted` is empty, returns the only
  // log. kNotFound, kInvalid: the message or the hint lists the logs that exist.
  Result<std::string> ResolveLog(const std::string& wanted) const;
  const NodeView* Find(const std::string& name) const;
  // Returns the name as the node itself spells it, or `typed` if no node has this name.
  std::string NameOf(const std::string& typed) const;
  // Of the reachable nodes that call themselves primary, the one with the highest epoch; or null.
  const NodeView* Primary(const std::string& log) const;
  // Chooses a node to read from: the primary, or else the reachable node with the longest log.
  // Null: no reachable node holds the log.
  const NodeView* BestReader(const std::string& log) const;
  // Refreshes until a primary is found. kUnavailable: the message says what was found instead.
  Result<const NodeView*> WaitForPrimary(const std::string& log, const Deadline& deadline);

  std::shared_ptr<NodeStubs> Stubs(const std::string& address) { return channels_->Get(address); }
  // Closes the connections to the other nodes, unless the pool was given and so has other users.
  // Both ends of an unused connection send pings, and a daemon would pay for them day and night.
  void HangUpExcept(const std::string& address) {
    if (owns_pool_) channels_->ForgetAllBut(address);
  }
  // Returns `first`, and then all other reachable nodes that hold the log. Any may have a chunk.
  std::vector<std::shared_ptr<NodeStubs>> Holders(const std::string& log,
                                                  const std::shared_ptr<NodeStubs>& first);

  // Asks this site without pause, as soon as its address is known. Refresh does not wait for it
  // while it is absent and has never answered. So nothing may be changed before AwaitLostSites.
  void PresumeLost(const std::string& name);
  // Returns when each of these sites is proven to be silent, or when one has answered: true.
  // Without `afresh`, the last attempt of the previous call still counts.
  bool AwaitLostSites(bool afresh = true);
  // Whether this one has answered at any time, even if it is silent again.
  bool LostSiteHasAnswered(const std::string& name) const;
  void StopAskingLostSites();

 private:
  struct Watched {
    std::string name;
    std::shared_ptr<LostSiteWatch> watch;
    bool is_awaited = false;
  };

  void WatchLostSites(const std::vector<NodeView>& views);
  // The absent sites for which Refresh need not wait.
  std::set<std::string> NotAwaited(const std::vector<NodeView>& views) const;
  Status CheckVersions() const;
  void TellRestartedPrimary(const std::string& log);
  // Returns a view for each address that is known, or that the answers mention.
  std::vector<NodeView> Discover(Millis longest);
  // Returns the nodes to ask after `views`. Sites that cannot be asked are appended to `views`.
  std::vector<NodeView> NextToAsk(std::vector<NodeView>* views) const;
  // Asks these nodes at the same time, and appends their views to `views`.
  void AskTogether(const std::vector<NodeView>& round, Millis longest,
                   std::vector<NodeView>* views);

  const std::vector<std::string> seeds_;
  const std::shared_ptr<ChannelPool> channels_;
  const bool owns_pool_;
  std::optional<std::string> only_;  // the only log to look for; unset: all logs
  bool discovers_ = true;
  bool awaits_absent_ = false;
  bool asks_whole_hub_ = false;
  AbsenceRules absence_;
  std::map<std::string, Status> silent_;  // the error of each address whose last wait was in vain
  std::vector<NodeView> nodes_;
  bool watches_ = false;
  std::map<std::string, Watched> watched_;  // by address
};

// Returns name and address of the nodes that `views` mention but do not contain. `only` is as in
// LimitToLog. This function and the next two are public only for tests.
std::vector<NodeView> Unasked(const std::vector<NodeView>& views,
                              const std::optional<std::string>& only = std::nullopt);
// Returns the addresses of the sites that are absent from the log `only`. If that is empty, a site
// must be absent from each log that mentions it.
std::set<std::string> AbsentAddresses(const std::vector<NodeView>& views, const std::string& only,
                                      const AbsenceRules& rules);
// Leaves one view for each node: if several addresses lead to the same node, the first that
// answers. A silent address gets the name that other nodes know for it.
std::vector<NodeView> Merge(std::vector<NodeView> views);
// Returns the nodes that hold the log, or that its configuration, a peer or its primary names. A
// silent address that no node knows is kept, because it may belong to the log.
std::vector<NodeView> OfLog(const std::vector<NodeView>& views, const std::string& log);

}  // namespace kembar::client
