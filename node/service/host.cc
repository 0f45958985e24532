// SPDX-License-Identifier: Apache-2.0
#include "node/service/host.h"

#include <charconv>
#include <cstdlib>
#include <filesystem>
#include <sstream>

namespace kembar {
namespace {

std::filesystem::path OwnProgramFolder() {
  std::error_code error;
  return std::filesystem::read_symlink("/proc/self/exe", error).parent_path();
}

std::string MajorAfter(const std::string& prefix, int major) {
  return major == 0 ? "" : prefix + std::to_string(major);
}

}  // namespace

std::string InstalledProgram(const std::string& name) {
  const std::filesystem::path path = OwnProgramFolder() / name;
  std::error_code error;
  return path.is_absolute() && std::filesystem::exists(path, error) ? path.string() : name;
}

std::string InstalledFile(const std::string& name) {
  const std::filesystem::path programs = OwnProgramFolder();
  return ((programs.empty() ? "/usr" : programs.parent_path()) / "share/kembar" / name).string();
}

bool HostSystem::Has(const std::string& path) const {
  std::error_code error;
  return std::filesystem::exists(root_ + path, error);
}

std::string HostSystem::Installer() const {
  if (Has("/etc/debian_version")) return "apt";
  if (Has("/usr/bin/dnf")) return "dnf";
  return Has("/usr/bin/yum") || Has("/etc/redhat-release") ? "yum" : "apt";
}

std::map<int, std::string> HostSystem::Numbered(const std::string& folder,
                                                const std::string& prefix) const {
  std::map<int, std::string> found;
  std::error_code error;
  for (const auto& entry : std::filesystem::directory_iterator(root_ + folder, error)) {
    const std::string name = entry.path().filename().string();
    if (!name.starts_with(prefix)) continue;
    int number = 0;
    std::from_chars(name.data() + prefix.size(), name.data() + name.size(), number);
    if (number > 0) found[number] = (std::filesystem::path(folder) / name).string();
  }
  return found;
}

std::string HostSystem::InstallPostgresClient(int major) const {
  if (Installer() == "apt") return "apt install postgresql-client" + MajorAfter("-", major);
  return Installer() + " install postgresql" + MajorAfter("", major);
}

std::string HostSystem::InstallPostgresServer(int major) const {
  if (Installer() == "apt") return "apt install postgresql" + MajorAfter("-", major);
  return Installer() + " install postgresql" + MajorAfter("", major) + "-server";
}

std::string HostSystem::PostgresService(int major) const {
  // PostgreSQL's own packages for Red Hat's systems have one service for each version.
  for (const char* folder : {"/etc/systemd/system", "/usr/lib/systemd/system"}) {
    const std::map<int, std::string> services = Numbered(folder, "postgresql-");
    if (services.contains(major)) return "postgresql" + MajorAfter("-", major);
    if (major == 0 && !services.empty()) {
      return "postgresql" + MajorAfter("-", services.rbegin()->first);
    }
  }
  return "postgresql";
}

std::string HostSystem::PostgresFolder(const std::string& program) const {
  const std::string inside = "/bin/" + program;
  // One that cannot be looked at is not called missing. Its start will give the system's error. The
  // last key wins: one that surely exists, and then the highest version.
  std::map<std::pair<bool, int>, std::string> having;
  if (Has("/usr" + inside)) having[{true, 0}] = "/usr";  // Red Hat's own package
  for (const auto& versions : {Numbered("/usr/lib/postgresql", ""), Numbered("/usr", "pgsql-")}) {
    for (const auto& [major, folder] : versions) {
      std::error_code error;
      const bool has = std::filesystem::exists(root_ + folder + inside, error);
      if (has || error) having[{has, major}] = folder;
    }
  }
  return having.empty() ? "" : having.rbegin()->second + "/bin";
}

std::string HostSystem::PostgresProgram(const std::string& program) const {
  const std::string inside = "/" + program;
  const char* const path = std::getenv("PATH");
  std::istringstream folders(path == nullptr ? "" : path);
  for (std::string folder; std::getline(folders, folder, ':');) {
    if (Has(folder + inside)) return program;
  }
  const std::string folder = PostgresFolder(program);
  return folder.empty() ? program : folder + inside;
}

std::string HostSystem::SystemCaFile() const {
  for (const char* file : {"/etc/ssl/certs/ca-certificates.crt", "/etc/pki/tls/certs/ca-bundle.crt",
                           "/etc/ssl/ca-bundle.pem"}) {
    if (Has(file)) return file;
  }
  return {};
}

}  // namespace kembar
