// SPDX-License-Identifier: Apache-2.0
// document_stream.h — fetches the contents of several documents with few calls.
//
// One node is asked for many chunks at once, which travel while the caller writes the first ones.
// The other nodes are asked only for the chunks that it cannot give. Every chunk is checked against
// its SHA-256 before it is handed out.
//
// Thread-safety: a stream belongs to one thread. Many streams may share a Fetcher.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "tools/common/client/fetcher.h"

namespace kembar::client {

class DocumentStream {
 public:
  DocumentStream(Fetcher* fetcher, std::span<const Document* const> documents);
  ~DocumentStream();

  // Calls `each` with the bytes of each chunk of one of the documents. It is fastest in their
  // order. kNotFound: no reachable node has one of the chunks. kTimeout: a chunk is missing, and a
  // node that may have it fell silent or cannot be reached.
  Status Fetch(size_t number, const std::function<Status(std::string_view)>& each);

 private:
  class ChunkCall;
  struct Chunk {
    Digest digest;
    uint64_t bytes_max = 0;
  };
  Result<std::string> Get(size_t at);
  Result<std::string> GetFrom(NodeStubs* node, size_t at, bool ahead);

  Fetcher* const fetcher_;
  std::vector<Chunk> chunks_;   // of all documents
  std::vector<size_t> starts_;  // where each document begins in them, and where the last one ends
  std::unique_ptr<ChunkCall> call_;
  size_t next_ = 0, end_ = 0;  // the chunks that this call will still bring
};

}  // namespace kembar::client
