// SPDX-License-Identifier: Apache-2.0
#include "tools/common/settings/seat.h"

#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <csignal>

#include "node/service/files.h"
#include "node/service/random.h"
#include "replicator/base/bytes.h"
#include "replicator/base/digest.h"

namespace kembar {
namespace {

// Containers share the boot of their host, but not its numbers of processes. A container may have a
// boot id of its own, which a service in a sandbox does not see. So it is read through the process.
std::string SystemOfProcess(const std::string& process) {
  const std::string boot = FirstLineOf("/proc/" + process + "/root/proc/sys/kernel/random/boot_id");
  struct stat processes {};
  if (boot.empty() || ::stat(("/proc/" + process + "/ns/pid").c_str(), &processes) != 0) return {};
  return SeatFingerprint(boot, std::to_string(processes.st_ino));
}

}  // namespace

std::string SeatFingerprint(const std::string& a, const std::string& b) {
  return ToHex(Sha256({"kembar writer\n", a, "\n", b})).substr(0, 24);
}

std::string RefusedItem(const std::string& source, const Seat& seat) {
  return kRefusedPrefix + source + "/" + SeatFingerprint(seat.machine, seat.place);
}

Seat SeatOfThisProcess() {
  Seat seat;
  char host[256] = "";
  if (::gethostname(host, sizeof host - 1) == 0) seat.host = host;
  seat.machine = SeatFingerprint(FirstLineOf("/etc/machine-id"), seat.host);
  seat.system = SystemOfProcess("self");
  seat.run = RandomUuid();
  seat.pid = ::getpid();
  return seat;
}

bool IsSeatOfProcess(const Seat& seat, int process) {
  if (process == 0 || seat.system.empty()) return false;
  if (seat.system == SystemOfProcess("self")) return seat.pid == process;
  return seat.system == SystemOfProcess(std::to_string(process));
}

bool HasEnded(const Seat& other, const Seat& self) {
  if (self.system.empty() || other.system != self.system || other.pid <= 0) return false;
  return other.pid == self.pid || (::kill(static_cast<pid_t>(other.pid), 0) != 0 && errno == ESRCH);
}

}  // namespace kembar
