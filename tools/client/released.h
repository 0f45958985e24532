// SPDX-License-Identifier: Apache-2.0
// released.h — asks a node which contents of documents are gone on purpose.
//
// One site alone could write any record. So an order counts only if the node itself has carried it
// out, or if the keys of all sites have sealed it. It does not count while another site says that
// it is not agreed.
//
// Thread-safety: may be called from many threads.
#pragma once

#include <string>

#include "replicator/log/release_book.h"
#include "tools/client/fetcher.h"

namespace kembar::client {

struct ReleasedContents {
  ReleasedPuts here;      // this node has let them go, after its own wait
  ReleasedPuts anywhere;  // these, and those that another site may have let go already
  uint64_t shown_at = 0;  // the records up to this index show the orders of `here` as agreed
};

// The first of `nodes` is the one that is read. A log without orders costs one short listing, which
// a node of any version answers.
Result<ReleasedContents> ReadReleasedContents(const Nodes& nodes, const std::string& log);

}  // namespace kembar::client
