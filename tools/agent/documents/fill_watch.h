// SPDX-License-Identifier: Apache-2.0
// fill_watch.h — follows the fill of a takeover: marks the known files that are pending
// (tools/common/files/pending_files.h), and measures how fast they arrive. It only reads.
//
// Thread-safety: none; it belongs to the source's thread.
#pragma once

#include <cstdint>
#include <optional>

#include "replicator/health/evidence/pace.h"
#include "replicator/health/evidence/reports.h"
#include "tools/common/files/known_files.h"
#include "tools/common/files/pending_files.h"

namespace kembar::documents {

class FillWatch {
 public:
  // The list of files was read again, or the source may have moved here.
  void Forget() { is_known_ = false; }
  bool IsDue() const;
  // Returns whether the fill has just ended. A file that is still absent then was deleted.
  bool Take(const WriterItems& items, const files::Tree& tree, files::KnownFiles* known);

  const std::optional<FillProgress>& progress() const { return progress_; }  // unset: no fill

 private:
  bool is_known_ = false;
  int64_t due_ns_ = 0;
  std::optional<FillProgress> progress_;
  uint64_t left_bytes_ = 0;
  CopyPace pace_;
};

}  // namespace kembar::documents
