// SPDX-License-Identifier: Apache-2.0
#include "tools/common/postgres/access_facts.h"

#include <filesystem>
#include "tools/common/postgres/dsn.h"
#include "tools/common/postgres/ownership.h"

namespace kembar::postgres {
namespace {

Status ReadConfigurationFacts(Connection* connection, PostgresFacts* facts) {
  // This sets pending_restart also for settings that nobody has reloaded yet.
  RETURN_IF_ERROR(connection->Execute("SELECT count(*) FROM pg_file_settings"));
  ASSIGN_OR_RETURN(
      const Rows rows,
      connection->Query(
          "SELECT current_setting('hba_file'), "
          // A setting that only waits for a restart is listed as an error, too.
          "coalesce((SELECT min(sourcefile || ':' || sourceline::text) FROM pg_file_settings f "
          "WHERE error IS NOT NULL AND NOT EXISTS (SELECT 1 FROM pg_settings s "
          "WHERE lower(s.name) = lower(f.name) AND s.pending_restart)), "
          "(SELECT current_setting('hba_file') || ':' || min(line_number)::text "
          "FROM pg_hba_file_rules WHERE type IS NULL))"));
  facts->hba_file = Text(rows.at(0)[0]);
  facts->broken_file = Text(rows.at(0)[1]);
  ASSIGN_OR_RETURN(const Rows next,
                   connection->Query(
                       "SELECT s.name, lower(coalesce((SELECT f.setting FROM pg_file_settings f "
                       "WHERE lower(f.name) = s.name ORDER BY seqno DESC LIMIT 1), boot_val))"
                       " FROM pg_settings s WHERE s.name IN ('wal_level', 'max_replication_slots', "
                       "'max_wal_senders') AND source <> 'command line'"));
  for (const auto& one : next) facts->at_next_start[Text(one[0])] = Text(one[1]);
  return {};
}

Status ReadRoleAttributes(Connection* connection, PostgresFacts* facts) {
  ASSIGN_OR_RETURN(const std::optional<Role> role, FindRole(connection, facts->role));
  facts->role_exists = role.has_value();
  facts->role_replicates = role && role->logs_in && (role->replicates || role->is_superuser);
  facts->role_creates = role && role->creates_here;
  facts->role_shut_out = role && role->connection_limit == 0 && !role->is_superuser;
  return {};
}

// `k` is the agent's role. Its columns are NULL if it does not exist.
constexpr char kJoinAgentRole[] = " LEFT JOIN pg_roles k ON k.rolname = $1 ";

Status ReadTableOwners(Connection* connection, PostgresFacts* facts) {
  ASSIGN_OR_RETURN(
      const Rows tables,
      connection->Query(
          std::string("SELECT nspname, relname, o.rolname, o.rolsuper, pg_has_role(k.oid, o.oid, "
                      "'USAGE') FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace"
                      " JOIN pg_roles o ON o.oid = relowner") +
              kJoinAgentRole +
              "WHERE relkind IN ('r', 'p') AND nspname !~ '^pg_'"
              " AND nspname NOT IN ('information_schema', 'kembar') AND " +
              OutsideRepack("n.oid") + " ORDER BY 1, 2",
          {facts->role}));
  facts->has_tables = !tables.empty();
  for (const auto& row : tables) {
    if (row[4] == "t") continue;
    facts->foreign_tables.push_back({{Text(row[0]), Text(row[1])}, Text(row[2]), row[3] == "t"});
  }
  ASSIGN_OR_RETURN(
      const Value owner,
      connection->QueryValue(
          "SELECT r.rolname FROM pg_roles r WHERE r.rolname !~ '^(pg_|kembar$)' AND (r.rolname = "
          "$1 OR " +
              IsRoleForAgent() +
              ") ORDER BY (SELECT count(*) FROM pg_class WHERE relowner = r.oid) DESC, 1 LIMIT 1",
          {kAdvisedOwner}));
  facts->plain_owner = Text(owner);
  return {};
}

// Whoever drops the agent's role, or loads a dump without owners, gives these to a superuser.
Status ReadTakenObjects(Connection* connection, PostgresFacts* facts) {
  ASSIGN_OR_RETURN(
      const Rows rows,
      connection->Query(
          std::string(
              "WITH s AS (SELECT n.oid, nspowner, c.oid AS canary, relowner FROM pg_namespace n"
              " JOIN pg_class c ON relnamespace = n.oid AND relname = 'canary' AND relkind = 'r'"
              " WHERE nspname = 'kembar') SELECT what FROM (SELECT) one") +
              kJoinAgentRole +
              ", LATERAL (SELECT 'SCHEMA kembar', nspowner FROM s"
              " WHERE has_schema_privilege(k.oid, s.oid, 'USAGE') IS NOT TRUE"
              " UNION SELECT 'TABLE kembar.canary', relowner FROM s"
              " WHERE has_table_privilege(k.oid, canary, 'INSERT') IS NOT TRUE"
              " UNION SELECT format('PUBLICATION %I', pubname), pubowner FROM pg_publication"
              " WHERE pubname = $2 AND NOT puballtables"
              " AND pg_has_role(k.oid, pubowner, 'USAGE') IS NOT TRUE) own (what, owner)"
              " WHERE owner IN (SELECT oid FROM pg_roles WHERE rolsuper) ORDER BY 1",
          {facts->role, facts->publication}));
  for (const auto& row : rows) facts->taken_objects.push_back(Text(row[0]));
  return {};
}

// The first rule that may apply decides, but only if it certainly applies.
Status ReadHbaFacts(Connection* connection, PostgresFacts* facts) {
  ASSIGN_OR_RETURN(
      const Rows first,
      connection->Query(
          "SELECT user_name && ARRAY['all', $1::text] AND database && ARRAY['all', "
          "current_database()::text], auth_method IN ('peer', 'trust') AND options IS NULL, "
          "auth_method = 'reject' FROM pg_hba_file_rules WHERE type = 'local' AND (user_name && "
          "ARRAY['all', $1::text] OR user_name::text ~ '[+/]') AND (database && ARRAY['all', "
          "'samerole', 'samegroup', current_database()::text] OR database::text ~ '/' OR "
          "'sameuser' = ANY (database) AND current_database() = $1::text) "
          "ORDER BY line_number LIMIT 1",
          {facts->role}));
  const bool applies = !first.empty() && first[0][0] == "t";
  facts->hba_admits = applies && first[0][1] == "t";
  facts->hba_refuses = first.empty() || (applies && first[0][2] == "t");
  return {};
}

}  // namespace

std::string IsRoleForAgent() {
  std::string readers;
  for (const char* role : kReaderRoles)
    readers += (readers.empty() ? "" : ", ") + QuoteLiteral(role);
  return "(r.rolname IN (" + readers + ") OR r.rolname !~ '^pg_' AND r.oid IN (SELECT c.relowner" +
         kOfficeRelations +
         " UNION SELECT lomowner FROM pg_largeobject_metadata UNION SELECT datdba "
         "FROM pg_database WHERE datname = current_database())) AND NOT r.rolsuper";
}

Status ReadStreamFacts(Connection* connection, PostgresFacts* facts) {
  ASSIGN_OR_RETURN(const Rows rows,
                   connection->Query("SELECT pg_is_in_recovery(), current_database(), "
                                     "current_setting('is_superuser')"));
  facts->version = connection->server_version();
  facts->standby = rows.at(0)[0] == "t";
  facts->database = Text(rows[0][1]);
  facts->files_read = rows[0][2] == "on";
  ASSIGN_OR_RETURN(Settings settings, ReadSettings(connection));
  facts->wal_level = settings["wal_level"].value;
  facts->wal_unlimited = settings["max_slot_wal_keep_size"].value == "-1";
  facts->slots_max = Number(settings["max_replication_slots"].value);
  facts->senders_max = Number(settings["max_wal_senders"].value);
  ASSIGN_OR_RETURN(std::vector<Slot> slots, ReadSlots(connection));
  facts->slots_of_others = SlotsOfOthers(std::move(slots), {facts->slots}).size();
  ASSIGN_OR_RETURN(std::vector<Session> senders, ReadSessions(connection));
  std::erase_if(senders,
                [&](const Session& one) { return !one.is_sender || one.role == facts->role; });
  facts->senders_of_others = senders.size();
  facts->machine_read = false;
  return ReadRoleAttributes(connection, facts);
}

Status ReadAgentRights(Connection* connection, PostgresFacts* facts) {
  RETURN_IF_ERROR(ReadRoleAttributes(connection, facts));
  ASSIGN_OR_RETURN(
      const Rows lacking,
      connection->Query(std::string("SELECT r.rolname FROM pg_roles r") + kJoinAgentRole +
                            "WHERE " + IsRoleForAgent() +
                            " AND pg_has_role(k.oid, r.oid, 'USAGE') IS NOT TRUE ORDER BY 1",
                        {facts->role}));
  for (const auto& row : lacking) facts->roles_lacking.push_back(Text(row[0]));
  RETURN_IF_ERROR(ReadTableOwners(connection, facts));
  RETURN_IF_ERROR(ReadTakenObjects(connection, facts));
  return facts->files_read ? ReadHbaFacts(connection, facts) : Status();
}

Status ReadAccessFacts(Connection* connection, PostgresFacts* facts) {
  RETURN_IF_ERROR(ReadStreamFacts(connection, facts));
  if (facts->files_read) RETURN_IF_ERROR(ReadConfigurationFacts(connection, facts));
  return ReadAgentRights(connection, facts);
}

Result<PostgresFacts> ReadAccessOfAgent(Connection* connection, const std::string& role,
                                        const std::string& publication, const std::string& slot,
                                        const IsCaptured& is_captured) {
  PostgresFacts facts;
  facts.role = role;
  facts.publication = publication;
  facts.slots = slot;
  RETURN_IF_ERROR(ReadAccessFacts(connection, &facts));
  std::erase_if(facts.foreign_tables,
                [&](const ForeignTable& table) { return !is_captured(table.name); });
  return facts;
}

// `place` has the form of Connection::where(): "host=H port=P dbname=D".
AccessRepair RepairOf(const std::string& place, const std::string& role) {
  bool is_usual = false;
  for (const char* host : {"host=/var/run/postgresql ", "host=/run/postgresql ", "host=/tmp "})
    is_usual = is_usual || place.starts_with(host);
  std::error_code error;
  return {place, is_usual && role == kServiceUserName &&
                     std::filesystem::exists("/run/systemd/system", error)};
}

std::string PlaceOfDsn(const std::string& dsn) {
  std::map<std::string, std::string> keywords = KeywordsOf(dsn);
  if (keywords.contains("hostaddr")) keywords.emplace("host", keywords.at("hostaddr"));
  const bool is_elsewhere = keywords.contains("service");  // a file of libpq has the rest
  keywords.emplace("host", is_elsewhere ? "?" : kSocketDir);
  keywords.emplace("port", is_elsewhere ? "?" : "5432");
  keywords.emplace("dbname", "?");
  return "host=" + keywords["host"] + " port=" + keywords["port"] + " dbname=" + keywords["dbname"];
}

}  // namespace kembar::postgres
