// SPDX-License-Identifier: Apache-2.0
// host.h — where Kembar is installed, and what this server's system calls things. A hint that names
// a package or a service of the system takes the name from here.
//
// Thread-safety: any thread.
#pragma once

#include <map>
#include <string>
#include <utility>

namespace kembar {

// Where the services keep their state, wherever a node's data is.
inline constexpr char kStateFolder[] = "/var/lib/kembar";
// The file beside its state in which kembar-notify tells the node what it could not deliver.
inline constexpr char kUndeliveredNote[] = "undelivered";

// The path of another program of Kembar, such as "kembar-certificates": the one that is installed
// beside this program. If there is none, it is the name alone, which is then looked up in PATH.
std::string InstalledProgram(const std::string& name);
// The path of a file that is installed for the programs: "spse-mapping.toml" or "notify.toml".
std::string InstalledFile(const std::string& name);

// In each method, `major` is a version of PostgreSQL, such as 10. With 0, any version will do.
class HostSystem {
 public:
  // `root` is put before each path that is looked at.
  explicit HostSystem(std::string root = {}) : root_(std::move(root)) {}

  // "apt install postgresql-client-15" or "yum install postgresql10".
  std::string InstallPostgresClient(int major = 0) const;
  // "apt install postgresql" or "dnf install postgresql15-server".
  std::string InstallPostgresServer(int major = 0) const;
  // The name for systemctl: "postgresql" or "postgresql-10".
  std::string PostgresService(int major = 0) const;
  // The folder of the newest PostgreSQL that has this program. Empty: it is not installed.
  std::string PostgresFolder(const std::string& program) const;
  // What to start for a program such as "pg_dump": its name if PATH has it, and otherwise its path
  // in PostgresFolder.
  std::string PostgresProgram(const std::string& program) const;

  // The file with the public CAs that the system trusts. Empty: it has none.
  std::string SystemCaFile() const;

 private:
  bool Has(const std::string& path) const;
  std::string Installer() const;
  // The entries of `folder` that are named `prefix` and a number, by that number.
  std::map<int, std::string> Numbered(const std::string& folder, const std::string& prefix) const;

  std::string root_;
};

}  // namespace kembar
