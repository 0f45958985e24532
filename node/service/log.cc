// SPDX-License-Identifier: Apache-2.0
#include "node/service/log.h"

#include <spdlog/spdlog.h>

#include <array>
#include <string>

namespace kembar {

void WriteLogLine(LogSeverity level, fmt::string_view pattern, fmt::format_args values) {
  constexpr std::array kLevels = {spdlog::level::debug, spdlog::level::info, spdlog::level::warn,
                                  spdlog::level::err, spdlog::level::critical};
  const spdlog::level::level_enum theirs = kLevels.at(static_cast<size_t>(level));
  spdlog::logger* const logger = spdlog::default_logger_raw();
  if (!logger->should_log(theirs)) return;
  const std::string line = fmt::vformat(pattern, values);
  logger->log(spdlog::source_loc(), theirs, spdlog::string_view_t(line));
  if (level == LogSeverity::kCritical) logger->flush();
}

void LogAlways(fmt::string_view line) {
  spdlog::logger unfiltered = *spdlog::default_logger_raw();
  unfiltered.set_level(spdlog::level::info);
  unfiltered.log(spdlog::source_loc(), spdlog::level::info, line);
}

}  // namespace kembar
