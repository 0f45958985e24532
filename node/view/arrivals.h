// SPDX-License-Identifier: Apache-2.0
// arrivals.h — which rows are newer than the uploads' recovery point, so that their files may still
// be in transit (docs/internals/operating-rules.md), and which records still wait for a mirror.
//
// Thread-safety: pure functions over a store, which may be read from any thread.
#pragma once

#include <cstdint>
#include <string>

#include "replicator/content/inventory.h"
#include "replicator/core/replica.h"
#include "replicator/log/store.h"

namespace kembar {

// Returns the value of InventoryScope::arriving_after for the log up to `as_of`, which is its end
// or was just before. Nothing is arriving if no documents are captured, if their capture has
// stopped, or if the primary site is lost. Nor is a file whose row an earlier primary has taken.
Result<uint64_t> ArrivingAfter(const Store& store, const std::string& log, uint64_t as_of,
                               const ReplicaStatus& status, int64_t now_us);

// Returns the value of InventoryScope::filled_to. It reads nothing if `scope` lacks no contents.
Result<uint64_t> FilledTo(const Store& store, const InventoryScope& scope);

// Returns the value of InventoryScope::without_rows.
Result<PackageNames> PackagesWithoutRows(const Store& store, const std::string& log,
                                         uint64_t as_of);

// Returns the value of InventoryScope::waiting: the packages with a record after `seen` that has
// been uncommitted for ten seconds. Nothing waits at a mirror, because its records came from
// another site. It reads one record at most in daily work, and about 4 MB otherwise. What it does
// not read may concern any package.
PackageNames WaitingPackages(const Store& store, const std::string& log,
                             const ReplicaStatus& status, int64_t now_us, uint64_t seen = 0);

}  // namespace kembar
