// SPDX-License-Identifier: Apache-2.0
// read_incidents.h — reads the incidents of a log (replicator/schema/incident.h) from a node of any
// release.
//
// Thread-safety: may be called from many threads.
#pragma once

#include <string>

#include "replicator/log/record.h"
#include "replicator/log/record_time.h"
#include "replicator/schema/incident.h"
#include "replicator/schema/items.h"
#include "tools/common/client/reader.h"

namespace kembar::client {

inline Result<IncidentRegistry> ReadIncidentRegistry(NodeStubs* node, const std::string& log,
                                                     const v1::AsOf& as_of) {
  IncidentRegistry registry;
  v1::ListItemsRequest request = ItemsRequest(log, as_of, kNoPackage, kIncidentItems);
  request.set_as_records(true);
  Status unreadable;
  const auto take = [&](const v1::ListItemsResponse& answer) {
    for (const std::string& frame : answer.records()) {
      const Result<RecordView> one = ViewRecord(frame);
      unreadable = one.status();
      if (!one.ok()) return false;
      if (one->kind != RecordKind::kPut) continue;
      registry.Take(one->item, one->payload, one->index, RecordTime(*one), one->source);
    }
    return true;
  };
  const Status listed = ListAnswers(node, request, take);
  RETURN_IF_ERROR(
      (listed.ok() ? unreadable : listed).Prepend(Msg("read the incidents of log {}", {log})));
  return registry;
}

}  // namespace kembar::client
