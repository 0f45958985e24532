// SPDX-License-Identifier: Apache-2.0
#include "tools/office/takeover/login.h"

#include <absl/strings/str_split.h>
#include <arpa/inet.h>

#include <algorithm>

#include "node/service/host.h"
#include "replicator/base/postgres_command.h"
#include "tools/office/rebuild/preflight.h"

namespace kembar::office {
namespace {

bool HbaWordNames(const std::string& word, const std::string& name, const LoginFacts& facts) {
  return word == "all" || word == name || facts.matches.contains({word, name});
}

const std::string& FileOfRule(const LoginRule& rule, const LoginFacts& facts) {
  return rule.file.empty() ? facts.file : rule.file;
}

bool CoversLoopback(const LoginRule& rule) {
  const std::string& text = rule.address;
  if (text == "all" || text == "samehost" || text == "samenet" || text == "localhost") return true;
  in_addr address{}, mask{};
  return ::inet_pton(AF_INET, text.c_str(), &address) == 1 &&
         ::inet_pton(AF_INET, rule.netmask.c_str(), &mask) == 1 &&
         ((address.s_addr ^ htonl(INADDR_LOOPBACK)) & mask.s_addr) == 0;
}

// The first rule that fits decides. Null: none fits.
const LoginRule* DecidingRule(const LoginFacts& facts, bool with_ssl) {
  const auto names_database = [&facts](const std::string& word) {
    if (word == "sameuser") return facts.role == facts.database;
    if (word == "samerole" || word == "samegroup") return facts.groups.contains(facts.database);
    return HbaWordNames(word, facts.database, facts);
  };
  const auto names_role = [&facts](const std::string& word) {
    return word.starts_with('+') ? facts.groups.contains(word.substr(1))
                                 : HbaWordNames(word, facts.role, facts);
  };
  for (const LoginRule& rule : facts.rules) {
    const bool is_way = rule.type == "host" || rule.type == "hostnogssenc" ||
                        rule.type == (with_ssl ? "hostssl" : "hostnossl");
    if (is_way && CoversLoopback(rule) && std::ranges::any_of(rule.databases, names_database) &&
        std::ranges::any_of(rule.roles, names_role)) {
      return &rule;
    }
  }
  return nullptr;
}

bool TakesPassword(const LoginRule* rule, const LoginFacts& facts) {
  constexpr std::string_view kMethods[] = {"trust", "md5", "password", "ldap", "pam", "radius"};
  if (rule == nullptr || rule->needs_certificate) return false;
  return rule->method == "scram-sha-256" ? !facts.md5_passwords
                                         : std::ranges::count(kMethods, rule->method) != 0;
}

bool ListensAtLoopback(const std::string& addresses) {
  const std::set<std::string> all = absl::StrSplit(addresses, absl::ByAnyChar(", "));
  return all.contains("*") || all.contains("0.0.0.0") || all.contains("localhost") ||
         all.contains("127.0.0.1");
}

std::string WordForHba(const std::string& name) {
  const bool plain = name.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789_") == name.npos;
  return plain && name != "all" ? name : postgres::QuoteIdent(name);
}

Status ReadLoginRules(postgres::Connection* admin, LoginFacts* facts) {
  using postgres::Text;
  ASSIGN_OR_RETURN(
      const postgres::Rows settings,
      admin->Query(
          "SELECT current_setting('listen_addresses'), current_setting('ssl'), "
          "current_setting('password_encryption'), file, (pg_stat_file(file)).modification > "
          "pg_conf_load_time() FROM current_setting('hba_file') file"));
  const std::vector<postgres::Value>& server = settings.at(0);
  facts->listen_addresses = Text(server[0]);
  facts->ssl = server[1] == "on";
  facts->md5_passwords = server[2] == "md5";
  facts->file = Text(server[3]);
  facts->file_is_newer = server[4] == "t";
  ASSIGN_OR_RETURN(const postgres::Rows rules,
                   admin->Query("SELECT line_number, type, array_to_string(database, chr(10)), "
                                "array_to_string(user_name, chr(10)), address, netmask, "
                                "auth_method, to_jsonb(r)->>'file_name', array_to_string(options, "
                                "' ') ~ '(^| )clientcert=' FROM pg_hba_file_rules r"));
  for (const auto& row : rules) {
    facts->rules.push_back({postgres::Number<int>(row[0]), Text(row[1]),
                            absl::StrSplit(Text(row[2]), '\n'), absl::StrSplit(Text(row[3]), '\n'),
                            Text(row[4]), Text(row[5]), Text(row[6]), Text(row[7]), row[8] == "t"});
  }
  return {};
}

// Only the server knows its own kind of patterns.
Status MatchPatterns(postgres::Connection* admin, LoginFacts* facts) {
  constexpr int kFirstVersionWithPatterns = 160'000;
  if (admin->server_version() < kFirstVersionWithPatterns) return {};
  ASSIGN_OR_RETURN(const postgres::Rows matches,
                   admin->Query("SELECT word, name FROM pg_hba_file_rules, unnest(database || "
                                "user_name) word, unnest(ARRAY[$1::text, $2]) name"
                                " WHERE CASE WHEN word LIKE '/%' THEN name ~ substr(word, 2) END",
                                {facts->role, facts->database}));
  for (const auto& row : matches)
    facts->matches.emplace(postgres::Text(row[0]), postgres::Text(row[1]));
  return {};
}

// The role may exist here, or a takeover may make it and its groups.
Status ReadLoginRole(postgres::Connection* admin, const RolePlan& plan, LoginFacts* facts) {
  ASSIGN_OR_RETURN(
      const postgres::Rows groups,
      admin->Query(
          "SELECT g.rolname, NOT r.rolcanlogin OR r.rolconnlimit = 0 OR "
          "r.rolvaliduntil < now(), r.rolpassword ~ '^md5' FROM pg_authid r, pg_roles g WHERE "
          "r.rolname = $1 AND pg_has_role(r.oid, g.oid, 'member')",
          {facts->role}));
  std::vector<std::string> unseen = {facts->role};
  for (const auto& row : groups) {
    unseen.push_back(postgres::Text(row[0]));
    facts->locked = row[1] == "t";
    if (row[2]) facts->md5_passwords = row[2] == "t";
  }
  std::set<std::string> statements;
  for (const restore::SchemaObject& statement : plan.statements) statements.insert(statement.sql);
  while (!unseen.empty()) {
    const std::string member = unseen.back();
    unseen.pop_back();
    if (!facts->groups.insert(member).second) continue;
    for (const std::string& group : plan.usable) {
      if (statements.contains(MembershipSql(group, member))) unseen.push_back(group);
    }
  }
  return {};
}

Result<std::vector<Msg>> CheckLogins(const TargetServer& server, const restore::DatabaseCopy& copy,
                                     const std::string& database) {
  ASSIGN_OR_RETURN(const LocalRoles local, server.Roles());
  ASSIGN_OR_RETURN(const RolePlan plan, PlanRoles(copy.captured, copy.office, local));
  LoginFacts of_server{.role = "", .database = database, .place = server.admin()->where()};
  RETURN_IF_ERROR(ReadLoginRules(server.admin(), &of_server));
  // If the owner of the tables does not log in at the office, SPSE may have any role that does.
  const std::set<std::string> roles =
      plan.logins.contains(plan.application) ? std::set{plan.application} : plan.logins;
  std::vector<Msg> warnings;
  for (const std::string& role : roles) {
    LoginFacts facts = of_server;
    facts.role = role;
    RETURN_IF_ERROR(ReadLoginRole(server.admin(), plan, &facts));
    RETURN_IF_ERROR(MatchPatterns(server.admin(), &facts));
    for (const Msg& warning : JudgeLogin(facts)) {
      if (std::ranges::count(warnings, warning) == 0) warnings.push_back(warning);
    }
  }
  return warnings;
}

}  // namespace

std::vector<Msg> JudgeLogin(const LoginFacts& facts) {
  std::vector<Msg> warnings;
  if (facts.locked) {
    const std::string statement = "ALTER ROLE " + postgres::QuoteIdent(facts.role) +
                                  " LOGIN CONNECTION LIMIT -1 VALID UNTIL 'infinity'";
    warnings.push_back(Msg("The role {} may not log in here. To allow it: {}",
                           {facts.role, PsqlHint(facts.place, {statement})}));
  }
  if (!ListensAtLoopback(facts.listen_addresses)) {
    warnings.push_back(
        Msg("SPSE cannot log in at 127.0.0.1, because listen_addresses of PostgreSQL lacks that "
            "address."));
  }
  const LoginRule* const plain = DecidingRule(facts, /*with_ssl=*/false);
  const LoginRule* const secure = DecidingRule(facts, facts.ssl);
  if (!TakesPassword(plain, facts) && !TakesPassword(secure, facts)) {
    const LoginRule* const rule = plain != nullptr ? plain : secure;
    const Msg why = rule == nullptr ? Msg("no line of {} lets it in", {facts.file})
                                    : Msg("line {} of {} says {}",
                                          {rule->line, FileOfRule(*rule, facts),
                                           rule->needs_certificate ? "clientcert" : rule->method});
    warnings.push_back(
        Msg("The role {} could not log in with its password at 127.0.0.1, because {}. If SPSE logs "
            "in that way, make this the first line of that file, and reload PostgreSQL: {}",
            {facts.role, why,
             "host " + WordForHba(facts.database) + " " + WordForHba(facts.role) +
                 " 127.0.0.1/32 md5"}));
  }
  const auto broken = std::ranges::find(facts.rules, std::string(), &LoginRule::type);
  if (broken != facts.rules.end()) {
    warnings.push_back(
        Msg("Line {} of {} is wrong, so PostgreSQL can neither load that file nor start again.",
            {broken->line, FileOfRule(*broken, facts)}));
  } else if (facts.file_is_newer) {
    warnings.push_back(
        Msg("PostgreSQL has not loaded the last change of {}. Reload it.", {facts.file}));
  }
  return warnings;
}

std::vector<Msg> LoginWarnings(const Preflight& preflight) {
  const std::optional<DatabaseFacts>& database = preflight.facts.database;
  if (!database || !database->trouble.ok()) return {};  // the plan names that trouble
  Result<std::vector<Msg>> warnings =
      CheckLogins(*preflight.server, *preflight.plan.database, database->name);
  if (warnings.ok()) return *std::move(warnings);
  return {
      Msg("It is not known whether pg_hba.conf lets SPSE log in: {}", {warnings.status().what()})};
}

Result<std::vector<std::string>> RolesWithPassword(postgres::Connection* admin,
                                                   const std::set<std::string>& roles) {
  ASSIGN_OR_RETURN(const postgres::Rows rows,
                   admin->Query("SELECT rolname FROM pg_authid WHERE rolpassword IS NOT NULL"));
  std::vector<std::string> found;
  for (const auto& row : rows) {
    if (roles.contains(postgres::Text(row[0]))) found.push_back(postgres::Text(row[0]));
  }
  return found;
}

std::vector<Msg> PasswordTasks(const std::string& place, const std::vector<std::string>& logins,
                               const std::vector<std::string>& with_password) {
  const std::string psql =
      RemoteHostOf(place).empty() ? HostSystem().PostgresProgram("psql") : "psql";
  Msg give, change;
  for (const std::string& role : logins) {
    const bool plain = role.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789_") == role.npos;
    const std::string statement = "\\password " + (plain ? role : postgres::QuoteIdent(role));
    Msg& lines = std::ranges::count(with_password, role) > 0 ? change : give;
    lines += "\n  " + PsqlHint(place, {statement}, /*in_database=*/false, psql);
  }
  std::vector<Msg> tasks;
  if (!give.empty())
    tasks.push_back(Msg("The log has no passwords. Give SPSE's roles theirs:") + give);
  if (!change.empty()) {
    tasks.push_back(
        Msg("SPSE's configuration needs the password that its role has here. Only if no "
            "other application uses that role, you may change it instead:") +
        change);
  }
  return tasks;
}

}  // namespace kembar::office
