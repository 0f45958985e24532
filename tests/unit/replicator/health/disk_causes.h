// SPDX-License-Identifier: Apache-2.0
// disk_causes.h — a cause for each condition about the data or the free space on a node's disk.
#pragma once

#include <functional>
#include <map>

#include "replicator/base/time.h"
#include "replicator/health/alarms/alarms.h"

namespace kembar {

// They expect the 9 GiB that WellNode has free.
inline std::map<Condition, std::function<void(NodeFacts*, ReplicaStatus*)>> DiskCauses() {
  constexpr uint64_t kUsed = uint64_t{91} << 30;
  return {
      {Condition::kBeingFilled,
       [](NodeFacts* node, ReplicaStatus*) {
         LogFacts& log = node->logs.begin()->second;
         log.proof.sites.front().fresh = false;
         log.filling = {.documents = 40, .coming = true};
       }},
      {Condition::kOldFilesComing,
       [](auto* node, auto*) { node->logs.begin()->second.fill_left = FillProgress{.files = 40}; }},
      {Condition::kOldFilesLackSpace,
       [](NodeFacts* node, ReplicaStatus*) {
         node->logs.begin()->second.fill_left = FillProgress{.lacks_space = true};
       }},
      {Condition::kIndexBuilding,
       [](NodeFacts* node, ReplicaStatus*) { node->logs.begin()->second.indexed_to = 3; }},
      {Condition::kPacksUnread,
       [](NodeFacts* node, ReplicaStatus*) { node->logs.begin()->second.packs_read_percent = 40; }},
      {Condition::kDiskFull, [](auto* node, auto*) { node->disk_full = true; }},
      {Condition::kDocumentsRefused, [](auto* node, auto*) { node->documents_refused = true; }},
      {Condition::kDiskFillsSoon,
       [](auto* node, auto*) { node->disk_full_us = node->wall_us + 7 * kDayUs; }},
      {Condition::kDiskNearlyUsed,
       [](NodeFacts* node, ReplicaStatus*) {
         node->disk_fill = {.used_bytes = kUsed, .own_bytes = kUsed};
       }},
      {Condition::kDiskMostlyUsed, [](auto* node, auto*) { node->disk_fill.used_bytes = kUsed; }},
      {Condition::kQuotaFull,
       [](NodeFacts* node, ReplicaStatus*) {
         node->logs.begin()->second.space = {.bytes = 101 << 20, .quota_bytes = 100 << 20};
       }},
      {Condition::kNoSpace,
       [](NodeFacts* node, ReplicaStatus*) {
         node->logs.begin()->second.space.refused = "disk nearly full";
       }},
      {Condition::kFewInodes, [](auto* node, auto*) { node->disk_fill.free_inodes = 99; }},
  };
}

}  // namespace kembar
