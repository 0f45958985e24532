// SPDX-License-Identifier: Apache-2.0
#include "replicator/base/postgres_command.h"

#include "replicator/base/escape.h"

namespace kembar {

std::string PsqlCommand(std::string_view place, const std::vector<std::string>& statements,
                        bool in_database) {
  constexpr std::string_view kPort = " port=", kDatabase = " dbname=";
  const size_t port = place.find(kPort), database = place.find(kDatabase);
  const bool is_known = port != place.npos && database != place.npos && port < database;
  std::string command = "runuser -u postgres -- psql -p ";
  command += is_known ? ShellWord(place.substr(port + kPort.size(), database - port - kPort.size()))
                      : "PORT";
  if (in_database)
    command += " -d " + (is_known ? ShellWord(place.substr(database + kDatabase.size())) : "NAME");
  for (const std::string& statement : statements) command += " -c " + ShellWord(statement);
  return command;
}

}  // namespace kembar
