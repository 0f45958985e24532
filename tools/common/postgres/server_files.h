// SPDX-License-Identifier: Apache-2.0
// server_files.h — reads the configuration files and the PID file of a PostgreSQL server on this
// machine, for a caller whom the server cannot or will not answer.
//
// Thread-safety: every function from any thread.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <utility>

namespace kembar::postgres {

struct FileSettings {
  std::map<std::string, std::string> values;  // by lower-case name
  bool complete = true;                       // false: a file could not be read

  std::string Get(const std::string& name, const std::string& otherwise) const;
};

// Reads `config_file` with all that it includes, and then what ALTER SYSTEM has set. The setting
// data_directory overrides `data_dir`. Values are not validated.
FileSettings ReadFileSettings(const std::string& config_file, const std::string& data_dir);

// The lower-case name and the value in one line of such a file. A comment has an empty name.
std::pair<std::string, std::string> ParseSettingLine(std::string_view line);

// Whether this text of postmaster.pid belongs to the server that reports this port and start time.
bool IsPidFileOf(const std::string& text, const std::string& port, int64_t started_s);

}  // namespace kembar::postgres
