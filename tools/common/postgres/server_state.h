// SPDX-License-Identifier: Apache-2.0
// server_state.h — reads the replication slots, sessions, roles and settings of a PostgreSQL server
// of version 10 or later. Any role may call these functions, and each asks one query.
//
// What was read may be out of date at once. ownership.h decides what is Kembar's, and drops or ends
// a thing only if it is still the one that was read.
//
// Thread-safety: the functions use the connection that they are given.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "tools/common/postgres/connection.h"

namespace kembar::postgres {

inline constexpr char kOutputPlugin[] = "pgoutput";

// A position in the WAL is 0 if there is none.
struct Slot {
  std::string name;
  std::string plugin = {}, database = {};  // empty: it is a physical slot
  bool here = false;                       // it belongs to the connection's database
  bool temporary = false;
  int64_t holder = 0;  // the pid of the session that uses it
  uint64_t restart = 0, confirmed = 0;
  std::string catalog_xmin = {};
  bool lost = false;      // the server has removed its WAL; known from version 13 on
  bool was_idle = false;  // it did so because of idle_replication_slot_timeout

  // The server's values, read after those of the slot. A standby has its replay position here.
  uint64_t written = 0, inserted = 0;
  std::string standby_names = {};  // synchronous_standby_names

  bool active() const { return holder != 0; }
  uint64_t retained_bytes() const {
    return restart == 0 || written < restart ? 0 : written - restart;
  }
};

// Those of all databases, sorted by name.
Result<std::vector<Slot>> ReadSlots(Connection* connection);
Result<std::optional<Slot>> FindSlot(Connection* connection, const std::string& name);
// A FROM item with the slot $1, for a query that has no time for a second round trip.
inline constexpr char kSlotToJoin[] =
    "(SELECT database, active_pid, confirmed_flush_lsn FROM pg_catalog.pg_replication_slots"
    " WHERE slot_name = $1) slot";

// A process of the server. It has no statement, because that may hold a bid.
struct Session {
  int64_t pid = 0;
  std::string database = {}, role = {};
  std::string name = {};   // application_name
  bool is_self = false;    // the session that has asked
  bool has_login = false;  // a role has entered a database with it
  bool is_sender = false;  // of WAL
  // Of another role's session, only a member of pg_read_all_stats sees the rest.
  bool is_client = false;    // neither a sender nor a background process
  std::string address = {};  // empty: it uses the socket
  int64_t started_us = 0;    // tells it from a later session with the same pid
  bool is_idle = false;
  int64_t state_age_ms = 0;      // since it last began or ended a statement
  std::string commit_wait = {};  // identifies a commit that waits for a standby; empty: none does
};

inline constexpr char kSessionStartUs[] = "(extract(epoch FROM backend_start) * 1000000)::bigint";

// The newest comes first. Within a transaction, the server repeats its first answer.
Result<std::vector<Session>> ReadSessions(Connection* connection);

struct Role {
  std::string name;
  uint64_t oid = 0;
  bool is_current = false;
  bool is_superuser = false, logs_in = false, replicates = false, creates_roles = false;
  bool creates_here = false;      // it may connect to the connection's database and create in it
  int64_t connection_limit = -1;  // -1: it has none
  bool expired = false;           // its password
  std::string settings = {};      // for a message: "a=1, b=2"
};

Result<std::vector<Role>> ReadRoles(Connection* connection);
Result<std::optional<Role>> FindRole(Connection* connection, const std::string& name);

// Numbers are in the setting's base unit.
struct Setting {
  std::string name;  // in lower case
  std::string value = {};
  std::string reset_value = {};  // before this session has changed it
  std::string boot_value = {};   // if no file names it
  std::string source = {};
  bool pending_restart = false;
};

// By name. It lacks those that this version does not have, and those that this role may not see.
using Settings = std::map<std::string, Setting>;
Result<Settings> ReadSettings(Connection* connection);
// 0: there is no such setting.
int64_t NumberOf(const Settings& settings, const std::string& name);
// How many connections the roles without a privilege can have together.
int64_t UnreservedConnections(const Settings& settings);
// One value, as SHOW prints it. It is an error if this role may not see it.
Result<std::string> ShowSetting(Connection* connection, const std::string& name);

}  // namespace kembar::postgres
