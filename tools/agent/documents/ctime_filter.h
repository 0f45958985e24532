// SPDX-License-Identifier: Apache-2.0
// ctime_filter.h — finds the files whose ctime has changed but not their content, so that the
// Rereader need not read these files (docs/internals/operating-rules.md, "Recording files").
//
// `cp -p` can give a file another content under the same size and mtime. But chown and a restore
// give a new ctime too. The filter has three proofs that the content is the same:
//   - A takeover or a warm standby has written the file or set its owner, and has noted that in
//     .kembar-checked.
//   - No event tells of a write. That proves nothing for a file that has several names or is open
//     for writing, during a scan, or on a network file system.
//   - An earlier process has left its progress in the item office/SOURCE/checked. A long reading
//     writes that item each half minute.
//
// Thread-safety: none; used by the thread of its source.
#pragma once

#include <cstdint>
#include <set>
#include <string>

#include "tools/agent/documents/audit.h"
#include "tools/agent/documents/rereader.h"

namespace kembar::documents {

class CtimeFilter {
 public:
  // All of these outlive the filter.
  struct Parts {
    const files::SourceOptions& options;
    Recorder& recorder;
    Auditor& auditor;
    Rereader& rereader;
    const Candidates& candidates;
    const std::set<std::string>& unreadable;
  };
  explicit CtimeFilter(const Parts& parts);

  // Reads the item of the log, once. The recorder is loaded.
  Status Load();
  // Applies the notes and the item to a scan of the whole tree, if it shows other disks than
  // before.
  void Recall(const files::Tree& tree, const files::TreeScan& scan);
  // Returns the files of `hints` that have only got a new ctime. No event may be missing since the
  // last scan. It takes the newest events from `watcher` into `later`.
  std::set<std::string> Explain(const files::Tree& tree, const ChangeHints& hints,
                                InotifyWatcher* watcher, ChangeHints* later);
  // Now and then records how far it has come. Every change before `seen_us` has been noticed, and
  // no recorded file is missing.
  Status Save(const files::Tree& tree, int64_t seen_us);

 private:
  void NoteEqual(const std::string& path, int64_t ctime_ns);
  std::string Item() const;
  std::string Scope(const files::Tree& tree) const;

  const Parts parts_;
  const files::KnownFiles& known_ = parts_.recorder.known();
  bool loaded_ = false;
  std::string scope_;      // for which directory the item holds
  int64_t saved_ns_ = 0;   // files with a ctime up to this one need no reading; 0: none
  int64_t newest_ns_ = 0;  // the newest ctime that has brought no new content
  int64_t save_at_ns_ = 0;
  files::Tree::Id recalled_root_;
  std::set<std::string> recalled_mounts_;
};

}  // namespace kembar::documents
