// SPDX-License-Identifier: Apache-2.0
// links.h — the links of this node: one bidirectional stream to each peer, for all logs that the
// two nodes share. Serves kembar.v1.Replication and dials peers with a known address.
//
// There is one stream for each pair of nodes. If both dial at the same time, the stream of the node
// with the lexicographically smaller name stays. Both nodes apply this rule, so they agree. If the
// same node dials again, the new stream replaces its old one. A node dials only while it has no
// link.
//
// Each node sends a ping when it has sent nothing for a second, and gives a peer up after 5 s of
// silence. A peer is not silent while the bytes of a large message arrive.
//
// A peer is recognised by the identity of its data directory. If a younger directory comes under a
// known name (a replaced disk), it replaces the older one. An older directory that comes back is
// refused. An identity that another node has, or this one, is refused too. So is a second program
// with the directory of a peer whose link is alive: one of them runs a copy. A peer's name stays
// bound to the institution that signed its first certificate, unless the configuration names
// another one.
//
// Start in this order: engine (its SendFn calls Send here), Configure, server. Stop the links
// before the server shuts down, and destroy them after it.
//
// Thread-safety: every method from any thread. Send does not block; the others wait for the loop.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <random>
#include <set>
#include <stop_token>
#include <string>
#include <vector>

#include "kembar/v1/replication.grpc.pb.h"
#include "node/engine/engine.h"
#include "node/rpc/access.h"
#include "node/rpc/convert_link.h"
#include "node/rpc/server.h"
#include "node/service/peer.h"
#include "node/service/random.h"
#include "node/service/rate_limit.h"
#include "replicator/base/cause.h"
#include "replicator/schema/protocols.h"

namespace kembar {

struct LinkOptions {
  std::string node;                 // this node's name
  PeerIdentity identity;            // the identity of this node's data directory
  std::string address;              // where tools and clients reach this node; sent to peers
  AccessControl* access = nullptr;  // null: every peer may replicate every log
  // The identities that peers had when they were last linked. `remember` saves a new one durably
  // before the link is used; if that fails, the link is refused.
  std::map<std::string, PeerIdentity> known;
  std::function<Status(const std::string& name, const PeerIdentity& identity)> remember;
  // These tell the parts that handle documents about links and messages. They must not block.
  std::function<void(const std::string& peer, bool up)> on_link;
  std::function<void(const std::string& peer, const std::string& log, LinkPayload)> on_documents;

  int64_t ping_ms = 1'000;
  int64_t silence_ms = 5'000;  // on a good link; see link::Lateness
  // While more of a peer's records than this wait here, nothing more is read from its link.
  size_t inbox_bytes_max = size_t{64} << 20;
};

// What this node knows about a peer.
struct PeerView {
  std::string institution;  // who must sign the peer's certificate; empty: not known yet
  std::string refused;      // why this node or the peer refuses the link; empty: neither does
  bool linked = false;
  std::string address;                  // where clients reach it; empty without a link
  int64_t clocks_apart_ms = 0;          // the two clocks differ by at least this much
  std::optional<Release> release = {};  // at its last link; unset: none since this node started
  std::string dialled_at = {};          // its address in the configuration; empty: it has none
  Cause refused_cause = {};
  Status unreached = {};  // without a link: what the last dial, or its probe, has seen
};
using PeerViews = std::map<std::string, PeerView>;

class LinkStream;
namespace link {
class Endpoint;
}

class Links final : public v1::Replication::AsyncService {
 public:
  // Registers the service with `server`.
  Links(RpcServer* server, LinkOptions options, Engine* engine);

  // Sets the peers, and begins to dial them. Only links to peers that have changed end. `limits`
  // hold for catching up, over all links, and must not overlap.
  void Configure(const std::vector<PeerConfig>& peers, std::vector<LinkLimit> limits);
  // Ends all links and refuses new ones. It may be called again.
  void Stop();
  // A message to a peer without a link is dropped.
  void Send(const std::string& to, const std::string& log, LinkPayload payload);
  PeerViews Peers() const;
  // The view of an unknown peer is empty.
  PeerView ViewOf(const std::string& name) const;

