// SPDX-License-Identifier: Apache-2.0
// watched_syncs.h — replaces fdatasync in the whole test program, also in the shared RocksDB. A
// test can then count the syncs, and make them fail.
#pragma once

#include <sys/syscall.h>
#include <unistd.h>

#include <atomic>
#include <cerrno>

namespace kembar {

inline std::atomic<int> syncs{0};
inline std::atomic<bool> fail_syncs{false};

}  // namespace kembar

// Only one file of a program may include this header.
extern "C" int fdatasync(int fd) {  // NOLINT(misc-definitions-in-headers)
  ++kembar::syncs;
  if (kembar::fail_syncs) {
    errno = EIO;
    return -1;
  }
  return static_cast<int>(::syscall(SYS_fdatasync, fd));
}
