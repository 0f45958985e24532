// SPDX-License-Identifier: Apache-2.0
// standby_scrubber.h — scrubs each file of a warm standby directory weekly, and keeps the notes on
// which a takeover relies (checked_files.h).
//
// A note says when a file last had the log's content on the disk. Its key, the *mark*, is a hash of
// path, content, inode, size, mtime and ctime. The time 0 means that this is not proven.
//
// Thread-safety: none; used by the thread of its DirectoryStandby, which holds its claim during the
// calls that return a Status, because these write.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "tools/common/files/checked_files.h"
#include "tools/restore/warm/directory_standby.h"

namespace kembar::restore {

class StandbyScrubber {
 public:
  // Finds the files that are due. Call it first, and then every few minutes. `scan` must leave out
  // Kembar's own files, which are not scrubbed.
  void Plan(const files::Tree& tree, const Documents& documents, const files::TreeScan& scan,
            int64_t now_s);
  // The standby has `written` and synced this file, or else has found it there.
  Status NoteRestored(const files::Tree& tree, const Document& document, bool written,
                      int64_t now_s);
  // Reads briefly, unless it rests. Returns the files that are damaged.
  std::vector<std::string> Continue(const files::Tree& tree, const Documents& documents,
                                    int64_t now_s);
  Status Save(const files::Tree& tree) { return notes_->Save(tree); }
  bool idle() const { return due_.empty() && !reading_; }

 private:
  struct Reading {
    std::string path;
    Digest sha256;
    files::CheckMark mark;
    Status synced;
    files::ContentReader reader;
  };
  void OpenNext(const files::Tree& tree, const Documents& documents, int64_t now_s);

  std::optional<files::CheckedFiles> notes_;
  std::vector<std::string> due_;  // the last one is read next
  std::optional<Reading> reading_;
  int64_t rested_at_ns_ = 0;  // Continue reads nothing before this time of the steady clock
};

}  // namespace kembar::restore
