// SPDX-License-Identifier: Apache-2.0
// firewall.h — whether firewalld lets other machines reach a port of this server. Kembar only asks:
// which ports are open is the office's decision.
//
// Thread-safety: none.
#pragma once

#include <cstdint>
#include <functional>
#include <string>

#include "replicator/base/status.h"

namespace kembar::office {

// Whether any machine can reach the TCP port through `zone`, or through a zone that is chosen by
// the sender's address. `zones` is what `firewall-cmd --list-all-zones` prints. `ports_of` returns
// the ports of a service of firewalld, as "7401/tcp 53/udp". Pure.
bool ZonesLetIn(const std::string& zones, const std::string& zone, uint16_t port,
                const std::function<std::string(const std::string& service)>& ports_of);

struct FirewallFinding {
  Status closed = {};  // its hint has the commands
};
// Checks the port of HOST:PORT, for now and for the next start. It finds nothing if firewalld does
// not run, if this process is not root and cannot ask, and for loopback. An error: firewalld runs,
// but could not be asked.
Result<FirewallFinding> CheckFirewall(const std::string& listen);

}  // namespace kembar::office
