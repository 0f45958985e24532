// SPDX-License-Identifier: Apache-2.0
#include "replicator/base/postgres_command.h"

#include "replicator/base/config_text.h"
#include "replicator/base/escape.h"

namespace kembar {
namespace {

struct PlaceParts {
  std::string_view host, port, database;  // empty: not known
};

// The values of a place are not quoted, and only the name of the database may have any character.
PlaceParts PartsOfPlace(std::string_view place) {
  constexpr std::string_view kHost = "host=", kPort = " port=", kDatabase = " dbname=";
  const size_t port = place.find(kPort), database = place.find(kDatabase);
  if (!place.starts_with(kHost) || database == place.npos || port > database) return {};
  const auto between = [place](size_t from, size_t to) {
    const std::string_view value = place.substr(from, to - from);
    return value == "?" ? std::string_view() : value;
  };
  return {between(kHost.size(), port), between(port + kPort.size(), database),
          between(database + kDatabase.size(), place.size())};
}

bool IsSocketHost(std::string_view host) { return host.starts_with('/') || host.starts_with('@'); }

// A statement with a literal is easier to read between double quotes.
std::string StatementWord(const std::string& statement) {
  const bool is_inert =
      statement.find_first_of("\"$`\\!") == statement.npos && PlainLine(statement) == statement;
  return is_inert && statement.contains('\'') ? '"' + statement + '"' : ShellWord(statement);
}

// psql takes a name with '=' or "://" for a connection string.
std::string DatabaseWord(std::string_view name) {
  if (name.find_first_of("=:") == name.npos) return ShellWord(name);
  std::string dsn = "dbname='";
  for (const char c : name) dsn.append(c == '\'' || c == '\\' ? "\\" : "").push_back(c);
  return ShellWord(dsn + "'");
}

}  // namespace

std::string PsqlCommand(std::string_view place, const std::vector<std::string>& statements,
                        bool in_database, std::string_view psql) {
  const auto [host, port, database] = PartsOfPlace(place);
  std::string command = "runuser -u postgres -- " + ShellWord(psql);
  if (IsSocketHost(host) && host != "/var/run/postgresql" && host != "/run/postgresql")
    command += " -h " + ShellWord(host);
  command += " -p " + (port.empty() ? "PORT" : ShellWord(port));
  if (in_database) command += " -d " + (database.empty() ? "NAME" : DatabaseWord(database));
  for (const std::string& statement : statements) command += " -c " + StatementWord(statement);
  return command;
}

std::string RemoteHostOf(std::string_view place) {
  const std::string_view host = PartsOfPlace(place).host;
  return std::string(IsSocketHost(host) || IsLoopback(host) ? "" : host);
}

std::string PortOfPlace(std::string_view place) { return std::string(PartsOfPlace(place).port); }

Msg PsqlHint(std::string_view place, const std::vector<std::string>& statements, bool in_database,
             std::string_view psql) {
  const std::string command = PsqlCommand(place, statements, in_database, psql);
  const std::string host = RemoteHostOf(place);
  return host.empty() ? Msg::Plain(command) : Msg("as root on {}: {}", {host, command});
}

}  // namespace kembar
