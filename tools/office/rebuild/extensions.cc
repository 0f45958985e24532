// SPDX-License-Identifier: Apache-2.0
#include "tools/office/rebuild/extensions.h"

#include <absl/strings/str_replace.h>

#include <algorithm>
#include <optional>
#include <string_view>

#include "tools/restore/rows/schema_objects.h"

namespace kembar::office {
namespace {

using postgres::QuoteIdent;

// PostgreSQL itself lets every owner of a database create these, from version 13 on.
constexpr int kFirstVersionWithTrustedExtensions = 130'000;
constexpr std::string_view kHarmlessExtensions[] = {
    "btree_gin", "btree_gist", "citext",    "cube",     "dict_int", "fuzzystrmatch",
    "hstore",    "intarray",   "isn",       "lo",       "ltree",    "pgcrypto",
    "pg_trgm",   "seg",        "tablefunc", "unaccent", "tcn",      "uuid-ossp"};

struct NeededExtension {
  std::string name, schema;
};

// In the order of the dump, in which each comes after those that it needs. Every database has
// plpgsql.
std::vector<NeededExtension> ExtensionsOf(const history::CapturedDatabase& captured) {
  constexpr std::string_view kIn = " WITH SCHEMA ";
  std::vector<NeededExtension> needed;
  for (const restore::SchemaObject& object : restore::SplitSchema(captured.pre_data).objects) {
    if (object.type != "EXTENSION" || object.name == "plpgsql") continue;
    const size_t at = object.sql.find(kIn);
    std::string schema = at == std::string::npos ? "public" : object.sql.substr(at + kIn.size());
    schema = schema.substr(0, schema.rfind(';'));
    if (schema.size() > 2 && schema.front() == '"') {
      schema = absl::StrReplaceAll(schema.substr(1, schema.size() - 2), {{"\"\"", "\""}});
    }
    needed.push_back({object.name, std::move(schema)});
  }
  return needed;
}

bool IsAgreed(const std::string& name, const std::vector<std::string>& agreed, int version) {
  return std::ranges::count(agreed, name) != 0 ||
         (version < kFirstVersionWithTrustedExtensions &&
          std::ranges::count(kHarmlessExtensions, name) != 0);
}

// An empty `role` is the superuser.
Result<std::optional<restore::RefusedPart>> TryAsRole(postgres::Connection* connection,
                                                      const std::string& role,
                                                      const std::string& sql) {
  const std::string as = role.empty() ? "" : "SET LOCAL ROLE " + QuoteIdent(role) + "; ";
  return restore::TryInSavepoint(connection,
                                 [&] { return connection->Execute(as + sql + "; RESET ROLE"); });
}

constexpr char kTrialRole[] = "kembar_takeover";

Status TryExtension(postgres::Connection* admin, const std::string& name, bool agreed,
                    restore::ExtensionFacts* facts) {
  // Older servers have no column "trusted".
  ASSIGN_OR_RETURN(
      const postgres::Rows known,
      admin->Query("SELECT v.superuser AND to_jsonb(v)->>'trusted' IS DISTINCT FROM 'true', "
                   "installed_version IS NOT NULL"
                   " FROM pg_available_extensions e JOIN pg_available_extension_versions v ON "
                   "v.name = e.name AND version = default_version"
                   " WHERE e.name = $1",
                   {name}));
  if (known.empty()) {
    facts->missing.push_back(name);
    return {};
  }
  if (known[0][0] == "t" && !agreed) {
    facts->not_agreed.push_back(name);
    return {};
  }
  // It cannot be tried where it is installed, or without one that it may need.
  if (known[0][1] == "t" || !facts->missing.empty() || !facts->not_agreed.empty()) return {};
  ASSIGN_OR_RETURN(const auto refused, TryAsRole(admin, agreed ? "" : kTrialRole,
                                                 "CREATE EXTENSION " + QuoteIdent(name)));
  constexpr std::string_view kNoRight = "42501";
  if (refused && refused->sqlstate == kNoRight && !agreed) {
    facts->not_agreed.push_back(name);
  } else if (refused) {
    facts->refused.emplace_back(name, refused->reason);
  }
  return {};
}

}  // namespace

Result<restore::ExtensionFacts> TryExtensions(postgres::Connection* admin,
                                              const history::CapturedDatabase& captured,
                                              const std::vector<std::string>& agreed,
                                              bool trust_schema) {
  restore::ExtensionFacts facts;
  const std::vector<NeededExtension> needed = ExtensionsOf(captured);
  if (needed.empty()) return facts;
  const auto try_all = [&]() -> Status {
    ASSIGN_OR_RETURN(const postgres::Value database,
                     admin->QueryValue("SELECT current_database()"));
    const std::string role = kTrialRole;
    RETURN_IF_ERROR(admin->Execute("CREATE ROLE " + role + "; GRANT CREATE ON DATABASE " +
                                   QuoteIdent(postgres::Text(database)) + " TO " + role +
                                   "; CREATE SCHEMA AUTHORIZATION " + role +
                                   "; SET LOCAL search_path = " + role));
    for (const NeededExtension& one : needed) {
      RETURN_IF_ERROR(TryExtension(
          admin, one.name, trust_schema || IsAgreed(one.name, agreed, admin->server_version()),
          &facts));
    }
    return {};
  };
  // A dry run: DDL is transactional, so the rollback removes the trial role and all extensions.
  RETURN_IF_ERROR(admin->Execute("BEGIN"));
  const Status tried = try_all();
  RETURN_IF_ERROR(admin->Execute("ROLLBACK"));
  RETURN_IF_ERROR(tried);
  return facts;
}

Result<bool> HasExtensions(postgres::Connection* inside,
                           const history::CapturedDatabase& captured) {
  for (const NeededExtension& one : ExtensionsOf(captured)) {
    ASSIGN_OR_RETURN(
        const postgres::Value there,
        inside->QueryValue("SELECT 1 FROM pg_extension WHERE extname = $1", {one.name}));
    if (!there) return false;
  }
  return true;
}

Status MakeAgreedExtensions(postgres::Connection* inside, const history::CapturedDatabase& captured,
                            const std::vector<std::string>& agreed, const std::string& owner) {
  std::vector<NeededExtension> needed = ExtensionsOf(captured);
  const int version = inside->server_version();
  // One that is not agreed is created here only because a later, agreed one may depend on it.
  while (!needed.empty() && !IsAgreed(needed.back().name, agreed, version)) needed.pop_back();
  RETURN_IF_ERROR(inside->Execute("BEGIN"));
  for (const NeededExtension& one : needed) {
    const std::string schema = QuoteIdent(one.schema);
    RETURN_IF_ERROR(TryAsRole(inside, owner, "CREATE SCHEMA IF NOT EXISTS " + schema).status());
    RETURN_IF_ERROR(TryAsRole(inside, IsAgreed(one.name, agreed, version) ? "" : owner,
                              "CREATE EXTENSION " + QuoteIdent(one.name) + " WITH SCHEMA " + schema)
                        .status());
  }
  return inside->Execute("COMMIT");
}

}  // namespace kembar::office
