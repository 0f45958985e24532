// SPDX-License-Identifier: Apache-2.0
// ignored.h — records that do not count, because their source may not write their item
// (replicator/schema/authors.h).
//
// A node leaves them out when it lists items. Whoever reads the records of a log one after the
// other gets all of them, and asks IsCountedItem.
#pragma once

#include <functional>
#include <string>

#include "replicator/base/status.h"
#include "tools/common/client/channel.h"

namespace kembar::client {

// Whether the record is a put or a delete that counts.
bool IsCountedItem(const v1::Record& record);

// Gives all records of the log that this node ignores, without their payloads. A damaged one has
// only its index.
Status ForEachIgnored(NodeStubs* node, const std::string& log, const v1::AsOf& as_of,
                      const std::function<void(const v1::Record&)>& each);

}  // namespace kembar::client
