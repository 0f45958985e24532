// SPDX-License-Identifier: Apache-2.0
// slots.h — drops a replication slot.
#pragma once

#include <chrono>
#include <string>

#include "tools/common/postgres/connection.h"

namespace kembar::postgres {

// What happens if a session holds the slot. The server needs some time to notice that one has
// ended.
struct SlotHolder {
  std::chrono::milliseconds wait{2'500};
  bool end = false;  // a role may end its own sessions
};

// False: there was no such slot. It cannot wait within a transaction, because a refusal ends that.
Result<bool> DropSlot(Connection* connection, const std::string& slot, SlotHolder holder = {});

}  // namespace kembar::postgres
