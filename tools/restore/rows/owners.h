// SPDX-License-Identifier: Apache-2.0
// owners.h — gives the objects of a restored database their owners and privileges, and reads what
// the log says about the database itself.
//
// Thread-safety: functions use the reader and the connection they are given.
#pragma once

#include <optional>
#include <set>
#include <string>
#include <vector>

#include "tools/common/history/captured.h"
#include "tools/common/mapping/office.h"
#include "tools/restore/rows/schema_objects.h"

namespace kembar::restore {

// Reads an item about the office as of `index`. If an older agent wrote the log up to there, it
// returns the newest version. Empty: there is none.
Result<std::string> ReadOfficeItem(history::LogReader* log, const std::string& item,
                                   uint64_t index);

// The roles that the caller has made for a log. Only they get objects; the user who restores keeps
// the others. Unset: the restore makes the roles itself, and any role may get an object.
using MadeRoles = std::optional<std::set<std::string>>;

// Whether the server has all these roles, and the user may not change them. That is so for the
// application's role on the office's own server.
Result<bool> AreRolesThere(postgres::Connection* connection,
                           const std::vector<SchemaObject>& roles);

// The role that a statement "ALTER … OWNER TO role;" of pg_dump names.
std::string NewOwnerOf(const SchemaObject& owner);

// Runs the statements about owners and privileges, inside the caller's transaction.
Status GivePrivileges(postgres::Connection* connection, const history::CapturedDatabase& captured,
                      const MadeRoles& made, const OnRefused& on_refused);

// Gives the large objects their owners. It needs many transactions, because a server has too few
// locks for thousands of them. It runs no code of the log, and may be repeated.
Status GiveLargeObjects(postgres::Connection* connection, history::LogReader* log,
                        const history::TransactionBoundary& boundary, const MadeRoles& made,
                        const OnRefused& on_refused);

}  // namespace kembar::restore
