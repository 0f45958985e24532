// SPDX-License-Identifier: Apache-2.0
// node.h — creates the parts of a node, starts them in order, and stops them in reverse order.
//
//   data directory -> engine -> links to peers -> gRPC server -> HTTP server -> watch
//
// The watch checks the free space and the store once a second. If there is less space than the
// reserve, appends are refused while there is still space to shut down. After a failed write the
// store stays closed, and the node asks through `on_failure` to be stopped. A restart continues
// from what is durable.
//
// Thread-safety: one thread calls the Daemon. The watch's thread calls `on_failure`, once.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "node/config/config.h"
#include "node/service/daemon.h"
#include "replicator/base/status.h"

namespace kembar {

// Checks that the certificate belongs to this node. Without one, the node must listen on loopback.
Status CheckExposure(const NodeConfig& config);

// Adds the tests of `kembard --check`: certificates, port, data directory, and each peer with its
// clock. Another kembard may be running with this configuration. Do not call UseTls before this.
// `config` must live until the process ends.
void AddNodeChecks(const NodeConfig& config, CheckRun* run);

// Returns `damage` with the remedy that fits. It advises --rebuild only if a peer answers and holds
// a copy.
Status WithRecoveryHint(const NodeConfig& config, const Status& damage);

// What the node needs from the code for older formats, which it does not know. Both get the data
// directory, and may be unset.
struct OlderFormats {
  std::function<Status(const std::string&)> prepare;  // runs before the store is opened
  std::function<CheckResult(const std::string&)> check;
  std::function<Status(const NodeConfig&, bool repairs)> enter = {};  // runs before any change
};

// Creates the node of kembard. Load replaces `config`. If Start fails, nothing is left running.
// Stop refuses new work, finishes running writes, ends calls after a wait, and closes the store.
std::unique_ptr<Daemon> NewNode(NodeConfig config, std::function<void()> on_failure,
                                OlderFormats older = {});

inline constexpr char kSalvageOption[] = "--salvage";
inline constexpr char kRebuildOption[] = "--rebuild";
// For `kembard --rebuild`: renames a damaged data directory, and returns its new name,
// DATA.damaged-YYYYMMDD-HHMMSS (local time). The node then starts as an empty mirror and fetches
// everything from the other site. kInvalid: there is no [[peer]] to fetch from. kNotFound: there is
// no directory. kUnavailable: a running kembard uses it.
//
// Nothing is deleted. Only an operator may decide this, never the program: an empty node has
// forgotten its promises, and what no other node held is only in the renamed directory.
Result<std::string> SetDataAside(const NodeConfig& config, int64_t wall_s);

}  // namespace kembar
