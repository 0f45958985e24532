// SPDX-License-Identifier: Apache-2.0
#include "tools/common/postgres/server_state.h"

#include <algorithm>

#include "tools/common/postgres/select.h"

namespace kembar::postgres {
namespace {

constexpr int kVersionWalStatus = 130'000;
constexpr int kVersionLossReason = 170'000;

std::string LsnAsNumber(const std::string& lsn) { return "pg_wal_lsn_diff(" + lsn + ", '0/0')"; }

std::string ServerLsn(const std::string& of_primary) {
  return LsnAsNumber("CASE WHEN pg_is_in_recovery() THEN pg_last_wal_replay_lsn() ELSE " +
                     of_primary + " END");
}

template <class T>
Result<std::optional<T>> FindByName(const Result<std::vector<T>>& all, const std::string& name) {
  RETURN_IF_ERROR(all.status());
  const auto found = std::ranges::find(*all, name, &T::name);
  return found == all->end() ? std::optional<T>() : std::optional<T>(*found);
}

}  // namespace

Result<std::vector<Slot>> ReadSlots(Connection* connection) {
  const int version = connection->server_version();
  return Select<Slot>(
      connection,
      {{&Slot::name, "slot_name"},
       {&Slot::plugin, "plugin"},
       {&Slot::database, "database"},
       {&Slot::here, "database = current_database()"},
       {&Slot::temporary, "temporary"},
       {&Slot::holder, "active_pid"},
       {&Slot::restart, LsnAsNumber("restart_lsn")},
       {&Slot::confirmed, LsnAsNumber("confirmed_flush_lsn")},
       {&Slot::catalog_xmin, "catalog_xmin"},
       {&Slot::lost, version >= kVersionWalStatus ? "wal_status = 'lost'" : "false"},
       {&Slot::was_idle,
        version >= kVersionLossReason ? "invalidation_reason = 'idle_timeout'" : "false"},
       {&Slot::written, ServerLsn("pg_current_wal_lsn()")},
       {&Slot::inserted, ServerLsn("pg_current_wal_insert_lsn()")},
       {&Slot::standby_names, "current_setting('synchronous_standby_names')"}},
      "pg_catalog.pg_replication_slots ORDER BY slot_name");
}

Result<std::optional<Slot>> FindSlot(Connection* connection, const std::string& name) {
  return FindByName(ReadSlots(connection), name);
}

// Every role sees the pids in pg_stat_replication, but not the backend_type of a sender.
Result<std::vector<Session>> ReadSessions(Connection* connection) {
  return Select<Session>(
      connection,
      {{&Session::pid, "pid"},
       {&Session::database, "datname"},
       {&Session::role, "usename"},
       {&Session::name, "application_name"},
       {&Session::is_self, "pid = pg_backend_pid()"},
       {&Session::has_login, "datid IS NOT NULL AND usesysid IS NOT NULL"},
       {&Session::is_sender, "pid IN (SELECT pid FROM pg_catalog.pg_stat_replication)"},
       {&Session::is_client, "backend_type = 'client backend'"},
       {&Session::address, "host(client_addr)"},
       {&Session::started_us, kSessionStartUs},
       {&Session::is_idle, "state = 'idle'"},
       {&Session::state_age_ms,
        "(extract(epoch FROM clock_timestamp() - state_change) * 1000)::bigint"},
       {&Session::commit_wait,
        "CASE wait_event WHEN 'SyncRep' THEN pg_catalog.concat_ws(' ', pid, backend_xid, "
        "query_start) END"}},
      "pg_catalog.pg_stat_activity ORDER BY backend_start DESC");
}

Result<std::vector<Role>> ReadRoles(Connection* connection) {
  return Select<Role>(connection,
                      {{&Role::name, "rolname"},
                       {&Role::oid, "oid"},
                       {&Role::is_current, "rolname = current_user"},
                       {&Role::is_superuser, "rolsuper"},
                       {&Role::logs_in, "rolcanlogin"},
                       {&Role::replicates, "rolreplication"},
                       {&Role::creates_roles, "rolcreaterole"},
                       {&Role::creates_here,
                        "pg_catalog.has_database_privilege(oid, current_database(), 'CREATE') AND "
                        "pg_catalog.has_database_privilege(oid, current_database(), 'CONNECT')"},
                       {&Role::connection_limit, "rolconnlimit"},
                       {&Role::expired, "rolvaliduntil < now()"},
                       {&Role::settings, "pg_catalog.array_to_string(rolconfig, ', ')"}},
                      "pg_catalog.pg_roles");
}

Result<std::optional<Role>> FindRole(Connection* connection, const std::string& name) {
  return FindByName(ReadRoles(connection), name);
}

// The collation keeps a Turkish locale from changing the I of IntervalStyle.
Result<Settings> ReadSettings(Connection* connection) {
  ASSIGN_OR_RETURN(const std::vector<Setting> all,
                   Select<Setting>(connection,
                                   {{&Setting::name, "pg_catalog.lower(name COLLATE \"C\")"},
                                    {&Setting::value, "setting"},
                                    {&Setting::reset_value, "reset_val"},
                                    {&Setting::boot_value, "boot_val"},
                                    {&Setting::source, "source"},
                                    {&Setting::pending_restart, "pending_restart"}},
                                   "pg_catalog.pg_settings"));
  Settings settings;
  for (const Setting& setting : all) settings.emplace(setting.name, setting);
  return settings;
}

int64_t NumberOf(const Settings& settings, const std::string& name) {
  const auto found = settings.find(name);
  return found == settings.end() ? 0 : Number<int64_t>(found->second.value);
}

int64_t UnreservedConnections(const Settings& settings) {
  return NumberOf(settings, "max_connections") - NumberOf(settings, "reserved_connections") -
         NumberOf(settings, "superuser_reserved_connections");
}

Result<std::string> ShowSetting(Connection* connection, const std::string& name) {
  ASSIGN_OR_RETURN(const Value value, connection->QueryValue("SHOW " + QuoteIdent(name)));
  return Text(value);
}

}  // namespace kembar::postgres
