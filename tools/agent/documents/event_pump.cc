// SPDX-License-Identifier: Apache-2.0
#include "tools/agent/documents/event_pump.h"

#include <poll.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <utility>

namespace kembar::documents {

// Without its thread, the kernel reports an overflow sooner. Nothing else changes.
EventPump::EventPump(int inotify)
    : inotify_(inotify), ready_(eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK)), end_(MakeSignal()) {
  if (!ready_.ok() || !end_.ok()) return;
  thread_ = std::jthread([this](const std::stop_token& stop) { Run(stop); });
}

EventPump::Events EventPump::Take() {
  const std::lock_guard lock(mutex_);
  eventfd_t signals = 0;
  eventfd_read(ready_.get(), &signals);
  ReadAll();
  return std::exchange(events_, Events());
}

void EventPump::Run(const std::stop_token& stop) {
  constexpr int kGatherMs = 5;  // meanwhile the kernel joins equal events
  const std::stop_callback wake(stop, [this] { Signal(end_); });
  std::array<pollfd, 2> fds = {{{.fd = end_.get(), .events = POLLIN, .revents = 0},
                                {.fd = inotify_, .events = POLLIN, .revents = 0}}};
  while (!stop.stop_requested()) {
    poll(fds.data(), fds.size(), -1);
    poll(fds.data(), 1, kGatherMs);
    const std::lock_guard lock(mutex_);
    ReadAll();
    if (!events_.bytes.empty()) Signal(ready_);
  }
}

void EventPump::ReadAll() {
  constexpr size_t kBytesMax = size_t{48} << 20;
  std::array<char, size_t{64} << 10> buffer;
  while (true) {
    const ssize_t size = TEMP_FAILURE_RETRY(read(inotify_, buffer.data(), buffer.size()));
    if (size <= 0) return;
    events_.lost = events_.lost || events_.bytes.size() >= kBytesMax;
    if (!events_.lost) events_.bytes.append(buffer.data(), static_cast<size_t>(size));
  }
}

}  // namespace kembar::documents
