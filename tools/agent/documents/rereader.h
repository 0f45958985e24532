// SPDX-License-Identifier: Apache-2.0
// rereader.h — finds files that were rewritten with the same size and time, as `cp -p` and
// `rsync --inplace` can do it.
//
// Only the ctime of such a file is new. But `chown -R` and a restore give all files a new ctime,
// too. So these files are read again a little in each turn of the source, at a limited rate, and
// only those with another content are recorded.
//
// Thread-safety: none; a Rereader is used by the thread of its source.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "tools/common/files/known_files.h"

namespace kembar::documents {

class Rereader {
 public:
  // `known` outlives the rereader. `bytes_per_s` may be 0: no limit.
  Rereader(const files::KnownFiles* known, uint64_t bytes_per_s);

  // Takes a file that looks as the log knows it, and queues it if its ctime is newer. `written`: an
  // event has reported that it was written or moved. True: it is read first, and stays a candidate
  // until then. This holds for written files, and for as many others as can be read quickly.
  bool Consider(const std::string& path, const files::FileFacts& facts, bool written);
  // One of the other files that are not read yet; empty: there is none. They hold the recovery
  // point back too, but are too many to be checked in each turn.
  std::string Unread() const;
  size_t later() const { return later_.size(); }
  bool Doubts(const std::string& path) const { return doubts_.contains(path); }
  // No file that is still to be read has an older ctime. The oldest ones are read first.
  int64_t OldestDoubt() const;
  // When Continue has something to do, by the steady clock.
  int64_t due_ns() const;
  // Reads the next slice if it is due. Returns the files whose content is not that of the log.
  std::vector<std::string> Continue(const files::Tree& tree);

  // Is called with a file that has the log's content with this ctime. May be null.
  std::function<void(const std::string& path, int64_t ctime_ns)> on_equal;

 private:
  bool IsSuspect(const std::string& path, const files::FileFacts& facts) const;
  bool OpenNext(const files::Tree& tree, std::vector<std::string>* unreadable);

  const files::KnownFiles& known_;
  const uint64_t bytes_per_s_;
  int64_t due_ns_;
  std::map<std::string, int64_t> doubts_;  // each file that is not read yet, with its ctime
  std::set<std::string> first_;            // the files for which Consider has returned true
  std::set<std::pair<int64_t, std::string>> later_;  // the others, by their ctimes
  uint64_t first_bytes_ = 0;  // what has come into first_ since nothing was left to read
  bool reads_first_ = false;  // path_ is from first_
  std::string path_;          // the file that reader_ reads
  std::optional<files::ContentReader> reader_;  // unset: no file is being read
  std::map<std::string, int64_t> read_;         // the ctime with which each file was read here
};

}  // namespace kembar::documents
