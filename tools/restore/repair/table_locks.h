// SPDX-License-Identifier: Apache-2.0
// table_locks.h — takes locks in a database in which SPSE works. Its sessions queue behind each
// lock that is waited for. So a repair or an undo waits only briefly, lets them pass, and tries
// again.
//
// Thread-safety: none.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "tools/common/client/deadline.h"
#include "tools/restore/repair/repair_writer.h"

namespace kembar::restore {

class TableLocker {
 public:
  // `expected` are the locks that the first attempt will take, if they are known.
  explicit TableLocker(postgres::Connection* connection, std::vector<TableLock> expected = {})
      : connection_(connection), known_(std::move(expected)) {}

  // Inside a transaction. Afterwards, it waits for hardly any other lock.
  Status Take(const std::vector<TableLock>& locks);

  // Repeats `attempt`, which begins a transaction and leaves it open, while it fails for a lock.
  // After the deadline, the error names who holds it. `on_wait` is called before the first pause.
  Status Retry(const client::Deadline& deadline, const std::function<void(const Msg&)>& on_wait,
               const std::function<Status()>& attempt);

 private:
  postgres::Connection* const connection_;
  std::vector<TableLock> known_;  // all that were asked for, in the order in which they are taken
  std::optional<client::Deadline> unlocked_attempt_;  // Retry's, until the attempt's first Take
};

// The error that names a session which keeps even the readers out of a table.
Status ReadersAreBlocked(postgres::Connection* connection);

}  // namespace kembar::restore
