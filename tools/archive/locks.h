// SPDX-License-Identifier: Apache-2.0
// locks.h — the object locks of an archive in a bucket: proof, check and renewal.
//
// Servers have been seen to accept locks and not to enforce them. So nothing here believes a
// setting of the server.
//
// Thread-safety: as the const methods of Shelf.
#pragma once

#include <cstdint>
#include <span>

#include "node/objects/objects.h"
#include "tools/archive/shelf.h"

namespace kembar::archive {

// Writes a small object with a short lock, and tries to shorten the lock and to delete the version.
// kCorrupt: the server has allowed one of them. Deletes the objects of earlier proofs.
Status ProveLock(ObjectStore* store, int64_t now_us);

// Both need Shelf::ListPacks, and skip objects that are missing.
// kCorrupt: an object of these steps is not locked in COMPLIANCE mode until that time. `failed`
// then gets the number of its step.
Status CheckLocks(const Shelf& shelf, std::span<const StepName> steps, int64_t until_us,
                  uint64_t* failed);
// Locks the objects of all steps until that time, also those of histories that were left.
Status RenewLocks(const Shelf& shelf, int64_t until_us);

}  // namespace kembar::archive
