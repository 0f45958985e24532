// SPDX-License-Identifier: Apache-2.0
// exchange.h — decides which node sends which chunk to which other node, and when. A state machine:
// it does no I/O, starts no thread and reads no clock.
//
// There are two needs. *Push*: before a record that names chunks is appended, the log's primary
// must know that a mirror holds them (Ensure). It offers them; the mirror asks for those that it
// lacks and answers Held when they are durable. *Pull*: a node whose records name chunks that it
// lacks (Fetch) asks the other nodes of that log, one after the other. In both cases the node that
// lacks a chunk asks for it, a few at a time and each from one node only. So a chunk that two nodes
// offer travels once.
//
// Records must not wait behind documents. Therefore pieces are small, and few bytes are in flight
// on a link: at most `window_max`, and fewer when a PieceAck takes longer than on the quiet link
// (the idea of LEDBAT, RFC 6817). That extra time is what a record would wait in the same queue. A
// rate limit can be set as well; then the nodes take turns, one piece each.
//
// A node that is slow, hangs, or asks for too much harms only itself: each node has its own limit
// for what is expected from it, and only what exceeds this limit is refused.
//
// The exchange stores nothing that it can learn again. When a link breaks, the chunk in flight (at
// most 1 MiB) is lost. Saved chunks are not requested again: the offers are repeated, and each is
// answered from what the node holds then.
//
// Thread-safety: none. One thread owns and steps it (node/content/runner.h).
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "replicator/base/status.h"
#include "replicator/content/message.h"

namespace kembar::blob {

using SharedChunk = std::shared_ptr<const std::string>;

// ---- Events ------------------------------------------------------------------------------------

struct PeerUp {
  std::string peer;
};
struct PeerDown {
  std::string peer;
};
struct Received {
  std::string peer;
  Message message;
};
struct Looked {  // the answer to a Look; empty when this node does not know the log
  std::string peer;
  std::string log;
  std::vector<Digest> held;
  std::vector<Digest> missing;
};
struct Loaded {  // the answer to a Load; null: the chunk is not held here, or cannot be read
  std::string peer;
  ChunkId id;
  SharedChunk chunk;
};
struct Saved {  // the answer to a Save; kFull: the disk is nearly full
  ChunkId id;
  Status status;
};
struct Stored {  // these chunks have become durable here, in whatever way
  std::string log;
  std::vector<Digest> digests;
};
// Records of this node name these chunks, but the chunks are missing here. If no source has them,
// the request is forgotten, and the owner must repeat it later.
struct Fetch {
  std::string log;
  std::vector<Digest> digests;
  std::vector<std::string> sources;  // are asked in this order
};
// Ask for an answer when at least `need` of the log's mirrors hold all of these chunks.
struct Ensure {
  uint64_t id = 0;  // must differ from the id of every other waiting Ensure
  std::string log;
  std::vector<Digest> digests;
  std::vector<std::string> mirrors;
  size_t need = 0;
};
struct EnsureChanged {  // the log has other mirrors now, or needs fewer of them
  uint64_t id = 0;
  std::vector<std::string> mirrors;
  size_t need = 0;
};
struct GiveUp {
  uint64_t id = 0;
};
struct Tick {
  uint64_t bytes_per_s = 0;  // limits the pieces to all peers together; 0: no limit
};

using Event = std::variant<PeerUp, PeerDown, Received, Looked, Loaded, Saved, Stored, Fetch, Ensure,
                           EnsureChanged, GiveUp, Tick>;

// ---- Actions -----------------------------------------------------------------------------------

struct Send {
  std::string peer;
  Message message;
};
struct Look {  // Which of these chunks are held here? Looked answers it.
  std::string peer;
  std::string log;
  std::vector<Digest> digests;
};
struct Load {  // Loaded answers it.
  std::string peer;
  ChunkId id;
};
struct Save {  // Saved answers it. The content has been checked against the digest.
  ChunkId id;
  SharedChunk chunk;
};
struct Ensured {  // enough mirrors hold all chunks of this Ensure
  uint64_t id = 0;
  uint32_t sites = 0;  // how many sites hold the chunks, this one included
};
struct GaveUp {  // the answer to a GiveUp
  uint64_t id = 0;
  std::string lacking;  // which mirror lacks how many chunks, and why if that is known
};

using Action = std::variant<Send, Look, Load, Save, Ensured, GaveUp>;
using Actions = std::vector<Action>;

// ------------------------------------------------------------------------------------------------

struct ExchangeOptions {
  size_t window_min = size_t{1} << 10;  // the smallest limit for bytes in flight on a link
  size_t window_max = size_t{1} << 20;  // the largest limit
  // A PieceAck may take this much longer than on the quiet link, or half as long again if that is
  // more. A record's acknowledgement takes about as long as a PieceAck, so it is delayed little.
  int64_t delay_target_us = 600;
  size_t asked_max = 8;        // chunks that one peer is asked for at a time
  size_t offered_max = 512;    // chunks that one mirror is offered at a time, for one Ensure
  size_t wanted_max = 16'384;  // chunks that may be expected from one peer in all
  int64_t offer_again_us = 5'000'000;
  // After this time, a request or piece without an answer is given up.
  int64_t stall_us = 30'000'000;
  int64_t full_wait_us = 10'000'000;  // how long to wait after a chunk could not be saved
};

struct ExchangeCounters {
  uint64_t sent_bytes = 0;  // of pieces
  uint64_t sent_chunks = 0;
  uint64_t received_bytes = 0;
  uint64_t received_chunks = 0;  // complete, and equal to their digest
  uint64_t bad_chunks = 0;       // complete, but different from their digest
  uint64_t wanted = 0;           // chunks that are expected now
};

class Exchange {
 public:
  explicit Exchange(ExchangeOptions options = {}) : options_(options) {}

