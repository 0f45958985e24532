// SPDX-License-Identifier: Apache-2.0
#include "tools/common/settings/takeover_file.h"

#include <filesystem>

#include <absl/strings/ascii.h>
#include <absl/strings/str_join.h>
#include <absl/strings/str_split.h>

#include "node/service/files.h"
#include "replicator/base/config_text.h"

namespace kembar::common {
namespace {

constexpr char kTakeoverFileText[] =
    R"(# This site was set up to take over the office. Each night it checks whether it could, and
# both sites warn if not. Every key: docs/reference/files.md
# If this site only keeps copies, delete this file, and type: kembarctl takeover --dry-run
[takeover]
log = {}
# dir = "/home/file/file_prod"
# owner = "appserv"
)";

Result<TakeoverConfig> ParseTakeoverConfig(const std::string& text, const std::string& path) {
  TakeoverConfig config;
  config.exists = true;
  ASSIGN_OR_RETURN(const ConfigFile file, ConfigFile::Parse(text, path, {"[takeover]"}));
  RETURN_IF_ERROR(file.One("takeover").Read(TakeoverKeys(&config)));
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

std::vector<ConfigKey> TakeoverKeys(TakeoverConfig* config) {
  std::vector<ConfigKey> keys = {
      {"log", &config->options.log, kAnyText,
       "`--log`: the office to restore; empty: the site's only log"},
      {"port", &config->port, kAnyText,
       "the port of the local PostgreSQL to restore into; empty: that of this server's only "
       "PostgreSQL, or else 5432"}};
  for (const TakeoverOption& option : TakeoverOptionTable()) {
    const auto add = [&](auto member) {
      keys.push_back({option.key, &(config->options.*member),
                      option.key == "dir" ? kAbsolutePath : kAnyText, option.key_help});
    };
    if (!option.key.empty()) std::visit(add, option.value);
  }
  return keys;
}

Result<TakeoverConfig> ReadTakeoverConfig(const std::string& config_dir) {
  const std::string path = config_dir + "/" + kTakeoverFile;
  if (std::error_code error; !std::filesystem::exists(path, error)) return TakeoverConfig();
  ASSIGN_OR_RETURN(const std::string text, ReadConfigFile(path));
  return ParseTakeoverConfig(text, path);
}

Status RememberInTakeoverConfig(const std::string& config_dir, const TakeoverOptions& given) {
  const std::string path = config_dir + "/" + kTakeoverFile;
  std::error_code error;
  std::filesystem::create_directories(config_dir, error);
  std::string text = Fill(kTakeoverFileText, {Quoted(given.log)});
  if (std::filesystem::exists(path, error)) {
    ASSIGN_OR_RETURN(text, ReadConfigFile(path));
  }
  ASSIGN_OR_RETURN(const TakeoverConfig before, ParseTakeoverConfig(text, path));
  const auto quote = [](std::string* list, const std::string& one) { *list += Quoted(one); };
  for (const TakeoverOption& option : TakeoverOptionTable()) {
    const std::string values = absl::StrJoin(ValuesOf(given, option), ", ", quote);
    if (option.key.empty() || values.empty() ||
        ValuesOf(before.options, option) == ValuesOf(given, option))
      continue;
    text = WithTakeoverKey(text, std::string(option.key),
                           option.IsList() ? "[" + values + "]" : values);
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

}  // namespace kembar::common
