// SPDX-License-Identifier: Apache-2.0
// erased_contents.h — asks a node which contents of documents have been erased.
//
// One site alone could write any record. So an order counts only if the node itself has carried it
// out, or if the keys of all sites have sealed it. It does not count while another site says that
// it is not agreed.
//
// Thread-safety: may be called from many threads.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>

#include "replicator/log/erasure_orders.h"
#include "tools/common/client/fetcher.h"
#include "tools/common/client/log_handle.h"

namespace kembar::client {

// The first of `nodes` is the one that is read. A log without orders costs one short listing, which
// a node of any version answers.
Result<ErasedContents> ReadErasedContents(const Nodes& nodes, const std::string& log);
// The orders by which `node` has let contents go, by the records of these contents. A node that
// cannot tell must not stop a restore, so that is only a warning.
std::map<uint64_t, std::string> ErasedRecords(const LogHandle& handle,
                                              const std::shared_ptr<NodeStubs>& node);

}  // namespace kembar::client
