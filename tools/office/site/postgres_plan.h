// SPDX-License-Identifier: Apache-2.0
// postgres_plan.h — decides whether `protect` may follow the plan of access_plan.h, and describes
// that plan.
//
// Pure.
#pragma once

#include <string>
#include <vector>

#include "replicator/base/status.h"
#include "tools/common/postgres/access_plan.h"

namespace kembar::office {

using postgres::ClosedObject, postgres::kAdvisedOwner, postgres::PostgresFacts,
    postgres::PostgresPlan;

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
std::vector<std::string> StatementsToGrantAccess(const PostgresFacts& facts);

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

}  // namespace kembar::office
