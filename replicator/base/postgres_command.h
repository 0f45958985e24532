// SPDX-License-Identifier: Apache-2.0
// postgres_command.h — the commands that Kembar prints for PostgreSQL's superuser. A machine may
// have several servers and no sudo, so each command names its port, and is one for root.
//
// Pure.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "replicator/base/msg.h"

namespace kembar {

// For a server that gives no answer, although no network is to blame.
inline constexpr MsgPattern kSeeWhyPostgresIsSilent(
    "on its server, see whether its processes are stopped (T), or wait for a disk (D) or a lock: "
    "ps -u postgres -o pid,stat,cmd");

// `place` is "host=HOST port=PORT dbname=NAME", as a connection and the log name a database. A port
// that it lacks is printed as PORT. Each statement gets its own -c. With `in_database`, psql
// connects to that database. The command is for the machine on which PostgreSQL runs.
std::string PsqlCommand(std::string_view place, const std::vector<std::string>& statements,
                        bool in_database = false, std::string_view psql = "psql");
// The host of `place`. Empty: it is a socket or a loopback address, or it is not known.
std::string RemoteHostOf(std::string_view place);
// Empty: it is not known.
std::string PortOfPlace(std::string_view place);
// PsqlCommand for a hint. For a remote host, it first says where to type the command.
Msg PsqlHint(std::string_view place, const std::vector<std::string>& statements,
             bool in_database = false, std::string_view psql = "psql");

}  // namespace kembar
