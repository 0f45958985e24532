// SPDX-License-Identifier: Apache-2.0
#include "tools/common/settings/running_daemons.h"

#include <filesystem>
#include <sstream>

#include "node/service/files.h"
#include "replicator/base/decimal.h"

namespace kembar::common {

std::optional<std::string> ConfigOfDaemon(const std::vector<std::string>& words,
                                          const std::string& program) {
  if (words.empty() || std::filesystem::path(words.front()).filename() != program) return {};
  constexpr std::string_view kJoined = "--config=";
  std::optional<std::string> config;
  for (size_t i = 1; i < words.size(); ++i) {
    if (words[i] == "--check" || words[i] == "--print-config" || words[i] == "--guard" ||
        words[i].starts_with("--removal"))
      return {};
    if (words[i - 1] == "--config") config = words[i];
    if (words[i].starts_with(kJoined)) config = words[i].substr(kJoined.size());
  }
  return config;
}

std::vector<RunningDaemon> RunningDaemons(const std::string& program) {
  std::vector<RunningDaemon> daemons;
  std::error_code error;
  for (const auto& process : std::filesystem::directory_iterator("/proc", error)) {
    std::istringstream line(ContentOrNothing(process.path() / "cmdline"));
    std::vector<std::string> words;
    for (std::string word; std::getline(line, word, '\0');) words.push_back(word);
    const std::optional<std::string> its = ConfigOfDaemon(words, program);
    if (!its) continue;
    // An absolute path replaces what stands before it.
    RunningDaemon one{.config = process.path() / "cwd" / *its};
    if (ReadNumber(process.path().filename().string(), &one.process))
      daemons.push_back(std::move(one));
  }
  return daemons;
}

}  // namespace kembar::common
