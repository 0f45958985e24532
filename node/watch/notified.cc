// SPDX-License-Identifier: Apache-2.0
#include "node/watch/notified.h"

#include <sys/stat.h>

#include <algorithm>
#include <cstdlib>
#include <filesystem>

#include "node/service/host.h"

namespace kembar {
namespace {

// 0: there is no such file.
int64_t FileWrittenUs(const std::filesystem::path& file) {
  struct stat facts {};
  if (::stat(file.c_str(), &facts) != 0) return 0;
  return int64_t{facts.st_mtim.tv_sec} * 1'000'000 + facts.st_mtim.tv_nsec / 1'000;
}

}  // namespace

// On an installed server, notify.toml switches the messages on and off. Elsewhere the note does.
void DescribeNotify(const std::string& config_file, const std::string& data, int64_t uptime_ms,
                    NodeFacts* facts) {
  const std::filesystem::path folder = std::filesystem::path(config_file).parent_path();
  const bool installed = folder == "/etc/kembar";
  const int64_t set_up_us = installed ? FileWrittenUs(folder / "notify.toml") : 0;
  int64_t ran_us = FileWrittenUs(std::filesystem::path(data) / ".." / kUndeliveredNote);
  if (installed) {
    const int64_t usual_us = FileWrittenUs(std::filesystem::path(kStateFolder) / kUndeliveredNote);
    ran_us = set_up_us == 0 ? 0 : std::max(ran_us, usual_us);
  }
  if (set_up_us == 0 && ran_us == 0) {
    // `init` writes both files.
    const bool by_init = FileWrittenUs(folder / "notify.draft.toml") != 0 ||
                         (installed && FileWrittenUs(folder / "kembarctl.toml") != 0);
    facts->no_notifier = by_init && FileWrittenUs(folder / "notify.toml") == 0;
    return;
  }
  facts->notified_us = ran_us;
  facts->notify_silent_ms = std::abs(facts->wall_us - std::max(ran_us, set_up_us)) / 1'000;
  // Its timer did not run while the server was off.
  if (installed) facts->notify_silent_ms = std::min(facts->notify_silent_ms, uptime_ms);
}

}  // namespace kembar
