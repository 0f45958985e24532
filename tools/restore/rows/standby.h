// SPDX-License-Identifier: Apache-2.0
// standby.h — a warm standby database: its position in the log (kembar.sink_position), and how it
// is promoted so that applications can write to it.
//
// Thread-safety: none; used by one thread, like its connection.
#pragma once

#include <memory>
#include <set>
#include <string>
#include <vector>

#include "tools/common/history/captured.h"
#include "tools/common/history/standby_position.h"
#include "tools/restore/rows/owners.h"
#include "tools/restore/rows/schema_objects.h"

namespace kembar::restore {

// Connects with triggers and foreign keys switched off, and locks out any other DatabaseStandby.
// kInvalid: the DSN is wrong. kDenied: its role has too many rights.
Result<std::unique_ptr<postgres::Connection>> ConnectStandby(const std::string& dsn);
// Switches triggers off for this connection. Fails if its role has too few rights, or too many.
Status UseReplicaRole(postgres::Connection* connection);

Result<history::StandbyPosition> ReadPosition(postgres::Connection* connection,
                                              const std::string& source);
// Begins a transaction, and reserves the database for the caller until it ends. kPrecondition: the
// database is not at `position`. Only the caller moves the position, so the database was taken away
// from it.
Status BeginAt(postgres::Connection* connection, const std::string& source,
               const history::StandbyPosition& position);
// Sets the position to `boundary`, and commits.
Status CommitAt(postgres::Connection* connection, const history::TransactionBoundary& boundary);

// Creates the standby's own tables if necessary, and saves what the server refused during a
// filling.
Status MakeStandbyTables(postgres::Connection* connection,
                         const std::vector<RefusedPart>& left_out);
// The comment of kembar.sink_position names the log. kExists: it names another one.
Status CheckFollowsLog(postgres::Connection* connection, const std::string& log);
Status NoteFollowedLog(postgres::Connection* connection, const std::string& log);
Result<std::vector<RefusedPart>> ReadLeftOut(postgres::Connection* connection);

// Drops the captured schemas of both `before` and `after`, inside the caller's transaction.
// Extensions stay, because only a superuser may create some of them. Large objects are only
// emptied.
Status DropCaptured(postgres::Connection* connection, const history::CapturedDatabase& before,
                    const history::CapturedDatabase& after);
// Lists the large objects that the database has, and that the log does not have at `boundary`.
Result<std::set<std::string>> FindExtraLargeObjects(postgres::Connection* connection,
                                                    history::LogReader* log,
                                                    const history::TransactionBoundary& boundary);

struct PromoteOptions {
  std::string dsn;
  std::string source;              // empty: the newest source
  v1::AsOf as_of = {};             // the last good record, where it must be; unset: the newest
  client::Millis timeout{60'000};  // how long the standby may take to catch up
  bool accept_behind = false;      // promote it even if it is still behind after that time
  bool trust_schema = false;       // allows a role that CheckRole refuses
  OnRefused on_refused;
  MadeRoles made_roles = {};
};
struct PromotedStandby {
  history::TransactionBoundary boundary;  // the last transaction that the database contains
  uint64_t sequences = 0;                 // how many sequences were set
};
// Waits until the database has everything that the log has. Then it detaches the database from the
// log, sets its sequences, tries again what was left out, fills its materialized views, and creates
// roles, owners and privileges as at the source, in one transaction. kPrecondition: the database
// stays behind the log.
Result<PromotedStandby> PromoteStandby(history::LogReader* log, const PromoteOptions& options);

}  // namespace kembar::restore
