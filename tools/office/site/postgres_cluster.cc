// SPDX-License-Identifier: Apache-2.0
#include "tools/office/site/postgres_cluster.h"

#include <absl/strings/match.h>
#include <absl/strings/str_split.h>
#include <sys/statvfs.h>

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <vector>

#include "node/service/files.h"
#include "replicator/base/cause.h"
#include "replicator/base/decimal.h"
#include "replicator/base/escape.h"
#include "replicator/base/postgres_command.h"
#include "replicator/health/causes.h"
#include "tools/common/postgres/server_files.h"
#include "tools/common/postgres/server_log.h"
#include "tools/office/site/this_server.h"

namespace kembar::office {
namespace {

struct InstalledCluster {
  std::string service;  // empty: it has none
  std::filesystem::path config_dir;
  std::filesystem::path startup_log = {};  // its standard error; empty: that goes to the journal
  std::string port = "5432";
  std::filesystem::path data_dir = {};
  postgres::FileSettings settings = {};

  std::string Systemctl(const std::string& verb) const {
    return service.empty() ? "" : "systemctl " + verb + " " + ShellWord(service);
  }
};

// Empty if the directory cannot be read.
std::vector<std::filesystem::path> EntriesOfDirectory(const std::filesystem::path& dir) {
  std::vector<std::filesystem::path> paths;
  std::error_code error;
  for (std::filesystem::directory_iterator at(dir, error), end; at != end; at.increment(error))
    paths.push_back(at->path());
  return paths;
}

// A file that is missing is older than all others.
std::filesystem::file_time_type LastModified(const std::filesystem::path& file) {
  std::error_code error;
  return std::filesystem::last_write_time(file, error);
}

bool IsKnownMissing(const std::filesystem::path& file) {
  std::error_code error;
  return !std::filesystem::exists(file, error) && !error;
}

std::vector<InstalledCluster> ClustersOfServices() {
  std::vector<InstalledCluster> clusters;
  const Result<std::string> shown = OutputOf(
      {.argv = {"systemctl", "show", "--all", "-p", "Id", "-p", "Environment", "postgres*"}});
  if (!shown.ok()) return clusters;  // there is no systemd
  const std::vector<std::string> units = absl::StrSplit(*shown, "\n\n");
  for (const std::string& unit : units) {
    InstalledCluster cluster;
    const std::vector<std::string> words = absl::StrSplit(unit, absl::ByAnyChar(" \n="));
    for (size_t i = 1; i < words.size(); ++i) {
      if (words[i - 1] == "Id") cluster.service = words[i];
      if (words[i - 1] == "PGDATA") cluster.config_dir = words[i];
      if (words[i - 1] == "PGPORT") cluster.port = words[i];
    }
    if (!cluster.config_dir.empty()) clusters.push_back(std::move(cluster));
  }
  return clusters;
}

std::vector<InstalledCluster> InstalledClusters() {
  std::vector<InstalledCluster> clusters = ClustersOfServices();
  const auto add = [&clusters](InstalledCluster cluster) {
    if (std::error_code error;
        std::filesystem::exists(cluster.config_dir / "postgresql.conf", error))
      clusters.push_back(std::move(cluster));
  };
  for (const auto& version : EntriesOfDirectory("/etc/postgresql")) {
    for (const auto& dir : EntriesOfDirectory(version)) {
      const std::string name = version.filename().string() + "-" + dir.filename().string();
      const std::filesystem::path usual = "/var/log/postgresql/postgresql-" + name + ".log";
      add({"postgresql@" + name, dir, IsKnownMissing(dir / "log") ? usual : dir / "log"});
    }
  }
  for (const auto& version : EntriesOfDirectory("/var/lib/pgsql"))
    add({"postgresql-" + version.filename().string(), version / "data"});
  add({"postgresql", "/var/lib/pgsql/data"});
  add({"", "/usr/local/pgsql/data"});
  for (InstalledCluster& one : clusters) {
    one.settings = postgres::ReadFileSettings(one.config_dir / "postgresql.conf", one.config_dir);
    one.data_dir = one.settings.Get("data_directory", one.config_dir);
    one.port = one.settings.Get("port", one.port);
  }
  return clusters;
}

// An upgrade may leave an older cluster with the same port.
std::optional<InstalledCluster> ClusterAtPlace(const std::string& place) {
  if (!RemoteHostOf(place).empty()) return std::nullopt;
  std::vector<InstalledCluster> clusters = InstalledClusters();
  std::erase_if(clusters, [&place](const auto& one) { return one.port != PortOfPlace(place); });
  if (clusters.empty()) return std::nullopt;
  return std::ranges::max(clusters, {}, [](const InstalledCluster& one) {
    return LastModified(one.data_dir / "global/pg_control");
  });
}

// It is read as the user postgres, who may have made it a link to any file.
Result<std::string> TailOfServerLog(const std::filesystem::path& file) {
  constexpr uintmax_t kTailBytes = 256 << 10;
  std::string tail;
  const auto read = [&]() -> Status {
    std::error_code error;
    const uintmax_t size = std::filesystem::file_size(file, error);
    if (error) return FileError(Msg::Plain(file.native()), error);
    std::ifstream in(file);
    if (!in) return SystemError(Msg::Plain(file.native()));
    in.seekg(static_cast<std::streamoff>(size - std::min(size, kTailBytes)));
    tail.resize(kTailBytes);
    tail.resize(static_cast<size_t>(in.read(tail.data(), kTailBytes).gcount()));
    return {};
  };
  const std::optional<SystemUser> user = FindUser("postgres");
  if (!user) return Status(Code::kNotFound, Msg("this server has no user postgres"));
  RETURN_IF_ERROR(AsUser(*user, read));
  return tail;
}

// Empty: it has none. logging_collector takes over only after the configuration has been read.
std::filesystem::path NewestServerLog(const InstalledCluster& cluster) {
  std::vector<std::filesystem::path> files;
  const std::string collector = cluster.settings.Get("logging_collector", "off");
  if (absl::EqualsIgnoreCase(collector, "on") || collector.find_first_of("tTyY1") == 0) {
    const std::string pattern = cluster.settings.Get("log_filename", "postgresql-");
    for (const auto& file :
         EntriesOfDirectory(cluster.data_dir / cluster.settings.Get("log_directory", "log"))) {
      if (file.filename().string().starts_with(pattern.substr(0, pattern.find('%'))) &&
          file.extension() != ".gz")
        files.push_back(file);
    }
  }
  if (!cluster.startup_log.empty()) files.push_back(cluster.startup_log);
  return files.empty() ? "" : std::ranges::max(files, {}, LastModified);
}

// The journal comes first, because a start may fail before any log file is opened.
Msg WhatServerLogSays(const InstalledCluster& cluster) {
  constexpr MsgPattern kLastError("the last error in PostgreSQL's log ({}) is: {}");
  const std::string file = NewestServerLog(cluster);
  const Result<std::string> tail = TailOfServerLog(file);
  const std::string in_file = tail.ok() ? postgres::LastServerError(*tail) : "";
  std::string where = file;
  if (!cluster.service.empty()) {
    const std::string command = "journalctl -u " + ShellWord(cluster.service);
    const Result<std::string> journal =
        OutputOf({.argv = {"journalctl", "-b", "-n", "200", "-o", "cat", "-u", cluster.service}});
    const std::string in_journal = journal.ok() ? postgres::LastServerError(*journal) : "";
    if (!in_journal.empty() && in_journal != in_file) return Msg(kLastError, {command, in_journal});
    if (where.empty()) where = command;
  }
  if (!in_file.empty()) return Msg(kLastError, {file, in_file});
  if (where.empty()) return Msg("PostgreSQL's log was not found");
  return tail.ok() ? Msg("Kembar has found no error at the end of PostgreSQL's log ({})", {where})
                   : Msg("the reason may be in PostgreSQL's log ({})", {where});
}

// ALTER SYSTEM needs a running server, so this line is added to its file. Empty: none is needed.
std::string SettingThatSlotNeeds(const InstalledCluster& cluster) {
  const auto slots = EntriesOfDirectory(cluster.data_dir / "pg_replslot");
  const auto is_ours = [](const auto& slot) {
    return slot.filename().string().starts_with("kembar");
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

bool HasPostmaster(const InstalledCluster& cluster) {
  std::error_code error;
  const std::string pid = FirstLineOf(cluster.data_dir / "postmaster.pid");
  return !pid.empty() &&
         std::filesystem::equivalent("/proc/" + pid + "/cwd", cluster.data_dir, error);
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
  if (HasPostmaster(*cluster)) return RunningClusterFails(*cluster);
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
  if (!cluster || !HasPostmaster(*cluster)) return ServerLogNotFound(place, Cause::kNone, {});
  return FindFullDatabaseDisk(cluster->data_dir).value_or(RunningClusterFails(*cluster));
}

}  // namespace kembar::office
