// SPDX-License-Identifier: Apache-2.0
#include "tools/office/site/other_replication.h"

#include <absl/strings/str_replace.h>

#include <algorithm>

#include "replicator/base/postgres_command.h"
#include "tools/common/postgres/server_state.h"
#include "tools/common/postgres/standby_names.h"
#include "tools/common/target/capture_objects.h"

namespace kembar::office {
namespace {

Status CheckSubscribers(postgres::Connection* connection) {
  ASSIGN_OR_RETURN(const postgres::Value publications,
                   connection->QueryValue(
                       "SELECT string_agg(pubname, ', ') FROM pg_publication WHERE puballtables"
                       " AND pubname <> 'kembar' AND to_regclass('kembar.canary') IS NULL"));
  if (!publications) return {};
  return {
      Code::kPrecondition,
      Msg("the publication {} is FOR ALL TABLES, so its subscribers would stop at Kembar's table "
          "kembar.canary; nothing was changed",
          {*publications}),
      Msg("run this SQL at each subscriber, then in this database, and type the command again: {}",
          {common::kCreateCanary})};
}

// An agent's stream is logical, and has a slot whose name begins with kembar.
Status CheckStandbys(postgres::Connection* connection) {
  ASSIGN_OR_RETURN(std::string names,
                   postgres::ShowSetting(connection, "synchronous_standby_names"));
  if (!std::ranges::contains(postgres::StandbyNames(names), "*")) return {};
  ASSIGN_OR_RETURN(const std::vector<postgres::Slot> slots, postgres::ReadSlots(connection));
  std::string agents = "0";
  for (const postgres::Slot& slot : slots) {
    if (slot.name.starts_with("kembar")) agents += ", " + std::to_string(slot.holder);
  }
  ASSIGN_OR_RETURN(
      const postgres::Value connected,
      connection->QueryValue("SELECT string_agg(DISTINCT quote_ident(application_name), ', ') FROM "
                             "pg_stat_replication WHERE pid NOT IN (" +
                             agents + ")"));
  const Msg cause =
      Msg("synchronous_standby_names is {}, so the agent could take the place of a synchronous "
          "standby; nothing was changed",
          {names});
  absl::StrReplaceAll({{"\"*\"", connected.value_or("NAME")}, {"*", connected.value_or("NAME")}},
                      &names);
  return {Code::kPrecondition, cause,
          Msg("name the standbys, and type the command again: {}",
              {PsqlHint(connection->where(), {"ALTER SYSTEM SET synchronous_standby_names = " +
                                                  postgres::QuoteLiteral(names),
                                              "SELECT pg_reload_conf()"})})};
}

}  // namespace

Status CheckOtherReplication(postgres::Connection* connection) {
  RETURN_IF_ERROR(CheckSubscribers(connection));
  return CheckStandbys(connection);
}

}  // namespace kembar::office
