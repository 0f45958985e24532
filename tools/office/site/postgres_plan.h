// SPDX-License-Identifier: Apache-2.0
// postgres_plan.h — decides what must change in a PostgreSQL server so that the agent can record a
// database. The plan has only what is missing, so it is empty for a server that is prepared.
//
// Pure.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "replicator/base/status.h"

namespace kembar::admin {

// The role that is advised as an owner where the application has only a superuser.
inline constexpr char kAdvisedOwner[] = "spse_owner";

// Something that the agent could not read, also after the plan was followed.
struct ClosedObject {
  std::string kind;          // as SQL calls it: TABLE, SEQUENCE, SCHEMA or LARGE OBJECT
  std::string name;          // quoted for SQL
  bool needs_owner = false;  // otherwise a right is enough
  std::string schema = {};   // of a table or a sequence, quoted for SQL
};

struct PostgresFacts {
  std::string database;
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
  bool role_creates = false;     // it may connect to the database and create in it
  // The roles that it must become a member of: owners of the data, and readers of statistics.
  std::vector<std::string> roles_lacking = {};
  bool hba_admits = false;  // pg_hba.conf lets it in through the socket, without a password
  std::string hba_file = {};

  std::vector<ClosedObject> closed = {};  // tables come before their sequences
  std::string plain_owner = {};  // the application's role; empty: superusers own everything
  std::vector<std::string> keyless_tables = {};
  uint64_t rows = 0, bytes = 0;  // estimates for all tables
};

struct PostgresPlan {
  std::vector<std::string> rights;    // statements that run in one transaction
  std::vector<std::string> settings;  // ALTER SYSTEM, which cannot run in a transaction
  std::string hba_line;               // becomes the first line of pg_hba.conf; empty: none
  bool restart = false;
  std::map<std::string, std::string> values = {};  // what `settings` sets

  bool empty() const { return rights.empty() && settings.empty() && hba_line.empty(); }
};

// The line of pg_hba.conf that lets the agent into this database.
std::string AgentHbaLine(const std::string& database);

// kPrecondition: the server cannot be prepared, or a restart would leave it down.
Result<PostgresPlan> PlanPostgres(const PostgresFacts& facts);
// Describes the plan, and what the agent will do in the database, for the person who must agree.
Msg PlanText(const PostgresFacts& facts, const PostgresPlan& plan);

// The same in short, for the report of a trial. It also names what was not read.
struct ServerNeeds {
  std::vector<Msg> needs, unchecked;
  bool installable = true;
};
ServerNeeds NeedsOfServer(const PostgresFacts& facts);

// One sentence for each kind of closed objects, with their first names, and one about the remedy.
std::vector<Msg> ClosedObjectsText(const PostgresFacts& facts);
// The statements that let the agent read them all. A person must run them.
std::vector<std::string> OpeningStatements(const PostgresFacts& facts);

// Returns the service that the text of /proc/PID/cgroup names; empty: none.
std::string ServiceInCgroups(const std::string& text);

struct FoundDatabase {
  std::string name;
  std::string port;
};
// Returns the database to propose: the one with SPSE's usual name, or the only one. Empty: a person
// must choose.
std::string ProposedDatabase(const std::vector<FoundDatabase>& found);
// Finds the one database of this name. kNotFound, kInvalid: the hint says what exists.
Result<FoundDatabase> ChooseDatabase(const std::vector<FoundDatabase>& found,
                                     const std::string& name);

}  // namespace kembar::admin
