// SPDX-License-Identifier: Apache-2.0
// wakeup.h — lets other threads (acknowledgements, signals) wake a thread that waits in poll.
//
// Thread-safety: any thread may call Wake and AskAudit. Only the waiting thread calls the rest.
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
  // Asks for an audit now (SIGUSR1).
  void AskAudit() {
    audit_ = true;
    Wake();
  }
  bool TakeAudit() { return audit_.exchange(false); }

  // The descriptor is readable after Wake, until Wait is called.
  int fd() const { return fd_.get(); }
  // Waits until Wake is called or the timeout expires.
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
