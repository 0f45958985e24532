// SPDX-License-Identifier: Apache-2.0
// deleter.h — records that files are gone, when that is proven and their copies are in the log.
// deletion_gate.h has the guards against wrong deletions.
//
// Thread-safety: none; it belongs to the capture's thread.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "tools/agent/documents/candidates.h"
#include "tools/agent/documents/deletion_gate.h"

namespace kembar::documents {

class Deleter {
 public:
  // All of these outlive the deleter.
  struct Parts {
    const files::SourceOptions& options;
    const files::KnownFiles& known;
    DeletionGate& gate;
    DeletionGate::Missing& vanished;
    Candidates& candidates;
    DiskSync& disk;
    std::function<bool(const std::string& path)> skips;
    std::function<void(const std::string& path)> on_link;
    std::function<void(std::string why, uint64_t held)> on_held;
    NoteFn on_note;
  };
  explicit Deleter(Parts parts) : parts_(std::move(parts)) {}

  // Takes a scan of `directory`, and notes the recorded files that it lacks.
  void NoteScan(const std::string& directory, const files::TreeScan& scan);
  // No scan and no event shows an excluded file. So this checks those that the log has, and adds
  // those that are there to `scan`. Without a scan, it does so only when it has rested.
  void CheckExcluded(const files::Tree& tree, files::TreeScan* scan);
  // Those of the `mounts` that hold such files.
  std::set<std::string> MountsOfExcluded(std::set<std::string> mounts) const;

  struct Turn {
    bool confirmed = false;   // by an operator
    bool other_root = false;  // as in DeletionGate::Hold
    int64_t deletable_ns = 0;  // from Watermark::AdvanceDeletions
    int64_t rows_ns = INT64_MAX;  // the log has the rows that were committed until then
  };
  // Returns the paths whose deletions it has recorded.
  Result<std::vector<std::string>> Continue(const files::Tree& tree, const Turn& turn);

 private:
  std::vector<std::string> SurelyVanished(const files::Tree& tree);
  void SpareCopied(bool confirmed, std::vector<std::string>* paths);
  void ReportHeld(const std::optional<Msg>& why, uint64_t held) const;
  bool IsSettled() const { return parts_.candidates.size() == parts_.candidates.deferred(); }

  const Parts parts_;
  const files::KnownFiles& known_ = parts_.known;
  DeletionGate& gate_ = parts_.gate;
  DeletionGate::Missing& vanished_ = parts_.vanished;
  std::set<std::string> excluded_;
  std::map<std::string, uint64_t> converted_;  // spared files, each with the size of its copy
  int64_t check_at_ns_ = 0;
};

}  // namespace kembar::documents
