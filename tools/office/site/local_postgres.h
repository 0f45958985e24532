// SPDX-License-Identifier: Apache-2.0
// local_postgres.h — inspects the PostgreSQL servers of this machine, and applies a plan.
//
// It connects through their sockets as the system's user postgres. So the caller must be root.
//
// Thread-safety: none. The whole process briefly runs as that user.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "replicator/base/status.h"
#include "tools/common/client/audience.h"
#include "tools/common/postgres/connection.h"
#include "tools/office/site/postgres_plan.h"
#include "tools/office/site/protect_note.h"

namespace kembar::office {

// The ports of the servers that have a socket in the usual folder or in /tmp. A pooler is none.
std::vector<std::string> LocalPostgresPorts();
// The usual folder, unless this server has its socket only in /tmp.
std::string SocketDirOf(const std::string& port);
// The databases of these servers, without those that every server has.
Result<std::vector<FoundDatabase>> ListDatabases(const std::vector<std::string>& ports);
Result<PostgresFacts> ReadPostgresFacts(const FoundDatabase& database);
// The same for any server, and with any role. The facts say what could not be read.
Result<PostgresFacts> ReadPostgresFactsAt(postgres::Connection* connection);
// How the system's user postgres reaches this database.
std::string LocalDsn(const FoundDatabase& database);
Result<std::unique_ptr<postgres::Connection>> ConnectToLocal(const FoundDatabase& database);
// The port of the agent's PostgreSQL, if this process can enter it as the user postgres.
std::optional<std::string> LocalPortOf(const std::string& dsn);
// Logs in as the service would: without root's PGPASSWORD and ~/.pgpass.
Result<std::unique_ptr<postgres::Connection>> LogInAsService(const std::string& dsn);
// Makes `line` the first one of this pg_hba.conf.
Status AddHbaLine(const std::string& file, const std::string& line);
// The lines that AddHbaLine has put into this file.
Result<std::vector<std::string>> AddedHbaLines(const std::string& file);
Status RemoveHbaLine(const std::string& file, const std::string& line);
Result<ProtectNote> ReadProtectNote(postgres::Connection* connection);
// What ALTER SYSTEM has set. Only a superuser may read it.
Result<std::map<std::string, std::string>> ReadAlteredSettings(postgres::Connection* connection);
// Notes and makes the changes, and returns when the server runs with them. If it is interrupted, a
// new plan has the rest. `audience` is told of a restart, unless it is null.
Status ApplyPostgresPlan(const FoundDatabase& database, const PostgresFacts& facts,
                         const PostgresPlan& plan, client::Audience* audience);

}  // namespace kembar::office
