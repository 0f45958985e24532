// SPDX-License-Identifier: Apache-2.0
// bucket_config.h — the keys of a configuration that name a bucket. [archive] and [blobs] share
// them.
//
//   std::vector<ConfigKey> keys = BucketKeys(&config.bucket);   // append the section's own keys
//   RETURN_IF_ERROR(section.Read(keys));
//   RETURN_IF_ERROR(FinishBucketConfig(section, file, &config.bucket));
//
// No I/O. Thread-safety: value types.
#pragma once

#include <string>
#include <vector>

#include "node/service/config_file.h"
#include "replicator/base/status.h"

namespace kembar {

struct BucketConfig {
  std::string endpoint;  // "https://s3.example"; empty: no bucket is configured
  std::string bucket;
  std::string access_key;
  std::string secret_key_file;
  std::string region = "us-east-1";
  std::string authorities;      // a file with CA certificates; empty: those of the system
  bool bucket_in_host = false;  // requests go to BUCKET.HOST, and not to HOST/BUCKET
};

// Each of them may be left out, so that a section can do without a bucket.
std::vector<ConfigKey> BucketKeys(BucketConfig* config);

// Checks that the section names a whole bucket, or none at all. Resolves its paths relative to the
// directory of `file`.
Status FinishBucketConfig(const ConfigSection& section, const std::string& file,
                          BucketConfig* config);

// Whether BUCKET.HOST is the name of a host.
bool FitsIntoHost(const BucketConfig& config);

// kInvalid: this is not "https://HOST[:PORT]", or "http://HOST[:PORT]" with a host on loopback.
Status CheckEndpoint(const std::string& endpoint);

}  // namespace kembar
