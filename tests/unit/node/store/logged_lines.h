// SPDX-License-Identifier: Apache-2.0
// logged_lines.h — lets a test read what the program writes to its log.
#pragma once

#include <spdlog/sinks/ringbuffer_sink.h>
#include <spdlog/spdlog.h>

#include <memory>
#include <string>
#include <string_view>
#include <vector>

namespace kembar {

// Collects the lines of the log while it lives. No other thread may log while it is created or
// destroyed, so it must outlive the stores of the test.
class LoggedLines {
 public:
  LoggedLines() { spdlog::set_default_logger(std::make_shared<spdlog::logger>("test", sink_)); }
  ~LoggedLines() { spdlog::set_default_logger(before_); }

  // Returns the lines that contain `part`, the oldest first.
  std::vector<std::string> With(std::string_view part) const {
    std::vector<std::string> lines;
    for (const auto& line : sink_->last_raw()) {
      const std::string text(line.payload.data(), line.payload.size());
      if (text.find(part) != text.npos) lines.push_back(text);
    }
    return lines;
  }

 private:
  const std::shared_ptr<spdlog::logger> before_ = spdlog::default_logger();
  const std::shared_ptr<spdlog::sinks::ringbuffer_sink_mt> sink_ =
      std::make_shared<spdlog::sinks::ringbuffer_sink_mt>(1'000);
};

}  // namespace kembar
