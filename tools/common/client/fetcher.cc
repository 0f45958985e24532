// SPDX-License-Identifier: Apache-2.0
#include "tools/common/client/fetcher.h"

#include <algorithm>

#include "tools/common/client/reader.h"

namespace kembar::client {

Status Fetcher::stopped() const {
  return stop_.stop_requested() ? Status(Code::kCancelled, Msg("stopping")) : Status();
}

bool Fetcher::HasAnswered(const Status& ended) {
  const Code code = ended.code();
  return ended.ok() || code == Code::kNotFound || code == Code::kCorrupt;
}

Result<Fetcher::Asked> Fetcher::Ask(NodeStubs* node, std::span<const Digest> digests,
                                    const EachChunk& each) const {
  Asked asked;
  while (!digests.empty() && asked.silent.ok()) {
    RETURN_IF_ERROR(stopped());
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
    const Status read = ReadStream(node->blob, &v1::Blob::Stub::Get, request, take);
    RETURN_IF_ERROR(taken);
    if (awaited == 0) continue;
    // The stream has ended at a chunk that this node cannot give.
    if (!HasAnswered(read)) asked.silent = read.Prepend(Msg("node {}", {node->address}));
    asked.lacking.push_back(digests.front());
    digests = digests.subspan(1);
  }
  asked.lacking.insert(asked.lacking.end(), digests.begin(), digests.end());
  return asked;
}

Status Fetcher::FetchAll(std::span<const Digest> digests, const EachChunk& each) const {
  Asked asked{.lacking = {digests.begin(), digests.end()}};
  for (const std::shared_ptr<NodeStubs>& node : nodes_) {
    ASSIGN_OR_RETURN(asked, Ask(node.get(), asked.lacking, each));
    if (node == nodes_.front()) RETURN_IF_ERROR(asked.silent);
  }
  return {};
}

}  // namespace kembar::client
