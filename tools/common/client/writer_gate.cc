// SPDX-License-Identifier: Apache-2.0
#include "tools/common/client/writer_gate.h"

#include "replicator/log/record.h"
#include "tools/common/client/reader.h"

namespace kembar::client {

Result<WriterListing> ListWriterItems(NodeStubs* node, const std::string& log,
                                      const std::string& source, bool with_payload,
                                      const Deadline& deadline) {
  v1::ListItemsRequest request = ItemsRequest(log, {}, kNoPackage, WriterItemPrefix(source));
  request.set_with_payload(with_payload);
  WriterListing found;
  const auto take = [&found](const v1::ListItemsResponse& response) {
    for (const v1::ItemVersion& version : response.items()) {
      if (version.kind() != v1::RECORD_KIND_PUT) continue;
      found.versions[version.item()] = {version.index(), version.time_us()};
      found.items.Add(version.item(), version.payload(), version.index(), version.time_us());
    }
    return true;
  };
  RETURN_IF_ERROR(ListAnswers(node, request, take, deadline));
  return found;
}

Result<WriterItems> WriterItemsReader::Read(const Deadline& deadline) {
  // A node that is no longer the primary, or that does not know yet what is committed, would answer
  // a listing with an old state. Only a working primary says the position of a source.
  RETURN_IF_ERROR(ReadSourcePosition(follower_, WriterItemPrefix(source_), deadline).status());
  WriterListing found;
  bool with_payload = false;
  const auto list = [&](NodeStubs* node) -> Status {
    ASSIGN_OR_RETURN(found,
                     ListWriterItems(node, follower_->log(), source_, with_payload, deadline));
    return {};
  };
  Status read = ReadCommitted(follower_, deadline, list);
  if (read.ok() && found.versions == last_.versions) return last_.items;
  with_payload = true;
  if (read.ok()) read = ReadCommitted(follower_, deadline, list);
  RETURN_IF_ERROR(read.Prepend(Msg("read who writes the source")));
  last_ = std::move(found);
  return last_.items;
}

}  // namespace kembar::client
