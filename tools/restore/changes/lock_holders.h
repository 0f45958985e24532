// SPDX-License-Identifier: Apache-2.0
// lock_holders.h — finds the sessions whose locks block an undo, and cancels autovacuum.
//
// Thread-safety: the functions use the connection, outside a transaction.
#pragma once

#include <string>
#include <vector>

#include "tools/common/client/deadline.h"
#include "tools/restore/repair/repair_writer.h"

namespace kembar::changes {

struct LockHolder {
  std::string transaction;  // its virtual id, which no later transaction has
  std::string pid, role, program;
  std::string table;  // as SQL names it
  bool is_autovacuum = false;
};
using LockHolders = std::vector<LockHolder>;  // the oldest transaction first, where that is visible

// Those who hold a lock that conflicts with one of these, also on a partition or an heir.
Result<LockHolders> FindLockHolders(postgres::Connection* connection,
                                    const std::vector<restore::TableLock>& locks);
// Those who keep even the readers out of any table.
Result<LockHolders> FindHoldersAgainstReaders(postgres::Connection* connection);

// PostgreSQL cancels an autovacuum for a session that has waited for deadlock_timeout. So this
// waits for each table alone, with a lock that stops no reader and no writer. It holds no other
// lock meanwhile, so it cannot be part of a deadlock. An autovacuum that stays is no error.
Status EndAutovacuums(postgres::Connection* connection, const LockHolders& holders,
                      const client::Deadline& deadline);

// The error that names the first of them. `place` is that of the connection.
Status LockConflictError(const LockHolders& holders, const std::string& place);

}  // namespace kembar::changes
