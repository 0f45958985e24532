// SPDX-License-Identifier: Apache-2.0
#include "tools/office/site/system_checks.h"

#include <sys/xattr.h>

#include <array>
#include <filesystem>

#include "node/config/config.h"
#include "node/service/files.h"
#include "node/service/host.h"
#include "replicator/base/escape.h"
#include "tools/office/site/firewall.h"
#include "tools/office/site/service_folders.h"
#include "tools/office/site/this_server.h"

namespace kembar::office {
namespace {

bool SelinuxEnforces() {
  const Result<std::string> mode = OutputOf({.argv = {"getenforce"}});
  // It is in /usr/sbin, which a user's PATH may lack.
  return mode.ok() ? mode->starts_with("Enforcing") : FirstLineOf("/sys/fs/selinux/enforce") == "1";
}

std::string SelinuxLabelOf(const std::string& file) {
  std::array<char, 256> label{};
  const ssize_t size = ::getxattr(file.c_str(), "security.selinux", label.data(), label.size() - 1);
  return size > 0 ? label.data() : "";
}

}  // namespace

// Kembar has no policy of its own. The usual one lets systemd start a program of these two types,
// and does not confine it. A file that was moved from a home folder keeps another type.
CheckResult JudgeSelinux(const std::string& program, const std::string& label) {
  CheckResult check{.what = "SELinux", .program = "kembarctl"};
  if (label.empty() || label.find(":bin_t:") != label.npos || label.find(":usr_t:") != label.npos) {
    check.warning = {
        Code::kPrecondition,
        Msg("SELinux enforces its rules here, and Kembar was not tested with it"),
        Msg("if a service fails, see what was refused: sudo ausearch -m avc -ts recent")};
    return check;
  }
  const std::filesystem::path tree = std::filesystem::path(program).parent_path().parent_path();
  check.result =
      Status(Code::kPrecondition,
             Msg("SELinux may not let systemd start {}, which has the label {}", {program, label}))
          .Fix("sudo restorecon -R " + ShellWord(tree.string()));
  return check;
}

std::vector<CheckResult> FirewallAndSelinuxChecks(const std::string& listen,
                                                  const std::string& page) {
  std::vector<CheckResult> checks;
  const auto closed_port = [&checks](const std::string& address) -> Status {
    if (address.empty()) return {};
    const Result<FirewallFinding> found = CheckFirewall(address);
    if (found.ok()) return found->closed;
    const Msg unknown =
        Msg("it is not known whether firewalld lets other machines reach {}", {address});
    checks.push_back(
        {.what = "firewalld", .warning = found.status().Prepend(unknown), .program = "kembard"});
    return {};
  };
  if (const Status closed = closed_port(listen); !closed.ok())
    checks.push_back({.what = "firewalld", .result = closed, .program = "kembard"});
  // An office may choose to show the page to nobody.
  if (const Status closed = closed_port(page); !closed.ok()) {
    checks.push_back({.what = "firewalld",
                      .warning = closed.Prepend(Msg("the committee's page")),
                      .program = "kembard"});
  }
  if (SelinuxEnforces()) {
    const std::string program = InstalledProgram(listen.empty() ? "kembar-agent" : "kembard");
    checks.push_back(JudgeSelinux(program, SelinuxLabelOf(program)));
  }
  return checks;
}

// If the file is wrong, the node's own checks say so.
void AddSystemChecks(const std::string& dir, CheckRun* run) {
  const std::string file = dir + "/kembard.toml";
  run->Add({.what = "firewalld", .awaited = {Awaited::kPath, file}, .program = "kembard"}, [file] {
    const Result<NodeConfig> node = LoadConfig(file);
    return node.ok() ? FirewallAndSelinuxChecks(node->listen, node->page.listen)
                     : FirewallAndSelinuxChecks("", "");
  });
  if (dir != common::kConfigDir) return;
  run->Add({.what = "service", .awaited = {Awaited::kPath, file}, .program = "kembard"}, [file] {
    const Result<NodeConfig> node = LoadConfig(file);
    const Status hidden = node.ok() ? CheckServiceReaches("kembard", node->data) : Status();
    std::vector<CheckResult> checks;
    if (!hidden.ok()) checks.push_back({.what = "service", .result = hidden, .program = "kembard"});
    return checks;
  });
}

}  // namespace kembar::office
