// SPDX-License-Identifier: Apache-2.0
#include "tools/common/settings/writer_instance.h"

#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <csignal>

#include "node/service/files.h"
#include "node/service/random.h"
#include "replicator/base/bytes.h"
#include "replicator/base/digest.h"

namespace kembar::common {
namespace {

// Containers share the boot of their host, but not its numbers of processes. A container may have a
// boot id of its own, which a service in a sandbox does not see. So it is read through the process.
std::string SystemOfProcess(const std::string& process) {
  const std::string boot = FirstLineOf("/proc/" + process + "/root/proc/sys/kernel/random/boot_id");
  struct stat processes {};
  if (boot.empty() || ::stat(("/proc/" + process + "/ns/pid").c_str(), &processes) != 0) return {};
  return InstanceFingerprint(boot, std::to_string(processes.st_ino));
}

}  // namespace

std::string InstanceFingerprint(const std::string& a, const std::string& b) {
  return ToHex(Sha256({"kembar writer\n", a, "\n", b})).substr(0, 24);
}

std::string RefusedItem(const std::string& source, const WriterInstance& instance) {
  return kRefusedPrefix + source + "/" + InstanceFingerprint(instance.machine, instance.place);
}

WriterInstance InstanceOfThisProcess() {
  WriterInstance instance;
  char host[256] = "";
  if (::gethostname(host, sizeof host - 1) == 0) instance.host = host;
  instance.machine = InstanceFingerprint(FirstLineOf("/etc/machine-id"), instance.host);
  instance.system = SystemOfProcess("self");
  instance.run = RandomUuid();
  instance.pid = ::getpid();
  return instance;
}

bool IsInstanceOfProcess(const WriterInstance& instance, int process) {
  if (process == 0 || instance.system.empty()) return false;
  if (instance.system == SystemOfProcess("self")) return instance.pid == process;
  return instance.system == SystemOfProcess(std::to_string(process));
}

bool HasEnded(const WriterInstance& other, const WriterInstance& self) {
  if (self.system.empty() || other.system != self.system || other.pid <= 0) return false;
  return other.pid == self.pid || (::kill(static_cast<pid_t>(other.pid), 0) != 0 && errno == ESRCH);
}

}  // namespace kembar::common
