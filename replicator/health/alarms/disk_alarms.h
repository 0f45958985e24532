// SPDX-License-Identifier: Apache-2.0
// disk_alarms.h — the alarms about the free space on a node's disk (docs/more/space.md).
//
// Pure.
#pragma once

#include <vector>

#include "replicator/health/alarms/alarms.h"

namespace kembar {

// What a person must act on.
std::vector<Alarm> DiskSpaceAlarms(const NodeFacts& facts);
// A large disk that other programs have filled may stay so for years. That is only a note.
std::vector<Alarm> DiskSpaceNotes(const NodeFacts& facts);
// kNoInodes if the disk refuses records although it has enough free bytes; otherwise kNone.
Cause CauseOfFullDisk(const NodeFacts& facts);

}  // namespace kembar
