// SPDX-License-Identifier: Apache-2.0
// damage_alarms.h — the alarms about a disk that damages data. NodeAlarms raises them.
//
// Pure.
#pragma once

#include <string>
#include <vector>

#include "replicator/health/alarms/alarms.h"

namespace kembar {

// Those about the whole node.
std::vector<Alarm> DiskHealthAlarms(const NodeFacts& facts);
// Those about one of its logs.
std::vector<Alarm> DamageAlarms(const NodeFacts& facts, const LogFacts& log);

}  // namespace kembar
