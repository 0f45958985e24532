// SPDX-License-Identifier: Apache-2.0
// split_brain.h — waits for the end of a split brain. A repair ends it at one site, but the primary
// refuses records until it has compared the logs again, which takes several round trips. These
// functions read only what the nodes of every release report.
//
// Thread-safety: none.
#pragma once

#include <cstdint>
#include <string>

#include "tools/common/client/log_handle.h"

namespace kembar::office {

// The site whose log has stopped, because it contradicts that of the primary site; empty: none.
// `except` does not count.
std::string DivergedSite(const client::LogHandle& handle, const std::string& except = {});

// A site that was given the primary's log, from this record on.
struct RepairedSite {
  std::string name;
  uint64_t from_index = 0;
};

// Whether the node with this status is a primary that accepts records. Pure.
bool AcceptsRecords(const v1::LogStatus& log);
// Whether that primary has an acknowledgement from after the repair. Until then, a refusal of that
// site may still be on its way, and stop the primary when it arrives. Pure.
bool FollowsAgain(const v1::LogStatus& log, const RepairedSite& site);

// Waits until `primary` accepts records. It gives up after --timeout without progress, or when the
// repaired site has diverged again.
Status AwaitRecordsAccepted(const client::LogHandle& handle, const std::string& primary,
                            const RepairedSite& repaired);

}  // namespace kembar::office
