// SPDX-License-Identifier: Apache-2.0
// listener.h — a listening socket, and a thread that accepts connections for a server which does
// not limit them itself. gRPC 1.51 stops listening for ever when it runs out of descriptors
// (CVE-2023-4785).
//
// A connection beyond a limit is closed at once. The last quarter of all connections is kept for
// addresses that have few. A TLS handshake costs the server as much as many calls, so new
// connections can be rate-limited. Then the addresses take turns, each with its newest connection.
//
// Thread-safety: one thread calls the methods, but any thread may call full().
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <thread>
#include <vector>

#include "node/service/fd.h"
#include "replicator/base/status.h"

namespace kembar {

class ListeningSocket {
 public:
  // Listens on HOST:PORT (port 0: any free port). kIo says why it cannot.
  // A system call that fails sets `error` (may be null) to its errno; a name without an address
  // does not.
  static Result<ListeningSocket> Open(const std::string& listen, int* error = nullptr);

  const Fd& fd() const { return fd_; }
  const std::string& address() const { return address_; }  // has the port that was really chosen
  // Returns the next connection, which is non-blocking, and sets `peer` to its address. Returns -1
  // if there is none now. When the process has no descriptor left, the connection is closed.
  int Accept(std::string* peer);

 private:
  ListeningSocket(Fd fd, std::string address);
  int AcceptOne(std::string* peer) const;

  Fd fd_;
  Fd spare_;  // is closed to allow one more connection when no descriptor is left
  std::string address_;
};

// Lets this process have as many descriptors as the system allows, and returns how many.
size_t RaiseDescriptorLimit();

class Listener {
 public:
  struct Limits {
    size_t connections = 4'096;
    size_t per_address = 1'024;
    int64_t new_per_s = 0;  // new connections a second; more must wait; 0: no limit
  };
  Listener(ListeningSocket socket, Limits limits) : socket_(std::move(socket)), limits_(limits) {}
  ~Listener() { Stop(); }

  // From now on each connection is passed to `take`, which owns it and must close it.
  void Start(std::function<void(int fd)> take);
  void Stop();
  const std::string& address() const { return socket_.address(); }
  // Whether all connections are in use, so that even a new address is refused.
  bool full() const { return full_; }

 private:
  // The owner of a connection does not report when it closes it. But after that, the descriptor is
  // free or belongs to another socket, which has another inode.
  struct Connection {
    int fd = -1;
    uint64_t socket = 0;  // its inode
    std::string address;
  };

  void Run();
  void Accept();
  // Returns the milliseconds until the next waiting connection is due, or -1 if none waits.
  int HandOver();
  bool HasCapacity(const std::string& address);
  void ForgetClosed();  // does nothing if it has checked just before

  ListeningSocket socket_;
  const Limits limits_;
  std::function<void(int fd)> take_;
  const Fd stop_ = MakeSignal();  // readable when the thread must end
  std::vector<Connection> open_;
  std::map<std::string, size_t> by_address_;
  std::map<std::string, std::vector<Fd>> waiting_;  // by address; no list is empty
  std::string served_;                              // the address whose turn was last
  int64_t due_us_ = 0;                              // when `new_per_s` allows the next connection
  int64_t polled_ms_ = 0;                           // when closed connections were last looked for
  std::atomic<bool> full_{false};
  std::thread thread_;
};

}  // namespace kembar
