// SPDX-License-Identifier: Apache-2.0
#include "node/service/own_address.h"

#include "node/service/listener.h"
#include "replicator/base/config_text.h"

namespace kembar {

bool IsOfThisMachine(const std::string& address) {
  const Result<HostPort> at = ParseHostPort(address);
  return at.ok() && ListeningSocket::Open(JoinHostPort(at->host, 0)).ok();
}

std::string LocalAddressOf(const std::string& listen) {
  const Result<HostPort> at = ParseHostPort(listen);
  if (!at.ok() || !IsWildcard(at->host)) return listen;
  return JoinHostPort(at->host.find(':') == std::string::npos ? "127.0.0.1" : "::1", at->port);
}

}  // namespace kembar
