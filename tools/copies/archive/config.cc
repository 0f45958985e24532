// SPDX-License-Identifier: Apache-2.0
#include "tools/copies/archive/config.h"

#include <fcntl.h>
#include <unistd.h>

#include <cerrno>
#include <filesystem>

#include "node/objects/bucket.h"
#include "node/objects/directory.h"
#include "node/service/config_file.h"
#include "node/service/fd.h"
#include "node/service/files.h"
#include "node/service/random.h"
#include "replicator/base/time.h"

namespace kembar::archive {

Result<ArchiveConfig> ParseConfig(std::string_view text, const std::string& file) {
  constexpr int64_t kHourS = 3'600, kDayS = 24 * kHourS;
  ASSIGN_OR_RETURN(const ConfigFile toml, ConfigFile::Parse(text, file, {"[archive]"}));
  const ConfigSection section = toml.One("archive");
  ArchiveConfig config;
  std::vector<ConfigKey> keys = BucketKeys(&config.bucket);
  keys.insert(
      keys.end(),
      {{"directory", &config.directory, kAnyText, "a folder on a disk, in the place of a bucket"},
       {"key_file", &config.key_file, kNotEmpty, "the file of `archive key`", "archive.key"},
       {"lock_days", &config.lock_days, Between(1, 36'500), "for how long objects are locked"},
       {"overdue_s", &config.overdue_s, Between(0, 366 * kDayS), "when the archive is overdue"},
       {"name", &config.name, kValidName, "its name in alarms"},
       {"logs", &config.logs, kNotEmpty, "the logs that are archived"}});
  RETURN_IF_ERROR(section.Read(keys));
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
  if (config.overdue_s == 0) config.overdue_s = on_disk ? 8 * kDayS : 3 * kHourS;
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
  const Status stored = WriteFile(file, key.Paper(), {.mode = 0600, .must_be_new = true});
  if (stored.ok()) return key;
  if (stored.code() != Code::kExists) return stored;
  return Status(Code::kExists, Msg("{} exists already, and a key is never overwritten", {file}),
                Msg("an archive cannot be read without its key; name another file"));
}

}  // namespace kembar::archive
