// SPDX-License-Identifier: Apache-2.0
#include "tools/common/postgres/access_plan.h"

#include <algorithm>
#include <set>

#include "replicator/base/cause.h"
#include "replicator/base/postgres_command.h"
#include "replicator/text/texts.h"
#include "tools/common/postgres/connection.h"
#include "tools/common/postgres/login_errors.h"

namespace kembar::postgres {
namespace {

using Weight = AccessLack::Weight;

constexpr char kProtectCommand[] = "sudo kembarctl protect";
// The agent has one slot and one connection for the stream, and one more of each during a copy.
constexpr uint64_t kAgentSlots = 2;

void PlanRights(const PostgresFacts& facts, PostgresPlan* plan) {
  const std::string role = RoleWord(facts.role);
  // A role that does not exist lacks all else too.
  const auto add = [&](std::string statement, Weight weight, Msg what) {
    plan->rights.push_back(std::move(statement));
    if (facts.role_exists) plan->lacks.push_back({weight, std::move(what)});
  };
  if (!facts.role_exists)
    plan->lacks.push_back({Weight::kStops, Msg("role {} does not exist", {facts.role})});
  if (!facts.role_replicates) {
    add((facts.role_exists ? "ALTER ROLE " : "CREATE ROLE ") + role + " LOGIN REPLICATION",
        Weight::kStops, Msg("role {} may not replicate or log in", {facts.role}));
  }
  if (facts.role_shut_out) {
    add("ALTER ROLE " + role + " CONNECTION LIMIT -1", Weight::kHinders,
        Msg("role {} has the connection limit 0", {facts.role}));
  }
  for (const std::string& other : facts.roles_lacking) {
    const bool owns = std::ranges::count(facts.foreign_tables, other, &ForeignTable::owner) > 0;
    add(Fill("GRANT {} TO {}", {QuoteIdent(other), role}),
        owns ? Weight::kHinders : Weight::kOptional,
        Msg("role {} is not a member of {}", {facts.role, other}));
  }
  if (!facts.role_creates) {
    add(Fill("GRANT CONNECT, CREATE ON DATABASE {} TO {}", {QuoteIdent(facts.database), role}),
        Weight::kHinders,
        Msg("role {} lacks CONNECT or CREATE on database {}", {facts.role, facts.database}));
  }
  for (const std::string& object : facts.taken_objects) {
    add(Fill("ALTER {} OWNER TO {}", {object, role}), Weight::kHinders,
        Msg("{} belongs to a superuser", {object}));
  }
}

void PlanServerSettings(const PostgresFacts& facts, PostgresPlan* plan) {
  const auto set = [plan](const std::string& name, const std::string& value, AccessLack lack) {
    plan->settings.push_back("ALTER SYSTEM SET " + name + " = " + QuoteLiteral(value));
    plan->values[name] = value;
    plan->lacks.push_back(std::move(lack));
  };
  // A server with a slot would not start again with less than the slot needs.
  const auto require = [&](const std::string& name, const std::string& now, const auto& enough,
                           const std::string& value, const AccessLack& lack) {
    const auto next = facts.at_next_start.find(name);
    if (!enough(now)) {
      set(name, value, lack);
      plan->restart = true;
    } else if (next != facts.at_next_start.end() && !enough(next->second)) {
      set(name, value,
          {Weight::kHinders, Msg("{} will be {} after the next restart", {name, next->second})});
    }
  };
  const auto require_spare = [&](const std::string& name, uint64_t now, uint64_t used) {
    const auto enough = [used](const std::string& value) {
      return Number(value) >= used + kAgentSlots;
    };
    require(
        name, std::to_string(now), enough, std::to_string(used + 2 * kAgentSlots),
        {Weight::kHinders, Msg("{} is {}, but {} are needed", {name, now, used + kAgentSlots})});
  };
  require("wal_level", facts.wal_level, [](const std::string& value) { return value == "logical"; },
          "logical", {Weight::kStops, Msg("wal_level is {}, not logical", {facts.wal_level})});
  require_spare("max_replication_slots", facts.slots_max, facts.slots_of_others);
  require_spare("max_wal_senders", facts.senders_max, facts.senders_of_others);
  if (facts.wal_unlimited && facts.machine_read) {
    set("max_slot_wal_keep_size", WalLimitFor(facts.free_bytes),
        {Weight::kOptional, Msg("max_slot_wal_keep_size is not set")});
  }
}

// A command is the fix only if it is typed here, and nothing else must be done.
Status WithStatements(const Status& fault, const std::string& place,
                      const std::vector<std::string>& statements) {
  if (RemoteHostOf(place).empty()) return fault.Fix(PsqlCommand(place, statements, true));
  return fault.WithHint(PsqlHint(place, statements, true));
}

}  // namespace

std::string WalLimitFor(uint64_t free_bytes) {
  const uint64_t megabytes = std::clamp<uint64_t>((free_bytes / 2) >> 20, 64, uint64_t{50} << 10);
  if (megabytes < 10'240) return std::to_string(megabytes) + "MB";
  return std::to_string(megabytes >> 10) + "GB";
}

bool PostgresPlan::Lacks(AccessLack::Weight at_least) const {
  return std::ranges::any_of(lacks, [=](const AccessLack& one) { return one.weight >= at_least; });
}

PostgresPlan PlanAccess(const PostgresFacts& facts) {
  PostgresPlan plan;
  PlanRights(facts, &plan);
  PlanServerSettings(facts, &plan);
  if (facts.hba_admits || !facts.files_read) return plan;
  plan.hba_line = HbaLine(facts.database, facts.role);
  plan.lacks.push_back(
      facts.hba_refuses
          ? AccessLack{Weight::kHinders, Msg("pg_hba.conf does not admit role {}", {facts.role})}
          : AccessLack{Weight::kOptional,
                       Msg("pg_hba.conf has no line of its own for role {}", {facts.role})});
  return plan;
}

CheckResult JudgeAccess(const PostgresFacts& facts, const AccessRepair& repair) {
  const PostgresPlan plan = PlanAccess(facts);
  CheckResult check{.what = "access", .result = {}};
  if (plan.empty()) return check;
  const bool fails = plan.Lacks(Weight::kHinders);
  std::vector<Msg> named;
  for (const AccessLack& lack : plan.lacks) {
    if (!fails || lack.weight != Weight::kOptional) named.push_back(lack.what);
  }
  std::vector<std::string> statements = plan.rights;
  statements.insert(statements.end(), plan.settings.begin(), plan.settings.end());
  Status found = Status(Code::kInvalid, Msg("{}: {}", {repair.place, Msg::Join(named, "; ")}))
                     .Because(facts.has_tables ? Cause::kAccessLacking : Cause::kNoDatabase);
  if (repair.by_protect && !facts.has_tables) {
    found = found.WithHint(Msg("find out which database SPSE uses"));  // `protect` would refuse
  } else if (repair.by_protect) {
    found = found.Fix(kProtectCommand);
  } else if (plan.restart) {
    found = found.WithHint(Msg("type this, and then restart PostgreSQL: {}",
                               {PsqlHint(repair.place, statements, true)}));
  } else {
    found = WithStatements(found, repair.place, statements);
  }
  (fails ? check.result : check.warning) = found;
  return check;
}

Status JudgeForeignTables(const PostgresFacts& facts, const std::string& place) {
  constexpr size_t kStatementsMax = 50;
  const std::string role = RoleWord(facts.role);
  const std::string heir =
      QuoteIdent(facts.plain_owner.empty() ? kAdvisedOwner : facts.plain_owner);
  std::vector<const ForeignTable*> tables;
  for (const ForeignTable& table : facts.foreign_tables) {
    if (std::ranges::count(facts.roles_lacking, table.owner) == 0) tables.push_back(&table);
  }
  if (tables.empty()) return {};
  // The application would wait behind a statement that waits for its lock.
  std::vector<std::string> statements = {"SET lock_timeout = '2s'"};
  if (facts.plain_owner.empty()) statements.push_back(Fill("CREATE ROLE {} ROLE {}", {heir, role}));
  std::set<std::string> granted;
  for (const ForeignTable* table : tables) {
    if (statements.size() > kStatementsMax) break;
    if (table->owner_is_superuser) {
      statements.push_back(Fill("ALTER TABLE {} OWNER TO {}", {QuoteTable(table->name), heir}));
    } else if (granted.insert(table->owner).second) {
      statements.push_back(Fill("GRANT {} TO {}", {QuoteIdent(table->owner), role}));
    }
  }
  Msg what = Msg("table {} belongs to {}, so role {} cannot record it",
                 {tables[0]->name.Display(), QuoteIdent(tables[0]->owner), facts.role});
  if (tables.size() > 1) what = Msg("{}, nor {} more {table|tables}", {what, tables.size() - 1});
  // It has no cause, because the repair of the agent's access changes no owner of a table.
  return WithStatements({Code::kPrecondition, what}, place, statements);
}

Status WithRepairOfLogin(const Status& refusal, const std::string& role,
                         const std::string& database, const AccessRepair& repair) {
  const Cause cause = refusal.cause();
  if (cause != Cause::kLoginRefused && cause != Cause::kPasswordWanted &&
      cause != Cause::kAccessLacking)
    return refusal;
  // `protect` refuses an empty server.
  if (repair.by_protect) return refusal.WithHint({}).Fix(kProtectCommand);
  PostgresPlan plan;
  PlanRights({.database = database,
              .role = role,
              .service = {},
              .wal_level = {},
              .role_exists = true,
              .roles_lacking = {std::begin(kReaderRoles), std::end(kReaderRoles)}},
             &plan);
  std::vector<std::string> statements = std::move(plan.rights);
  const std::string word = RoleWord(role);
  statements.insert(
      statements.begin(),
      Fill("DO $$BEGIN CREATE ROLE {}; EXCEPTION WHEN duplicate_object THEN NULL; END$$", {word}));
  statements.push_back(Fill(
      "DO $$DECLARE r name; BEGIN FOR r IN SELECT DISTINCT rolname FROM pg_tables JOIN pg_roles"
      " ON rolname = tableowner WHERE NOT rolsuper AND NOT pg_has_role({}, oid, 'USAGE') LOOP"
      " EXECUTE format('GRANT %I TO %I', r, {}); END LOOP; END$$",
      {QuoteLiteral(role), QuoteLiteral(role)}));
  Msg hint = Msg("if the database has its data, and role {} was dropped or has lost a right: {}",
                 {role, PsqlHint(repair.place, statements, true)});
  if (cause == Cause::kPasswordWanted) {
    hint = Msg("{}; only if that has created the role, give it the agent's password: {}",
               {hint, PsqlHint(repair.place, {"\\password " + word})});
  }
  return refusal.WithHint(refusal.advice().empty() ? hint : refusal.advice() + "; " + hint);
}

}  // namespace kembar::postgres
