// SPDX-License-Identifier: Apache-2.0
#include "tools/office/rebuild/roles.h"

#include <algorithm>

#include "node/service/language.h"
#include "tools/restore/rows/owners.h"

namespace kembar::office {
namespace {

using postgres::QuoteIdent;

constexpr size_t kLogRolesMax = 1'000;

// Kembar makes its own roles, and PostgreSQL has reserved the other names.
bool IsReservedRole(const std::string& name) {
  return !mapping::IsPlainSqlName(name) || name.starts_with("pg_") || name == "kembar" ||
         name.starts_with("kembar_takeover") || name.starts_with("kembar_standby") ||
         name == "postgres" || name == "public" || name == "none";
}

// If `sql` begins with `prefix`, this role's name and `then`, returns what follows.
std::optional<std::string> AfterRole(const std::string& sql, const std::string& prefix,
                                     const std::string& role, const std::string& then) {
  for (const std::string& spelled : {role, QuoteIdent(role)}) {
    const std::string start = (prefix + spelled).append(then);
    if (sql.starts_with(start)) return sql.substr(start.size());
  }
  return std::nullopt;
}

// Regenerates a setting, or a membership in a new role. Empty: the statement is neither.
std::string RewrittenFor(const std::string& role, const restore::SchemaObject& object,
                         const RolePlan& plan) {
  if (const auto setting = AfterRole(object.sql, "ALTER ROLE ", role, " SET ")) {
    // The text after SET is the log's. It must be one statement, which ends with ";\n". MakeObjects
    // runs it only if CheckSchemaSql finds the setting in postgres::kCapturedSettings.
    const bool is_one = setting->find(';') + 2 == setting->size();
    // A role that was here before gets the setting only in the new database. MakeObjects replaces
    // the placeholder `current` by the name of the database to which it is connected.
    const char* const set = plan.shared.contains(role) ? " IN DATABASE current SET " : " SET ";
    return is_one ? "ALTER ROLE " + QuoteIdent(role) + set + *setting : "";
  }
  const auto member = AfterRole(object.sql, "GRANT ", role, " TO ");
  if (!member || plan.shared.contains(role)) return {};
  for (const std::string& other : plan.usable) {
    if (AfterRole(*member, "", other, ";")) {
      return MembershipSql(role, other);
    }
  }
  return {};
}

void TakeRole(const std::string& name, bool login, const LocalRoles& local, RolePlan* plan) {
  if (IsReservedRole(name) || plan->usable.contains(name)) return;
  const auto here = local.find(name);
  if (here != local.end() && here->second) {
    plan->powerful.insert(name);
    return;
  }
  plan->usable.insert(name);
  if (login) plan->logins.insert(name);
  if (here != local.end()) {
    plan->shared.insert(name);
    return;
  }
  plan->statements.push_back(
      {"ROLE", name, "CREATE ROLE " + QuoteIdent(name) + (login ? " LOGIN;\n" : ";\n")});
}

std::string OwnerOfMostTables(const restore::SchemaText& schema, const RolePlan& plan) {
  std::map<std::string, uint64_t> tables;
  for (const restore::SchemaObject& object : schema.privileges) {
    const bool counts =
        object.sql.starts_with("ALTER TABLE ") && !object.name.starts_with("kembar.");
    if (object.type == "OWNER" && counts) ++tables[restore::NewOwnerOf(object)];
  }
  std::erase_if(tables, [&plan](const auto& one) { return !plan.usable.contains(one.first); });
  const auto most = std::ranges::max_element(tables, {}, [](auto& one) { return one.second; });
  return most == tables.end() ? "" : most->first;
}

}  // namespace

std::string MembershipSql(const std::string& group, const std::string& member) {
  return "GRANT " + QuoteIdent(group) + " TO " + QuoteIdent(member) + ";\n";
}

Result<RolePlan> PlanRoles(const history::CapturedDatabase& captured,
                           const mapping::DatabaseOffice& office, const LocalRoles& local) {
  const restore::SchemaText schema = restore::SplitSchema(captured.pre_data);
  RolePlan plan;
  for (const restore::SchemaObject& role : schema.roles) {
    if (!role.sql.starts_with("CREATE ROLE ") || plan.usable.size() >= kLogRolesMax) continue;
    TakeRole(role.name, role.sql.ends_with(" LOGIN;\n"), local, &plan);
  }
  TakeRole(office.owner, /*login=*/true, local, &plan);
  plan.application = OwnerOfMostTables(schema, plan);
  plan.owner = plan.usable.contains(office.owner) ? office.owner : plan.application;
  if (plan.owner.empty()) {
    plan.owner = "spse_owner";
    TakeRole(plan.owner, /*login=*/true, local, &plan);
  }
  if (!plan.usable.contains(plan.owner)) {
    return Status(Code::kPrecondition,
                  Msg("the role {} has special rights, so it may not own the data", {plan.owner}));
  }
  if (plan.application.empty()) plan.application = plan.owner;
  for (const restore::SchemaObject& object : schema.roles) {
    for (const std::string& role : plan.usable) {
      // The schema names a setting "ROLE SETTING", and a membership "GROUP TO MEMBER".
      if (!object.name.starts_with(role + " ")) continue;
      std::string sql = RewrittenFor(role, object, plan);
      auto& list = plan.shared.contains(role) ? plan.settings : plan.statements;
      if (!sql.empty()) list.push_back({"ROLE", object.name, std::move(sql)});
    }
  }
  return plan;
}

}  // namespace kembar::office
