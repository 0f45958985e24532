// SPDX-License-Identifier: Apache-2.0
// staying_sites.h — whether a log's remaining sites hold everything, before a site is removed.
//
// Thread-safety: none. LackOfStayingSite is pure.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "replicator/base/msg.h"
#include "replicator/log/control.h"
#include "tools/common/client/log_handle.h"

namespace kembar::common {

// Why this site is not known to be a whole copy up to the record `until`. Empty: it is one.
Msg LackOfStayingSite(const client::NodeView& site, const std::string& log, uint64_t until);

// Asks each site of `staying`, and gives it some seconds for what is on its way.
Result<std::vector<Msg>> FindLacksOfStayingSites(const client::LogHandle& handle,
                                                 const Config& staying);

}  // namespace kembar::common
