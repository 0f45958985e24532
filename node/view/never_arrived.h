// SPDX-License-Identifier: Apache-2.0
// never_arrived.h — the versions of files whose contents were still on their way when their site
// fell silent. After an outage, a mirror gets the records first.
//
// Such a version lies after this site's recovery point, so nothing has promised it. It counts as
// not yet recorded: it is no doubt in a failover, and a restore takes the version before it.
//
// Thread-safety: any thread.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "node/content/ledgers.h"

namespace kembar {

// Returns their records, ascending. There are none while contents or records are damaged here, or
// without a recovery point. Nor are there any while this node lacks contents from before its time,
// which an earlier mirror may have promised.
Result<std::vector<uint64_t>> NeverArrived(const Store& store, const DocumentLedgers& ledgers,
                                           const std::string& log, const ReplicaStatus& status);

}  // namespace kembar
