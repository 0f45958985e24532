// SPDX-License-Identifier: Apache-2.0
#include "tools/settings/takeover_file.h"

#include <filesystem>

#include "node/service/config_file.h"
#include "node/service/files.h"
#include "replicator/base/config_text.h"

namespace kembar::admin {
namespace {

constexpr char kTakeoverFileText[] =
    R"(# This site was set up to take over the office. Each night it checks whether it could, and
# both sites warn if not. Every key: docs/takeover.md
# If this site only keeps copies, delete this file, and type: kembarctl takeover --dry-run
[takeover]
log = {}
# dir = "/home/file/file_prod"
# owner = "appserv"
)";

Status CheckAbsolute(const std::string& path) {
  if (path.starts_with('/')) return {};
  return {Code::kInvalid, Msg("{} does not begin with /", {Quoted(path)})};
}

}  // namespace

Result<TakeoverConfig> ReadTakeoverConfig(const std::string& config_dir) {
  TakeoverConfig config;
  const std::string path = config_dir + "/" + kTakeoverFile;
  std::error_code error;
  config.exists = std::filesystem::exists(path, error);
  if (!config.exists) return config;
  ASSIGN_OR_RETURN(const std::string text, ReadConfigFile(path));
  ASSIGN_OR_RETURN(const ConfigFile file, ConfigFile::Parse(text, path, {"[takeover]"}));
  const ConfigRange absolute{.text = "an absolute path", .check = CheckAbsolute};
  RETURN_IF_ERROR(file.One("takeover")
                      .Read({{"log", &config.log, kAnyText, "as --log"},
                             {"database", &config.database, kAnyText, "as --database"},
                             {"port", &config.port, kAnyText, "of the PostgreSQL of this server"},
                             {"dir", &config.dir, absolute, "as --dir"},
                             {"owner", &config.owner, kAnyText, "as --owner"}}));
  return config;
}

Status WriteTakeoverConfig(const std::string& config_dir, const std::string& log) {
  return WriteFile(config_dir + "/" + kTakeoverFile, Fill(kTakeoverFileText, {Quoted(log)}),
                   {.mode = 0644});
}

}  // namespace kembar::admin
