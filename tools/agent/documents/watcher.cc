// SPDX-License-Identifier: Apache-2.0
#include "tools/agent/documents/watcher.h"

#include <poll.h>
#include <sys/inotify.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <utility>

#include "node/service/clock.h"
#include "node/service/log.h"
#include "replicator/base/escape.h"

namespace kembar::documents {
namespace {

constexpr uint32_t kArrives = IN_CREATE | IN_MOVED_TO;
constexpr uint32_t kLeaves = IN_DELETE | IN_MOVED_FROM;
constexpr uint32_t kSelfLeaves = IN_DELETE_SELF | IN_MOVE_SELF;
constexpr uint32_t kMask =
    IN_CLOSE_WRITE | IN_MODIFY | IN_ATTRIB | kArrives | kLeaves | kSelfLeaves | IN_EXCL_UNLINK;
constexpr uint32_t kReadEvents = IN_OPEN | IN_ACCESS;

// It names the open directory, because its path may belong to another directory by now.
int AddWatch(const Fd& inotify, int directory, uint32_t mask) {
  const std::string name = "/proc/self/fd/" + std::to_string(directory);
  return inotify_add_watch(inotify.get(), name.c_str(), mask | IN_MASK_ADD);
}

std::optional<FileEvent::Kind> KindOfEvent(uint32_t mask) {
  using Kind = FileEvent::Kind;
  if ((mask & IN_ISDIR) != 0)
    return (mask & kArrives) != 0 ? std::optional(Kind::kFolder) : std::nullopt;
  if ((mask & IN_CREATE) != 0) return Kind::kCreated;
  if ((mask & IN_OPEN) != 0) return Kind::kOpened;
  if ((mask & IN_MODIFY) != 0) return Kind::kWritten;
  if ((mask & IN_CLOSE_WRITE) != 0) return Kind::kClosed;
  if ((mask & IN_ACCESS) != 0) return Kind::kRead;
  if ((mask & IN_DELETE) != 0) return Kind::kRemoved;
  if ((mask & IN_MOVED_TO) != 0) return Kind::kMoved;
  return std::nullopt;
}

}  // namespace

Status InotifyWatcher::Reset() {
  if (!wake_.ok()) return {Code::kIo, Msg("the process could not create an eventfd")};
  Fd fd(inotify_init1(IN_CLOEXEC | IN_NONBLOCK));
  if (!fd.ok()) {
    if (errno != EMFILE) return SystemError(Msg("inotify"));
    // The limit of open files gives the same error, but this one is far lower.
    return {Code::kIo, Msg("inotify") + ": " + ErrnoMsg(EMFILE),
            Msg("raise fs.inotify.max_user_instances")};
  }
  pump_.emplace(fd.get());
  inotify_ = std::move(fd);
  paths_.clear();
  hears_reads_.clear();
  hears_reads_soon_.clear();
  unwatched_ = 0;
  watch_error_ = 0;
  // The event that closes a file may be lost now, so no file is known to be open any more.
  closed_before_.clear();
  for (const auto& [path, writer] : writers_) {
    if (writer == files::OpenForWriting::kNone) closed_before_.insert(path);
  }
  writers_.clear();
  return {};
}

void InotifyWatcher::Watch(const std::string& path, int fd) {
  const int watch = AddWatch(inotify_, fd, kMask);
  if (watch < 0) {
    const int error = errno;
    // The limit is the error that has a remedy, so no other one replaces it.
    if (watch_error_ != ENOSPC && std::exchange(watch_error_, error) != error && error != ENOSPC)
      LogWarning("unwatched path=\"{}\" error=\"{}\"", PlainLine(path), ErrnoMsg(error).English());
    ++unwatched_;
  } else {
    paths_[watch] = path;
  }
}

void InotifyWatcher::HearReads(const std::string& path, int fd) {
  const auto watch = paths_.find(AddWatch(inotify_, fd, kMask | kReadEvents));
  if (watch != paths_.end() && watch->second == path) hears_reads_soon_.insert(watch->first);
}

// To read a file changes nothing, so that does not end the wait.
void InotifyWatcher::Wait(int64_t wait_ms, ChangeHints* hints) {
  const int64_t until_ms = MonoMs() + std::clamp<int64_t>(wait_ms, 0, 3'600'000);
  const auto has_news = [hints] {
    return hints->lost || !hints->files.empty() || !hints->directories.empty();
  };
  const int pumped = pump_ ? pump_->ready() : -1;
  eventfd_t wakes = 0;
  do {
    std::array<pollfd, 3> fds = {{{.fd = inotify_.get(), .events = POLLIN, .revents = 0},
                                  {.fd = wake_.get(), .events = POLLIN, .revents = 0},
                                  {.fd = pumped, .events = POLLIN, .revents = 0}}};
    poll(fds.data(), fds.size(), static_cast<int>(std::max<int64_t>(until_ms - MonoMs(), 0)));
    if (fds[1].revents != 0) eventfd_read(wake_.get(), &wakes);
    Drain(hints);
    hears_reads_.merge(std::exchange(hears_reads_soon_, {}));
  } while (wakes == 0 && !has_news() && MonoMs() < until_ms);
  // While the log cannot be reached, nobody takes the events.
  constexpr size_t kEventsMax = 200'000;
  if (hints->events.size() <= kEventsMax) return;
  hints->events.clear();
  hints->lost = true;
}

void InotifyWatcher::Drain(ChangeHints* hints) {
  if (!pump_) return;
  const EventPump::Events events = pump_->Take();
  if (events.lost) hints->lost = true;
  for (size_t at = 0; at < events.bytes.size();) {
    // The name follows the fixed part, so the event must be used inside the buffer.
    const auto& event = *reinterpret_cast<const inotify_event*>(&events.bytes[at]);
    Handle(event, hints);
    at += sizeof event + event.len;
  }
}

files::OpenForWriting InotifyWatcher::WriterOf(const std::string& path) const {
  if (const auto at = writers_.find(path); at != writers_.end()) return at->second;
  return closed_before_.contains(path) ? files::OpenForWriting::kNone
                                       : files::OpenForWriting::kUnknown;
}

void InotifyWatcher::NoteWriter(const inotify_event& event, const std::string& path) {
  // A new name may be a hard link, which nobody closes.
  if ((event.mask & (IN_CREATE | kLeaves)) != 0) {
    writers_.erase(path);
    closed_before_.erase(path);
  }
  // An application moves an upload into the tree when it is complete.
  if ((event.mask & IN_MOVED_TO) != 0)
    writers_[path] = event.cookie == move_ ? moved_ : files::OpenForWriting::kNone;
  if ((event.mask & IN_MODIFY) != 0) writers_[path] = files::OpenForWriting::kSome;
  if ((event.mask & IN_CLOSE_WRITE) != 0) writers_[path] = files::OpenForWriting::kNone;
}

void InotifyWatcher::Handle(const inotify_event& event, ChangeHints* hints) {
  const auto is = [&event](uint32_t kinds) { return (event.mask & kinds) != 0; };
  if (is(IN_Q_OVERFLOW)) hints->lost = true;
  if (is(IN_IGNORED)) paths_.erase(event.wd);
  const auto at = paths_.find(event.wd);
  if (at == paths_.end()) return;  // the watch was removed
  const std::string& directory = at->second;
  // If a directory other than the root leaves, the watch of its parent reports it.
  if (is(IN_UNMOUNT) || (is(kSelfLeaves) && directory.empty())) hints->lost = true;
  if (event.len == 0) return;
  const std::string path = (directory.empty() ? "" : directory + "/") + std::string(event.name);
  if (is(IN_MOVED_FROM)) {
    move_ = event.cookie;
    moved_from_ = path;
    moved_ = WriterOf(path);
  }
  const bool renamed = is(IN_MOVED_TO) && event.cookie == move_;
  const bool hears = hears_reads_.contains(event.wd);
  if (renamed) hints->events.push_back({FileEvent::Kind::kMoved, path, moved_from_, hears});
  if (const auto kind = KindOfEvent(event.mask); kind && (!renamed || is(IN_ISDIR))) {
    hints->events.push_back({*kind, path, "", hears});
  }
  if (is(kReadEvents)) return;
  if (!is(IN_ISDIR)) {
    hints->files.insert(path);
    NoteWriter(event, path);
  }
  // Its owner or its mode may have changed, but nothing in it.
  if (is(IN_ISDIR) && is(IN_ATTRIB)) hints->files.insert(path);
  if (is(IN_ISDIR) && is(kArrives | kLeaves)) hints->directories.insert(path);
  if (is(IN_ISDIR) && is(kLeaves)) {
    // A directory that was moved keeps its watches under the old name. Remove them.
    std::erase_if(paths_, [&](const auto& watch) {
      const bool left = files::IsBelow(watch.second, path);
      if (left) inotify_rm_watch(inotify_.get(), watch.first);
      return left;
    });
  }
}

}  // namespace kembar::documents
