// SPDX-License-Identifier: Apache-2.0
#include "tools/common/client/ignored.h"

#include "replicator/log/item_index.h"
#include "replicator/schema/authors.h"
#include "tools/common/client/reader.h"

namespace kembar::client {

bool IsCountedItem(const v1::Record& record) {
  return (record.kind() == v1::RECORD_KIND_PUT || record.kind() == v1::RECORD_KIND_DELETE) &&
         CountsFrom(record.source(), record.package(), record.item());
}

Status ForEachIgnored(NodeStubs* node, const std::string& log, const v1::AsOf& as_of,
                      const std::function<void(const v1::Record&)>& each) {
  v1::ListItemsRequest request = ItemsRequest(log, as_of, kNoPackage, kIgnoredItem);
  request.set_ignored(true);
  request.set_past_damage(true);
  return ReadStream(node->tender, &v1::Tender::Stub::ListItems, request,
                    [&each](const v1::ListItemsResponse& answer) {
                      for (const v1::Record& record : answer.ignored()) each(record);
                      return true;
                    });
}

}  // namespace kembar::client