 private:
  friend class LinkStream;
  using Stream = std::shared_ptr<LinkStream>;
  struct Peer {
    PeerConfig config;
    bool listed = false;    // false: the configuration does not name it now
    PeerIdentity identity;  // its uuid is empty while it is not known
    PeerIdentity saving;    // the identity that `savers` streams are writing to the disk
    int savers = 0;
    std::optional<Release> release;
    std::shared_ptr<grpc::Channel> channel;
    uint64_t tls_generation = 0;  // when the channel was made
    Stream link, dialling;
    // The end of its link with packets. It is kept for a while after a cut, for this run of the
    // peer.
    std::shared_ptr<kembar::link::Endpoint> endpoint;
    std::string endpoint_run;
    uint64_t endpoint_timer = 0;
    bool dial_scheduled = false;
    bool needs_all_cas = false;  // since its last link, the CAs of its institution have not fitted
    int64_t backoff_ms = 0;
    std::string refused;  // why this node or the peer refuses the link; empty: neither does
    std::string logged;   // what was logged last, so that each problem is logged once
    Cause refused_cause = {};
    Status unreached;         // as in PeerView
    int64_t probe_at_ms = 0;  // no probe begins before this steady time

    const std::string& institution() const {
      return config.institution.empty() ? identity.institution : config.institution;
    }
    PeerView View() const;
  };

  // A stream calls these. OnHello gets its first message, and says whether it is a link now.
  // OnEnd comes last.
  void OnAccepted(const Stream& stream);
  // Returns true if it first saves the peer's identity, and calls `then` later with the result.
  bool SavesIdentity(const Stream& stream, const v1::LinkHello& hello,
                     std::function<void(const Status&)> then);
  Status OnHello(const Stream& stream, const v1::LinkHello& hello);
  void OnMessage(const std::string& from, const std::string& log, LinkPayload payload,
                 int64_t late_ms);
  void OnEnd(const Stream& stream, const Status& why);
  // Whether the node with this certificate may speak about a log; empty: about any log.
  bool MayReplicate(const Identity& peer, const std::string& log) const;
  // kFull: all links together hold too many parts of messages, and this one more than its share.
  Status MakeSpaceFor(const link::Endpoint& endpoint);
  void ForgetEndpoint(const std::string& name) { peers_.at(name).endpoint.reset(); }

  Status CheckName(const LinkStream& stream, const v1::LinkHello& hello) const;
  Status CheckDirectory(const v1::LinkHello& hello) const;
  Status CheckAgainstLink(const LinkStream& stream, const v1::LinkHello& hello) const;
  Status CheckHello(const LinkStream& stream, const v1::LinkHello& hello) const;
  PeerIdentity IdentityIn(const LinkStream& stream, const v1::LinkHello& hello) const;
  Status Admit(const Stream& stream, const v1::LinkHello& hello);
  void RenewEndpoint(Peer* peer, const v1::LinkHello& hello);
  void SetLink(const std::string& name, Stream link);
  bool NoteFailure(const std::string& name, const Status& why);
  void ExplainFailedDial(Peer* peer, const Status& why);
  void ScheduleDial(Peer* peer, int64_t delay_ms);

  const LinkOptions options_;
  const std::string run_ = RandomUuid();  // tells two programs with copies of one directory apart
  RpcServer* const server_;
  Engine* const engine_;
  Workers disk_{"kembar-peers", 1};
  std::stop_source stop_probes_;
  Workers probes_{"kembar-probe", 1};
  RateLimit rate_{std::vector<LinkLimit>()};

  // Only the server's loop uses these.
  std::map<std::string, Peer> peers_;  // an entry is never removed
  std::set<Stream> streams_;
  std::minstd_rand random_{std::random_device()()};
  bool stopping_ = false;
};

}  // namespace kembar
