// SPDX-License-Identifier: Apache-2.0
// trusted_files.h — lets a takeover skip the files that were checked lately, and reads and repairs
// them afterwards, while the application works (docs/more/warm-copies.md, "Warm files").
//
// A *note* in .kembar-checked says when a file last had the log's content on the disk. Its key, the
// *mark*, is a hash of path, content, inode, size, mtime and ctime. A note is *owed* while a
// takeover has trusted the file, and has not read it yet.
//
// Thread-safety: many threads may call Trusts and NoteRestored. All else belongs to one.
#pragma once

#include <cstdint>
#include <mutex>
#include <string>
#include <unordered_map>
#include <unordered_set>
#include <utility>
#include <vector>

#include "tools/common/files/checked_files.h"
#include "tools/restore/files/restore.h"

namespace kembar::restore {

class FileTrust {
 public:
  // The new agent records the `excepted` paths again. Their damage would become a new version.
  FileTrust(std::string dir, files::CheckedFiles notes, std::unordered_set<std::string> excepted,
            int64_t now_s)
      : dir_(std::move(dir)),
        notes_(std::move(notes)),
        excepted_(std::move(excepted)),
        now_s_(now_s) {}

  // For RestoreRules::trusts. It trusts no file that could not be repaired later.
  bool Trusts(const Document& document, const files::FileFacts& facts);
  // For RestoreRules::in_place. It notes the file with its new ctime. So the agent does not read it
  // for its recovery point, and takes another content for damage.
  void NoteRestored(const Document& document, const files::FileFacts& facts);
  // Call it when the restore has synced the files.
  Status SaveRestored(const files::Tree& tree);

 private:
  const std::string dir_;
  const files::CheckedFiles notes_;
  const std::unordered_set<std::string> excepted_;
  const int64_t now_s_;
  std::mutex mutex_;
  // When each trusted file was checked, by its mark without a ctime. Guarded by mutex_.
  std::unordered_map<files::CheckMark, int64_t> trusted_;
  std::unordered_map<uint64_t, bool> repairable_;  // by device; guarded by mutex_
  files::CheckedFiles restored_;                   // guarded by mutex_
};

struct TrustedFilesReport {
  std::vector<std::string> repaired;
  std::vector<files::DocumentTrouble> damaged;  // these could not be repaired, and stay unverified
  uint64_t changed = 0;  // so many were not read, because a program has changed them
};
// Reads the files that a takeover has trusted, and that nobody has changed since. After an
// interruption it goes on where it was.
Result<TrustedFilesReport> VerifyTrustedFiles(client::Fetcher* fetcher,
                                              const std::vector<files::PlacedDocument>& documents,
                                              const files::Tree& tree, const OnBytes& progress);

// Puts the log's content in the place of the file that has the facts `damaged`. False: a program
// has changed, moved or deleted that file, so nothing was done.
Result<bool> RepairUnchanged(client::Fetcher* fetcher, const files::PlacedDocument& placed,
                             const files::Tree& tree, const files::FileFacts& damaged);

}  // namespace kembar::restore
