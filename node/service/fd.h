// SPDX-License-Identifier: Apache-2.0
// fd.h — owns a file descriptor and closes it.
//
// Thread-safety: none; like an int.
#pragma once

#include <fcntl.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include <utility>

namespace kembar {

// Opens a directory. Fails if the name is a symbolic link.
inline constexpr int kDirectoryFlags = O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC;

class Fd {
 public:
  explicit Fd(int fd = -1) : fd_(fd) {}  // -1: none
  Fd(Fd&& other) noexcept : fd_(other.Release()) {}
  Fd& operator=(Fd&& other) noexcept {
    std::swap(fd_, other.fd_);
    return *this;
  }
  ~Fd() {
    if (fd_ >= 0) ::close(fd_);
  }

  int get() const { return fd_; }
  bool ok() const { return fd_ >= 0; }
  int Release() { return std::exchange(fd_, -1); }

 private:
  int fd_;
};

// MakeSignal returns a descriptor that becomes readable when Signal is called, to wake a poll().
inline Fd MakeSignal() { return Fd(::eventfd(0, EFD_CLOEXEC)); }
inline void Signal(const Fd& signal) { ::eventfd_write(signal.get(), 1); }

}  // namespace kembar
