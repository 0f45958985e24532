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
// Records must not wait behind documents. The link sees to that by itself
// (replicator/link/sender.h). It gets a small supply of pieces, and its PieceAck says that a piece
// has left. A rate limit can be set as well; then the nodes take turns,
// one piece each. The logs of one peer take turns too, one chunk each.
//
// A bid must not wait behind a large file either. So the mirror asks for the chunks of an urgent
// Ensure at once, and the primary sends them next, also in the middle of another chunk.
//
// A node that is slow, hangs, or asks for too much harms only itself: each node has its own limit
// for what is expected from it, and only what exceeds this limit is refused.
//
// The exchange stores nothing that it can learn again. When a link breaks, the part
// of a chunk that has arrived is kept in memory, and only its rest is requested. Saved chunks are
// not requested again: the offers are repeated, and each is answered from what the node holds then.
//
// Thread-safety: none. One thread owns and steps it (node/content/exchange_runner.h).
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <variant>
#include <vector>

#include "replicator/base/cause.h"
#include "replicator/base/msg.h"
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
struct LookupDone {  // the answer to a Lookup; empty when this node does not know the log
  std::string peer;
  std::string log;
  std::vector<Digest> held;
  std::vector<Digest> missing;
  std::string no_space = {};  // why the missing ones are refused; empty: they are wanted
  Cause no_space_cause = {};  // the peer is told only of kNoSpace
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
  std::vector<std::string> sources;  // the nodes to ask, in this order
};
// Ensured answers this when at least `need` of the log's mirrors hold all of these chunks.
struct Ensure {
  uint64_t id = 0;  // must differ from the id of every other waiting Ensure
  std::string log;
  std::vector<Digest> digests;
  std::vector<std::string> mirrors;
  size_t need = 0;
  uint64_t urgency = 0;  // the chunks pass all that have a lower one
  UploadClaim claim = {};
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

using Event = std::variant<PeerUp, PeerDown, Received, LookupDone, Loaded, Saved, Stored, Fetch,
                           Ensure, EnsureChanged, GiveUp, Tick>;

// ---- Actions -----------------------------------------------------------------------------------

struct Send {
  std::string peer;
  Message message;
};
struct Lookup {  // Which of these chunks are held here? LookupDone answers it.
  std::string peer;
  std::string log;
  std::vector<Digest> digests;
  UploadClaim claim = {};
};
struct Load {  // Read this chunk. Loaded answers it.
  std::string peer;
  ChunkId id;
};
struct Save {  // Store this chunk, which matches its digest. Saved answers it.
  ChunkId id;
  SharedChunk chunk;
};
struct Ensured {  // enough mirrors hold all chunks of this Ensure
  uint64_t id = 0;
  uint32_t sites = 0;  // how many sites hold the chunks, this one included
};
struct GaveUp {  // the answer to a GiveUp
  uint64_t id = 0;
  Msg lacking;            // which mirror lacks how many chunks, and why if that is known
  bool no_space = false;  // too few mirrors have disk space for them
  Cause cause = {};       // kNoSpace: at least one has none
};

using Action = std::variant<Send, Lookup, Load, Save, Ensured, GaveUp>;
using Actions = std::vector<Action>;

// ------------------------------------------------------------------------------------------------

struct ExchangeOptions {
  size_t wanted_max = 16'384;           // chunks that may be expected from one peer in all
};

struct ExchangeCounters {
  uint64_t sent_bytes = 0;  // the bytes of all pieces that were sent
  uint64_t sent_chunks = 0;
  uint64_t received_bytes = 0;
  uint64_t received_chunks = 0;  // chunks that arrived whole and match their digest
  uint64_t bad_chunks = 0;       // chunks that arrived whole but do not match their digest
  uint64_t wanted = 0;           // chunks that are expected now
};

class Exchange {
 public:
  explicit Exchange(ExchangeOptions options = {});
  Exchange(Exchange&&) noexcept;
  ~Exchange();

  Actions Step(Event event, int64_t now_us);

  // The latest time for the next Tick. It may also come earlier.
  int64_t WakeAt(int64_t now_us) const;
  // How many chunks are expected from each linked peer.
  std::map<std::string, size_t> wanted_of() const;
  ExchangeCounters counters() const;

 private:
  struct Impl;
  std::unique_ptr<Impl> impl_;
};

}  // namespace kembar::blob
