// SPDX-License-Identifier: Apache-2.0
#include "tools/agent/postgres/server/removal.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "node/service/log.h"
#include "node/service/users.h"
#include "replicator/base/escape.h"
#include "tools/agent/postgres/server/database.h"
#include "tools/agent/postgres/server/guard.h"
#include "tools/common/client/deadline.h"
#include "tools/common/postgres/access_facts.h"
#include "tools/common/postgres/dsn.h"
#include "tools/common/postgres/ownership.h"
#include "tools/common/postgres/publication_note.h"

namespace kembar::agent {
namespace {

// The server needs some time to notice that the agent has ended.
constexpr client::Millis kAgentGoesWithin{10'000};

// Without the guard, a table that loses its key would refuse each update. An agent that comes back
// corrects the options. The note lists the replica identities that Kembar has set. It is stored
// first, because ReadPublicationNote infers some from the catalog, which this change prevents.
Status DisarmPublication(postgres::Connection* connection, const std::string& publication) {
  ASSIGN_OR_RETURN(
      const postgres::Value there,
      connection->QueryValue("SELECT 1 FROM pg_publication WHERE pubname = $1", {publication}));
  if (!there) return {};
  ASSIGN_OR_RETURN(const postgres::PublicationNote note,
                   postgres::ReadPublicationNote(connection, publication));
  return connection->Execute(postgres::CommentStatement(publication, note) +
                             "; ALTER PUBLICATION " + postgres::QuoteIdent(publication) +
                             " SET (publish = 'insert')");
}

// `renamed`: the database of the DSN cannot be entered, so its slot may be that of another name.
Status DetachFromServer(postgres::Connection* connection, const common::PostgresConfig& source,
                        const ServerFacts& facts, bool renamed) {
  ASSIGN_OR_RETURN(const postgres::Value here, connection->QueryValue("SELECT current_database()"));
  bool shared = false;  // another agent may read the publication
  for (const KembarSlot& slot : facts.slots) {
    // An idle slot of another capture in this database goes too, unless a synchronous standby is
    // named: that may be its agent.
    const bool near = renamed ? slot.name == source.slot : slot.database == here;
    if (!slot.own && slot.active) {
      shared = shared || near;
    } else if (slot.own || (near && facts.standby_names.empty())) {
      RETURN_IF_ERROR(postgres::DropSlot(connection, slot.name, {source.slot}).status());
      LogWarning("slot {} is dropped, because its guard is removed", slot.name);
    } else {
      shared = shared || near;
      LogWarning("slot {} of database {} stays; if no other agent uses it: {}", slot.name,
                 slot.database, common::DropSlotHint(connection->where(), slot.name).English());
    }
  }
  if (!shared) RETURN_IF_ERROR(DisarmPublication(connection, source.publication));
  return connection->in_transaction() ? connection->Execute("COMMIT") : Status();
}

// `shut_out` is set if the step fails because the agent cannot log in.
Status RemovalStep(const common::PostgresConfig& source, const std::string& file, bool detaches,
                   bool* shut_out) {
  const Msg way_out = Msg("if this server has no slot there any more: mv {} {}",
                          {ShellWord(file), ShellWord(file + ".retired")});
  GuardConnection guard_connection(source, GuardConnection::Kind::kOnce);
  const Status entered = guard_connection.Ask([](postgres::Connection*) { return Status(); });
  postgres::Connection* const connection = guard_connection.connection();
  const auto must_stay = [&](const Status& why) {
    return why.Prepend(Msg("the package stays, because slot {} needs its guard", {source.slot}))
        .WithHint(why.code() == Code::kUnavailable
                      ? Msg("start PostgreSQL, and remove the package again; {}", {way_out})
                      : Msg("if this capture has ended for good, drop the slot yourself: {}; {}",
                            {common::DropSlotHint(postgres::PlaceOfDsn(source.dsn), source.slot),
                             way_out}));
  };
  *shut_out = detaches && !entered.ok();
  if (!entered.ok()) return detaches ? must_stay(entered) : Status();
  const client::Deadline deadline = client::Deadline::After(kAgentGoesWithin);
  for (client::Backoff backoff;;) {
    RETURN_IF_ERROR(connection->Execute("SELECT pg_stat_clear_snapshot()"));
    const Result<ServerFacts> read = ReadServerFacts(connection, source);
    if (!read.ok()) return detaches ? must_stay(read.status()) : Status();
    const ServerFacts& facts = *read;
    if (NamesStandby(facts.standby_names, source.application_name)) {
      return {Code::kPrecondition,
              Msg("the package stays, because synchronous commits wait for the agent"),
              Msg("to end this: {}", {UnblockCommitsHint(postgres::PlaceOfDsn(source.dsn))})};
    }
    if (!detaches) return {};
    const Result<WaitSample> sample = ReadWaits(connection, source);
    if (!sample.ok()) return must_stay(sample.status());
    const auto is_read = [](const KembarSlot& slot) { return slot.own && slot.active; };
    if (std::ranges::none_of(facts.slots, is_read) && !sample->agent_runs)
      return DetachFromServer(connection, source, facts, !guard_connection.trouble().ok());
    if (!backoff.Wait(deadline)) {
      return {Code::kPrecondition,
              Msg("the package stays, because an agent still uses slot {}", {source.slot}),
              Msg("stop that agent, and remove the package again; {}", {way_out})};
    }
  }
}

// `init` writes the configuration, and only `protect` makes the role. A refused login does not tell
// that from a role that may not log in, so the server's owner asks. False: it is not known either.
bool LacksRole(const std::string& dsn) {
  postgres::DsnKeywords keywords = postgres::KeywordsOf(dsn);
  const std::string role = std::exchange(keywords["user"], "postgres");
  bool lacks = false;
  const auto ask = [&]() -> Status {
    ASSIGN_OR_RETURN(const auto server,
                     postgres::Connection::Open({.dsn = postgres::DsnOfKeywords(keywords)}));
    ASSIGN_OR_RETURN(const postgres::Value found,
                     server->QueryValue("SELECT 1 FROM pg_roles WHERE rolname = $1",
                                        {role.empty() ? kServiceUserName : role}));
    lacks = !found;
    return {};
  };
  return !keywords.contains("service") && AsPostgresUser(ask).ok() && lacks;
}

}  // namespace

Status PrepareRemoval(const common::AgentConfig& config, const std::string& file,
                      const std::string& step) {
  if (step != "check" && step != "release") {
    return {Code::kInvalid, Msg("--removal takes check or release, not {}", {step})};
  }
  if (!config.postgres) return {};
  bool shut_out = false;
  const auto work = [&] {
    return RemovalStep(*config.postgres, file, step == "release", &shut_out);
  };
  // PostgreSQL knows the agent by the name of its user.
  const std::optional<SystemUser> user = ServiceUser();
  const Status done = user ? AsUser(*user, work) : work();
  return shut_out && LacksRole(config.postgres->dsn) ? Status() : done;
}

}  // namespace kembar::agent
