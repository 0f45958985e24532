// SPDX-License-Identifier: Apache-2.0
// from_copy.h — restores the logs of a stopped node from an export (node/copy/log_copy.h).
//
// The frames are stored as they are, so times, indices, Merkle roots and proofs stay valid. No
// epoch of the log names the new data directory. So the node serves the records, but becomes the
// primary only by an operator's failover. If the log still has a primary, the node follows it. A
// node that holds a longer or a shorter part of the same log gets only the contents of documents.
//
// While a restore is unfinished, the file DATA/restoring keeps the node from starting. The same
// command then continues. Thread-safety: none.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "node/chunks/blob_store.h"
#include "replicator/base/status.h"

namespace kembar::offline {

inline constexpr char kRestoreOption[] = "--restore";

struct RestoreJob {
  std::string from;  // the directory of the copy
  std::string data;  // the node's data directory
  std::string node;  // its name
  std::function<Result<std::unique_ptr<BlobStore>>()> open_chunks;
  std::function<void(const Msg& line)> print;
};

// Checks all logs of the copy before it writes anything. If root calls it, the process becomes the
// owner of the data directory, or of the folder above it. kExists: the node holds other records of
// such a log. kCorrupt: the copy is damaged. kNotFound: there is no copy, or the copy lacks
// documents or signatures; in the second case everything else was restored.
Status RestoreFromCopy(const RestoreJob& job);

}  // namespace kembar::offline
