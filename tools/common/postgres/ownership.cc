// SPDX-License-Identifier: Apache-2.0
#include "tools/common/postgres/ownership.h"

#include <algorithm>
#include <array>
#include <string_view>

#include "node/service/users.h"

namespace kembar::postgres {
namespace {

constexpr size_t kSessionNameBytesMax = 63;
constexpr char kSnapshotSuffix[] = "_snapshot";

// The name is cut so that a pid and the suffix still fit into the 63 bytes of a slot's name.
std::string SnapshotSlotPrefix(const std::string& slot) { return slot.substr(0, 40) + "_"; }

bool IsSnapshotSlot(const std::string& name, const std::string& slot) {
  const std::string prefix = SnapshotSlotPrefix(slot);
  const size_t end = name.find_first_not_of("0123456789", prefix.size());
  return !slot.empty() && name.starts_with(prefix) && end != std::string::npos &&
         name.substr(end) == kSnapshotSuffix;
}

// Only the stream has the agent's plain name. The application may have it, too.
bool HasNameOfAgent(const Session& session, const std::string& agent) {
  return !agent.empty() &&
         ((session.is_sender && HasName(session, agent)) ||
          session.name.starts_with((agent + "-").substr(0, kSessionNameBytesMax)));
}

}  // namespace

OwnNames NamesOfSelf(const std::string& agent, const std::vector<Session>& sessions) {
  const auto self = std::ranges::find_if(sessions, &Session::is_self);
  return {.agent = agent, .role = self == sessions.end() ? "" : self->role};
}

bool HasName(const Session& session, const std::string& name) {
  return session.name == name.substr(0, kSessionNameBytesMax);
}

std::string SnapshotSlot(const std::string& slot, int process) {
  return SnapshotSlotPrefix(slot) + std::to_string(process) + kSnapshotSuffix;
}

bool IsOwn(const Slot& slot, const OwnNames& own) {
  return slot.plugin == kOutputPlugin &&
         (slot.name == own.slot ||
          (slot.temporary ? IsSnapshotSlot(slot.name, own.slot) : HasKembarPrefix(slot.name)));
}

bool IsOwn(const Session& session, const OwnNames& own) {
  if (own.role.empty()) return session.role == kServiceUserName;
  return session.role == own.role &&
         (session.name.starts_with("kembar-") || HasNameOfAgent(session, own.agent));
}

bool SeemsOwn(const Slot& slot, const OwnNames& own, bool beside_canary) {
  return IsOwn(slot, own) || slot.name.starts_with("kembar") ||
         (!own.slot.empty() && slot.name.starts_with(own.slot)) ||
         (beside_canary && slot.plugin == kOutputPlugin);
}

bool SeemsOwn(const Session& session, const OwnNames& own) {
  if (IsOwn(session, own) || session.name.starts_with("kembar")) return true;
  if (!own.role.empty()) return false;
  if (!own.agent.empty()) return HasNameOfAgent(session, own.agent);
  constexpr std::array kSuffixes = {"-agent", "-copy", "-publish", "-snapshot", "-guard", "-watch"};
  return std::ranges::any_of(kSuffixes,
                             [&](const char* suffix) { return session.name.ends_with(suffix); });
}

std::vector<Slot> SlotsOfOthers(std::vector<Slot> slots, const OwnNames& own) {
  std::erase_if(slots, [&](const Slot& slot) {
    return slot.temporary ? SeemsOwn(slot, own) : IsOwn(slot, own);
  });
  return slots;
}

// Each statement finds the slot again. So it spares a new slot that has taken the name, and ends
// only the session that holds the slot then. The server itself refuses to drop an active slot.
Result<bool> DropSlot(Connection* connection, const Slot& slot, const OwnNames& own,
                      SlotHolder holder) {
  if (!IsOwn(slot, own)) return false;
  constexpr std::string_view kInUse = "55006";
  const auto call = [&](const std::string& function) {
    return connection->Query("SELECT pg_catalog." + function +
                                 " FROM pg_catalog.pg_replication_slots WHERE slot_name = $1"
                                 " AND plugin = $2 AND database = $3 AND temporary = $4",
                             {slot.name, slot.plugin, slot.database, slot.temporary ? "t" : "f"});
  };
  const bool can_go_on = !connection->in_transaction();
  const auto deadline = std::chrono::steady_clock::now() + holder.wait;
  while (true) {
    if (holder.end) RETURN_IF_ERROR(call("pg_terminate_backend(active_pid)").status());
    const Result<Rows> dropped = call("pg_drop_replication_slot(slot_name)");
    if (dropped.ok()) return !dropped->empty();
    if (can_go_on && dropped.status().code() == Code::kNotFound) return false;
    if (!can_go_on || connection->sqlstate() != kInUse ||
        std::chrono::steady_clock::now() >= deadline)
      return dropped.status();
    RETURN_IF_ERROR(connection->Execute("SELECT pg_catalog.pg_sleep(0.05)"));
  }
}

Result<bool> DropSlot(Connection* connection, const std::string& name, const OwnNames& own,
                      SlotHolder holder) {
  ASSIGN_OR_RETURN(const std::optional<Slot> slot, FindSlot(connection, name));
  if (!slot) return false;
  return DropSlot(connection, *slot, own, holder);
}

// The start time spares a new session that has got the pid of a chosen one.
Result<std::vector<Session>> EndSessions(Connection* connection,
                                         const std::function<bool(const Session&)>& chosen) {
  ASSIGN_OR_RETURN(std::vector<Session> sessions, ReadSessions(connection));
  std::erase_if(sessions, std::not_fn(chosen));
  if (sessions.empty()) return sessions;
  std::string list;
  for (const Session& session : sessions) {
    list += (list.empty() ? "(" : ", (") + std::to_string(session.pid) + ", " +
            std::to_string(session.started_us) + ")";
  }
  RETURN_IF_ERROR(connection->Execute(
      std::string("SELECT pg_catalog.pg_terminate_backend(pid) FROM pg_catalog.pg_stat_activity"
                  " WHERE (pid, coalesce(") +
      kSessionStartUs + ", 0)) IN (" + list + ")"));
  return sessions;
}

std::string DropSlotStatement(const std::string& name) {
  return "SELECT pg_drop_replication_slot(" + QuoteLiteral(name) + ")";
}

}  // namespace kembar::postgres