  Actions Step(Event event, int64_t now_us);

  // The latest time for the next Tick. It may also come earlier.
  int64_t WakeAt(int64_t now_us) const;
  // How many chunks are expected from each linked peer.
  std::map<std::string, size_t> wanted_of() const;
  ExchangeCounters counters() const;

 private:
  // A chunk that a peer asked for.
  struct Asked {
    ChunkId id;
    bool loading = false;         // a Load was requested
    SharedChunk chunk = nullptr;  // null: no answer yet
    size_t offset = 0;            // bytes of the chunk that were sent
  };
  struct Outgoing {
    std::deque<Asked> asked;       // the first is being sent, and the next is read
    uint64_t sent = 0, taken = 0;  // bytes of pieces: sent, and acknowledged
    uint64_t end_said = 0;         // `sent` when the last empty Piece (the end mark) was sent
    // For each piece in flight: `sent` after it, and the time.
    std::deque<std::pair<uint64_t, int64_t>> flights;
    size_t window = 0;
    std::deque<int64_t> delays;  // of the last acknowledged pieces
    // The shortest delay of the last one to two minutes, and that of the current minute.
    int64_t quiet_us = 0, quiet_next_us = 0;
    int64_t quiet_since = 0;
    // Delays of the pieces that were sent since the window was last reduced or restored.
    int64_t changed_at = 0, delay_sum = 0, delay_count = 0;
    // The window before it was reduced, and the mean delay then; 0: the window was restored.
    size_t before = 0;
    int64_t before_us = 0;
  };
  // The chunks that come from a peer.
  struct Incoming {
    std::set<ChunkId> assigned;   // all chunks that this peer should send
    std::deque<ChunkId> pending;  // not yet asked for; some may no longer be wanted
    // Chunks that were requested and are not saved yet, each with the bytes received so far.
    std::map<ChunkId, std::string> asked;
    uint64_t seen = 0;  // highest Piece::sent that has arrived
    int64_t heard_us = 0;
    std::deque<Offer> offered;  // not yet looked up
    bool looking = false;       // one Look at a time
  };
  struct Peer {
    std::string name;
    Outgoing out;
    Incoming in;
    bool disk_full = false;  // it refused chunks and has not stored any since
  };
  struct Wanted {
    std::vector<std::string> sources;  // not yet asked
    std::string assigned;              // the peer that should send it now
    std::set<std::string> tell;        // the peers that offered it
    bool saving = false;
  };
  struct Target {              // what one mirror still lacks for an Ensure
    std::deque<Digest> todo;   // not yet offered
    std::set<Digest> offered;  // offered, and not yet held
    int64_t progress_us = 0;
    bool done() const { return todo.empty() && offered.empty(); }
  };
  struct Promise {  // an Ensure that has no answer yet
    std::string log;
    std::vector<Digest> digests;
    std::map<std::string, Target> mirrors;
    size_t need = 0;
  };

  void On(PeerUp& event);
  void On(PeerDown& event);
  void On(Received& event);
  void On(Looked& event);
  void On(Loaded& event);
  void On(Saved& event);
  void On(Stored& event);
  void On(Fetch& event);
  void On(Ensure& event);
  void On(EnsureChanged& event);
  void On(GiveUp& event);
  void On(Tick& event);

  void Take(Peer* peer, Offer& message);
  void Take(Peer* peer, Request& message);
  void Take(Peer* peer, NotHeld& message);
  void Take(Peer* peer, Held& message);
  void Take(Peer* peer, Piece& message);
  void Take(Peer* peer, PieceAck& message);
  void Take(Peer* peer, DiskFull& message);

  // Outgoing.
  void LoadMore(Peer* peer);
  void SendInTurn();
  void SendPiece(Peer* peer);
  size_t PieceBytes(const Outgoing& out) const;  // of the next piece
  bool MaySend(const Outgoing& out) const;       // allowed by the window; the rate is checked apart
  void Adjust(Outgoing* out, int64_t sent_at, size_t taken_bytes);
  void Shrink(Outgoing* out, int64_t mean_us);
  void Unstall(Outgoing* out);
  void SayEnd(Peer* peer);
  // Incoming.
  void LookMore(Peer* peer);
  void AddWanted(const ChunkId& id, const std::vector<std::string>& sources,
                 const std::string& tell);
  void Assign(const ChunkId& id);
  void Release(const ChunkId& id, const std::string& name);
  void Failed(const ChunkId& id, const std::string& name);
  void Finish(const ChunkId& id, const std::optional<Message>& news);
  void AskMore(Peer* peer);
  void AskAgain(Peer* peer);
  // Ensure.
  using Promises = std::map<uint64_t, Promise>;
  Promises::iterator Advance(Promises::iterator it);
  void OfferMore(const std::string& name, const std::string& log, Target* target);

  Peer* Find(const std::string& name);
  void Emit(Action action) { actions_.push_back(std::move(action)); }

  const ExchangeOptions options_;
  int64_t now_us_ = 0;
  Actions actions_;                    // of this step
  std::map<std::string, Peer> peers_;  // linked ones
  uint64_t rate_ = 0;
  int64_t free_at_us_ = 0;  // the rate limit allows no piece before this time
  std::string served_;      // the peer that got the last piece
  std::map<ChunkId, Wanted> wanted_;
  Promises promises_;
  int64_t full_until_us_ = 0;
  ExchangeCounters counters_;
};

}  // namespace kembar::blob
