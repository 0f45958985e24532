// SPDX-License-Identifier: Apache-2.0
#include "tools/office/leftovers/rehearsal_database.h"

#include <algorithm>

#include "tools/common/postgres/connection.h"
#include "tools/common/postgres/ownership.h"
#include "tools/office/rebuild/database_builder.h"

namespace kembar::office {
namespace {

using postgres::QuoteIdent;

std::string NameOfEarlier(const RehearsalState& state) {
  return NameWithSuffix(state.database, "_before_" + state.token);
}

std::string RenameDatabaseSql(const std::string& from, const std::string& to) {
  return "ALTER DATABASE " + QuoteIdent(from) + " RENAME TO " + QuoteIdent(to) + ";";
}

std::string AllowConnectionsSql(const std::string& name, bool allow) {
  return "ALTER DATABASE " + QuoteIdent(name) + " ALLOW_CONNECTIONS " +
         (allow ? "true;" : "false;");
}

// Empty: it does not exist.
Result<std::string> NameOfDatabase(const TargetServer& server, uint64_t oid) {
  ASSIGN_OR_RETURN(const postgres::Value name,
                   server.admin()->QueryValue("SELECT datname FROM pg_database WHERE oid = $1",
                                              {std::to_string(oid)}));
  return postgres::Text(name);
}

// An application connects again at once, so the database is closed first.
Status CloseDatabase(const TargetServer& server, const std::string& name, std::vector<Msg>* notes) {
  postgres::Connection* const admin = server.admin();
  ASSIGN_OR_RETURN(const postgres::Rows prepared,
                   admin->Query("SELECT gid FROM pg_prepared_xacts WHERE database = $1", {name}));
  for (const auto& row : prepared) {
    RETURN_IF_ERROR(admin->Execute(AllowConnectionsSql(name, true)));
    ASSIGN_OR_RETURN(const auto inside, server.Connect(name));
    RETURN_IF_ERROR(
        inside->Execute("ROLLBACK PREPARED " + postgres::QuoteLiteral(postgres::Text(row[0]))));
  }
  RETURN_IF_ERROR(admin->Execute(AllowConnectionsSql(name, false)));
  ASSIGN_OR_RETURN(const auto ended, postgres::EndSessions(admin, [&name](const auto& session) {
                     return session.database == name;
                   }));
  if (std::ranges::any_of(ended,
                          [](const auto& one) { return one.is_client && !SeemsOwn(one, {}); }))
    notes->push_back(
        Msg("A program was still using the rehearsal's database. Stop SPSE on this server."));
  return {};
}

// Returns whether the database was left to somebody who has taken it.
Result<bool> RemoveRehearsed(const TargetServer& server, const RehearsalState& state, bool keep,
                             std::vector<Msg>* notes) {
  const std::string built = NameWhileBuilt(state);
  const std::string kept = NameWithSuffix(state.database, "_rehearsal_" + state.token);
  // A DROP DATABASE that was interrupted leaves this limit. Only another one can follow it.
  ASSIGN_OR_RETURN(const postgres::Rows found,
                   server.admin()->Query("SELECT datname, datconnlimit = -2 FROM pg_database WHERE "
                                         "oid = $1 OR $1 = 0::oid AND datname = $2",
                                         {std::to_string(state.oid), built}));
  if (found.empty()) return false;
  const std::string& name = postgres::Text(found[0][0]);
  const bool half_dropped = found[0][1] == "t";
  if (name != kept) {
    ASSIGN_OR_RETURN(const common::TargetInspection inspection, server.Inspect(nullptr, name));
    ASSIGN_OR_RETURN(const bool warm, IsWarmDatabase(server, name));
    if (inspection.occupant == common::Occupant::kInUse || warm ||
        (name != built && name != state.database)) {
      notes->push_back(
          Msg("The rehearsal's database {} was renamed, or an agent uses it now. So it stays.",
              {name}));
      return true;
    }
    if (!half_dropped) RETURN_IF_ERROR(CloseDatabase(server, name, notes));
    // One that never got SPSE's name has no work of people, so it is not kept.
    if (!keep || name == built || half_dropped) {
      RETURN_IF_ERROR(server.admin()->Execute("DROP DATABASE " + QuoteIdent(name)));
      return false;
    }
    RETURN_IF_ERROR(
        server.admin()->Execute(RenameDatabaseSql(name, kept) + AllowConnectionsSql(kept, true)));
  }
  notes->push_back(
      Msg("The rehearsal's database is now called {}. Drop it if nobody needs it.", {kept}));
  return false;
}

// A takeover uses a role as it finds it. So one that the kept database needs gets another name.
Status RemoveRehearsedRole(const TargetServer& server, const RehearsalState& state,
                           const std::string& oid, std::vector<Msg>* notes) {
  ASSIGN_OR_RETURN(
      const postgres::Rows found,
      server.admin()->Query(
          "SELECT rolname, EXISTS (SELECT FROM pg_shdepend WHERE refobjid = r.oid), rolreplication "
          "OR EXISTS (SELECT FROM pg_shdepend WHERE refobjid = r.oid AND dbid <> $2 AND (classid "
          "<> 'pg_database'::regclass OR objid <> $2)) FROM pg_roles r WHERE r.oid = $1",
          {oid, std::to_string(state.oid == 0 ? UINT32_MAX : state.oid)}));
  if (found.empty()) return {};
  const std::string& name = postgres::Text(found[0][0]);
  const std::string role = QuoteIdent(name), suffix = "_rehearsal_" + oid;
  // Needed: any object depends on the role. By others: it may replicate, as the agent's role does,
  // or an object depends on it that is neither the rehearsal's database nor inside it.
  const bool is_needed = found[0][1] == "t", by_others = found[0][2] == "t";
  if (by_others) {
    notes->push_back(Msg("The role {} stays, because something else uses it now.", {name}));
    return {};
  }
  if (!is_needed) return server.admin()->Execute("DROP ROLE " + role);
  if (name.ends_with(suffix)) return {};
  return server.admin()->Execute("ALTER ROLE " + role + " NOLOGIN PASSWORD NULL; ALTER ROLE " +
                                 role + " RENAME TO " + QuoteIdent(NameWithSuffix(name, suffix)));
}

}  // namespace

Result<std::string> SystemIdentifierOf(const TargetServer& server) {
  ASSIGN_OR_RETURN(const postgres::Value system,
                   server.admin()->QueryValue("SELECT (pg_control_system()).system_identifier"));
  return postgres::Text(system);
}

Result<uint64_t> OidOfDatabase(const TargetServer& server, const std::string& name) {
  ASSIGN_OR_RETURN(
      const postgres::Value oid,
      server.admin()->QueryValue("SELECT oid FROM pg_database WHERE datname = $1", {name}));
  return postgres::Number(oid);
}

Result<bool> IsWarmDatabase(const TargetServer& server, const std::string& name) {
  ASSIGN_OR_RETURN(
      const postgres::Value owner,
      server.admin()->QueryValue("SELECT pg_get_userbyid(datdba) FROM pg_database WHERE datname = "
                                 "$1 AND datallowconn AND datconnlimit <> -2",
                                 {name}));
  if (!owner) return false;
  if (owner->starts_with("kembar_standby")) return true;
  ASSIGN_OR_RETURN(const common::TargetInspection inspection, server.Inspect(nullptr, name));
  return inspection.warm;
}

std::string NameWithSuffix(const std::string& name, const std::string& suffix) {
  constexpr size_t kSqlNameBytes = 63;
  return (name.size() + suffix.size() > kSqlNameBytes ? "spse" : name) + suffix;
}

std::string NameWhileBuilt(const RehearsalState& state) {
  return "kembar_rehearsing_" + state.token;
}

Status BorrowDatabaseName(const TargetServer& server, const RehearsalState& state) {
  // If another database has got the name since the plan, the server refuses.
  ASSIGN_OR_RETURN(const std::string earlier, NameOfDatabase(server, state.earlier_oid));
  const std::string aside =
      earlier == state.database ? RenameDatabaseSql(earlier, NameOfEarlier(state)) : "";
  // The statements of one text are one transaction.
  return server.admin()
      ->Execute(aside + RenameDatabaseSql(NameWhileBuilt(state), state.database))
      .WithHint(Msg("stop SPSE on this server, and type the command again"));
}

Status GiveDatabaseBack(const TargetServer& server, const RehearsalState& state, bool keep,
                        std::vector<Msg>* notes) {
  // The server may still work for a program that was killed. This is the lock of DatabaseBuilder.
  RETURN_IF_ERROR(
      server.admin()->Execute("SELECT pg_advisory_lock(hashtext($1))", {WorkName(state.log)}));
  ASSIGN_OR_RETURN(const bool left, RemoveRehearsed(server, state, keep, notes));
  ASSIGN_OR_RETURN(const std::string earlier, NameOfDatabase(server, state.earlier_oid));
  ASSIGN_OR_RETURN(const bool taken, server.Has(state.database));
  if (earlier == NameOfEarlier(state) && !taken) {
    RETURN_IF_ERROR(server.admin()->Execute(RenameDatabaseSql(earlier, state.database)));
  } else if (!earlier.empty() && earlier != state.database) {
    notes->push_back(Msg("The old database of this server is now called {}.", {earlier}));
  }
  if (left) return {};
  for (const uint64_t role : state.roles)
    RETURN_IF_ERROR(RemoveRehearsedRole(server, state, std::to_string(role), notes));
  return {};
}

}  // namespace kembar::office
