// SPDX-License-Identifier: Apache-2.0
// replication_link.h — the links of this node: one bidirectional stream to each peer, for all logs
// that the two nodes share. Serves kembar.v1.Replication and dials peers with a known address.
//
// There is one stream for each pair of nodes. If both dial at the same moment, the stream of the
// node with the lexicographically smaller name stays. Both nodes apply this rule, so they agree. If
// the same node dials again, the new stream replaces its old one. A node dials only while it has no
// link.
//
// A dead link is noticed by HTTP/2 pings (3 s + 3 s) and by the links' own pings. Each node sends
// one every second, and gives a peer up after 5 s of silence.
//
// A peer is recognised by the identity of its data directory. If a younger directory comes under a
// known name (a replaced disk), it replaces the older one. An older directory that comes back is
// refused. An identity that another node has, or this one, is refused too. So is a second program
// with the directory of a peer whose link is alive: one of them runs a copy. The institution whose
// authority first vouched for a peer keeps that name, unless the configuration says another one.
//
// What a peer says about a log that it may not replicate is not heard (LinkOptions::may_speak).
//
// The bytes that wait for each peer are bounded. Small messages go first. Entries that find no room
// are dropped, and the protocol sends them again.
//
// Start in this order: engine (its SendFn calls Send here), links, server. Stop the links before
// the server shuts down, and destroy them after it.
//
// Thread-safety: every method from any thread. Send does not block; the others wait for the loop.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "node/engine/engine.h"
#include "node/rpc/convert_link.h"
#include "node/rpc/server.h"
#include "node/service/peer.h"
#include "node/service/random.h"
#include "node/service/rate_limit.h"
#include "proto/wire/identity.h"

namespace kembar {

// Who handles documents; each function may be empty. They must not block.
struct LinkBlobs {
  std::function<void(const std::string&peer)> up, down;
  std::function<void(const std::string& peer, const std::string& log, LinkPayload payload)> receive;
};

struct LinkOptions {
  std::string node;                // this node's name
  std::string node_uuid;           // identity of its data directory
  int64_t born_us = 0;             // wall clock when the directory was created
  std::string run = RandomUuid();  // tells two programs with copies of one directory apart
  // The identities that peers had when they were last linked. `remember` saves a new one durably
  // before the link is used; if that fails, the link is refused. It is called for one peer at a
  // time, and may be empty.
  std::map<std::string, PeerIdentity> known;
  std::function<Status(const std::string& name, const PeerIdentity& identity)> remember;
  // Whether the node with this certificate may speak about a log; empty: about any log. Without
  // this function every peer may speak about every log.
  std::function<bool(const Identity& peer, const std::string& log)> may_speak;
  std::string address;  // where tools and clients reach it; sent to peers
  std::vector<PeerConfig> peers;
  std::vector<LinkLimit> limits;  // of catching up, over all links; must not overlap
  std::string version;            // of the program
  LinkBlobs blobs;

  int64_t ping_ms = 1'000;
  int64_t silence_ms = 5'000;
  // Records of a peer, not compressed, that this node has not worked off. Beyond, it reads no more.
  size_t inbox_bytes_max = size_t{64} << 20;
};

class LinkManager {
 public:
  virtual ~LinkManager() = default;

  // Begins to dial and to accept.
  virtual void Start() = 0;
  // Ends all links and refuses new ones. Idempotent.
  virtual void Stop() = 0;

  // Replaces the peers and the limits. Only links to peers that have changed end.
  virtual void Configure(const std::vector<PeerConfig>& peers, std::vector<LinkLimit> limits) = 0;

  // The engine's SendFn. A message to a peer without a link is dropped.
  virtual void Send(const std::string& peer, const std::string& log, LinkPayload payload) = 0;

  // The peers with a live link: name, and the address where clients reach it.
  virtual std::map<std::string, std::string> Linked() const = 0;
  // The names of the peers that belong to this institution.
  virtual std::set<std::string> PeersOf(const std::string& institution) const = 0;
  // Peers whose link is refused, here or there, because of an identity: name and reason.
  virtual std::map<std::string, std::string> Refused() const = 0;
  // By how many milliseconds, at least, the clock of each linked peer differs from this node's.
  virtual std::map<std::string, int64_t> ClocksApart() const = 0;
  virtual grpc::Service* service() = 0;
};

std::unique_ptr<LinkManager> NewLinkManager(RpcServer* server, LinkOptions options, Engine* engine);

}  // namespace kembar
