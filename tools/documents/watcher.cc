// SPDX-License-Identifier: Apache-2.0
#include "tools/documents/watcher.h"

#include <poll.h>
#include <sys/inotify.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>

namespace kembar::documents {
namespace {

constexpr uint32_t kArrives = IN_CREATE | IN_MOVED_TO;
constexpr uint32_t kLeaves = IN_DELETE | IN_MOVED_FROM;
constexpr uint32_t kSelfLeaves = IN_DELETE_SELF | IN_MOVE_SELF;
constexpr uint32_t kMask =
    IN_CLOSE_WRITE | IN_MODIFY | IN_ATTRIB | kArrives | kLeaves | kSelfLeaves | IN_EXCL_UNLINK;

}  // namespace

Status Watcher::Reset() {
  if (!wake_.ok()) return {Code::kIo, Msg("the process could not create an eventfd")};
  Fd fd(inotify_init1(IN_CLOEXEC | IN_NONBLOCK));
  if (!fd.ok()) {
    const Msg hint = errno == EMFILE ? Msg("raise fs.inotify.max_user_instances") : Msg();
    return SystemError(Msg("inotify")).WithHint(hint);
  }
  inotify_ = std::move(fd);
  paths_.clear();
  unwatched_ = 0;
  // The event that closes a file may be lost now, so no file is known to be open any more.
  closed_before_.clear();
  for (const auto& [path, writer] : writers_) {
    if (writer == Writer::kNone) closed_before_.insert(path);
  }
  writers_.clear();
  return {};
}

void Watcher::Watch(const std::string& path, int fd) {
  // Watch the open directory, because its name may belong to another directory by now.
  const std::string name = "/proc/self/fd/" + std::to_string(fd);
  const int watch = inotify_add_watch(inotify_.get(), name.c_str(), kMask);
  if (watch < 0) {
    ++unwatched_;
  } else {
    paths_[watch] = path;
  }
}

void Watcher::Wait(int64_t wait_ms, Hints* hints) {
  std::array<pollfd, 2> fds = {{{.fd = inotify_.get(), .events = POLLIN, .revents = 0},
                                {.fd = wake_.get(), .events = POLLIN, .revents = 0}}};
  poll(fds.data(), fds.size(), static_cast<int>(std::clamp<int64_t>(wait_ms, 0, 3'600'000)));
  eventfd_t count = 0;
  if (fds[1].revents != 0) eventfd_read(wake_.get(), &count);
  alignas(inotify_event) std::array<char, size_t{64} << 10> buffer;
  while (true) {
    const ssize_t size = TEMP_FAILURE_RETRY(read(inotify_.get(), buffer.data(), buffer.size()));
    if (size <= 0) return;
    for (size_t at = 0; at < static_cast<size_t>(size);) {
      // The name follows the fixed part, so the event must be used inside the buffer.
      const auto& event = *reinterpret_cast<const inotify_event*>(&buffer[at]);
      Handle(event, hints);
      at += sizeof event + event.len;
    }
  }
}

Writer Watcher::WriterOf(const std::string& path) const {
  if (const auto at = writers_.find(path); at != writers_.end()) return at->second;
  return closed_before_.contains(path) ? Writer::kNone : Writer::kUnknown;
}

void Watcher::NoteWriter(const inotify_event& event, const std::string& path) {
  // A new name may be a hard link, which nobody closes.
  if ((event.mask & (IN_CREATE | kLeaves)) != 0) {
    writers_.erase(path);
    closed_before_.erase(path);
  }
  // An application moves an upload into the tree when it is complete.
  if ((event.mask & IN_MOVED_TO) != 0)
    writers_[path] = event.cookie == move_ ? moved_ : Writer::kNone;
  if ((event.mask & IN_MODIFY) != 0) writers_[path] = Writer::kSome;
  if ((event.mask & IN_CLOSE_WRITE) != 0) writers_[path] = Writer::kNone;
}

void Watcher::Handle(const inotify_event& event, Hints* hints) {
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
  if (is(IN_MOVED_TO) && event.cookie == move_) hints->moves.emplace_back(moved_from_, path);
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
      const bool left = IsBelow(watch.second, path);
      if (left) inotify_rm_watch(inotify_.get(), watch.first);
      return left;
    });
  }
}

}  // namespace kembar::documents
