// SPDX-License-Identifier: Apache-2.0
// erased_contents.h — asks a node which contents of documents have been erased.
//
// One site alone could write any record. So an order counts only if the node itself has carried it
// out, or if the keys of all sites have sealed it. It does not count while another site says that
// it is not agreed.
//
// Thread-safety: may be called from many threads.
#pragma once

#include <string>

#include "replicator/log/erasure_orders.h"
#include "tools/common/client/fetcher.h"

namespace kembar::client {

// The first of `nodes` is the one that is read. A log without orders costs one short listing, which
// a node of any version answers.
Result<ErasedContents> ReadErasedContents(const Nodes& nodes, const std::string& log);

}  // namespace kembar::client
