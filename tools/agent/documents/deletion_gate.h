// SPDX-License-Identifier: Apache-2.0
// deletion_gate.h — decides whether the capture of a directory may record that files are gone, or
// must hold that back: they are too many, or a mount has hidden them.
//
// The mailbox links it to the incident watcher, which tells what is allowed: `expected` is an
// announced clean-up, and `approved` the number of held deletions whose incident a person has
// closed, or that were judged an expiry.
//
// Thread-safety: none; it belongs to the capture's thread.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "tools/agent/base/deletion_mailbox.h"
#include "tools/agent/documents/recorder.h"
#include "tools/agent/documents/source.h"

namespace kembar::documents {

class DeletionGate {
 public:
  using Missing = std::map<std::string, int64_t>;  // each path with the steady time of its notice

  // All arguments outlive the gate. `mailbox` may be null.
  DeletionGate(const files::SourceOptions* options, Recorder* recorder, const Missing* missing,
               agent::DeletionMailbox* mailbox)
      : options_(*options), recorder_(*recorder), missing_(*missing), mailbox_(mailbox) {}

  // Call it after each scan of the whole tree. It records the mounts.
  Status NoteScan(const files::Tree& tree, const files::TreeScan& scan);
  bool lacks_mount() const { return !unmounted_.empty(); }
  // Says why this may be the wrong directory. Empty: it is the right one. `other_root`: it is not
  // the one with which the capture began.
  std::string WhyOtherTree(const files::Tree& tree, bool other_root) const;
  // From now on, earlier deletions do not count towards the limit.
  void ResetCount() { lost_lately_ = 0; }

  // False until it is known what people have allowed.
  bool IsReady() const { return mailbox_ == nullptr || mailbox_->permission().has_value(); }
  // Whether a person has closed the incident about the `held` deletions.
  bool IsApproved(uint64_t held);

  // These two say why the deletions must wait. Empty: they need not. `settled`: no file is waiting
  // to be recorded, so none of them can turn out to be renamed.
  std::string WhyCovered(const std::vector<std::string>& paths) const;
  std::string WhyTooMany(const std::vector<std::string>& paths, bool settled);

  // Whether one of these files, which wait to be recorded, looks like a missing one. A large folder
  // that was moved takes long to be recorded again.
  bool LooksMoved(const files::Tree& tree, const std::vector<std::string>& waiting) const;

  // Removes the files that a takeover has left out from `paths`, and returns them.
  std::vector<std::string> TakeLeftOut(std::vector<std::string>* paths) const;
  // Records their deletions. They count towards no limit, here or at a warm directory.
  Status DeleteLeftOut(const std::vector<std::string>& paths);

  void Hold(const std::vector<std::string>& paths, bool hidden);
  // Records the deletions. If a person wants them, it first says so in the log.
  Status Delete(const std::vector<std::string>& paths, bool confirmed);
  // Call it when no file is missing. An approval that was not needed must not confirm the next
  // loss. The paths may be back with other contents, so the mailbox hears of it only when
  // `candidates` has none of them, and no file is `rereading`.
  Status NoteNoneMissing(const Candidates& candidates, bool rereading);

 private:
  agent::DeletionMailbox::Permission CurrentPermission() const;
  bool LacksFileBelow(const std::string& mount) const;
  Status NoteMounts(const files::TreeScan& scan);
  uint64_t CountLost(const std::vector<std::string>& paths) const;
  Status Accept(uint64_t deletions, bool everywhere);

  const files::SourceOptions& options_;
  Recorder& recorder_;
  const Missing& missing_;
  agent::DeletionMailbox* const mailbox_;
  std::optional<files::Tree::Id> root_;  // the directory of the last scan
  std::set<std::string> covered_;        // files that vanished when another file system came
  std::set<std::string> at_start_;       // files that were missing at the first scan
  uint64_t lost_lately_ = 0;             // files deleted since ResetCount, without moved ones
  std::set<std::string> unmounted_;      // directories where a file system was mounted before
  std::string too_many_;                 // why deletions need an operator; empty: they do not
  std::optional<uint64_t> back_among_;   // Candidates::added when the last path came back
  bool reported_none_ = false;           // the mailbox knows that nothing is held
  bool approved_ = false;                // the last answer of IsApproved
  bool approval_used_ = false;           // the mailbox still shows an approval that is used
};

}  // namespace kembar::documents
