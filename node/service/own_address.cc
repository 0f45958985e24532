// SPDX-License-Identifier: Apache-2.0
#include "node/service/own_address.h"

#include <cerrno>

#include "node/service/listener.h"
#include "replicator/base/config_text.h"

namespace kembar {

Status CheckOwnAddress(const std::string& where, const std::string& address) {
  ASSIGN_OR_RETURN(const HostPort at, ParseHostPort(address));
  int error = 0;
  const Status opened = ListeningSocket::Open(JoinHostPort(at.host, 0), &error).status();
  return error == EADDRNOTAVAIL ? NoAddressOfThisServer(where, address) : opened;
}

Status NoAddressOfThisServer(const std::string& where, const std::string& address) {
  return {Code::kNotFound, Msg("{} has {}, which is no address of this server", {where, address}),
          Msg("see which addresses it has: ip -brief address. If the address has changed for good, "
              "see docs/more/move.md, \"An address changes\"")};
}

std::string LocalAddressOf(const std::string& listen) {
  const Result<HostPort> at = ParseHostPort(listen);
  if (!at.ok() || !IsWildcard(at->host)) return listen;
  return JoinHostPort(at->host.find(':') == std::string::npos ? "127.0.0.1" : "::1", at->port);
}

}  // namespace kembar
