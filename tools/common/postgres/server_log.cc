// SPDX-License-Identifier: Apache-2.0
#include "tools/common/postgres/server_log.h"

#include <algorithm>
#include <initializer_list>
#include <sstream>

#include "replicator/base/escape.h"

namespace kembar::postgres {
namespace {

bool LogLineHas(std::string_view line, std::initializer_list<std::string_view> pieces) {
  return std::ranges::any_of(pieces, [line](auto piece) { return line.find(piece) != line.npos; });
}

// One line, which log_line_prefix may begin with anything.
struct ServerLogEntry {
  explicit ServerLogEntry(std::string_view line) : text(line) {
    const size_t end = line.find(":  ");
    if (end == line.npos) return;
    const size_t from = line.substr(0, end).find_last_not_of("ABCDEFGHIJKLMNOPQRSTUVWXYZ") + 1;
    severity = line.substr(from, end - from);
    text = line.substr(end + 3);
  }

  bool EndsEarlierErrors() const {
    if (severity.empty()) return text.starts_with("Starting ") || text.starts_with("Started ");
    return severity == "LOG" && LogLineHas(text, {"starting PostgreSQL", "is ready to accept",
                                                  "redirecting log output", "shutdown request"});
  }
  bool IsOfSession() const {
    return text.starts_with("role \"") || text.starts_with("database \"") ||
           LogLineHas(text, {"terminating ", "the database system is ", "authentication",
                             "pg_hba.conf entry", "pg_hba.conf rejects", "too many c",
                             "connection slots", "connection to client", "standby connections",
                             "frontend protocol", "permission denied for"});
  }
  bool IsServerError() const {
    if (severity == "FATAL") return !IsOfSession();
    // pg_ctlcluster or systemd. If pg_ctl has failed, the server has logged the reason.
    if (severity.empty()) {
      return (text.starts_with("Error: ") && !LogLineHas(text, {"pg_ctl "})) ||
             LogLineHas(text, {"error while loading shared libraries", "killed by the OOM killer"});
    }
    return severity == "PANIC";
  }
  // The entry before it has the reason.
  bool OnlySummarises() const {
    return LogLineHas(text, {"contains errors", "pg_hba.conf", "could not create any"});
  }

  std::string_view severity, text;
};

}  // namespace

std::string LastServerError(std::string_view log) {
  constexpr size_t kShownBytesMax = 600;
  std::string error, before;
  std::string* continued = nullptr;
  std::istringstream lines{std::string(log)};
  for (std::string line; std::getline(lines, line);) {
    if (line.starts_with('\t')) continue;  // the rest of a statement
    const ServerLogEntry entry(line);
    if (LogLineHas(entry.severity, {"DETAIL", "HINT", "CONTEXT"})) {
      if (continued != nullptr) continued->append("; ").append(entry.text);
      continue;
    }
    continued = nullptr;
    if (entry.EndsEarlierErrors()) {
      error = before = "";
    } else if (entry.IsServerError()) {
      error = line + (entry.OnlySummarises() && !before.empty() ? ": " + before : "");
      continued = &error;
    } else if (entry.severity == "LOG") {
      if (error.empty() && LogLineHas(entry.text, {"was terminated by signal"})) error = line;
      before = entry.text;
      continued = &before;
    }
  }
  if (error.ends_with('.')) error.pop_back();
  return PlainLine(error.substr(0, kShownBytesMax));
}

}  // namespace kembar::postgres
