// SPDX-License-Identifier: Apache-2.0
#include "tools/settings/takeover_file.h"

#include <filesystem>

#include <absl/strings/ascii.h>
#include <absl/strings/str_join.h>
#include <absl/strings/str_split.h>

#include "node/service/config_file.h"
#include "node/service/files.h"
#include "replicator/base/config_text.h"

namespace kembar::admin {
namespace {

constexpr char kTakeoverFileText[] =
    R"(# This site was set up to take over the office. Each night it checks whether it could, and
# both sites warn if not. Every key: docs/more/takeover.md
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

Result<TakeoverConfig> ParseTakeoverConfig(const std::string& text, const std::string& path) {
  TakeoverConfig config;
  config.exists = true;
  ASSIGN_OR_RETURN(const ConfigFile file, ConfigFile::Parse(text, path, {"[takeover]"}));
  const ConfigRange absolute{.text = "an absolute path", .check = CheckAbsolute};
  RETURN_IF_ERROR(file.One("takeover")
                      .Read({{"log", &config.log, kAnyText, "as --log"},
                             {"database", &config.database, kAnyText, "as --database"},
                             {"port", &config.port, kAnyText, "of the PostgreSQL of this server"},
                             {"dir", &config.dir, absolute, "as --dir"},
                             {"owner", &config.owner, kAnyText, "as --owner"},
                             {"set_aside", &config.set_aside, kAnyText, "as --set-aside"},
                             {"extensions", &config.extensions, kAnyText, "as --extension"}}));
  return config;
}

// The file has one table, so a new key goes to its end.
std::string WithTakeoverKey(const std::string& text, const std::string& key,
                            const std::string& value) {
  std::string changed;
  for (const absl::string_view line :
       absl::StrSplit(absl::StripTrailingAsciiWhitespace(text), '\n')) {
    if (absl::StripAsciiWhitespace(line.substr(0, line.find('='))) != key)
      changed += std::string(line) + "\n";
  }
  return changed + key + " = " + value + "\n";
}

}  // namespace

Result<TakeoverConfig> ReadTakeoverConfig(const std::string& config_dir) {
  const std::string path = config_dir + "/" + kTakeoverFile;
  if (std::error_code error; !std::filesystem::exists(path, error)) return TakeoverConfig();
  ASSIGN_OR_RETURN(const std::string text, ReadConfigFile(path));
  return ParseTakeoverConfig(text, path);
}

Status RememberInTakeoverConfig(const std::string& config_dir, const TakeoverConfig& given) {
  const std::string path = config_dir + "/" + kTakeoverFile;
  std::error_code error;
  std::filesystem::create_directories(config_dir, error);
  std::string text = Fill(kTakeoverFileText, {Quoted(given.log)});
  if (std::filesystem::exists(path, error)) {
    ASSIGN_OR_RETURN(text, ReadConfigFile(path));
  }
  for (const auto& [key, value] : {std::pair("database", given.database),
                                   {"dir", given.dir},
                                   {"owner", given.owner},
                                   {"set_aside", given.set_aside}}) {
    if (!value.empty()) text = WithTakeoverKey(text, key, Quoted(value));
  }
  if (!given.extensions.empty()) {
    const auto quote = [](std::string* list, const std::string& name) { *list += Quoted(name); };
    text = WithTakeoverKey(text, "extensions",
                           "[" + absl::StrJoin(given.extensions, ", ", quote) + "]");
  }
  RETURN_IF_ERROR(ParseTakeoverConfig(text, path)
                      .status()
                      .WithHint(Msg("write each key of that file on one line")));
  return WriteFile(path, text, {.mode = 0644});
}

Status WriteTakeoverConfig(const std::string& config_dir, const std::string& log) {
  return WriteFile(config_dir + "/" + kTakeoverFile, Fill(kTakeoverFileText, {Quoted(log)}),
                   {.mode = 0644});
}

}  // namespace kembar::admin
