// SPDX-License-Identifier: Apache-2.0
#include "tools/agent/documents/uploader_name.h"

#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <sys/utsname.h>

#include <utility>

#include "node/service/random.h"
#include "replicator/base/bytes.h"
#include "replicator/base/digest.h"

namespace kembar::documents {

// The lock is the abstract address of a socket that never listens. It needs no file, and ends with
// its process. Each container may have such addresses of its own, so its network is in the name.
UploaderName TakeUploaderName(const std::string& capture) {
  utsname host{};
  struct stat network {};
  if (::uname(&host) != 0 || ::stat("/proc/self/ns/net", &network) != 0) return {RandomUuid()};
  const std::string machine = std::string(host.nodename) + "/" + std::to_string(network.st_ino);
  std::string name = "kembar-uploader-" + ToHex(Sha256({machine, "/", capture}));
  sockaddr_un address{};
  address.sun_family = AF_UNIX;
  name.copy(&address.sun_path[1], sizeof(address.sun_path) - 1);
  Fd lock(::socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0));
  if (!lock.ok() ||
      ::bind(lock.get(), reinterpret_cast<const sockaddr*>(&address), sizeof(address)) != 0) {
    return {RandomUuid()};
  }
  return {std::move(name), std::move(lock)};
}

}  // namespace kembar::documents
