// SPDX-License-Identifier: Apache-2.0
// tcp_connection.h — asks the kernel whether bytes move on the TCP connection below a gRPC call.
//
// gRPC reports only whole messages. On a slow link one message can take minutes, and a link that is
// busy with it looks like a dead one. gRPC does not give out its sockets either, so they are found
// by the peer's address. If this process has several connections to that address, all of them
// count. If none is found, no bytes move.
//
// Thread-safety: one thread uses an object.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

namespace kembar {

class TcpConnection {
 public:
  // `peer` is what the context of a call gives, such as "ipv4:10.1.2.3:7400".
  explicit TcpConnection(const std::string& peer);

  // Whether more has arrived since the last Mark than the pings of HTTP/2 can explain.
  bool HasReceived() const;
  void Mark() { marked_bytes_ = BytesReceived(); }
  // Whether data waits to be sent, and the other end has taken some in the last seconds.
  bool IsSending() const;
  // The smoothed round trip; of several connections, the shortest. 0: not known.
  int64_t RoundTripUs() const;
  // While this is on, the kernel gathers small writes into one packet, for 200 ms at most.
  void Gather(bool on) const;
  // The next data is acknowledged together with its answer. Linux forgets this after each pause.
  void ExpectAnswers() const;
  // Ends the connection, and so all its calls. A cancelled call would otherwise wait for its last
  // write, and the next call would use the same dead connection.
  void Break() const;

 private:
  uint64_t BytesReceived() const;
  // Calls `use` with each socket that is still connected to the peer.
  void ForEach(const std::function<void(int fd)>& use) const;

  std::string peer_;  // the bytes of its IPv6 address, then its port as a text
  std::vector<int> sockets_;
  uint64_t marked_bytes_ = 0;
};

}  // namespace kembar
