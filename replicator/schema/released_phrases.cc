// SPDX-License-Identifier: Apache-2.0
#include "replicator/schema/released_phrases.h"

#include <algorithm>
#include <nlohmann/json.hpp>
#include <utility>

#include "replicator/base/cause.h"

namespace kembar {
namespace {

constexpr std::string_view kVersionsPhrase = "the versions cannot work together: ";

// The first one that is found counts.
constexpr std::pair<std::string_view, Cause> kReleasedPhrases[] = {
    {kVersionsPhrase, Cause::kVersionsDiffer},
    {"nearly full", Cause::kNoSpace},
    {"over its quota", Cause::kNoSpace},
    {"reserved for other logs", Cause::kNoSpace},
    // The reports of agents up to 0.6.0.
    {" held; to confirm ", Cause::kDeletionsHeld},
    {"is the server running, and does it listen there", Cause::kServerDown},
    {"the database system is ", Cause::kServerDown},
    {"pg_hba.conf", Cause::kLoginRefused},
    {"only this role is missing", Cause::kLoginRefused},
    {"set the password in ~/.pgpass", Cause::kPasswordWanted},
};

// Patterns that only older nodes and agents send. Listing them here keeps them in the
// catalog, so that their text is still translated (replicator/text/catalog.h).
[[maybe_unused]] constexpr MsgPattern kPatternsOfOlderPrograms[] = {
    // A node's errors.
    MsgPattern("a colleague runs: kembarctl approve {}{}"),
    MsgPattern("is the clock of this machine right?"),
    // An agent's errors: in its alarms, or in `--check --json`.
    MsgPattern("incidents are not noticed: {}"),
    MsgPattern("role {} cannot create its publication in {}"),
    MsgPattern("{}; {} {deletion is|deletions are} held; to confirm {it|them}: {}"),
    MsgPattern(
        "to bring all safe files here: kembarctl takeover. Only if this directory has them all, "
        "stop the other agent, and: touch {}/{}"),
    MsgPattern("{}: the role is not in pg_roles"),
    MsgPattern("{}: wal_level is {}, not logical"),
    MsgPattern("{}: role {} may not replicate"),
    MsgPattern("see kembarctl status; if its site is lost: kembarctl takeover"),
    MsgPattern("add a line for this user and database to pg_hba.conf"),
    MsgPattern("if the database has its data, and only this role is missing: sudo -u postgres "
               "createuser --replication {}"),
    MsgPattern("somebody has changed the table kembar.canary: drop it, and restart the agent"),
    // The advice for an agent's critical alarms, on its /healthz.
    MsgPattern(
        "on a copy of the server, type there: kembarctl source leave. To bring SPSE there with "
        "all safe data: kembarctl takeover"),
    MsgPattern("finish the takeover; to give it up instead: kembarctl source resume"),
    MsgPattern("find the fault on SPSE's server"),
    MsgPattern(
        "open each file. If it is right: touch FILE. If not, restore it, with any options behind "
        "its name: kembarctl restore documents --to DIR --overwrite --path FILE"),
    MsgPattern(
        "to go on without waiting, in psql: ALTER SYSTEM SET synchronous_standby_names TO ''; "
        "SELECT pg_reload_conf()"),
    MsgPattern(
        "see the agent's journal; the next audit shows whether they are repaired. This tells more"),
    MsgPattern(
        "if they are right, type in the warm standby's directory: touch .kembar-confirm-deletions"),
    MsgPattern("stop SPSE, start an empty PostgreSQL at the same port, and fill it from the log"),
};

}  // namespace

Cause CauseInReleasedText(std::string_view text) {
  for (const auto& [phrase, cause] : kReleasedPhrases) {
    if (text.find(phrase) != text.npos) return cause;
  }
  return Cause::kNone;
}

std::string VersionsNamedIn(std::string_view text) {
  const size_t at = text.find(kVersionsPhrase);
  return std::string(at == text.npos ? text : text.substr(at + kVersionsPhrase.size()));
}

std::string AlarmsOfReleasedHealth(std::string_view healthz) {
  using Json = nlohmann::ordered_json;
  constexpr std::string_view kCritical = "critical: ", kAdvice = "  what to do: ";
  constexpr std::string_view kDoctor = "kembarctl doctor";
  Json alarms = Json::array();
  std::string_view rest = healthz;
  const auto next_line = [&rest] {
    const std::string_view line = rest.substr(0, rest.find('\n'));
    rest.remove_prefix(std::min(line.size() + 1, rest.size()));
    return line;
  };
  while (!rest.empty() && alarms.empty()) {
    const std::string_view line = next_line();
    if (!line.starts_with(kCritical)) continue;
    const std::string_view advice =
        rest.starts_with(kAdvice) ? next_line().substr(kAdvice.size()) : "";
    alarms.push_back({{"severity", "critical"},
                      {"text", line.substr(kCritical.size())},
                      {"advice", advice},
                      {"command", advice.ends_with(kDoctor) ? kDoctor : ""}});
  }
  if (healthz.find(Msg(kInitialSyncRuns).English()) != healthz.npos)
    alarms.push_back({{"id", "first-copy"}, {"severity", "warning"}});
  return Json{{"alarms", alarms}}.dump(-1, ' ', false, Json::error_handler_t::replace);
}

}  // namespace kembar
