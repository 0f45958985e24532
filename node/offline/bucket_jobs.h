// SPDX-License-Identifier: Apache-2.0
// bucket_jobs.h — what an operator does with the bucket of a stopped node. If root calls one of
// these, the process becomes the owner of the data directory. Each may be repeated after a crash.
//
// Thread-safety: none.
#pragma once

#include <cstdint>
#include <functional>
#include <string>

#include "node/objects/bucket_config.h"
#include "replicator/base/status.h"

namespace kembar::offline {

inline constexpr char kTakeBucketOption[] = "--take-bucket";
inline constexpr char kLeaveBucketOption[] = "--leave-bucket";

struct BucketJob {
  std::string data;  // the node's data directory
  std::string node;  // its name
  BucketConfig bucket;
  uint64_t reserve_bytes = 0;  // what must stay free on its disk
  std::function<void(const Msg& line)> print;
};

// Makes a folder of the bucket that of this node (node/chunks/bucket_claim.h).
Status TakeBucket(const BucketJob& job, const std::string& folder);
// Fetches all packs to the local disk. The objects stay. kFull: the disk cannot take them.
Status LeaveBucket(const BucketJob& job);

}  // namespace kembar::offline
