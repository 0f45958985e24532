// SPDX-License-Identifier: Apache-2.0
// watcher.h — watches a directory tree with inotify and lists paths that may have changed.
//
// Events are only hints: the caller must check the files itself. A scan adds the watches: use Watch
// as Tree::Visitor::entered. Then each directory is watched before its entries are read, and no
// change is missed.
//
// Thread-safety: used by one thread; Wake may be called from any.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <unordered_map>
#include <vector>

#include "node/service/fd.h"
#include "replicator/base/status.h"
#include "tools/agent/documents/event_pump.h"
#include "tools/common/files/tree.h"

struct inotify_event;

namespace kembar::documents {

struct FileEvent {
  enum class Kind : uint8_t {
    kCreated,  // the name is new. It may be a hard link
    kOpened,
    kWritten,
    kClosed,  // by a program that could write
    kRead,
    kRemoved,
    kMoved,   // a file or a directory has come to `path`
    kFolder,  // a directory has come. Until it is scanned, its files give no events
  };
  Kind kind = Kind::kWritten;
  std::string path;
  std::string from = {};     // of kMoved; empty: a file has come from outside
  bool hears_reads = false;  // each later reading of this file gives an event
};

struct ChangeHints {
  std::set<std::string> files;  // relative paths: changed, created or deleted
  // Scan these again, with new watches. They may not exist any more. "" is the root.
  std::set<std::string> directories;
  // Scan the whole tree: events were lost, or the root was moved, deleted or unmounted.
  bool lost = false;
  std::vector<FileEvent> events = {};  // in their order
};

class InotifyWatcher {
 public:
  // Removes all watches. Call it before the whole tree is scanned, also the first time.
  // kIo: inotify is not available.
  Status Reset();
  // Watches the open directory `fd`, whose path is `path`. Failures are counted by unwatched().
  void Watch(const std::string& path, int fd);
  // Until Reset, this directory also tells when its files are read. Few directories should, because
  // a backup program would fill the queue of events.
  void HearReads(const std::string& path, int fd);

  // Waits up to `wait_ms` for events or Wake, then adds the events to `hints`.
  void Wait(int64_t wait_ms, ChangeHints* hints);
  void Wake() { Signal(wake_); }

  // Whether the file is open for writing, as far as the events up to the last Wait tell it.
  files::OpenForWriting WriterOf(const std::string& path) const;

  size_t watches() const { return paths_.size(); }
  // Directories that could not be watched since Reset (fs.inotify.max_user_watches).
  uint64_t unwatched() const { return unwatched_; }
  int watch_error() const { return watch_error_; }  // the errno of those failures; 0: none

 private:
  void Handle(const inotify_event& event, ChangeHints* hints);
  void Drain(ChangeHints* hints);
  void NoteWriter(const inotify_event& event, const std::string& path);

  Fd inotify_;
  std::optional<EventPump> pump_;  // reads inotify_
  const Fd wake_ = MakeSignal();
  std::unordered_map<int, std::string> paths_;    // watch -> directory
  std::set<int> hears_reads_, hears_reads_soon_;  // watches; older events of the second may wait
  uint64_t unwatched_ = 0;
  int watch_error_ = 0;
  std::unordered_map<std::string, files::OpenForWriting>
      writers_;                          // by path, from the events since Reset
  std::set<std::string> closed_before_;  // files that were closed before that Reset
  uint32_t move_ = 0;                    // the cookie of the last path that left
  std::string moved_from_;               // that path
  files::OpenForWriting moved_ = files::OpenForWriting::kUnknown;  // what was known of that file
};

}  // namespace kembar::documents
