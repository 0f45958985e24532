// SPDX-License-Identifier: Apache-2.0
// rehearsal_database.h — gives the database of a rehearsal SPSE's name, and takes that back.
//
// It is built under a name with the rehearsal's token. Before it gets another name, the state has
// its OID. Roles are known by their OIDs, too. So nothing is removed for having a usual name.
//
// Thread-safety: none.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "tools/office/leftovers/rehearsal_state.h"
#include "tools/office/rebuild/target_server.h"

namespace kembar::office {

Result<std::string> SystemIdentifierOf(const TargetServer& server);
// 0: there is no such database.
Result<uint64_t> OidOfDatabase(const TargetServer& server, const std::string& name);
// Whether it is the warm standby of any log, also one that is not filled yet.
Result<bool> IsWarmDatabase(const TargetServer& server, const std::string& name);

// `name` with a suffix of up to 30 bytes, within PostgreSQL's limit.
std::string NameWithSuffix(const std::string& name, const std::string& suffix);
std::string NameWhileBuilt(const RehearsalState& state);

// Sets the earlier database aside, and gives its name to the one that was built.
Status BorrowDatabaseName(const TargetServer& server, const RehearsalState& state);
// Drops the rehearsal's database and roles, or renames them with `keep`. Then the earlier database
// gets its name back. It may be called after a kill at any point. `notes` gets what people must
// know.
Status GiveDatabaseBack(const TargetServer& server, const RehearsalState& state, bool keep,
                        std::vector<Msg>* notes);

}  // namespace kembar::office
