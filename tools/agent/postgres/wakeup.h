// SPDX-License-Identifier: Apache-2.0
// wakeup.h — how other threads wake one that waits in poll: acknowledgements, signals.
//
// Thread-safety: Wake and AskAudit from any thread; the rest by the one that waits.
#pragma once

#include <poll.h>

#include <atomic>

#include "node/service/fd.h"

namespace kembar::agent {

class Wakeup {
 public:
  void Wake() {
    if (!woken_.exchange(true)) Signal(fd_);
  }
  // An audit is asked for now (SIGUSR1).
  void AskAudit() {
    audit_ = true;
    Wake();
  }
  bool TakeAudit() { return audit_.exchange(false); }

  // Readable after Wake, until Wait.
  int fd() const { return fd_.get(); }
  // Waits for Wake or so long.
  void Wait(int timeout_ms) {
    pollfd waiting{.fd = fd(), .events = POLLIN, .revents = 0};
    eventfd_t count = 0;
    if (::poll(&waiting, 1, timeout_ms) <= 0) return;
    ::eventfd_read(fd(), &count);
    woken_ = false;
  }

 private:
  const Fd fd_ = MakeSignal();
  std::atomic<bool> woken_ = false;  // fd_ is readable
  std::atomic<bool> audit_ = false;
};

}  // namespace kembar::agent
