// SPDX-License-Identifier: Apache-2.0
// revert_takeover.h — the steps that only the old server needs, when the office reverts a takeover
// (docs/guide/09-go-home.md). Each may be repeated after an interruption.
//
// Thread-safety: none.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "replicator/health/recovery/takeovers.h"
#include "tools/common/client/log_handle.h"

namespace kembar::office {

// The first takeover that has moved `source` away after this machine last recorded it. Nothing:
// this machine never was its writer, or the source has moved in another way.
Result<std::optional<TakeoverRecord>> FindTakeoverFromHere(const client::LogHandle& handle,
                                                           const std::string& source,
                                                           const std::string& site);

// Waits until the agents of `sources` have recorded all that the other SPSE has accepted so far.
Status AwaitOtherAgents(const client::LogHandle& handle, const std::set<std::string>& sources);
// Stops these agents. If one is silent, or has recorded new work after record `index`, they go on,
// and the error says why.
Status StopOtherAgents(const client::LogHandle& handle, const std::set<std::string>& sources,
                       uint64_t index);

// Switches over to `site`, unless it is the primary one.
Status BringPrimaryHere(const client::LogHandle& handle, const std::string& site,
                        const std::string& reason);

// Records that SPSE works at `site`, in the form of a takeover, which every release reads. Its data
// continues record `as_of`; 0: the newest one. `displaced` becomes the list of late data, and what
// was listed as late at this server is so no longer.
Status RecordReturn(const client::LogHandle& handle, const std::string& site, uint64_t as_of,
                    const std::vector<LateFind>& displaced);

}  // namespace kembar::office
