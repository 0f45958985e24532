// SPDX-License-Identifier: Apache-2.0
// ownership.h — decides which replication slots and sessions are Kembar's. No other code drops a
// slot.
//
// There are two rules, because the two possible mistakes differ in their cost. IsOwn permits
// dropping or ending a thing, so it must never accept another program's. SeemsOwn only reports and
// counts. It must not miss an agent, or a database would look unused. It accepts all that IsOwn
// does.
//
// Thread-safety: the rules are pure. The other functions use the connection that they are given.
#pragma once

#include <chrono>
#include <functional>
#include <string>
#include <vector>

#include "tools/common/postgres/server_state.h"

namespace kembar::postgres {

// The names in this server's agent.toml. An empty one is not known. They never come from the log,
// because whoever can write to it could then have any slot dropped.
struct OwnNames {
  std::string slot = {};
  std::string agent = {};  // its application_name
  std::string role = {};
};

// The names of an agent that has read `sessions` through one of its own connections.
OwnNames NamesOfSelf(const std::string& agent, const std::vector<Session>& sessions);
// Whether a session has this application_name, which the server may have truncated.
bool HasName(const Session& session, const std::string& name);
// Whether a slot of this name is Kembar's even if no agent.toml has it.
inline bool HasKembarPrefix(const std::string& slot) { return slot.starts_with("kembar_"); }
// Names the temporary slot with which the agent of `slot` takes a snapshot in this process.
std::string SnapshotSlot(const std::string& slot, int process);

// A slot of pgoutput that is the configured one, or one of its snapshots, or is permanent and
// begins with kembar_.
bool IsOwn(const Slot& slot, const OwnNames& own);
// A session with the agent's role and one of its names. If that role is not known, any session of
// the role kembar.
bool IsOwn(const Session& session, const OwnNames& own);

// Also a slot that begins with kembar or with the configured name. Beside a canary, every slot of
// pgoutput may be an agent's.
bool SeemsOwn(const Slot& slot, const OwnNames& own, bool beside_canary = false);
// Also a session whose name begins with kembar. If the agent's role is not known, its name is
// enough. If that is not known either, a suffix such as -watch is.
bool SeemsOwn(const Session& session, const OwnNames& own);

// The slots that an agent cannot count on getting. Any agent's snapshot soon frees its own.
std::vector<Slot> SlotsOfOthers(std::vector<Slot> slots, const OwnNames& own);

// What happens if a session holds the slot. The server needs some time to notice that one has
// ended.
struct SlotHolder {
  std::chrono::milliseconds wait{2'500};
  bool end = false;  // a role may end its own sessions
};

// False: the slot is gone, or IsOwn refuses it. kUnavailable: it is still in use. It cannot wait
// within a transaction, because a refusal ends that.
Result<bool> DropSlot(Connection* connection, const Slot& slot, const OwnNames& own,
                      SlotHolder holder = {});
Result<bool> DropSlot(Connection* connection, const std::string& name, const OwnNames& own,
                      SlotHolder holder = {});
// For an operator to type. The text around it must name its condition.
std::string DropSlotStatement(const std::string& name);

// Tells the chosen sessions to end, and returns them. It does not wait for them.
Result<std::vector<Session>> EndSessions(Connection* connection,
                                         const std::function<bool(const Session&)>& chosen);

}  // namespace kembar::postgres
