// SPDX-License-Identifier: Apache-2.0
#include "tools/restore/rows/owners.h"

#include "replicator/log/record.h"
#include "tools/common/postgres/server_state.h"

namespace kembar::restore {
namespace {

// Reads the name of a role at the beginning of `sql`, with or without quotes.
std::string RoleAtStart(std::string_view sql) {
  if (!sql.starts_with('"')) return std::string(sql.substr(0, sql.find_first_of(" ;")));
  std::string name;
  for (size_t at = 1; at < sql.size(); ++at) {
    if (sql[at] == '"' && sql.substr(++at, 1) != "\"") break;
    name += sql[at];
  }
  return name;
}

// Whether the statement acts for a role that the restore must not use, such as postgres.
bool IsForOtherRole(const SchemaObject& object, const MadeRoles& made) {
  if (!made) return false;
  if (object.type == "OWNER") return !made->contains(NewOwnerOf(object));
  for (const std::string_view start : {"ALTER DEFAULT PRIVILEGES FOR ROLE ", "ALTER ROLE "}) {
    if (object.sql.starts_with(start))
      return !made->contains(RoleAtStart(std::string_view(object.sql).substr(start.size())));
  }
  return false;
}

// A plain role may give an object only to a role that could have created it. So the roles get that
// right briefly.
Status GiveWithLentRights(postgres::Connection* connection, const std::vector<SchemaObject>& owners,
                          const OnRefused& on_refused) {
  ASSIGN_OR_RETURN(
      const postgres::Rows lent,
      connection->Query(
          "WITH ours AS (SELECT oid FROM pg_catalog.pg_roles WHERE pg_has_role(oid, 'member')"
          " AND rolname !~ '^pg_') SELECT concat('SCHEMA ', n.oid::regnamespace), ours.oid::regrole"
          " FROM pg_catalog.pg_namespace n, ours WHERE pg_has_role(nspowner, 'usage')"
          " AND nspname !~ '^pg_' AND NOT has_schema_privilege(ours.oid, n.oid, 'CREATE')"));
  for (const auto& row : lent) {
    RETURN_IF_ERROR(connection->Execute("GRANT CREATE ON " + postgres::Text(row[0]) + " TO " +
                                        postgres::Text(row[1])));
  }
  RETURN_IF_ERROR(MakeObjects(connection, owners, on_refused));
  for (const auto& row : lent) {
    RETURN_IF_ERROR(connection->Execute("REVOKE CREATE ON " + postgres::Text(row[0]) + " FROM " +
                                        postgres::Text(row[1])));
  }
  return {};
}

}  // namespace

Result<std::string> ReadOfficeItem(history::LogReader* log, const std::string& item,
                                   uint64_t index) {
  for (const v1::AsOf& as_of : {history::AtIndex(index), v1::AsOf()}) {
    ASSIGN_OR_RETURN(std::optional<history::Version> found, log->Get(kNoPackage, item, as_of));
    if (found) return std::move(found->payload);
  }
  return std::string();
}

std::string NewOwnerOf(const SchemaObject& owner) {
  constexpr std::string_view kOwnerTo = " OWNER TO ";
  const size_t at = owner.sql.rfind(kOwnerTo);
  if (at == std::string::npos) return {};
  return RoleAtStart(std::string_view(owner.sql).substr(at + kOwnerTo.size()));
}

Result<bool> AreRolesThere(postgres::Connection* connection,
                           const std::vector<SchemaObject>& roles) {
  ASSIGN_OR_RETURN(const auto there, postgres::ReadRoles(connection));
  const auto can_create = [](const postgres::Role& role) {
    return role.is_current && (role.is_superuser || role.creates_roles);
  };
  constexpr std::string_view kCreate = "CREATE ROLE ";
  return std::ranges::none_of(there, can_create) &&
         std::ranges::all_of(roles, [&](const SchemaObject& role) {
           return !role.sql.starts_with(kCreate) ||
                  std::ranges::count(there, role.name, &postgres::Role::name) != 0;
         });
}

Status GivePrivileges(postgres::Connection* connection, const history::CapturedDatabase& captured,
                      const MadeRoles& made, const OnRefused& on_refused) {
  std::vector<SchemaObject> again;
  const auto put_off = [&](const RefusedPart& refused) {
    // If a table keeps its owner, its sequences are refused, too.
    if (refused.object.type != "OWNER") return on_refused(refused);
    again.push_back(refused.object);
    return Status::Ok();
  };
  for (const std::string* dump : {&captured.pre_data, &captured.post_data}) {
    std::vector<SchemaObject> objects = SplitSchema(*dump).privileges;
    std::erase_if(objects, [&made](const auto& object) { return IsForOtherRole(object, made); });
    RETURN_IF_ERROR(MakeObjects(connection, objects, put_off));
  }
  return again.empty() ? Status() : GiveWithLentRights(connection, again, on_refused);
}

Status GiveLargeObjects(postgres::Connection* connection, history::LogReader* log,
                        const history::TransactionBoundary& boundary, const MadeRoles& made,
                        const OnRefused& on_refused) {
  constexpr size_t kObjectsAtOnce = 500;
  ASSIGN_OR_RETURN(const postgres::Rows objects,
                   connection->Query("SELECT oid, pg_catalog.pg_get_userbyid(lomowner)"
                                     " FROM pg_catalog.pg_largeobject_metadata"));
  if (objects.empty()) return {};
  ASSIGN_OR_RETURN(const std::string payload,
                   ReadOfficeItem(log, mapping::ObjectOwnersItem(boundary.source), boundary.index));
  const mapping::ObjectOwners owners = mapping::DecodeObjectOwners(payload);
  std::map<std::string, std::vector<std::string>> statements;  // by role
  for (const auto& row : objects) {
    const auto other = owners.others.find(postgres::Number<uint32_t>(row[0]));
    const std::string& role = other == owners.others.end() ? owners.usual : other->second;
    if (role.empty() || row[1] == role || (made && !made->contains(role))) continue;
    statements[role].push_back("ALTER LARGE OBJECT " + postgres::Text(row[0]) + " OWNER TO " +
                               postgres::QuoteIdent(role) + ";\n");
  }
  for (const auto& [role, all] : statements) {
    for (size_t from = 0; from < all.size(); from += kObjectsAtOnce) {
      std::string sql;
      for (size_t i = from; i < std::min(from + kObjectsAtOnce, all.size()); ++i) sql += all[i];
      Status given = connection->Execute(sql);
      if (given.ok()) continue;
      if (!connection->sqlstate().starts_with("42")) return given;
      RETURN_IF_ERROR(on_refused(
          {{"OWNER", "large objects of " + role, sql}, given.message(), connection->sqlstate()}));
    }
  }
  return {};
}

}  // namespace kembar::restore
