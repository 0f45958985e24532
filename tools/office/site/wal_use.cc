// SPDX-License-Identifier: Apache-2.0
#include "tools/office/site/wal_use.h"

#include <unistd.h>

#include <algorithm>
#include <functional>
#include <utility>

#include "node/config/config.h"
#include "node/service/awaiting.h"
#include "replicator/base/postgres_command.h"
#include "replicator/text/texts.h"
#include "tools/common/postgres/access_facts.h"
#include "tools/common/postgres/connection.h"
#include "tools/common/postgres/ownership.h"
#include "tools/office/site/installed_cluster.h"
#include "tools/office/site/local_postgres.h"
#include "tools/office/site/this_server.h"

namespace kembar::office {
namespace {

Status AskWhatKeepsWal(const std::string& dsn, const std::string& own_slot, WalUse* wal) {
  const std::optional<std::string> port = LocalPortOf(dsn);
  if (!port) return {Code::kUnavailable, Msg("{} is not responding", {"PostgreSQL"})};
  ASSIGN_OR_RETURN(const auto server, ConnectToLocal({"postgres", *port}));
  RETURN_IF_ERROR(server->Execute("SET statement_timeout = '5s'"));
  ASSIGN_OR_RETURN(const postgres::Rows state, server->Query(R"sql(
    SELECT current_setting('data_directory'),
      last_failed_time > coalesce(last_archived_time, '-infinity') FROM pg_stat_archiver)sql"));
  wal->dir = postgres::Text(state.at(0)[0]) + "/pg_wal";
  wal->archiving_fails = postgres::Text(state.at(0)[1]) == "t";
  ASSIGN_OR_RETURN(const auto slots, postgres::ReadSlots(server.get()));
  for (const postgres::Slot& slot : slots)
    wal->slots.push_back(
        {slot.name, slot.retained_bytes(), SeemsOwn(slot, {own_slot}), slot.active()});
  std::ranges::stable_sort(wal->slots, std::greater(), &WalUse::Slot::bytes);
  return {};
}

// The node's own id of its disk would not do: in a container, its sandbox has another boot id.
std::string SiteOnDisk(const std::string& id) {
  const Result<NodeConfig> node = LoadConfig(std::string(common::kConfigDir) + "/kembard.toml");
  if (!node.ok()) return {};
  const Result<FileSystemSpace> disk = MeasureDisk(node->data);
  return disk.ok() && !id.empty() && disk->id == id ? node->name : "";
}

}  // namespace

Msg WhatSlotKeeps(const WalUse::Slot& slot, const std::string& place) {
  const Msg bytes = BytesMsg(slot.bytes);
  if (slot.is_ours) {
    return Msg("Kembar's replication slot {} keeps {} of WAL. See why: kembarctl doctor",
               {slot.name, bytes});
  }
  if (slot.is_active) {
    return Msg("The replication slot {} keeps {} of WAL, because its client is behind.",
               {slot.name, bytes});
  }
  return Msg(
      "The inactive replication slot {} keeps {} of WAL. If no standby or backup needs it "
      "any more, drop it: {}",
      {slot.name, bytes, PsqlCommand(place, {postgres::DropSlotStatement(slot.name)}, false)});
}

Result<std::optional<WalUse>> MeasureWalUse() {
  const std::optional<WalUse> none;
  if (IsKnownMissing(common::kConfigDir)) return none;
  // A mirror's server has no source, but may have a PostgreSQL at the usual port.
  const Result<common::AgentFile> file = common::ReadAgentFile(common::AgentFilePath());
  const bool has_source = file.ok() && file->config.postgres;
  const std::string dsn = has_source ? file->config.postgres->dsn : "";
  WalUse wal{.place = postgres::PlaceOfDsn(dsn)};
  if (!RemoteHostOf(wal.place).empty()) return none;
  wal.asked = AskWhatKeepsWal(dsn, has_source ? file->config.postgres->slot : "", &wal);
  if (wal.dir.empty()) {  // a full disk stops the server
    const std::optional<InstalledCluster> cluster = ClusterAtPlace(wal.place);
    if (!cluster) return none;
    wal.dir = cluster->data_dir / "pg_wal";
  }
  const Awaiting awaiting(Awaited::kPath, wal.dir);
  const Result<common::WalFiles> files = common::MeasureWal(wal.dir);
  if (!files.ok() && ::geteuid() != 0) return Status(Code::kDenied, Msg("only root can do this"));
  ASSIGN_OR_RETURN(wal.files, files);
  ASSIGN_OR_RETURN(wal.disk, MeasureDisk(wal.dir));
  wal.site = SiteOnDisk(wal.disk.id);
  return std::optional(std::move(wal));
}

std::vector<Msg> ExplainWalUse(const WalUse& wal) {
  // A few segments are always on their way.
  constexpr uint64_t kOrdinaryBytes = uint64_t{64} << 20;
  const uint64_t much = std::max(kOrdinaryBytes, wal.files.bytes / 4);
  std::vector<Msg> lines;
  if (wal.files.unarchived_bytes > much) {
    lines.push_back(
        Msg(wal.archiving_fails
                ? MsgPattern("{} of WAL are kept because PostgreSQL's archive_command fails. "
                             "Correct it; PostgreSQL's log has its error.")
                : MsgPattern("{} of WAL are waiting for PostgreSQL's archive_command. Check that "
                             "it is set, and that it works."),
            {BytesMsg(wal.files.unarchived_bytes)}));
  }
  // A heuristic: the WAL is over a quarter of the used space, and more than is still free.
  const bool fills = wal.files.bytes > std::max(wal.disk.used_bytes / 4, wal.disk.free_bytes);
  for (const WalUse::Slot& slot : wal.slots) {
    // An active slot is often behind for a moment.
    if (slot.bytes > much && (fills || !slot.is_active))
      lines.push_back(WhatSlotKeeps(slot, wal.place));
  }
  if (lines.empty() && !fills) return {};
  if (!wal.asked.ok()) {
    lines.push_back(
        Msg("Whether a replication slot keeps WAL is not known: {}.", {wal.asked.what()}));
  } else if (lines.empty()) {
    lines.push_back(
        Msg("Neither archiving nor a slot keeps much WAL. See the settings max_wal_size and "
            "wal_keep_size."));
  }
  lines.push_back(
      Msg("Never delete anything in {}: that destroys the database. PostgreSQL removes "
          "WAL at a checkpoint, when nothing keeps it any more.",
          {wal.dir}));
  return lines;
}

}  // namespace kembar::office
