// SPDX-License-Identifier: Apache-2.0
// well_node.h — the facts of a primary that raises no alarm.
#pragma once

#include "node/http/pages.h"
#include "tests/unit/common/node_views.h"

namespace kembar {

inline constexpr char kLogId[] = "lpse";

inline NodeSnapshot WellNode() {
  NodeSnapshot node;
  node.node = "tebo";
  node.wall_us = common::kNow;
  node.source_silence_ms = 1'800'000;
  node.disk_free_bytes = uint64_t{9} << 30;
  node.disk_reserve_bytes = uint64_t{1} << 30;
  ReplicaStatus& status = node.logs[kLogId];
  status.role = Role::kPrimary;
  status.state = LogState::kProtected;
  status.durable_index = 100;
  status.control.config.members = {{"tebo", "tebo:1"}, {"jambi", "jambi:1"}};
  node.logs[kLogId].proof = {
      .sites = {{"tebo", common::kNow, 0, true}, {"jambi", common::kNow, 0, true}},
      .last_record_us = common::kNow};
  return node;
}

}  // namespace kembar
