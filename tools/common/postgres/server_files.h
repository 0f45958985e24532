// SPDX-License-Identifier: Apache-2.0
// server_files.h — reads the configuration files and the PID file of a PostgreSQL server on this
// machine, for a caller whom the server cannot or will not answer.
//
// Thread-safety: every function from any thread.
#pragma once

#include <map>
#include <string>

namespace kembar::postgres {

struct FileSettings {
  std::map<std::string, std::string> values;  // by lower-case name
  bool complete = true;                       // false: a file could not be read

  std::string Get(const std::string& name, const std::string& otherwise) const;
};

// Reads `config_file` with all that it includes, and then what ALTER SYSTEM has set. The setting
// data_directory overrides `data_dir`. Values are not validated.
FileSettings ReadFileSettings(const std::string& config_file, const std::string& data_dir);

// Whether the process `pid` is a child of the server with this data directory.
bool IsProcessOfServer(const std::string& pid, const std::string& data_dir);

}  // namespace kembar::postgres
