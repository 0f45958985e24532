// SPDX-License-Identifier: Apache-2.0
// config.h — the file archive.toml (docs/reference/files.md), and the store and the key that it
// names.
//
// Thread-safety: value types.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "node/objects/bucket_config.h"
#include "node/objects/objects.h"
#include "node/service/config_file.h"
#include "replicator/base/status.h"
#include "tools/copies/archive/key.h"

namespace kembar::archive {

struct ArchiveConfig {
  BucketConfig bucket;
  std::string directory;  // in the place of a bucket
  std::string key_file;
  int64_t lock_days = 365;
  int64_t overdue_s = 0;
  std::string name;
  std::vector<std::string> logs;
};
std::vector<ConfigKey> ArchiveKeys(ArchiveConfig* config);
// Resolves paths relative to the directory of `file`, and fills in the defaults.
Result<ArchiveConfig> ParseConfig(std::string_view text, const std::string& file);

// An archive that is set up. Its store is opened later, so that a failure there can be reported.
struct ArchiveSetup {
  ArchiveConfig config;
  ArchiveKey key;

  // The name in reports and alarms. An archive with another key is another archive.
  std::string name() const { return config.name + "-" + key.Fingerprint(); }
  bool on_disk() const { return !config.directory.empty(); }
  // 0: the store has no locks.
  int64_t lock_us() const;
  Result<std::unique_ptr<ObjectStore>> OpenStore() const;
};
Result<ArchiveSetup> ReadSetup(const std::string& file);

// Writes a new key, which only its owner can read. kExists: the file exists, and is not changed.
Result<ArchiveKey> MakeKeyFile(const std::string& file);

}  // namespace kembar::archive
