// SPDX-License-Identifier: Apache-2.0
// unlinker.h — deletes any number of large objects of a standby database.
//
// A deleted large object holds a lock until its transaction ends, and a server can hold only a few
// thousand locks. To empty an object takes no lock. So the transaction empties them all. If they
// are few, it deletes them, too. Otherwise it lists them in the table kembar.sink_to_unlink, and
// later transactions delete them. That table exists only meanwhile, and survives a crash.
//
// Thread-safety: call these functions only on the thread that owns the connection.
#pragma once

#include <set>
#include <string>

#include "tools/common/postgres/connection.h"

namespace kembar::restore {

// Empties one large object, if it exists.
Status EmptyLargeObject(postgres::Connection* connection, const std::string& oid);
// Empties all large objects before the database is filled again, and forgets which were to be
// deleted.
Status EmptyAllLargeObjects(postgres::Connection* connection);

// Deletes these empty objects, inside the caller's transaction. True: some are left, so call
// FinishUnlinking after the commit, and before any large object is written.
Result<bool> BeginUnlinking(postgres::Connection* connection, const std::set<std::string>& oids);
// Deletes what is left, if anything. It needs transactions of its own.
Status FinishUnlinking(postgres::Connection* connection);

}  // namespace kembar::restore
