// SPDX-License-Identifier: Apache-2.0
#include "node/watch/notified.h"

#include <sys/stat.h>

#include <algorithm>
#include <atomic>
#include <cerrno>
#include <cstdlib>
#include <filesystem>
#include <optional>
#include <sstream>

#include "node/service/clock.h"
#include "node/service/config_file.h"
#include "node/service/files.h"
#include "node/service/host.h"
#include "node/service/log.h"
#include "replicator/base/config_text.h"

namespace kembar {
namespace {

// No alarm has a place for this error, but `doctor` shows it from the journal. Once a minute.
void NoteUnreadable(const Status& error) {
  static std::atomic<int64_t> next_ms = 0;
  if (MonoMs() < next_ms) return;
  next_ms = MonoMs() + 60'000;
  LogWarning("notify_state_unknown error=\"{}\"", error.ToString());
}

std::string NoteOfNotify(const std::string& folder) {
  Result<std::string> text = ReadFileIfAny(folder + "/" + kUndeliveredNote);
  if (!text.ok()) NoteUnreadable(text.status());
  return text.ok() ? *std::move(text) : "";
}

// 0: there is no such file.
int64_t FileWrittenUs(const std::filesystem::path& file, int64_t if_unknown = 0) {
  struct stat facts {};
  if (::stat(file.c_str(), &facts) != 0) {
    if (errno == ENOENT || errno == ENOTDIR) return 0;
    NoteUnreadable(SystemError(Msg::Plain(file.native())));
    return if_unknown;
  }
  return int64_t{facts.st_mtim.tv_sec} * 1'000'000 + facts.st_mtim.tv_nsec / 1'000;
}

// The first line of the note is about the whole node. Each further one begins with a log and a tab.
void ReadUndelivered(const std::string& data, NodeFacts* facts) {
  std::string text = NoteOfNotify(data + "/..");
  if (text.empty()) text = NoteOfNotify(kStateFolder);
  std::istringstream lines(text);
  std::getline(lines, facts->undelivered);
  for (std::string log, what; std::getline(lines, log, '\t') && std::getline(lines, what);) {
    if (facts->logs.contains(log)) facts->logs.at(log).undelivered = what;
  }
}

// The `logs` of all receivers, with each name in quotes. Nothing: the file cannot be used, and
// kembar-notify raises that alarm.
std::optional<std::string> LogsOfReceivers(const std::string& file) {
  const Result<std::string> text = ReadFileIfAny(file);
  if (!text.ok()) return std::nullopt;
  const auto parsed = ConfigFile::Parse(*text, file, {kTopOfFile, "[[mail]]", "[[webhook]]"});
  if (!parsed.ok()) return std::nullopt;
  std::string logs;
  for (const char* kind : {"mail", "webhook"}) {
    for (const ConfigSection& receiver : parsed->All(kind)) logs += receiver.Json("logs");
  }
  return logs;
}

}  // namespace

// On an installed server, the notifier is expected to run if notify.toml exists. Elsewhere it is
// expected once it has left its note (the file `undelivered`). Each time below is a file's mtime,
// and 0 if the file is absent. A notify.toml that cannot be examined counts as present.
void DescribeNotify(const std::string& config_file, const std::string& data, int64_t uptime_ms,
                    NodeFacts* facts) {
  const std::filesystem::path folder = std::filesystem::path(config_file).parent_path();
  const bool installed = folder == "/etc/kembar";
  const int64_t config_us = FileWrittenUs(folder / "notify.toml", /*if_unknown=*/1);
  const int64_t set_up_us = installed ? config_us : 0;
  int64_t ran_us = FileWrittenUs(std::filesystem::path(data) / ".." / kUndeliveredNote);
  if (installed) {
    const int64_t usual_us = FileWrittenUs(std::filesystem::path(kStateFolder) / kUndeliveredNote);
    ran_us = set_up_us == 0 ? 0 : std::max(ran_us, usual_us);
  }
  if (set_up_us == 0 && ran_us == 0) {
    // `init` writes both files.
    const bool by_init = FileWrittenUs(folder / "notify.draft.toml") != 0 ||
                         (installed && FileWrittenUs(folder / "kembarctl.toml") != 0);
    facts->no_notifier = by_init && config_us == 0;
    return;
  }
  facts->notified_us = ran_us;
  // The silence counts from the last run, or from a later change of the configuration.
  facts->notify_silent_ms = std::abs(facts->wall_us - std::max(ran_us, set_up_us)) / 1'000;
  // Its timer did not run while the server was off.
  if (installed) facts->notify_silent_ms = std::min(facts->notify_silent_ms, uptime_ms);
}

void DescribeReceivers(const std::string& config_file, const std::string& data, NodeFacts* facts) {
  ReadUndelivered(data, facts);
  if (std::ranges::none_of(facts->logs, [](const auto& log) { return log.second.hub; })) return;
  const std::optional<std::string> named = LogsOfReceivers(BesideFile("notify.toml", config_file));
  for (auto& [name, log] : facts->logs) {
    log.without_receiver = log.hub && named && named->find(Quoted(name)) == std::string::npos;
  }
}

}  // namespace kembar
