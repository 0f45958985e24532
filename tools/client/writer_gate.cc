// SPDX-License-Identifier: Apache-2.0
#include "tools/client/writer_gate.h"

#include "replicator/log/record.h"
#include "tools/client/reader.h"

namespace kembar::client {

Result<WriterItems> WriterItemsReader::Read(const Deadline& deadline) {
  v1::ListItemsRequest request = ItemsRequest(follower_->log(), {}, kNoPackage, prefix_);
  decltype(versions_) versions;
  WriterItems items;
  const auto take = [&](const v1::ListItemsResponse& response) {
    for (const v1::ItemVersion& version : response.items()) {
      if (version.kind() != v1::RECORD_KIND_PUT) continue;
      versions[version.item()] = {version.index(), version.time_us()};
      items.Add(version.item(), version.payload(), version.index(), version.time_us());
    }
    return true;
  };
  // A node that is no longer the primary, or that does not know yet what is committed, would answer
  // a listing with an old state. Only a working primary says the position of a source.
  ASSIGN_OR_RETURN(const auto unused, ReadSourcePosition(follower_, prefix_, deadline));
  (void)unused;
  const auto list = [&](NodeStubs* node) {
    versions.clear();
    items = {};
    return ListAnswers(node, request, take, deadline);
  };
  Status read = ReadCommitted(follower_, deadline, list);
  if (read.ok() && versions == versions_) return items_;
  request.set_with_payload(true);
  if (read.ok()) read = ReadCommitted(follower_, deadline, list);
  RETURN_IF_ERROR(read.Prepend(Msg("read who writes the source")));
  versions_ = std::move(versions);
  items_ = std::move(items);
  return items_;
}

}  // namespace kembar::client
