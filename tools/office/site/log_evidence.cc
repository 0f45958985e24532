// SPDX-License-Identifier: Apache-2.0
#include "tools/office/site/log_evidence.h"

#include <absl/strings/ascii.h>
#include <absl/strings/match.h>
#include <absl/strings/str_split.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <fstream>
#include <sstream>

#include "node/service/awaiting.h"
#include "node/service/files.h"
#include "replicator/base/decimal.h"
#include "replicator/base/escape.h"
#include "replicator/base/json.h"
#include "replicator/base/time.h"
#include "replicator/text/texts.h"
#include "tools/common/postgres/server_log.h"
#include "tools/office/site/this_server.h"

namespace kembar::office {
namespace {

constexpr uintmax_t kLogTailBytes = 1 << 20;

// Each start rewrites this file once it has read its configuration.
std::filesystem::path MarkOfLastStart(const InstalledCluster& cluster) {
  return cluster.data_dir / "postmaster.opts";
}

bool IsWrittenSinceStart(const InstalledCluster& cluster, const std::filesystem::path& file) {
  return LastModified(file) >= LastModified(MarkOfLastStart(cluster));
}

// Follows current_logfiles, whose lines are like "stderr log/postgresql-Mon.log". False: the
// collector has not written one.
bool AddCurrentLogFile(const InstalledCluster& cluster, ServerLogPlaces* places) {
  std::error_code error;
  const std::filesystem::path list = cluster.data_dir / "current_logfiles";
  if (!std::filesystem::is_regular_file(list, error)) return false;
  std::istringstream lines(ContentOrNothing(list));
  for (std::string format, file; lines >> format >> std::ws && std::getline(lines, file);) {
    if (format == "stderr") {
      places->files.push_back(cluster.data_dir / file);
      places->unparsed.clear();
      return true;
    }
    places->unparsed = cluster.data_dir / file;
  }
  return !places->unparsed.empty();
}

// A start that fails may end before its collector has written current_logfiles.
void AddNewestLogFile(const InstalledCluster& cluster, bool is_plain, ServerLogPlaces* places) {
  const std::filesystem::path dir = cluster.data_dir / cluster.settings.Get("log_directory", "log");
  const Awaiting awaiting(Awaited::kPath, dir.native());
  const std::string pattern = cluster.settings.Get("log_filename", "postgresql-");
  std::vector<std::filesystem::path> files = EntriesOfDirectory(dir);
  std::erase_if(files, [&](const std::filesystem::path& file) {
    const std::filesystem::path kind = file.extension();
    return !file.filename().string().starts_with(pattern.substr(0, pattern.find('%'))) ||
           kind == ".csv" || kind == ".json" || kind == ".gz" || file == cluster.startup_log ||
           !IsWrittenSinceStart(cluster, file);
  });
  if (is_plain && !files.empty()) {
    places->files.push_back(std::ranges::max(files, {}, LastModified));
  } else {
    places->unparsed = dir;
  }
}

// It begins with a line break if the file has more before it.
Result<std::string> TailOfLogFile(const std::filesystem::path& file) {
  const Awaiting awaiting(Awaited::kPath, file.native());
  std::error_code error;
  const uintmax_t size = std::filesystem::file_size(file, error);  // it fails for a pipe
  if (error) return FileError(Msg::Plain(file.native()), error);
  std::ifstream in(file);
  if (!in) return SystemError(Msg::Plain(file.native()));
  in.seekg(static_cast<std::streamoff>(size - std::min(size, kLogTailBytes)));
  std::string tail(kLogTailBytes, '\0');
  tail.resize(static_cast<size_t>(in.read(tail.data(), kLogTailBytes).gcount()));
  if (in.bad()) return SystemError(Msg::Plain(file.native()));
  if (size > kLogTailBytes)
    tail.erase(0, tail.find('\n'));  // the rest of a line may be a statement's
  return tail;
}

struct ReadServerLog {
  std::string where;  // a file, a folder or a command
  std::string stopped_by = {};  // empty: it does not say, or cannot be read
};

// The last one has the entries of a server that has started. There is at least one.
std::vector<ReadServerLog> ReadServerLogs(const InstalledCluster& cluster) {
  struct stat mark {};
  const int64_t started_s =
      ::stat(MarkOfLastStart(cluster).c_str(), &mark) == 0 ? mark.st_mtime : 0;
  // The day before, because the log may have any time zone.
  const std::string first_day =
      started_s == 0 ? "" : JsonTime(started_s * 1'000'000 - kDayUs).substr(0, 10);
  const auto parsed = [&](const Result<std::string>& text) {
    return text.ok() ? postgres::FindStoppingError(*text, first_day) : "";
  };
  const std::string postmaster = cluster.Postmaster();
  std::string standard_error;
  if (std::error_code error; !postmaster.empty()) {
    standard_error = std::filesystem::read_symlink("/proc/" + postmaster + "/fd/2", error);
    if (error) standard_error = cluster.startup_log.empty() ? "?" : cluster.startup_log;
  }

  std::vector<ReadServerLog> logs;
  ServerLogPlaces places;
  // The user postgres may have made any of these files a link to one that only root may read.
  const auto read_files = [&] {
    places = FindServerLogs(cluster, standard_error);
    for (const auto& file : places.files) logs.push_back({file, parsed(TailOfLogFile(file))});
    return Status();
  };
  if (!AsPostgresUser(read_files).ok())
    return {{cluster.startup_log.empty() ? cluster.data_dir : cluster.startup_log}};
  // A start may fail before any file is opened.
  if (!cluster.service.empty() && (places.in_journal || postmaster.empty())) {
    const Result<std::string> journal =
        OutputOf({.argv = {"journalctl", "--boot", "--quiet", "--lines=2000", "--output=cat", "-u",
                           cluster.service}});
    logs.insert(places.in_journal ? logs.end() : logs.begin(),
                ReadServerLog{"journalctl -u " + ShellWord(cluster.service), parsed(journal)});
  }
  if (!places.unparsed.empty()) {
    logs.push_back({places.unparsed});
  } else if (places.in_journal && cluster.service.empty()) {
    logs.push_back({"stderr, syslog"});
  }
  return logs;
}

}  // namespace

ServerLogPlaces FindServerLogs(const InstalledCluster& cluster, const std::string& standard_error) {
  const std::string formats =
      absl::AsciiStrToLower(cluster.settings.Get("log_destination", "stderr"));
  const std::string collector =
      absl::AsciiStrToLower(cluster.settings.Get("logging_collector", "off"));
  const bool is_plain = absl::StrContains(formats, "stderr");
  const bool runs = !standard_error.empty();
  ServerLogPlaces places;
  if (!runs && !cluster.startup_log.empty() && IsWrittenSinceStart(cluster, cluster.startup_log))
    places.files.push_back(cluster.startup_log);
  if (!is_plain && absl::StrContains(formats, "syslog")) {
    places.in_journal = true;
  } else if (!AddCurrentLogFile(cluster, &places)) {
    if (standard_error.starts_with('/')) {  // a collector would have made it a pipe
      places.files.push_back(standard_error);
    } else if (collector == "on" || collector.find_first_of("ty1") == 0) {
      // PostgreSQL also takes "true", "yes", their prefixes and "1" for on.
      AddNewestLogFile(cluster, is_plain, &places);
    }
    places.in_journal = places.files.empty() && places.unparsed.empty();
  }
  return places;
}

Msg WhatServerLogSays(const InstalledCluster& cluster) {
  const std::vector<ReadServerLog> logs = ReadServerLogs(cluster);
  const ReadServerLog* found = nullptr;
  for (const ReadServerLog& log : logs) {
    if (log.stopped_by.empty()) continue;
    // Debian copies a failed start into the journal. The file is the better place to name.
    if (found == nullptr || found->stopped_by == log.stopped_by) found = &log;
  }
  if (found == nullptr)
    return Msg("the reason may be in PostgreSQL's log ({})", {logs.back().where});
  return Msg("the last error in PostgreSQL's log ({}) is: {}", {found->where, found->stopped_by});
}

Result<std::vector<ServiceJournalEntry>> ReadServiceJournal(const std::string& unit) {
  ASSIGN_OR_RETURN(const std::string lines,
                   OutputOf({.argv = {"journalctl", "--unit", unit, "--lines=300", "--all",
                                      "--output=json", "--quiet"}}));
  std::vector<ServiceJournalEntry> entries;
  for (const std::string& line : std::vector<std::string>(absl::StrSplit(lines, '\n'))) {
    const nlohmann::json json = ParseJson(line);
    const auto field = [&json](const char* name) {
      return json.contains(name) && json[name].is_string() ? json[name].get<std::string>() : "";
    };
    if (int64_t time_us = 0; ReadNumber(field("__REALTIME_TIMESTAMP"), &time_us))
      entries.push_back({time_us, field("PRIORITY"), field("MESSAGE"), field("_PID") == "1"});
  }
  return entries;
}

}  // namespace kembar::office
