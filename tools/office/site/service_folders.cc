// SPDX-License-Identifier: Apache-2.0
#include "tools/office/site/service_folders.h"

#include <absl/strings/str_split.h>
#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <filesystem>
#include <map>

#include "node/service/awaiting.h"
#include "node/service/data_mount.h"
#include "node/service/files.h"
#include "replicator/base/join.h"
#include "tools/office/site/this_server.h"

namespace kembar::office {
namespace {

constexpr char kOwnUnits[] = "/etc/systemd/system";
constexpr char kDataDropIn[] = "kembar-data.conf";
// kembard.service with its hardening. A server that lacks the hardening gets it with a new systemd.
constexpr char kStrictestNode[] =
    "PrivateTmp=yes\nProtectHome=yes\nProtectSystem=strict\nReadWritePaths=/var/lib/kembar\n";

bool LiesIn(const std::string& folder, std::initializer_list<std::string_view> tops) {
  return std::ranges::any_of(tops, [&folder](std::string_view top) {
    return (folder + "/").starts_with(std::string(top) + "/");
  });
}

// What ProtectHome covers.
bool LiesInHomes(const std::string& folder) {
  return LiesIn(folder, {"/home", "/root", "/run/user"});
}

std::string FolderWithoutLinks(const std::string& folder) {
  return std::filesystem::path(FolderPath(folder)).parent_path();
}

std::string QuotedForUnit(const std::string& path) {
  return path.contains(' ') ? '"' + path + '"' : path;
}

// With the minus, a service starts although the disk is absent, and can say so itself.
std::string WritableLine(const std::string& folder) {
  return "ReadWriteDirectories=" + QuotedForUnit("-" + folder);
}

// A link in /home is hidden too, wherever it leads.
Result<std::vector<std::string>> LinesForPath(std::string_view shown, const std::string& path) {
  const std::string real = FolderWithoutLinks(path);
  ASSIGN_OR_RETURN(std::vector<std::string> lines, LinesToReach(shown, real));
  if (LiesInHomes(path) && !LiesInHomes(real) && shown.find("ProtectHome=yes") != shown.npos)
    lines.emplace_back("ProtectHome=no");
  return lines;
}

// Without lines, the file that an earlier `init` has left is deleted.
Status PutDataDropIn(const std::string& data, const std::vector<std::string>& lines) {
  const std::string folder = std::string(kOwnUnits) + "/kembard.service.d";
  const std::string file = folder + "/" + kDataDropIn;
  std::error_code error;
  if (lines.empty()) return std::filesystem::exists(file, error) ? DeleteDurably(file) : Status();
  std::filesystem::create_directories(folder, error);
  if (error) return FileError(Msg("cannot use {}", {folder}), error);
  RETURN_IF_ERROR(SyncParentDirectory(folder));
  return WriteFile(file,
                   "# Written by kembarctl init --data.\n[Unit]\nRequiresMountsFor=" +
                       QuotedForUnit(FolderWithoutLinks(data)) + "\n[Service]\n" +
                       Join(lines, "\n") + "\n",
                   {.mode = 0644});
}

}  // namespace

Result<std::vector<std::string>> LinesToReach(std::string_view shown, const std::string& folder) {
  std::map<std::string, std::string> unit;
  for (const std::string& line :
       std::vector<std::string>(absl::StrSplit(std::string(shown), '\n'))) {
    const size_t equals = line.find('=');
    if (equals != line.npos) unit[line.substr(0, equals)] += line.substr(equals + 1);
  }
  if (unit["PrivateTmp"] == "yes" && LiesIn(folder, {"/tmp", "/var/tmp"})) {
    return Status(
        Code::kPrecondition,
        Msg("the service has temporary folders of its own, so it cannot see {}", {folder}),
        Msg("choose a folder outside /tmp and /var/tmp"));
  }
  // The list has the first name up to systemd 230. A blank in a path may be shown with quotes.
  std::string open = " " + unit["ReadWriteDirectories"] + " " + unit["ReadWritePaths"] + " ";
  std::erase(open, '"');
  bool listed = false;
  for (std::filesystem::path top = folder; top.has_relative_path(); top = top.parent_path()) {
    for (const char* before : {" ", " -"})
      listed = listed || open.find(before + top.string() + " ") != open.npos;
  }
  const std::string &home = unit["ProtectHome"], &system = unit["ProtectSystem"];
  const bool in_homes = LiesInHomes(folder);
  std::vector<std::string> lines;
  // No list opens anything below a hidden folder.
  if (in_homes && (home == "yes" || home == "tmpfs")) lines.emplace_back("ProtectHome=no");
  const bool read_only =
      system == "strict" || (in_homes && home == "read-only") ||
      (system == "full" && LiesIn(folder, {"/etc"})) ||
      ((system == "full" || system == "yes") && LiesIn(folder, {"/usr", "/boot"}));
  if (!read_only || listed) return lines;
  // Versions of systemd read these characters in different ways.
  const auto is_unfit = [](unsigned char c) {
    return c < ' ' || std::string_view("%\\\"'").contains(static_cast<char>(c));
  };
  if (std::ranges::any_of(folder, is_unfit)) {
    return Status(Code::kInvalid, Msg("a unit of systemd cannot name the folder {}", {folder}),
                  Msg("choose a name without quotes, backslashes and percent signs"));
  }
  lines.push_back(WritableLine(folder));
  return lines;
}

Status CheckServiceReaches(const std::string& unit, const std::string& folder) {
  if (!HasSystemd()) return {};
  const Awaiting awaiting(Awaited::kPath, folder);
  ASSIGN_OR_RETURN(const std::string shown, OutputOf({.argv = {"systemctl", "show", unit}}));
  ASSIGN_OR_RETURN(const std::vector<std::string> lines, LinesForPath(shown, folder));
  if (lines.empty()) return {};
  return {Code::kPrecondition, Msg("the service {} may not write to {}", {unit, folder}),
          Msg("sudo systemctl edit {}, and enter these as lines of their own: {}. Then restart it",
              {unit, "[Service], " + Join(lines, ", ")})};
}

Status CheckDataFolder(const std::string& data) {
  const std::optional<SystemUser> service = ServiceUser();
  if (!service || !HasSystemd()) return {};
  RETURN_IF_ERROR(LinesForPath(kStrictestNode, data).status());
  std::error_code error;
  std::filesystem::path above = std::filesystem::path(FolderWithoutLinks(data)).parent_path();
  while (above.has_relative_path() && !std::filesystem::exists(above, error))
    above = above.parent_path();
  return AsUser(*service, [&]() -> Status {
    if (::faccessat(AT_FDCWD, above.c_str(), X_OK, AT_EACCESS) == 0) return {};
    if (errno != EACCES) return SystemError(Msg("cannot use {}", {above}));
    return {Code::kPrecondition, Msg("the user kembar may not enter {}", {above}),
            Msg("choose a folder outside the home of another user, such as /home/kembar")};
  });
}

Status OpenDataFolder(const std::string& data) {
  std::error_code error;
  if (::geteuid() != 0 || !std::filesystem::exists(kOwnUnits, error)) return {};
  const Result<std::vector<std::string>> lines = LinesForPath(kStrictestNode, data);
  // Without systemd, the node is started by hand, and reaches any folder.
  if (!lines.ok()) return HasSystemd() ? lines.status() : Status();
  RETURN_IF_ERROR(PutDataDropIn(data, *lines));
  return HasSystemd() ? RunToEnd({"systemctl", "daemon-reload"}) : Status();
}

}  // namespace kembar::office
