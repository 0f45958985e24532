// SPDX-License-Identifier: Apache-2.0
// peer.h — another node, as the configuration and the data directory of this one know it.
//
// Thread-safety: value types.
#pragma once

#include <cstdint>
#include <string>

namespace kembar {

struct PeerConfig {
  std::string name;
  std::string address;      // empty: that node dials this one
  std::string institution;  // its certificate must name this; empty: the one that it named first
  bool operator==(const PeerConfig&) const = default;
};

// The identity of a node's data directory, and what that node said when it was last linked.
struct PeerIdentity {
  std::string uuid;
  int64_t created_us = 0;   // wall clock when the directory was created
  std::string institution;  // the one that the node's certificate names; empty: it has none
  uint32_t protocol = 0;    // the newest one that it speaks; 0: not known
  bool operator==(const PeerIdentity&) const = default;
};

}  // namespace kembar
