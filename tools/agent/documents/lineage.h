// SPDX-License-Identifier: Apache-2.0
// lineage.h — infers from the order of inotify events which files may be copies of another one
// (docs/reference/limits.md, "Files that are moved or converted").
//
// A program reads a file before it writes the copy. So a temporary file that nobody has read has no
// copy, and a file that nobody has written since is none. In every doubt, any file may be the copy.
//
// Thread-safety: none. It does no input or output.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "tools/agent/documents/candidates.h"
#include "tools/agent/documents/watcher.h"

namespace kembar::documents {

class ContentLineage {
 public:
  using SkipFn = std::function<bool(const std::string& path)>;
  // `candidates` outlives this.
  ContentLineage(Candidates* candidates, SkipFn skips)
      : candidates_(*candidates), skips_(std::move(skips)) {}

  // Tells the candidates of the events. `whole`: no change has come without one. Returns the
  // directories in which contents were lost, and which do not tell yet when their files are read.
  std::set<std::string> Take(const std::vector<FileEvent>& events, bool whole);
  // All directories are watched now. So many events from before that are not taken yet.
  void NoteScanned(size_t waiting) { deaf_until_ = now_ + waiting; }
  // Tells the candidates that `scan` may have missed a content, which shows up until the steady
  // time `due_ns`. The events of `since` have come meanwhile.
  void NoteMissed(const files::TreeScan& scan, const ChangeHints& since, int64_t due_ns);
  // Events may be lost from now on, until NoteScanned.
  void Forget();

 private:
  // Each time is the number of an event.
  static constexpr uint64_t kNever = UINT64_MAX;
  struct Trace {
    uint64_t created = 0;
    uint64_t begun = 0;      // 0: it has only got its name
    uint64_t grown = 0;      // its last write; 0 if `begun` is
    uint64_t read = kNever;  // from then on it may have been read
    uint64_t opened = 0;     // for the last time; kNever: no event tells it
    bool written = false;
    bool finished = false;        // it was closed or read, so the next write may replace a content
    bool unheard_source = false;  // as in Whereabouts
  };

  // These return whether a waiting content was lost.
  bool TakeOne(const FileEvent& event);
  bool Begin(const FileEvent& event);
  bool Remove(const std::string& path);
  bool Move(const FileEvent& event);
  void NoteGrown(const std::string& path, Trace* trace);
  bool IsBlank(const Trace& trace) const;
  Whereabouts WhereaboutsOf(const std::string& path, bool removed) const;

  Candidates& candidates_;
  const SkipFn skips_;
  uint64_t now_ = 0;
  uint64_t folder_came_ = 0;
  uint64_t lost_ = 0;        // the last loss of a content
  uint64_t deaf_until_ = 0;  // a directory had no watch
  std::map<std::string, Trace> traces_;
  std::map<uint64_t, std::string> begun_;  // the paths of the begun ones, by Trace::grown
};

}  // namespace kembar::documents
