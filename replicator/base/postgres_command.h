// SPDX-License-Identifier: Apache-2.0
// postgres_command.h — the commands that Kembar prints for PostgreSQL's superuser. A machine may
// have several servers and no sudo, so each command names its port, and is one for root.
//
// Pure.
#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace kembar {

// `place` is "host=HOST port=PORT dbname=NAME", as a connection and the log name a database. A port
// that it lacks is printed as PORT. Each statement gets its own -c. With `in_database`, psql
// connects to that database.
std::string PsqlCommand(std::string_view place, const std::vector<std::string>& statements,
                        bool in_database = false);

}  // namespace kembar
