// SPDX-License-Identifier: Apache-2.0
// fetcher.h — fetches the chunks of documents, each from the first node that has it.
//
// Every chunk is checked against its SHA-256 before it is handed out. A restore reads whole
// documents with a DocumentStream (document_stream.h).
//
// Thread-safety: any thread may use a Fetcher.
#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <span>
#include <stop_token>
#include <string>
#include <vector>

#include "replicator/schema/document.h"
#include "tools/common/client/channel.h"
#include "tools/common/client/deadline.h"

namespace kembar::client {

using Nodes = std::vector<std::shared_ptr<NodeStubs>>;

class Fetcher {
 public:
  // A node that does not send a chunk (1 MiB) in this time counts as silent.
  static constexpr Millis kSilence{30'000};

  // `stop` ends a fetch at the next chunk (kCancelled).
  Fetcher(std::string log, Nodes nodes, Millis silence = kSilence, std::stop_token stop = {})
      : log_(std::move(log)), nodes_(std::move(nodes)), silence_(silence), stop_(std::move(stop)) {}

  // kCancelled: a stop was requested.
  Status stopped() const;

  // For a copy of a whole log. It reads from the first node in long streams, and fails if that node
  // does. The other nodes are asked for the rest. Chunks that none gives now are skipped.
  using EachChunk = std::function<Status(const Digest&, std::string bytes)>;
  Status FetchAll(std::span<const Digest> digests, const EachChunk& each) const;

 private:
  friend class DocumentStream;
  static constexpr size_t kChunksAtOnce = 256;
  // Whether a call that has ended so, without the next chunk, says that the node lacks it.
  static bool HasAnswered(const Status& ended);

  struct Asked {
    std::vector<Digest> lacking;  // the node has no intact copy, or has not come to them
    Status silent;                // why it has not answered for all
  };
  // Returns the errors of `each`.
  Result<Asked> Ask(NodeStubs* node, std::span<const Digest> digests, const EachChunk& each) const;

  const std::string log_;
  const Nodes nodes_;
  const Millis silence_;
  const std::stop_token stop_;
  std::atomic<size_t> first_ = 0;  // the node to ask first; never one that fell silent
};

}  // namespace kembar::client
