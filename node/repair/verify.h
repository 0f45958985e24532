// SPDX-License-Identifier: Apache-2.0
// verify.h — reads one log of a store again and recomputes everything that is derived from it: the
// form and place of each record, every Merkle node and the root, the copies of control records, and
// every entry of the index. It also reads the records in quarantine, and every chunk of all
// versions of documents. It also reports chunks that were found damaged since the node started.
//
// It blocks its thread. The log may grow meanwhile: only the records that were there at the
// beginning are checked. It is not an error if a divergent tail is truncated meanwhile. If only the
// index is wrong, it is marked as stale, and the next start rebuilds it.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "node/chunks/blob_store.h"
#include "replicator/log/store.h"

namespace kembar {

struct VerifyProgress {
  uint64_t records = 0;             // records that were checked so far
  uint64_t chunks = 0;              // different chunks that were checked so far
  std::vector<std::string> errors;  // new since the last report; each names the log and the place
  bool done = false;
};

struct VerifyRange {
  std::string log;
  uint64_t last_index = 0;    // the durable index when the verification began
  uint64_t commit_index = 0;  // records after this one may be truncated meanwhile
  size_t read_bytes = size_t{1} << 20;
  BlobStore* blobs = nullptr;  // null: documents are not checked
  // Whether this node has let the content of a put go. That may happen during the verification.
  std::function<bool(uint64_t put)> is_erased = [](uint64_t) { return false; };
};

// Calls `report` now and then, and once with done. `report` returns false to stop.
using VerifyReport = std::function<bool(const VerifyProgress&)>;
void VerifyLog(Store* store, const VerifyRange& range, const VerifyReport& report);

}  // namespace kembar
