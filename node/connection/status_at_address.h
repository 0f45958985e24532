// SPDX-License-Identifier: Apache-2.0
// status_at_address.h — asks one node for its status, on a connection of its own.
//
// Thread-safety: any thread, but no event loop, because it blocks.
#pragma once

#include <chrono>
#include <string>

#include "kembar/v1/admin.pb.h"
#include "replicator/base/status.h"

namespace kembar {

// If the node cannot be reached, the error says what a probe has seen (probe.h). A new connection
// takes four round trips, of up to two seconds each on a slow link.
Result<v1::StatusResponse> StatusAtAddress(
    const std::string& address, std::chrono::milliseconds wait = std::chrono::seconds(9));

}  // namespace kembar
