// SPDX-License-Identifier: Apache-2.0
#include "tools/office/site/installed_cluster.h"

#include <absl/strings/str_split.h>

#include <algorithm>
#include <utility>

#include "node/service/files.h"
#include "replicator/base/escape.h"
#include "replicator/base/postgres_command.h"
#include "tools/office/site/this_server.h"

namespace kembar::office {
namespace {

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

}  // namespace

std::string InstalledCluster::Systemctl(const std::string& verb) const {
  return service.empty() ? "" : "systemctl " + verb + " " + ShellWord(service);
}

std::string InstalledCluster::Postmaster() const {
  std::error_code error;
  const std::string pid = FirstLineOf(data_dir / "postmaster.pid");
  return std::filesystem::equivalent("/proc/" + pid + "/cwd", data_dir, error) ? pid : "";
}

// An upgrade may leave an older cluster with the same port. Each checkpoint writes pg_control, so
// the newest such file shows the cluster that has run last.
std::optional<InstalledCluster> ClusterAtPlace(const std::string& place) {
  if (!RemoteHostOf(place).empty()) return std::nullopt;
  std::vector<InstalledCluster> clusters = InstalledClusters();
  std::erase_if(clusters, [&place](const auto& one) { return one.port != PortOfPlace(place); });
  if (clusters.empty()) return std::nullopt;
  return std::ranges::max(clusters, {}, [](const InstalledCluster& one) {
    return LastModified(one.data_dir / "global/pg_control");
  });
}

std::vector<std::filesystem::path> EntriesOfDirectory(const std::filesystem::path& dir) {
  std::vector<std::filesystem::path> paths;
  std::error_code error;
  for (std::filesystem::directory_iterator at(dir, error), end; at != end; at.increment(error))
    paths.push_back(at->path());
  return paths;
}

std::filesystem::file_time_type LastModified(const std::filesystem::path& file) {
  std::error_code error;
  return std::filesystem::last_write_time(file, error);
}

bool IsKnownMissing(const std::filesystem::path& file) {
  std::error_code error;
  return !std::filesystem::exists(file, error) && !error;
}

}  // namespace kembar::office
