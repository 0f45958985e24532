// SPDX-License-Identifier: Apache-2.0
// incident_book.h — reads the incidents of a log (replicator/schema/incident.h) from a node of any
// release.
//
// Thread-safety: may be called from many threads.
#pragma once

#include <string>

#include "replicator/log/record.h"
#include "replicator/schema/incident.h"
#include "replicator/schema/items.h"
#include "tools/client/reader.h"

namespace kembar::client {

inline Result<IncidentBook> ReadIncidentBook(NodeStubs* node, const std::string& log,
                                             const v1::AsOf& as_of) {
  IncidentBook book;
  const auto take = [&book](const v1::ItemVersion& version) {
    book.Take(version.item(), version.payload(), version.index(), version.time_us());
    return Status::Ok();
  };
  RETURN_IF_ERROR(ForEachLiving(node, log, as_of, kNoPackage, kIncidentItems, take)
                      .Prepend(Msg("read the incidents of log {}", {log})));
  return book;
}

}  // namespace kembar::client
