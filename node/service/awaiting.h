// SPDX-License-Identifier: Apache-2.0
// awaiting.h — code that may block says what it is waiting for, so that a check that never returns
// can be reported by name (check_run.h). Outside a check, none of this has any effect.
//
// Thread-safety: any thread. A note belongs to the thread that makes it.
#pragma once

#include <cstdint>
#include <optional>
#include <stop_token>
#include <string>
#include <string_view>
#include <utility>

#include "node/service/mutex.h"
#include "replicator/base/msg.h"

namespace kembar {

struct Awaited {
  // A daemon's --check sends these numbers to `doctor`.
  enum Kind : uint8_t { kPath, kHostName, kNode, kPostgres, kBucket, kProgram, kLast = kProgram };
  Kind kind = kPath;
  std::string name = {};  // a path, a host name, addresses, a place of PostgreSQL, or a program

  bool operator==(const Awaited&) const = default;
  // Such as "the DNS lookup of tebo.example".
  Msg ToMsg() const;
};

// What the thread of one check is doing. Any thread may read it.
class WaitNote {
 public:
  struct State {
    Awaited awaited;
    std::string below = {};  // the entry that a walk through the folder `awaited` has reached
    uint64_t steps = 0;      // it grows as long as the check makes progress
  };
  explicit WaitNote(Awaited first) : state_{std::move(first)} {}

  // From now on, the notes of the calling thread go here. This object must outlive that thread.
  void Adopt();
  State Read() const;
  // Nobody waits for the check any more, so the programs that it runs are killed.
  void GiveUp() { stop_.request_stop(); }

 private:
  friend class Awaiting;
  friend void NoteProgress(std::string_view below);
  friend std::stop_token StopOfCheck();

  mutable Mutex mutex_;
  State state_ GUARDED_BY(mutex_);
  std::stop_source stop_;
};

// As long as it lives, its thread waits for this. Its beginning and its end count as progress.
class Awaiting {
 public:
  Awaiting(Awaited::Kind kind, std::string_view name);
  ~Awaiting();
  Awaiting(const Awaiting&) = delete;
  Awaiting& operator=(const Awaiting&) = delete;

 private:
  std::optional<Awaited> before_;  // unset: this thread runs no check
};

// A long piece of work has got one step further. `below` is as in WaitNote::State.
void NoteProgress(std::string_view below = {});
// It is requested when the check of this thread is given up.
std::stop_token StopOfCheck();

}  // namespace kembar
