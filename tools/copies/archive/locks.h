// SPDX-License-Identifier: Apache-2.0
// locks.h — the object locks of an archive in a bucket: proof, check and renewal.
//
// Servers have been seen to accept locks and not to enforce them. So nothing here believes a
// setting of the server.
//
// Thread-safety: as the const methods of ArchiveReader.
#pragma once

#include <cstdint>
#include <functional>
#include <span>

#include "node/objects/objects.h"
#include "tools/copies/archive/archive_reader.h"
#include "tools/copies/archive/lock_renewal.h"

namespace kembar::archive {

// Writes a small object with a short lock, and tries to shorten the lock and to delete the version.
// kCorrupt: the server has allowed one of them. Deletes the objects of earlier proofs.
Status ProveLock(ObjectStore* store, int64_t now_us);

// Whether one added object hides others from the listings of this server, as it would hide an
// archive of format 1.
Result<bool> HidesFolders(ObjectStore* store);

// The following need ArchiveReader::ListPacks, and skip objects that are missing.
// kCorrupt: an object of these steps is not locked in COMPLIANCE mode until that time. `failed`
// then gets the number of its step.
Status CheckLocks(const ArchiveReader& archive_reader, std::span<const StepName> steps,
                  int64_t until_us, uint64_t* failed);

struct LockRenewalResult {
  Status failure;             // the first one among the needed steps
  uint64_t failed_steps = 0;  // how many needed steps have failed
  uint64_t failed_left = 0;   // how many others have
};
// Tries each step that waits in `renewal` once, also in histories that were left. A step of
// `needed` that fails waits again; null: all are needed. After every few steps it tells `go_on`
// what it has seen so far. It ends early if that returns false, or if the server has stopped
// answering.
LockRenewalResult RenewLocks(const ArchiveReader& archive_reader, const StepChain* needed,
                             LockRenewal* renewal,
                             const std::function<bool(const LockRenewalResult&)>& go_on);

}  // namespace kembar::archive
