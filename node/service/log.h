// SPDX-License-Identifier: Apache-2.0
// log.h — the lines that a program writes about its own work.
//
// spdlog writes them (StartLogging in daemon.cc). Its headers take long to compile, so they stay
// behind this file.
//
// Thread-safe.
#pragma once

#include <fmt/core.h>

namespace kembar {

enum class LogSeverity { kDebug, kInfo, kWarning, kError, kCritical };

// A critical line is on its way out when this returns, so the program may end at once.
void WriteLogLine(LogSeverity level, fmt::string_view pattern, fmt::format_args values);
// Writes a line of the level "info", whichever level is configured. It is slower than the others.
void LogAlways(fmt::string_view line);

template <class... Values>
void LogAt(LogSeverity level, fmt::format_string<Values...> pattern, Values&&... values) {
  WriteLogLine(level, pattern, fmt::make_format_args(values...));
}
template <class... Values>
void LogDebug(fmt::format_string<Values...> pattern, Values&&... values) {
  WriteLogLine(LogSeverity::kDebug, pattern, fmt::make_format_args(values...));
}
template <class... Values>
void LogInfo(fmt::format_string<Values...> pattern, Values&&... values) {
  WriteLogLine(LogSeverity::kInfo, pattern, fmt::make_format_args(values...));
}
template <class... Values>
void LogWarning(fmt::format_string<Values...> pattern, Values&&... values) {
  WriteLogLine(LogSeverity::kWarning, pattern, fmt::make_format_args(values...));
}
template <class... Values>
void LogError(fmt::format_string<Values...> pattern, Values&&... values) {
  WriteLogLine(LogSeverity::kError, pattern, fmt::make_format_args(values...));
}
template <class... Values>
void LogCritical(fmt::format_string<Values...> pattern, Values&&... values) {
  WriteLogLine(LogSeverity::kCritical, pattern, fmt::make_format_args(values...));
}

}  // namespace kembar
