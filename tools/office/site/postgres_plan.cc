// SPDX-License-Identifier: Apache-2.0
#include "tools/office/site/postgres_plan.h"

#include <absl/strings/str_join.h>
#include <absl/strings/str_split.h>

#include <algorithm>
#include <set>

#include "replicator/text/texts.h"
#include "tools/common/postgres/connection.h"
#include "tools/common/postgres/login_errors.h"
#include "tools/office/site/site_files.h"

namespace kembar::office {
namespace {

std::string HeirOfClosed(const PostgresFacts& facts) {
  return facts.plain_owner.empty() ? kAdvisedOwner : facts.plain_owner;
}

Msg FirstObjectNames(const std::vector<std::string>& names) {
  constexpr size_t kNamed = 5;
  if (names.size() <= kNamed) return Msg::Plain(absl::StrJoin(names, ", "));
  return Msg("{} and {} more", {absl::StrJoin(names.begin(), names.begin() + kNamed, ", "),
                                CountMsg(names.size() - kNamed)});
}

// What a person should know beside the changes.
Msg PlanRemarks(const PostgresFacts& facts) {
  Msg text = Msg("The agent adds a publication, a replication slot and the schema kembar.") + "\n";
  if (!facts.keyless_tables.empty())
    text += Msg("It sets REPLICA IDENTITY FULL on each table without a key ({} of them).",
                {facts.keyless_tables.size()}) +
            "\n";
  if (facts.version < postgres::kFirstVersionWithWalLimit) {
    text +=
        Msg("This version of PostgreSQL has no limit for the WAL that it keeps for the agent.") +
        "\n" + Msg("Kembar gives up its slot before the disk is full, and copies again later.") +
        "\n";
  }
  if (facts.closed.empty()) return text;
  for (const Msg& sentence : ClosedObjectsText(facts))
    text += Msg("Warning: {}", {sentence}) + "\n";
  text += Msg("Kembar does not change that. To fix it, run this as postgres in the database {}:",
              {facts.database}) +
          "\n";
  constexpr size_t kStatementsShown = 20;
  const std::vector<std::string> statements = StatementsToGrantAccess(facts);
  for (size_t i = 0; i < std::min(statements.size(), kStatementsShown); ++i)
    text += "  " + Msg::Plain(statements[i]) + ";\n";
  if (statements.size() > kStatementsShown)
    text += Msg("There are more. kembar-try --here writes all of them into a file.") + "\n";
  text += Msg("Then type kembarctl protect again.") + "\n";
  return text;
}

}  // namespace

std::string AgentHbaLine(const std::string& database) {
  return postgres::HbaLine(database, kServiceUserName);
}

Result<PostgresPlan> PlanPostgres(const PostgresFacts& facts) {
  if (facts.standby) {
    return Status(Code::kPrecondition, Msg("the PostgreSQL of this server is a standby"),
                  Msg("record the database at its primary server"));
  }
  PostgresPlan plan = postgres::PlanAccess(facts);
  if (plan.hba_line.find_first_of("\r\n") != std::string::npos)
    return Status(Code::kInvalid, Msg("pg_hba.conf cannot name a database with a line break"));
  if (!facts.broken_file.empty() && (!plan.settings.empty() || !plan.hba_line.empty())) {
    return Status(Code::kPrecondition,
                  Msg("{} has an error, so PostgreSQL would not start again", {facts.broken_file}),
                  Msg("correct that line, then type kembarctl protect"));
  }
  return plan;
}

Msg PlanText(const PostgresFacts& facts, const PostgresPlan& plan) {
  const std::string server = "PostgreSQL " + std::to_string(facts.version / 10'000);
  Msg text = (plan.empty() ? Msg("{} needs no change.", {server})
                           : Msg("Kembar must change this in {}:", {server})) +
             "\n";
  for (const std::string& statement : plan.rights) text += "  " + Msg::Plain(statement) + ";\n";
  for (const std::string& statement : plan.settings) text += "  " + Msg::Plain(statement) + ";\n";
  if (!plan.hba_line.empty())
    text += "  " + Msg("A new first line in {}: {}", {facts.hba_file, plan.hba_line}) + "\n";
  if (plan.restart && facts.service.empty()) {
    text +=
        Msg("Then you must restart PostgreSQL yourself, because it is not a service of systemd.") +
        "\n";
  } else if (plan.restart) {
    text += "  " + Msg::Plain("systemctl restart " + facts.service) + "\n" +
            Msg("Warning: SPSE has no database during this restart, usually for some seconds.") +
            "\n";
  }
  return text + PlanRemarks(facts);
}

ServerNeeds NeedsOfServer(const PostgresFacts& facts) {
  ServerNeeds found;
  std::vector<Msg>& needs = found.needs;
  if (const Result<PostgresPlan> plan = PlanPostgres(facts); !plan.ok()) {
    found.installable = false;
    needs.push_back(Msg("The install would stop: {}.", {plan.status().what()}));
  } else {
    if (!plan->values.empty())
      needs.push_back(Msg("The install asks, and then sets {}.",
                          {absl::StrJoin(plan->values, ", ", absl::PairFormatter(" = "))}));
    if (plan->restart)
      needs.push_back(
          Msg("PostgreSQL needs one restart. SPSE has no database for some seconds then."));
    if (!plan->rights.empty())
      needs.push_back(
          Msg("It gets the role kembar, a schema, a publication and a replication slot."));
    if (!plan->hba_line.empty())
      needs.push_back(Msg("A new first line in {}: {}", {facts.hba_file, plan->hba_line}));
  }
  if (!facts.keyless_tables.empty())
    needs.push_back(Msg("These tables have no key, and will get REPLICA IDENTITY FULL: {}.",
                        {FirstObjectNames(facts.keyless_tables)}));
  if (!facts.files_read)
    found.unchecked.push_back(
        Msg("This role could not check pg_hba.conf and the other configuration files."));
  if (!facts.machine_read)
    found.unchecked.push_back(
        Msg("It could not check the disk space for PostgreSQL's WAL. On SPSE's server, --here does "
            "that."));
  return found;
}

std::vector<Msg> ClosedObjectsText(const PostgresFacts& facts) {
  constexpr std::pair<const char*, MsgPattern> kClosedKinds[] = {
      {"TABLE",
       MsgPattern("The agent cannot record these tables without another owner or right: {}.")},
      {"SEQUENCE", MsgPattern("The agent may not read these sequences: {}.")},
      {"SCHEMA", MsgPattern("The agent may not use these schemas: {}.")},
      {"LARGE OBJECT", MsgPattern("The agent may not read these large objects: {}.")}};
  std::vector<Msg> sentences;
  for (const auto& [kind, pattern] : kClosedKinds) {
    std::vector<std::string> names;
    for (const ClosedObject& object : facts.closed) {
      if (object.kind == kind) names.push_back(object.name);
    }
    if (!names.empty()) sentences.push_back(Msg(pattern, {FirstObjectNames(names)}));
  }
  if (!sentences.empty()) {
    sentences.push_back(
        Msg("The remedy gives them to the role {}, which can then read, change and delete them.",
            {HeirOfClosed(facts)}));
  }
  return sentences;
}

std::vector<std::string> StatementsToGrantAccess(const PostgresFacts& facts) {
  if (facts.closed.empty()) return {};
  const std::string owner = postgres::QuoteIdent(HeirOfClosed(facts));
  // The application would wait behind a statement that waits for its lock.
  std::vector<std::string> statements = {"SET lock_timeout = '2s'"};
  if (facts.plain_owner.empty()) statements.push_back("CREATE ROLE " + owner);
  std::set<std::string> granted = {""};
  for (const ClosedObject& object : facts.closed) {
    // PostgreSQL checks a foreign key as the owner of the table, who must reach it.
    if (object.needs_owner && granted.insert(object.schema).second)
      statements.push_back(Fill("GRANT USAGE ON SCHEMA {} TO {}", {object.schema, owner}));
    statements.push_back(
        object.needs_owner
            ? Fill("ALTER {} {} OWNER TO {}", {object.kind, object.name, owner})
            : Fill("GRANT {} ON {} {} TO {}", {object.kind == "SCHEMA" ? "USAGE" : "SELECT",
                                               object.kind, object.name, owner}));
  }
  return statements;
}

std::string ServiceInCgroups(const std::string& text) {
  // Each line ends with a path. The last service in it is the innermost one.
  const std::vector<std::string> parts = absl::StrSplit(text, absl::ByAnyChar("/\n"));
  const auto service = std::find_if(parts.rbegin(), parts.rend(), [](const std::string& part) {
    return part.ends_with(".service");
  });
  return service == parts.rend() ? "" : *service;
}

std::string ProposedDatabase(const std::vector<FoundDatabase>& found) {
  const auto usual = [](const FoundDatabase& one) { return one.name == kUsualDatabase; };
  if (std::ranges::any_of(found, usual)) return kUsualDatabase;
  return found.size() == 1 ? found.front().name : "";
}

Result<FoundDatabase> ChooseDatabase(const std::vector<FoundDatabase>& found,
                                     const std::string& name) {
  std::vector<std::string> names, ports;
  for (const FoundDatabase& one : found) {
    names.push_back(one.name);
    if (one.name == name) ports.push_back(one.port);
  }
  if (ports.size() == 1) return FoundDatabase{name, ports.front()};
  if (ports.empty()) {
    return Status(Code::kNotFound, Msg("this server has no database {}", {name}),
                  names.empty() ? Msg("is PostgreSQL running?")
                                : Msg("it has {}", {absl::StrJoin(names, ", ")}));
  }
  Msg choices;
  for (const std::string& port : ports)
    choices = choices.empty() ? Msg::Plain("kembarctl protect --port " + port)
                              : Msg("{}, or --port {}", {choices, port});
  return Status(Code::kInvalid, Msg("more than one PostgreSQL has a database {}", {name}), choices);
}

}  // namespace kembar::office
