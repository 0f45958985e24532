// SPDX-License-Identifier: Apache-2.0
// servers.h — the S3 server for the tests of buckets. tests/e2e/node/objects/s3_test.py starts it,
// and names it in the environment. Without a server, these tests are not instantiated.
#pragma once

#include <cstdlib>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "node/objects/bucket.h"
#include "replicator/base/check.h"

namespace kembar::s3_test {

inline std::string FromEnvironment(const char* variable) {
  const char* const value = std::getenv(variable);
  return value == nullptr ? "" : value;
}

// These names, if there is a server; otherwise none.
inline std::vector<std::string> WithServer(std::vector<std::string> names) {
  if (FromEnvironment("KEMBAR_S3_ENDPOINT").empty()) names.clear();
  return names;
}

// The server has the buckets "plain" and "locked". `way` is the variable with the endpoint.
inline BucketConfig ServerConfig(const std::string& bucket,
                                 const char* way = "KEMBAR_S3_ENDPOINT") {
  return {.endpoint = FromEnvironment(way),
          .bucket = bucket,
          .access_key = FromEnvironment("KEMBAR_S3_ACCESS_KEY"),
          .secret_key_file = FromEnvironment("KEMBAR_S3_SECRET_FILE")};
}

inline std::unique_ptr<ObjectStore> Opened(const BucketConfig& config,
                                           const BucketOptions& options = {}) {
  auto bucket = OpenBucket(config, options);
  CHECK(bucket.ok());
  return *std::move(bucket);
}

}  // namespace kembar::s3_test
