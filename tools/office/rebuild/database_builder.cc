// SPDX-License-Identifier: Apache-2.0
#include "tools/office/rebuild/database_builder.h"

#include <absl/strings/ascii.h>
#include <openssl/rand.h>

#include <algorithm>
#include <thread>

#include "replicator/base/bytes.h"
#include "tools/common/postgres/locale.h"
#include "tools/common/postgres/ownership.h"
#include "tools/office/rebuild/extensions.h"
#include "tools/restore/rows/standby.h"

namespace kembar::office {
namespace {

using postgres::QuoteIdent, postgres::QuoteLiteral;

using postgres::kFirstVersionWithIcuDatabases;

// A database has this setting while it is filled.
constexpr char kHalfBuiltSetting[] = "kembar.half_built";

// Each connection may take maintenance_work_mem. The server may have more cores than this machine.
size_t ConnectionsToBuildWith() {
  return std::clamp<size_t>(std::thread::hardware_concurrency(), 2, 8);
}

// Runs each statement that the query returns.
Status RunEachOf(postgres::Connection* connection, const std::string& query,
                 const std::vector<postgres::ValueView>& parameters) {
  ASSIGN_OR_RETURN(const postgres::Rows statements, connection->Query(query, parameters));
  for (const auto& row : statements) RETURN_IF_ERROR(connection->Execute(postgres::Text(row[0])));
  return {};
}

// The options of CREATE DATABASE, from the best to one that every server accepts. Only the order
// of sorting differs between them.
std::vector<std::string> LocaleChoices(const mapping::DatabaseOffice& office, int version) {
  const auto with = [](const std::string& collate, const std::string& ctype) {
    return " LC_COLLATE " + QuoteLiteral(collate) + " LC_CTYPE " + QuoteLiteral(ctype);
  };
  std::vector<std::string> choices;
  if (!office.collate.empty() && !office.ctype.empty()) {
    if (!office.icu.empty() && version >= kFirstVersionWithIcuDatabases) {
      choices.push_back(with(office.collate, office.ctype) + " LOCALE_PROVIDER icu ICU_LOCALE " +
                        QuoteLiteral(office.icu));
    }
    choices.push_back(with(office.collate, office.ctype));
  }
  choices.insert(choices.end(), {with("C.UTF-8", "C.UTF-8"), "", with("C", "C")});
  return choices;
}

}  // namespace

std::string WorkName(const std::string& log) {
  std::string name = "kembar_takeover_" + absl::AsciiStrToLower(log).substr(0, 40);
  std::ranges::replace_if(
      name, [](unsigned char c) { return !absl::ascii_isalnum(c); }, '_');
  return name;
}

Result<bool> IsHalfBuilt(const TargetServer& server, const std::string& database) {
  ASSIGN_OR_RETURN(const postgres::Value marked,
                   server.admin()->QueryValue(
                       "SELECT 1 FROM pg_db_role_setting JOIN pg_database d ON d.oid = setdatabase"
                       " WHERE datname = $1 AND $2 || '=on' = ANY (setconfig)",
                       {database, kHalfBuiltSetting}));
  return marked.has_value();
}

Status DatabaseBuilder::EndWorkerSessions() const {
  const auto is_worker = [this](const postgres::Session& session) { return session.role == work_; };
  return postgres::EndSessions(server_->admin(), is_worker).status();
}

Status DatabaseBuilder::Begin(const std::function<Status()>& before_commit) {
  postgres::Connection* const admin = server_->admin();
  // The server may still work for a program that was killed.
  RETURN_IF_ERROR(admin->Execute("SELECT pg_advisory_lock(hashtext($1))", {work_}));
  RETURN_IF_ERROR(EndWorkerSessions());
  ASSIGN_OR_RETURN(local_, server_->Roles());
  ASSIGN_OR_RETURN(roles_, PlanRoles(copy_->captured, copy_->office, local_));
  RETURN_IF_ERROR(admin->Execute("BEGIN"));
  // Privileges and policies may name the agent's role.
  if (!local_.contains("kembar")) RETURN_IF_ERROR(admin->Execute("CREATE ROLE kembar"));
  RETURN_IF_ERROR(restore::MakeObjects(admin, roles_.statements, on_refused_));
  RETURN_IF_ERROR(MakeWorker());
  if (before_commit) RETURN_IF_ERROR(before_commit());
  return admin->Execute("COMMIT");
}

Status DatabaseBuilder::MakeWorker() {
  std::string random(24, '\0');
  if (RAND_bytes(reinterpret_cast<unsigned char*>(random.data()), 24) != 1) {
    return {Code::kIo, Msg("the system gives no random numbers")};
  }
  password_ = ToHex(random);
  std::string sql = (local_.contains(work_) ? "ALTER ROLE " : "CREATE ROLE ") + work_ +
                    (trust_ ? " SUPERUSER" : " NOSUPERUSER") + " NOBYPASSRLS LOGIN PASSWORD " +
                    QuoteLiteral(password_) + "; ALTER ROLE " + work_ + " RESET ALL";
  for (const std::string& role : roles_.usable)
    sql += "; GRANT " + QuoteIdent(role) + " TO " + work_;
  return server_->admin()->Execute(sql);
}

restore::MadeRoles DatabaseBuilder::Owners() const {
  std::set<std::string> owners = roles_.usable;
  for (const auto& [role, powerful] : local_) {
    if (trust_) owners.insert(role);
  }
  return owners;
}

Result<std::string> DatabaseBuilder::WorkerDsn(const std::string& database) {
  if (!dsns_.contains(database)) {
    ASSIGN_OR_RETURN(std::string dsn, server_->FindLoginDsn(work_, password_, database));
    dsns_[database] = std::move(dsn);
  }
  return dsns_.at(database);
}

// The office's server had them for all its databases. Those of the database itself count more.
Status DatabaseBuilder::ApplySettings(const std::string& database) {
  postgres::Connection* const admin = server_->admin();
  for (const auto& [name, value] : copy_->office.settings) {
    ASSIGN_OR_RETURN(
        const postgres::Value settled,
        admin->QueryValue(
            "SELECT 1 FROM pg_settings WHERE lower(name) = $1 AND reset_val = $2 UNION ALL"
            " SELECT 1 FROM pg_db_role_setting JOIN pg_database d ON d.oid = setdatabase, "
            "unnest(setconfig) s"
            " WHERE setrole = 0 AND datname = $3 AND lower(split_part(s, '=', 1)) = $1",
            {name, value, database}));
    if (settled || (name.starts_with("lc_") && !server_->HasLocale(value))) continue;
    const std::string sql =
        "ALTER DATABASE " + QuoteIdent(database) + " SET " + name + " TO " + QuoteLiteral(value);
    Status set = admin->Execute(sql);
    if (set.code() == Code::kUnavailable) return set;
    if (!set.ok())
      RETURN_IF_ERROR(on_refused_({{"SETTING", name, sql + ";\n"}, set.message(), ""}));
  }
  return ApplyRoleSettings(database);
}

// What the office has set for a role in this very database comes later, and replaces these.
Status DatabaseBuilder::ApplyRoleSettings(const std::string& database) {
  if (roles_.settings.empty()) return {};
  ASSIGN_OR_RETURN(const auto inside, server_->Connect(database));
  RETURN_IF_ERROR(inside->Execute("BEGIN"));
  RETURN_IF_ERROR(restore::MakeObjects(inside.get(), roles_.settings, on_refused_));
  // A second copy of a setting would hide each later change of the first.
  RETURN_IF_ERROR(RunEachOf(
      inside.get(),
      "SELECT format('ALTER ROLE %I IN DATABASE %I RESET %I', rolname, datname, split_part(one, "
      "'=', 1))"
      " FROM pg_db_role_setting JOIN pg_roles r ON r.oid = setrole JOIN pg_database d ON d.oid ="
      " setdatabase, unnest(setconfig) one WHERE datname = $1 AND one = ANY (rolconfig)",
      {database}));
  return inside->Execute("COMMIT");
}

Result<restore::RestoredDatabase> DatabaseBuilder::Create(
    const std::vector<std::string>& extensions, const history::OnProgress& progress,
    const std::string& name) {
  const std::string& database = name.empty() ? work_ : name;
  postgres::Connection* const admin = server_->admin();
  const mapping::DatabaseOffice& office = copy_->office;
  RETURN_IF_ERROR(admin->Execute("DROP DATABASE IF EXISTS " + database));
  const std::string create = "CREATE DATABASE " + database + " TEMPLATE template0 OWNER " +
                             QuoteIdent(roles_.owner) + " ENCODING " +
                             QuoteLiteral(office.encoding.empty() ? "UTF8" : office.encoding);
  Status created;
  for (const std::string& locale : LocaleChoices(office, admin->server_version())) {
    created = admin->Execute(create + locale);
    if (created.code() != Code::kInvalid) break;
  }
  RETURN_IF_ERROR(created);
  const std::string alter = "ALTER DATABASE " + database;
  RETURN_IF_ERROR(admin->Execute(alter + " SET " + kHalfBuiltSetting + " = on"));
  Result<restore::RestoredDatabase> filled = Fill(database, extensions, progress);
  if (!filled.ok()) {
    // The disk may be full. If the server is gone, the next run drops the database.
    if (EndWorkerSessions().ok()) admin->Execute("DROP DATABASE " + database).IgnoreError();
    return filled;
  }
  RETURN_IF_ERROR(admin->Execute(alter + " RESET " + kHalfBuiltSetting));
  return filled;
}

Result<restore::RestoredDatabase> DatabaseBuilder::Fill(const std::string& database,
                                                        const std::vector<std::string>& extensions,
                                                        const history::OnProgress& progress) {
  RETURN_IF_ERROR(ApplySettings(database));
  {
    ASSIGN_OR_RETURN(const auto inside, server_->Connect(database));
    // Newer versions give this schema to the owner of the database by themselves.
    if (inside->server_version() < kFirstVersionWithIcuDatabases) {
      RETURN_IF_ERROR(inside->Execute("ALTER SCHEMA public OWNER TO " + QuoteIdent(roles_.owner)));
    }
    RETURN_IF_ERROR(MakeAgreedExtensions(inside.get(), copy_->captured, extensions, roles_.owner));
  }
  ASSIGN_OR_RETURN(const std::string dsn, WorkerDsn(database));
  const restore::RestoreOptions options{.dsn = dsn,
                                        .roles = true,
                                        .trust_schema = trust_,
                                        .on_refused = on_refused_,
                                        .made_roles = Owners()};
  return restore::RestoreDatabaseInParallel(log_, copy_->captured, copy_->migration, options,
                                            parallel_ ? ConnectionsToBuildWith() : 0, progress);
}

// REASSIGN OWNED also takes the databases and tablespaces of the role, so these are given back.
Status DatabaseBuilder::DetachStandby(const TargetServer::Standby& standby) {
  ASSIGN_OR_RETURN(const auto inside, server_->Connect(standby.database));
  RETURN_IF_ERROR(inside->Execute("BEGIN"));
  if (!standby.owner_is_superuser && standby.owner != work_) {
    RETURN_IF_ERROR(
        inside->Execute("REASSIGN OWNED BY " + QuoteIdent(standby.owner) + " TO " + work_));
    RETURN_IF_ERROR(RunEachOf(
        inside.get(),
        "SELECT format('ALTER DATABASE %I OWNER TO %I', datname, $2::text) FROM pg_database"
        " WHERE datdba = $1::regrole UNION ALL SELECT format('ALTER TABLESPACE %I OWNER TO %I',"
        " spcname, $2::text) FROM pg_tablespace WHERE spcowner = $1::regrole",
        {work_, standby.owner}));
  }
  // A standby that refills its database recreates this schema, as its own.
  RETURN_IF_ERROR(
      RunEachOf(inside.get(),
                "SELECT format('ALTER SCHEMA public OWNER TO %I', $1::text) FROM pg_namespace"
                " WHERE nspname = 'public' AND pg_get_userbyid(nspowner) !~ '^pg_'",
                {roles_.owner}));
  return inside->Execute("ALTER DATABASE " + QuoteIdent(standby.database) + " OWNER TO " +
                         QuoteIdent(roles_.owner) + "; COMMIT");
}

Status DatabaseBuilder::Promote(const TargetServer::Standby& standby) {
  // Such a standby has run all SQL of the log as a superuser already.
  if (standby.owner_is_superuser) {
    trust_ = true;
    RETURN_IF_ERROR(server_->admin()->Execute("ALTER ROLE " + work_ + " SUPERUSER"));
  }
  RETURN_IF_ERROR(DetachStandby(standby));
  RETURN_IF_ERROR(ApplySettings(standby.database));
  // The caller has waited for the standby and stopped its agent (TakeoverSteps::AwaitStandby), so
  // the promotion does not wait.
  ASSIGN_OR_RETURN(const std::string dsn, WorkerDsn(standby.database));
  const restore::PromoteOptions options{.dsn = dsn,
                                        .source = copy_->source(),
                                        .timeout = client::Millis(0),
                                        .accept_behind = true,
                                        .trust_schema = trust_,
                                        .on_refused = on_refused_,
                                        .made_roles = Owners()};
  return restore::PromoteStandby(log_, options).status();
}

Status DatabaseBuilder::PrepareComparison(const std::string& database) {
  log_sums_ = copy_->sums;
  if (log_sums_) return {};
  ASSIGN_OR_RETURN(const std::string dsn, WorkerDsn(database));
  ASSIGN_OR_RETURN(const auto connection, postgres::Connection::Open({dsn}));
  ASSIGN_OR_RETURN(const uint64_t rows, restore::EstimateRows(connection.get()));
  log_sums_ = std::make_shared<restore::LogSums>(log_, copy_->migration,
                                                 copy_->captured.boundary.index, rows);
  return {};
}

Result<restore::CompareReport> DatabaseBuilder::Compare(const std::string& database,
                                                        const history::OnProgress& progress) {
  // Policies may hide rows even from the owner of a table.
  RETURN_IF_ERROR(server_->admin()->Execute("ALTER ROLE " + work_ + " BYPASSRLS"));
  ASSIGN_OR_RETURN(const std::string dsn, WorkerDsn(database));
  ASSIGN_OR_RETURN(const auto connection, postgres::Connection::Open({dsn}));
  RETURN_IF_ERROR(connection->BeginReading());
  return restore::CompareWithLogSums(connection.get(), log_, copy_->captured, copy_->migration,
                                     std::move(log_sums_), progress);
}

Status DatabaseBuilder::TryAsApplication(const std::string& database) {
  ASSIGN_OR_RETURN(const std::string dsn, WorkerDsn(database));
  ASSIGN_OR_RETURN(const auto connection, postgres::Connection::Open({dsn}));
  RETURN_IF_ERROR(restore::SetSearchPath(connection.get()));
  RETURN_IF_ERROR(
      connection->Execute("SET row_security = on; SET ROLE " + QuoteIdent(roles_.application)));
  // A row that is locked for an update is written, but no trigger fires.
  ASSIGN_OR_RETURN(
      const postgres::Rows tables,
      connection->Query(
          "SELECT c.oid::regclass, has_table_privilege(c.oid, 'UPDATE') FROM pg_class c JOIN"
          " pg_namespace n ON n.oid = relnamespace WHERE relkind = 'r' AND nspname !~ '^pg_' AND"
          " nspname NOT IN ('information_schema', 'kembar') AND has_table_privilege(c.oid, "
          "'SELECT')"
          " AND has_schema_privilege(n.oid, 'USAGE') AND NOT row_security_active(c.oid)"
          " AND pg_has_role(relowner, 'USAGE')"));
  for (const auto& row : tables) {
    RETURN_IF_ERROR(connection->Execute("SELECT FROM ONLY " + postgres::Text(row[0]) + " LIMIT 1" +
                                        (row[1] == "t" ? " FOR UPDATE" : "")));
  }
  // If the tables had no plain owner at the source, they are still the worker's.
  ASSIGN_OR_RETURN(
      const postgres::Value has_none,
      connection->QueryValue(
          "SELECT bool_and(NOT has_table_privilege(c.oid, 'INSERT') AND relowner <> session_user::"
          "regrole AND NOT rolsuper) FROM pg_class c JOIN pg_roles r ON r.oid = relowner"
          " WHERE relkind = 'r' AND c.oid >= 16384"));
  if (has_none == "t") return {Code::kDenied, Msg("it may write to no table")};
  return connection->Execute(
      "BEGIN; CREATE TEMPORARY TABLE kembar_trial (n int); INSERT INTO kembar_trial VALUES (1);"
      " ROLLBACK");
}

Status DatabaseBuilder::Finish(const std::string& database) {
  ASSIGN_OR_RETURN(const auto inside, server_->Connect(database));
  RETURN_IF_ERROR(restore::GiveLargeObjects(inside.get(), log_, copy_->captured.boundary, Owners(),
                                            on_refused_));
  // Only a superuser may own these, and only a trusted schema has them.
  RETURN_IF_ERROR(RunEachOf(inside.get(),
                            "SELECT format('ALTER EVENT TRIGGER %I OWNER TO CURRENT_USER', evtname)"
                            " FROM pg_event_trigger WHERE evtowner = $1::regrole",
                            {work_}));
  RETURN_IF_ERROR(inside->Execute("REASSIGN OWNED BY " + work_ + " TO " + QuoteIdent(roles_.owner) +
                                  "; DROP OWNED BY " + work_));
  // An earlier attempt may have begun a database of its own before it chose the standby.
  if (database != work_)
    RETURN_IF_ERROR(server_->admin()->Execute("DROP DATABASE IF EXISTS " + work_));
  if (server_->admin()->Execute("DROP ROLE " + work_).ok()) return {};
  // It still owns a standby that an earlier attempt has detached.
  return server_->admin()->Execute("ALTER ROLE " + work_ + " NOLOGIN NOSUPERUSER PASSWORD NULL");
}

}  // namespace kembar::office
