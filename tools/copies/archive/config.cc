// SPDX-License-Identifier: Apache-2.0
#include "tools/copies/archive/config.h"

#include <fcntl.h>
#include <unistd.h>

#include <cerrno>

#include "node/objects/bucket.h"
#include "node/objects/directory.h"
#include "node/service/fd.h"
#include "node/service/files.h"
#include "node/service/random.h"
#include "replicator/base/time.h"

namespace kembar::archive {
namespace {

constexpr int64_t kArchiveHourS = 3'600, kArchiveDayS = 24 * kArchiveHourS;

}  // namespace

std::vector<ConfigKey> ArchiveKeys(ArchiveConfig* config) {
  std::vector<ConfigKey> keys = BucketKeys(&config->bucket);
  keys.insert(
      keys.end(),
      {{"directory", &config->directory, kAnyText,
        "a directory on [a removable disk](../more/archive.md#use-a-removable-disk), instead of a "
        "bucket"},
       {"key_file", &config->key_file, kNotEmpty,
        "the file with the encryption key, which the command `archive key` creates", "archive.key"},
       {"lock_days", &config->lock_days, Between(1, 36'500),
        "how long objects are locked. With Ceph, keep the end of the lock before the year 2106, "
        "because some versions cannot store a later date"},
       {"overdue_s", &config->overdue_s, Between(0, 366 * kArchiveDayS),
        "Kembar raises an alarm if no run has finished for this many seconds; 0: 3 hours, or 8 "
        "days for a disk"},
       {"name", &config->name, kValidName,
        "the archive's name in alarms; empty: the bucket's name, or `disk`. Kembar appends a "
        "fingerprint of the encryption key, as in `arsip-3f09c2`"},
       {"logs", &config->logs, kNotEmpty,
        "at a hub, the offices to archive, such as `[\"tebo\"]`; empty: all logs of this site. On "
        "the command line, `--log` selects a single one"}});
  return keys;
}

Result<ArchiveConfig> ParseConfig(std::string_view text, const std::string& file) {
  ASSIGN_OR_RETURN(const ConfigFile toml, ConfigFile::Parse(text, file, {"[archive]"}));
  const ConfigSection section = toml.One("archive");
  ArchiveConfig config;
  RETURN_IF_ERROR(section.Read(ArchiveKeys(&config)));
  RETURN_IF_ERROR(FinishBucketConfig(section, file, &config.bucket));
  const bool on_disk = !config.directory.empty();
  if (on_disk != config.bucket.endpoint.empty()) {
    return section.Error(
        "directory", Msg("an archive needs either a bucket or a directory"),
        Msg("set endpoint, bucket, access_key and secret_key_file, or only directory"));
  }
  config.directory = BesideFile(config.directory, file);
  config.key_file = BesideFile(config.key_file, file);
  if (config.name.empty()) config.name = on_disk ? "disk" : config.bucket.bucket;
  if (config.overdue_s == 0) config.overdue_s = on_disk ? 8 * kArchiveDayS : 3 * kArchiveHourS;
  return config;
}

int64_t ArchiveSetup::lock_us() const { return on_disk() ? 0 : config.lock_days * kDayUs; }

Result<std::unique_ptr<ObjectStore>> ArchiveSetup::OpenStore() const {
  return on_disk() ? OpenObjectDirectory(config.directory) : OpenBucket(config.bucket);
}

Result<ArchiveSetup> ReadSetup(const std::string& file) {
  ASSIGN_OR_RETURN(const std::string text, ReadConfigFile(file));
  ASSIGN_OR_RETURN(ArchiveConfig config, ParseConfig(text, file));
  const Result<std::string> paper = ReadConfigFile(config.key_file);
  RETURN_IF_ERROR(
      paper.status().WithHint(Msg("type the key from its paper into this file; only for a new "
                                  "archive: kembarctl archive key")));
  ASSIGN_OR_RETURN(ArchiveKey key,
                   ArchiveKey::FromPaper(*paper).Prepend(Msg::Plain(config.key_file)));
  return ArchiveSetup{std::move(config), std::move(key)};
}

Result<ArchiveKey> MakeKeyFile(const std::string& file) {
  ArchiveKey key(RandomBytes(ArchiveKey::kBytes));
  const Status stored = WriteFile(file, key.Paper(), {.must_be_new = true});
  if (stored.ok()) return key;
  if (stored.code() != Code::kExists) return stored;
  return Status(Code::kExists, Msg("{} exists already, and a key is never overwritten", {file}),
                Msg("an archive cannot be read without its key; name another file"));
}

}  // namespace kembar::archive
