// SPDX-License-Identifier: Apache-2.0
// deletion_gate.h — decides whether the capture of a directory may record that files are gone. It
// holds that back if they may still exist: the folder is empty or replaced, its canary is gone, or
// a mount is missing or hides them. How many they are is no reason: the incident watcher judges
// that from the log.
//
// Thread-safety: none; it belongs to the capture's thread.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "tools/agent/documents/recorder.h"
#include "tools/agent/documents/source.h"

namespace kembar::documents {

class DeletionGate {
 public:
  using Missing = std::map<std::string, int64_t>;  // each path with the steady time of its notice
  using Paths = std::vector<std::string>;

  // All arguments outlive the gate.
  DeletionGate(const files::SourceOptions* options, Recorder* recorder, const Missing* missing)
      : options_(*options), recorder_(*recorder), missing_(*missing) {}

  // Call it after each scan of the whole tree. It records the mounts.
  Status NoteScan(const files::Tree& tree, const files::TreeScan& scan);
  // Call it in each turn, before files are recorded. It records the state of missing_files.h.
  Status NoteMissing();

  // Says why these deletions must wait, if they must. `other_root`: the directory is not the one
  // with which the capture began.
  std::optional<Msg> Hold(const files::Tree& tree, const Paths& paths, bool other_root);
  // Whether one of these files, which wait to be recorded, looks like a missing one. A large folder
  // that was moved takes long to be recorded again.
  bool LooksMoved(const files::Tree& tree, const Paths& waiting) const;
  // Those of `paths` that a takeover has not restored. They are hidden nowhere.
  Result<Paths> LeftOutAmong(const Paths& paths);

  // Records the deletions. If a person has `confirmed` them, the log says so, and they open no
  // incident.
  Status Delete(const Paths& paths, bool confirmed);
  Status DeleteLeftOut(const Paths& paths);

 private:
  Status NoteMounts(const files::TreeScan& scan);
  bool LacksFileBelow(const std::string& mount) const;
  bool LacksAllFiles() const;
  std::optional<Msg> WhyOtherFolder(const files::Tree& tree, const Paths& paths,
                                    bool other_root) const;
  std::optional<Msg> WhyHidden(const Paths& paths) const;
  std::string RestoreCommand() const;

  const files::SourceOptions& options_;
  Recorder& recorder_;
  const Missing& missing_;
  std::optional<files::Tree::Id> root_;  // the directory of the last scan
  std::set<std::string> unmounted_;      // directories where a file system was mounted before
  bool began_bare_ = false;              // the first scan found none of the recorded files
  bool holds_ = false;                   // the last answer of Hold
  // Both have only missing files, which stay held until they are back.
  std::set<std::string> covered_;  // they vanished when another file system came
  std::set<std::string> awaited_;  // they were held because the folder looked like another one
  std::optional<std::set<std::string>> left_out_;  // items; read when they are first needed
  int64_t record_at_ns_ = 0;  // a full site has refused the state, so it waits until then
};

}  // namespace kembar::documents
