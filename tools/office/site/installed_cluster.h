// SPDX-License-Identifier: Apache-2.0
// installed_cluster.h — finds a PostgreSQL cluster of this server by its files, even if it does not
// run. It knows the layouts of Debian and Red Hat, and any service of systemd that sets PGDATA.
//
// Thread-safety: any thread.
#pragma once

#include <filesystem>
#include <optional>
#include <string>
#include <vector>

#include "tools/common/postgres/server_files.h"

namespace kembar::office {

struct InstalledCluster {
  std::string service;  // empty: it has none
  std::filesystem::path config_dir;
  std::filesystem::path startup_log = {};  // its standard error; empty: that goes to the journal
  std::string port = "5432";
  std::filesystem::path data_dir = {};
  postgres::FileSettings settings = {};

  std::string Systemctl(const std::string& verb) const;  // empty: it has no service
  std::string Postmaster() const;                        // its process ID; empty: it does not run
};

// `place` is as in postgres_command.h. Unset: it is remote, or cannot be found.
std::optional<InstalledCluster> ClusterAtPlace(const std::string& place);

// Empty if the directory cannot be read.
std::vector<std::filesystem::path> EntriesOfDirectory(const std::filesystem::path& dir);
// A file that is missing is older than all others.
std::filesystem::file_time_type LastModified(const std::filesystem::path& file);
bool IsKnownMissing(const std::filesystem::path& file);

}  // namespace kembar::office
