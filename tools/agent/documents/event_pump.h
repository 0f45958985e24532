// SPDX-License-Identifier: Apache-2.0
// event_pump.h — empties the kernel's queue of inotify events while the source is busy. That queue
// holds 16,384 events, and `chown -R` makes more in a tenth of a second.
//
// Thread-safety: used by one thread. It has another one of its own.
#pragma once

#include <mutex>
#include <stop_token>
#include <string>
#include <thread>

#include "node/service/fd.h"

namespace kembar::documents {

class EventPump {
 public:
  // `inotify` does not block, and outlives this.
  explicit EventPump(int inotify);

  // Is readable when the pump has events. Poll it together with `inotify`. -1: there is no pump.
  int ready() const { return ready_.get(); }

  struct Events {
    std::string bytes;  // as inotify gives them
    bool lost = false;  // there were too many
  };
  // Returns all events up to now, also those that the kernel still had.
  Events Take();

 private:
  void Run(const std::stop_token& stop);
  void ReadAll();  // the caller holds mutex_

  const int inotify_;
  const Fd ready_, end_;
  std::mutex mutex_;
  Events events_;  // guarded by mutex_
  std::jthread thread_;
};

}  // namespace kembar::documents
