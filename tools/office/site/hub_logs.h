// SPDX-License-Identifier: Apache-2.0
// hub_logs.h — every log of a hub's nodes, with its verdict and its worst alarm.
//
// Only these nodes are asked, and what they say of their logs counts. So a hub with 1,000 logs
// answers at once, also when many of the other sites are silent.
//
// Thread-safety: as LogHandle.
#pragma once

#include <algorithm>
#include <optional>
#include <string>
#include <vector>

#include "proto/wire/convert.h"
#include "replicator/health/alarms/verdict.h"
#include "tools/common/client/log_handle.h"

namespace kembar::office {

// One log at one node, with its worst alarm there.
struct HubLog {
  const client::NodeView* node = nullptr;
  // The status is empty if the alarm concerns the whole node.
  const v1::LogStatus* status = &v1::LogStatus::default_instance();
  std::optional<v1::Alarm> alarm = {};  // or the evidence that is missing
  LogVerdict verdict = {};

  Severity severity() const { return alarm ? FromProto(alarm->severity()) : Severity::kOk; }
  std::string name() const { return status->log().empty() ? node->label() : status->log(); }
  bool silent() const { return !node->reachable; }
  // Only the JSON of `hub status` has this row. Its alarm is in the rows of its logs too.
  bool repeats() const { return status->log().empty() && alarm && !alarm->only_logs().empty(); }
  uint64_t packages() const {
    const v1::PackageTotals& count = status->packages();
    return count.complete() + count.incomplete() + count.at_risk() + count.unproven() +
           count.arriving();
  }
  bool without_receiver() const {
    return std::ranges::count(node->status.hub().without_receiver(), status->log()) > 0;
  }
};

// The worst comes first. The result points into the nodes of the handle's cluster, so it is valid
// while a copy of the handle exists and the cluster is not refreshed.
Result<std::vector<HubLog>> ReadHubLogs(const client::LogHandle& handle);

}  // namespace kembar::office
