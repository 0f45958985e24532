// SPDX-License-Identifier: Apache-2.0
// checked_files.h — the file .kembar-checked, which says when each file of a directory last had the
// log's content on the disk (docs/internals/formats.md, "Files of the agent").
//
// A warm standby and a takeover write it. A note holds only for one content under one path, with
// one inode, size, mtime and ctime. So a note that is old, torn or lost only makes somebody read a
// file.
//
// Thread-safety: the const functions may be called from many threads.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <unordered_map>
#include <unordered_set>

#include "tools/common/files/tree.h"

namespace kembar::files {

inline constexpr char kCheckedFile[] = ".kembar-checked";

using CheckMark = uint64_t;
CheckMark MarkOfFile(const std::string& path, const Digest& sha256, const FileFacts& facts);

struct FileCheck {
  int64_t time_s = 0;  // when the file was written or read, since 1970; 0: never
  bool owed = false;   // a takeover has trusted it, and must still read it

  bool IsTrusted(int64_t now_s) const;  // by a takeover
  bool IsDue(int64_t now_s) const;      // the warm standby reads it again
  bool operator==(const FileCheck&) const = default;
};

class CheckedFiles {
 public:
  // The application must not vouch for its own files. So the notes count only if they belong to
  // root or to the user of this process, unless the directory is a warm standby.
  enum class From : uint8_t { kOurselves, kAnybody };
  // A file that cannot be read gives no notes.
  static CheckedFiles Load(const Tree& tree, From from = From::kOurselves);

  FileCheck Find(CheckMark mark) const;
  bool empty() const { return checks_.empty(); }
  bool HasOwed() const;

  // The file's content must be on the disk already. An empty `check` takes a note back.
  void Note(CheckMark mark, const FileCheck& check);
  // The files that are still owed were changed or deleted. Returns their number.
  uint64_t ForgiveOwed();
  void KeepOnly(const std::unordered_set<CheckMark>& marks);
  // Returns when all notes are on the disk.
  Status Save(const Tree& tree);
  // The same, but only if the last time was a few seconds ago.
  Status SaveNowAndThen(const Tree& tree);

 private:
  Status Rewrite(const Tree& tree);

  std::unordered_map<CheckMark, FileCheck> checks_;
  std::string unsaved_;
  std::optional<FileFacts> file_;  // as we have left it; unset: it must be rewritten
  int64_t save_at_ns_ = 0;
};

// Lets the next reading of a file show what the disk has. `sync`: it may not be on the disk yet.
Status DropFromCache(const Tree& tree, const std::string& path, bool sync);

}  // namespace kembar::files
