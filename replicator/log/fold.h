// SPDX-License-Identifier: Apache-2.0
// fold.h — a view of a log that is computed from its records, in order. The log is the
// truth: a fold can be deleted at any time, and rebuilt from the log.
//
// The node's follower (node/view/follower.h) drives all folds. It asks each fold how far it has
// come, and gives it the records that follow.
//
// Thread-safety: one thread calls these methods, but Forget may come from another one. A fold that
// offers more to its readers protects that by itself.
#pragma once

#include <cstdint>
#include <span>
#include <string>

#include "replicator/base/digest.h"
#include "replicator/base/status.h"
#include "replicator/log/record.h"

namespace kembar {

// The place in a log up to which a fold has come.
struct Applied {
  uint64_t index = 0;  // the index of the last record that was applied
  Digest root{};       // the log's Merkle root there, which tells whether it is still the same log
  bool operator==(const Applied&) const = default;
};

class Fold {
 public:
  virtual ~Fold() = default;

  // How far this fold has come in `log`. A fold that has not begun returns Applied{}, which matches
  // no place in any log, so Rewind is called before the first record.
  virtual Applied applied(const std::string& log) const = 0;

  // Applies records, which follow applied(). `end` is the place of the last one. A record
  // that is damaged on this node's disk has index 0. After a failure the same records are passed
  // again. kUnavailable: the fold has to wait for something else; this is not an error.
  virtual Status Apply(const std::string& log, std::span<const RecordView> records,
                       const Applied& end) = 0;

  // Called when nothing was applied yet, and when the log was truncated, so that what was applied
  // is no longer a part of it. The fold forgets that part and chooses the place from which it goes
  // on. This is the log's beginning (index 0 and merkle::EmptyRoot()), or `committed` if the fold
  // can find out by itself what the log says there.
  virtual Status Rewind(const std::string& log, const Applied& committed) = 0;

  // The log was removed from this node. Deletes everything that the fold holds of it. After a
  // failure or a crash, this is called again.
  virtual Status Forget(const std::string& log) = 0;
};

}  // namespace kembar
