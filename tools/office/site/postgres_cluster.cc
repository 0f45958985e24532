// SPDX-License-Identifier: Apache-2.0
#include "tools/office/site/postgres_cluster.h"

#include <absl/strings/match.h>
#include <sys/statvfs.h>

#include <algorithm>
#include <filesystem>
#include <vector>

#include "replicator/base/cause.h"
#include "replicator/base/decimal.h"
#include "replicator/base/escape.h"
#include "replicator/base/postgres_command.h"
#include "replicator/health/conditions/causes.h"
#include "tools/common/postgres/ownership.h"
#include "tools/office/site/installed_cluster.h"
#include "tools/office/site/log_evidence.h"

namespace kembar::office {
namespace {

// ALTER SYSTEM needs a running server, so this line is added to its file. Empty: none is needed.
std::string SettingThatSlotNeeds(const InstalledCluster& cluster) {
  const auto slots = EntriesOfDirectory(cluster.data_dir / "pg_replslot");
  const auto is_ours = [](const auto& slot) {
    return SeemsOwn(postgres::Slot{slot.filename().string()}, {});
  };
  if (!cluster.settings.complete || std::ranges::none_of(slots, is_ours)) return {};
  if (!absl::EqualsIgnoreCase(cluster.settings.Get("wal_level", ""), "logical"))
    return "wal_level = logical";
  constexpr size_t kSpareSlots = 4;
  size_t allowed = 0;
  if (ReadNumber(cluster.settings.Get("max_replication_slots", "10"), &allowed) &&
      allowed < slots.size())
    return "max_replication_slots = " + std::to_string(slots.size() + kSpareSlots);
  return {};
}

LocalFault FaultOfCluster(const Msg& what, Cause cause, std::vector<NextStep> steps) {
  return {Status(Code::kUnavailable, what).Because(cause), Layer::kPostgres, {}, std::move(steps)};
}

LocalFault ServerLogNotFound(const std::string& place, Cause cause, const Msg& when) {
  const std::string host = RemoteHostOf(place);
  return FaultOfCluster(
      host.empty() ? Msg("PostgreSQL's log was not found")
                   : Msg("PostgreSQL's log is on {}", {host}),
      cause,
      {{.when = when,
        .text = Msg(
            "correct the last error in PostgreSQL's log. That is usually in /var/log/postgresql, "
            "in the folder log of its data directory, or in the journal of its service")}});
}

// The data may be intact, if only the configuration has lost its place.
LocalFault ClusterLacksData(const InstalledCluster& cluster) {
  const std::filesystem::path file = cluster.config_dir / "postgresql.conf";
  const std::string start = cluster.Systemctl("start");
  const bool is_named = cluster.settings.values.contains("data_directory");
  NextStep correct{.when = Msg("its data is in another directory"),
                   .text = Msg("set data_directory in {} to that, and start PostgreSQL", {file}),
                   .command = start};
  if (!is_named && !IsKnownMissing(file)) {
    correct.when = kDoesNotStart;
    correct.text = Msg("restore {}, or set data_directory there, and start PostgreSQL", {file});
    return FaultOfCluster(Msg("the file {} does not say where PostgreSQL's data is", {file}),
                          Cause::kServerDown, {correct});
  }
  std::vector<NextStep> steps = {{.when = Msg("the disk of the database is not mounted"),
                                  .text = Msg("mount it, and start PostgreSQL"),
                                  .command = start}};
  if (is_named) steps.push_back(correct);
  return FaultOfCluster(
      Msg("PostgreSQL's data directory {} is missing, or holds no cluster", {cluster.data_dir}),
      Cause::kServerDown, std::move(steps));
}

LocalFault RunningClusterFails(const InstalledCluster& cluster) {
  return FaultOfCluster(
      Msg("PostgreSQL has a process, but the agent cannot connect; {}",
          {WhatServerLogSays(cluster)}),
      Cause::kNone,
      {{.when = Msg("its log shows that it is starting, recovering or shutting down"),
        .text = Msg("wait")},
       CorrectAddressStep(Msg("SPSE still works with it")),
       {.when = Msg("its log has an error"), .text = Msg("correct that")},
       {.when = Msg("none of this is so"),
        .text = Msg("restart PostgreSQL, which interrupts SPSE"),
        .command = cluster.Systemctl("restart")}});
}

}  // namespace

NextStep CorrectAddressStep(const Msg& when) {
  return {.when = when,
          .text = Msg("make host= in the dsn of agent.toml match unix_socket_directories or "
                      "listen_addresses, and restart the agent"),
          .command = "systemctl restart kembar-agent"};
}

std::optional<LocalFault> FindFullDatabaseDisk(const std::string& data_dir) {
  constexpr uint64_t kWalSegmentBytes = uint64_t{16} << 20;
  for (const std::string& dir : {data_dir, data_dir + "/pg_wal"}) {
    struct statvfs disk {};
    if (::statvfs(dir.c_str(), &disk) != 0) continue;
    const bool no_inodes = disk.f_files > 0 && disk.f_favail == 0;
    if (!no_inodes && uint64_t{disk.f_bavail} * disk.f_frsize > kWalSegmentBytes) continue;
    return LocalFault{
        {Code::kFull, no_inodes ? Msg("PostgreSQL's disk has no free inodes: {}", {dir})
                                : Msg("PostgreSQL's disk is full: {}", {dir})},
        Layer::kServer,
        {},
        {{.text = Msg("free some space on the disk of {}, or enlarge it. Never delete anything in "
                      "PostgreSQL's data directory or in pg_wal",
                      {dir})}}};
  }
  return std::nullopt;
}

LocalFault ExplainServerDown(const std::string& place) {
  const std::optional<InstalledCluster> cluster = ClusterAtPlace(place);
  if (!cluster) return ServerLogNotFound(place, Cause::kServerDown, kDoesNotStart);
  const std::string start = cluster->Systemctl("start");
  if (IsKnownMissing(cluster->data_dir / "PG_VERSION")) return ClusterLacksData(*cluster);
  if (std::optional<LocalFault> full = FindFullDatabaseDisk(cluster->data_dir))
    return *std::move(full);
  if (!cluster->Postmaster().empty()) return RunningClusterFails(*cluster);
  NextStep step{.when = kDoesNotStart,
                .text = Msg("correct the error in its log, and start PostgreSQL again"),
                .command = start};
  if (const std::string line = SettingThatSlotNeeds(*cluster); !line.empty()) {
    step.text =
        Msg("restore the setting that Kembar's replication slot needs, and start PostgreSQL again");
    step.command = "echo " + ShellWord(line) + " | runuser -u postgres -- tee -a " +
                   ShellWord((cluster->data_dir / "postgresql.auto.conf").native()) +
                   (start.empty() ? "" : " && " + start);
  }
  return FaultOfCluster(WhatServerLogSays(*cluster), Cause::kServerDown, {step});
}

LocalFault ExplainServerFailing(const std::string& place) {
  const std::optional<InstalledCluster> cluster = ClusterAtPlace(place);
  if (!cluster || cluster->Postmaster().empty()) return ServerLogNotFound(place, Cause::kNone, {});
  return FindFullDatabaseDisk(cluster->data_dir).value_or(RunningClusterFails(*cluster));
}

}  // namespace kembar::office
