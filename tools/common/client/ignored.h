// SPDX-License-Identifier: Apache-2.0
// ignored.h — records that do not count, because their source may not write their item
// (replicator/schema/authors.h).
//
// A node leaves them out when it lists items. A node of an earlier release does not, so its answers
// are corrected here. That costs a second listing. Whoever reads the records of a log one after the
// other gets all of them, and asks IsCountedItem.
//
// Thread-safety: OlderListing is used by one thread, and the rest by any.
#pragma once

#include <functional>
#include <map>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "replicator/base/status.h"
#include "tools/common/client/channel.h"

namespace kembar::client {

// Whether the record is a put or a delete that counts.
bool IsCountedItem(const v1::Record& record);

// The records that a command has ignored, without their payloads.
class IgnoredRecords {
 public:
  void Add(v1::Record record);
  std::vector<v1::Record> list() const;  // in the order of the log

 private:
  mutable std::mutex mutex_;
  std::map<uint64_t, v1::Record> records_;
};

// Gives all records of the log that this node ignores, without their payloads. A damaged one has
// only its index. An older node names none.
Status ForEachIgnored(NodeStubs* node, const std::string& log, const v1::AsOf& as_of,
                      const std::function<void(const v1::Record&)>& each);

// Corrects the answers of an older node to one request. `node` and `request` must outlive it.
class OlderListing {
 public:
  OlderListing(NodeStubs* node, const v1::ListItemsRequest& request, Deadline deadline)
      : node_(node), request_(request), deadline_(deadline) {}

  Status Correct(v1::ListItemsResponse* answer);

 private:
  Status CorrectRecords(v1::ListItemsResponse* answer);
  Status FindSuspects();

  NodeStubs* const node_;
  const v1::ListItemsRequest& request_;
  const Deadline deadline_;
  // Package and item of the listed items that have a version which does not count.
  std::optional<std::set<std::pair<std::string, std::string>>> suspects_;
};

// Corrects the answer of an older node. kNotFound: no version of the item counts.
Status CorrectOlderItem(NodeStubs* node, const std::string& log, const Deadline& deadline,
                        v1::ItemVersion* version);

}  // namespace kembar::client
