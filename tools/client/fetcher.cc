// SPDX-License-Identifier: Apache-2.0
#include "tools/client/fetcher.h"

#include <algorithm>
#include <future>

#include "tools/client/reader.h"

namespace kembar::client {

Result<Fetcher::Asked> Fetcher::Ask(NodeStubs* node, std::span<const Digest> digests,
                                    const Deadline& deadline, const EachChunk& each) const {
  constexpr size_t kChunksAtOnce = 256;
  Asked asked;
  while (!digests.empty() && asked.silent.ok()) {
    if (stop_.stop_requested()) return Status(Code::kCancelled, Msg("stopping"));
    size_t awaited = std::min(kChunksAtOnce, digests.size());
    auto request = RequestFor<v1::ChunksRequest>(log_);
    for (const Digest& digest : digests.first(awaited))
      request.add_digests(std::string(AsBytes(digest)));
    Status taken;
    const auto take = [&](v1::GetResponse& answer) {
      if (awaited == 0 || Sha256({answer.chunk()}) != digests.front()) return false;
      taken = each(digests.front(), std::move(*answer.mutable_chunk()));
      digests = digests.subspan(1);
      --awaited;
      return taken.ok();
    };
    const Status read = ReadStream(node->blob, &v1::Blob::Stub::Get, request, take, deadline);
    RETURN_IF_ERROR(taken);
    if (awaited == 0) continue;
    // The stream has ended at a chunk that this node cannot give. An old version has no documents.
    const Code code = read.code();
    if (!read.ok() && code != Code::kNotFound && code != Code::kCorrupt &&
        code != Code::kUnimplemented) {
      asked.silent = read.Prepend(Msg("node {}", {node->address}));
    }
    asked.lacking.push_back(digests.front());
    digests = digests.subspan(1);
  }
  asked.lacking.insert(asked.lacking.end(), digests.begin(), digests.end());
  return asked;
}

Result<std::string> Fetcher::Get(const Digest& digest) {
  Status silent;
  std::string chunk;
  const auto keep = [&chunk](const Digest&, std::string bytes) {
    chunk = std::move(bytes);
    return Status();
  };
  const size_t first = first_;
  for (size_t turn = 0; turn < nodes_.size(); ++turn) {
    const size_t at = (first + turn) % nodes_.size();
    ASSIGN_OR_RETURN(const Asked asked,
                     Ask(nodes_[at].get(), {&digest, 1}, Deadline::After(silence_), keep));
    if (asked.lacking.empty()) return chunk;
    if (asked.silent.ok()) continue;
    silent = asked.silent;
    if (at == first_) first_ = (at + 1) % nodes_.size();
  }
  // Say "missing" only if all nodes have answered.
  if (silent.ok()) return Status(Code::kNotFound, Msg("missing at every reachable site"));
  return Status(Code::kTimeout, Msg("not fetched: {}", {silent.what()}));
}

Status Fetcher::Fetch(const Document& document,
                      const std::function<Status(std::string_view)>& each) {
  const std::vector<Digest>& chunks = document.chunks;
  std::future<Result<std::string>> next;
  for (size_t i = 0; i < chunks.size(); ++i) {
    const Result<std::string> chunk = next.valid() ? next.get() : Get(chunks[i]);
    if (!chunk.ok()) {
      return chunk.status().Prepend(Msg("chunk {} of {}", {i + 1, chunks.size()}));
    }
    // The next chunk comes while this one is written.
    if (i + 1 < chunks.size()) {
      next = std::async(std::launch::async, [this, &chunks, i] { return Get(chunks[i + 1]); });
    }
    RETURN_IF_ERROR(each(*chunk));
  }
  return Status::Ok();
}

Status Fetcher::FetchAll(std::span<const Digest> digests, const EachChunk& each) const {
  Asked asked{.lacking = {digests.begin(), digests.end()}};
  for (const std::shared_ptr<NodeStubs>& node : nodes_) {
    ASSIGN_OR_RETURN(asked, Ask(node.get(), asked.lacking, Deadline::Never(), each));
    if (node == nodes_.front()) RETURN_IF_ERROR(asked.silent);
  }
  return {};
}

}  // namespace kembar::client
