// SPDX-License-Identifier: Apache-2.0
// notified.h — whether kembar-notify runs on this server. It writes its note for the node at every
// run, so the note's age is its heartbeat. That needs no log, and so works while the link is down.
//
// Thread-safety: any thread.
#pragma once

#include <cstdint>
#include <string>

#include "replicator/health/alarms/alarms.h"

namespace kembar {

// Sets `no_notifier`, `notified_us` and `notify_silent_ms`, by `wall_us`. `config_file` is the
// node's own, and `data` its data directory.
void DescribeNotify(const std::string& config_file, const std::string& data, int64_t uptime_ms,
                    NodeFacts* facts);

// Sets `undelivered` of the node and of its logs, and `without_receiver` of the logs of a hub.
void DescribeReceivers(const std::string& config_file, const std::string& data, NodeFacts* facts);

}  // namespace kembar
