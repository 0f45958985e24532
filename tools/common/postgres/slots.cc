// SPDX-License-Identifier: Apache-2.0
#include "tools/common/postgres/slots.h"

#include <string_view>

namespace kembar::postgres {

Result<bool> DropSlot(Connection* connection, const std::string& slot, SlotHolder holder) {
  constexpr std::string_view kInUse = "55006";
  const std::string of_slot = " FROM pg_catalog.pg_replication_slots WHERE slot_name = $1";
  const bool can_go_on = !connection->in_transaction();
  const auto deadline = std::chrono::steady_clock::now() + holder.wait;
  while (true) {
    if (holder.end) {
      RETURN_IF_ERROR(connection->Execute(
          "SELECT pg_catalog.pg_terminate_backend(active_pid)" + of_slot, {slot}));
    }
    const Result<Rows> dropped = connection->Query(
        "SELECT pg_catalog.pg_drop_replication_slot(slot_name)" + of_slot, {slot});
    if (dropped.ok()) return !dropped->empty();
    if (can_go_on && dropped.status().code() == Code::kNotFound) return false;
    if (!can_go_on || connection->sqlstate() != kInUse ||
        std::chrono::steady_clock::now() >= deadline)
      return dropped.status();
    RETURN_IF_ERROR(connection->Execute("SELECT pg_catalog.pg_sleep(0.05)"));
  }
}

}  // namespace kembar::postgres
