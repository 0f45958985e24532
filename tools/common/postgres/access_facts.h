// SPDX-License-Identifier: Apache-2.0
// access_facts.h — reads the facts from which access_plan.h decides. Any role may call these
// functions. They take the names of the agent's role, publication and slots from `facts`.
//
// Thread-safety: the functions use the connection that they are given.
#pragma once

#include <string>

#include "tools/common/postgres/access_plan.h"
#include "tools/common/postgres/catalog.h"

namespace kembar::postgres {

// The tables, sequences and views of the application. `c` is one of them, `n` its schema and `o`
// its owner.
inline constexpr char kOfficeRelations[] =
    " FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace "
    "JOIN pg_roles o ON o.oid = c.relowner WHERE n.nspname !~ '^pg_' "
    "AND n.nspname NOT IN ('information_schema', 'kembar') AND NOT EXISTS (SELECT 1 FROM pg_depend "
    "WHERE classid = 'pg_class'::regclass AND objid = c.oid AND deptype = 'e')";

// The condition under which the plan makes the agent a member of the role `r`. A member of a
// superuser could become one, so the agent is never made one.
std::string IsRoleForAgent();

// The settings of the running server and the attributes of the role, in a few cheap queries. They
// show each lack that stops the agent.
Status ReadStreamFacts(Connection* connection, PostgresFacts* facts);
// Only the facts about the agent's role, also those of pg_hba.conf if `facts->files_read`.
Status ReadAgentRights(Connection* connection, PostgresFacts* facts);
// All that PlanAccess needs, except the machine's disk. The facts say what could not be read.
Status ReadAccessFacts(Connection* connection, PostgresFacts* facts);
// The same for an agent that is configured. `slot` is the name of its slot.
Result<PostgresFacts> ReadAccessOfAgent(Connection* connection, const std::string& role,
                                        const std::string& publication, const std::string& slot,
                                        const IsCaptured& is_captured);

// The same as Connection::where(), for a database that cannot be entered.
std::string PlaceOfDsn(const std::string& dsn);
// Whether `protect` can prepare the database at `place` for this role, on this machine.
AccessRepair RepairOf(const std::string& place, const std::string& role);

}  // namespace kembar::postgres
