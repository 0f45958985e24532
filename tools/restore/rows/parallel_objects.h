// SPDX-License-Identifier: Apache-2.0
// parallel_objects.h — builds indexes, constraints and statistics over several connections.
//
// The pool's connections report nothing. What fails there is run again on the caller's connection,
// alone and in the order of the dump. So refusals are those of MakeObjects, and a deadlock between
// two foreign keys does no harm.
//
// Both functions commit the caller's transaction, and leave a new one open.
//
// Thread-safety: call these functions only on the thread that owns the connection and the pool.
#pragma once

#include <vector>

#include "tools/restore/rows/connection_pool.h"
#include "tools/restore/rows/schema_objects.h"

namespace kembar::restore {

// Has the result of MakeObjects.
Status MakeObjectsInParallel(postgres::Connection* connection, ConnectionPool* pool,
                             const std::vector<SchemaObject>& objects, const OnRefused& on_refused);

// Runs ANALYZE for each table. False: the server has refused that for a table.
Result<bool> AnalyzeInParallel(postgres::Connection* connection, ConnectionPool* pool);

}  // namespace kembar::restore
