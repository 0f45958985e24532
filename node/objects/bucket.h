// SPDX-License-Identifier: Apache-2.0
// bucket.h — the S3 client: a bucket as a store of objects (objects.h).
//
// It speaks only to the configured endpoint, and only with the configured key. It uses no proxy,
// and follows no redirection. It addresses the bucket by path, unless the configuration or the
// server asks for the host name. Each body is sent with its MD5, which the server checks. A request
// that fails for a passing reason is repeated after growing pauses.
//
// Thread-safety: see objects.h. Each call under way has a connection, which later calls use again.
#pragma once

#include <cstdint>
#include <memory>

#include "node/objects/bucket_config.h"
#include "node/objects/objects.h"

namespace kembar {

struct BucketOptions {
  int64_t connect_ms = 20'000;
  // A transfer fails when no byte has moved for this long. It may take as long as it needs.
  int64_t stall_ms = 60'000;
  int attempts = 6;
  int64_t first_pause_ms = 500;  // each later pause is twice as long
  int page_entries = 1'000;      // how many entries of a listing are asked for at once
};

// Reads the secret key, and sends no request. kInvalid: a file of the configuration is unusable.
Result<std::unique_ptr<ObjectStore>> OpenBucket(const BucketConfig& config,
                                                const BucketOptions& options = {});

}  // namespace kembar
