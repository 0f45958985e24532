// SPDX-License-Identifier: Apache-2.0
// access_plan.h — what the agent needs from a PostgreSQL server. `protect`, `doctor` and the agent
// all ask this planner. A plan has only what is missing, so it is empty for a prepared server.
//
// Pure.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "node/service/check_result.h"
#include "node/service/users.h"
#include "replicator/schema/items.h"

namespace kembar::postgres {

inline constexpr int kFirstVersionWithWalLimit = 130'000;
// Every role of an agent should be a member of these.
inline constexpr const char* kReaderRoles[] = {"pg_read_all_settings", "pg_read_all_stats"};

// The role that is advised as an owner where the application has only a superuser.
inline constexpr char kAdvisedOwner[] = "spse_owner";

// Something that the agent could not read, also after the plan was followed.
struct ClosedObject {
  std::string kind;          // as SQL calls it: TABLE, SEQUENCE, SCHEMA or LARGE OBJECT
  std::string name;          // quoted for SQL
  bool needs_owner = false;  // otherwise a right is enough
  std::string schema = {};   // of a table or a sequence, quoted for SQL
};

// A table whose owner's rights the agent's role lacks. Only an owner can publish a table.
struct ForeignTable {
  TableName name;
  std::string owner;
  bool owner_is_superuser = false;
};

struct PostgresFacts {
  std::string database;
  // The agent's role and its publication, and how the names of its slots begin.
  std::string role = kServiceUserName, publication = "kembar", slots = "kembar_";
  int version = 0;  // 100006 for 10.6
  bool standby = false;
  bool machine_read = true;      // false: the service and the disk are unknown
  bool files_read = true;        // false: the configuration files and pg_hba.conf are unknown
  std::string service;           // systemd's unit of the server; empty: it has none
  std::string broken_file = {};  // "FILE:LINE" that a start of the server would refuse

  std::string wal_level;
  bool wal_unlimited = false;  // the version has max_slot_wal_keep_size, and it is not set
  std::string wal_dir = {};
  uint64_t free_bytes = 0;  // on the disk of the WAL
  uint64_t slots_max = 0, slots_of_others = 0;
  uint64_t senders_max = 0, senders_of_others = 0;
  // The settings that get another value at the next start, as they do after `unprotect`.
  std::map<std::string, std::string> at_next_start = {};

  bool role_exists = false;
  bool role_replicates = false;  // it may log in and replicate
  bool role_shut_out = false;    // its connection limit is 0
  bool role_creates = false;     // it may connect to the database and create in it
  // The roles that it must become a member of: owners of the data, and readers of statistics.
  std::vector<std::string> roles_lacking = {};
  std::vector<ForeignTable> foreign_tables = {};
  // What the agent has made, and cannot use because a superuser has got it: "SCHEMA kembar".
  std::vector<std::string> taken_objects = {};
  bool has_tables = true;    // of the application
  bool hba_admits = false;   // pg_hba.conf lets it in through the socket, without a password
  bool hba_refuses = false;  // it certainly does not. If neither is true, a login must tell
  std::string hba_file = {};

  std::vector<ClosedObject> closed = {};  // tables come before their sequences
  std::string plain_owner = {};  // the application's role; empty: superusers own everything
  std::vector<std::string> keyless_tables = {};
  uint64_t rows = 0, bytes = 0;  // estimates for all tables
};

// Why a plan has one of its changes.
struct AccessLack {
  enum class Weight : uint8_t {
    kOptional,  // the agent works without it
    kHinders,   // it keeps the agent from a part of its work, or will after a restart
    kStops,     // the agent cannot stream at all
  };
  Weight weight;
  Msg what;
};

struct PostgresPlan {
  std::vector<std::string> rights;    // statements that run in one transaction
  std::vector<std::string> settings;  // ALTER SYSTEM, which cannot run in a transaction
  std::string hba_line;               // becomes the first line of pg_hba.conf; empty: none
  bool restart = false;
  std::map<std::string, std::string> values = {};  // what `settings` sets
  std::vector<AccessLack> lacks = {};

  bool empty() const { return rights.empty() && settings.empty() && hba_line.empty(); }
  bool Lacks(AccessLack::Weight at_least) const;
};

PostgresPlan PlanAccess(const PostgresFacts& facts);
// The value for max_slot_wal_keep_size: half of the free space, so that the application keeps the
// other half.
std::string WalLimitFor(uint64_t free_bytes);

// Who can repair the access to the database at `place` (replicator/base/postgres_command.h).
struct AccessRepair {
  std::string place;
  bool by_protect = false;  // otherwise its superuser must run the statements
};
// Names all that is lacking, with one command for all of it. What is optional is only a warning.
CheckResult JudgeAccess(const PostgresFacts& facts, const AccessRepair& repair);
// Fails for the foreign tables that no plan opens, because a person must choose their owner.
Status JudgeForeignTables(const PostgresFacts& facts, const std::string& place);
// Adds the repair to the error of a refused login. Nothing is known about that server, so the
// statements do no harm where they are not needed.
Status WithRepairOfLogin(const Status& refusal, const std::string& role,
                         const std::string& database, const AccessRepair& repair);

}  // namespace kembar::postgres
