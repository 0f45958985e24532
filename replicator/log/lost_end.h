// SPDX-License-Identifier: Apache-2.0
// lost_end.h — a node has found at startup that its disk has lost fsynced writes. Any of its logs
// may then lack acknowledged records at its tail, until another site has confirmed it.
//
// Pure.
#pragma once

#include <cstdint>

namespace kembar {

struct LostEnd {
  int64_t found_us = 0;     // when the node found the loss
  uint64_t last_index = 0;  // where the log ended then
  bool settled = false;     // a peer has confirmed the log, or an operator has accepted the loss
};

}  // namespace kembar
