// SPDX-License-Identifier: Apache-2.0
#include "node/connection/tcp_connection.h"

#include <absl/strings/numbers.h>
#include <absl/strings/str_replace.h>
#include <arpa/inet.h>
#include <fcntl.h>
#include <linux/sockios.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <unistd.h>

#include <array>
#include <cstring>
#include <filesystem>
#include <optional>

namespace kembar {
namespace {

// The pings of HTTP/2 and their answers are far less than this in a few seconds.
constexpr int kMoreThanPingsBytes = 1'024;
constexpr uint32_t kSentLatelyMs = 5'000;
constexpr uint32_t kReceivedLatelyMs = 1'500;
// The place of tcpi_bytes_received in the kernel's tcp_info. The C library's struct ends before it.
constexpr size_t kBytesReceivedAt = 128;

struct SocketFacts {
  tcp_info info{};
  std::optional<uint64_t> bytes_received;  // Linux counts them since version 4.1
};

std::optional<SocketFacts> FactsOfSocket(int fd) {
  std::array<char, sizeof(tcp_info) + kBytesReceivedAt> bytes{};
  socklen_t size = sizeof bytes;
  if (::getsockopt(fd, IPPROTO_TCP, TCP_INFO, bytes.data(), &size) != 0) return std::nullopt;
  SocketFacts facts;
  std::memcpy(&facts.info, bytes.data(), sizeof facts.info);
  if (size >= kBytesReceivedAt + sizeof(uint64_t)) {
    std::memcpy(&facts.bytes_received.emplace(), &bytes[kBytesReceivedAt], sizeof(uint64_t));
  }
  return facts;
}

// One form for an address, whether a socket of IPv4 or of IPv6 has it. Empty: it is none.
std::string EndpointOf(const std::string& host, const std::string& port) {
  const std::string as_ipv6 = host.find(':') == std::string::npos ? "::ffff:" + host : host;
  std::string bytes(sizeof(in6_addr), '\0');
  return ::inet_pton(AF_INET6, as_ipv6.c_str(), bytes.data()) == 1 ? bytes + port : "";
}

// Reads "ipv4:10.1.2.3:7400" or "ipv6:%5Bfe80::1%25eth0%5D:7400".
std::string EndpointOfCall(const std::string& peer) {
  const size_t first = peer.find(':'), last = peer.rfind(':');
  if (first == last) return {};
  const std::string host = absl::StrReplaceAll(peer.substr(first + 1, last - first - 1),
                                               {{"%5B", ""}, {"%5D", ""}, {"[", ""}, {"]", ""}});
  return EndpointOf(host.substr(0, host.find('%')), peer.substr(last + 1));
}

std::string EndpointOfSocket(int fd) {
  sockaddr_storage peer{};
  socklen_t size = sizeof peer;
  if (::getpeername(fd, reinterpret_cast<sockaddr*>(&peer), &size) != 0) return {};
  std::array<char, INET6_ADDRSTRLEN> host{};
  in_port_t port = 0;
  if (peer.ss_family == AF_INET) {
    const auto* const address = reinterpret_cast<const sockaddr_in*>(&peer);
    ::inet_ntop(AF_INET, &address->sin_addr, host.data(), host.size());
    port = address->sin_port;
  } else if (peer.ss_family == AF_INET6) {
    const auto* const address = reinterpret_cast<const sockaddr_in6*>(&peer);
    ::inet_ntop(AF_INET6, &address->sin6_addr, host.data(), host.size());
    port = address->sin6_port;
  }
  return EndpointOf(host.data(), std::to_string(ntohs(port)));
}

}  // namespace

TcpConnection::TcpConnection(const std::string& peer) : peer_(EndpointOfCall(peer)) {
  if (peer_.empty()) return;
  std::error_code error;
  for (std::filesystem::directory_iterator at("/proc/self/fd", error), end; !error && at != end;
       at.increment(error)) {
    int fd = -1;
    if (absl::SimpleAtoi(at->path().filename().string(), &fd) && EndpointOfSocket(fd) == peer_) {
      sockets_.push_back(fd);
    }
  }
  Mark();
}

void TcpConnection::ForEach(const std::function<void(int fd)>& use) const {
  for (const int number : sockets_) {
    // gRPC may close its descriptor at any time, and another file may get the number.
    const int fd = ::fcntl(number, F_DUPFD_CLOEXEC, 0);
    if (fd < 0) continue;
    if (EndpointOfSocket(fd) == peer_) use(fd);
    ::close(fd);
  }
}

uint64_t TcpConnection::BytesReceived() const {
  uint64_t bytes = 0;
  ForEach([&bytes](int fd) {
    if (const auto facts = FactsOfSocket(fd)) bytes += facts->bytes_received.value_or(0);
  });
  return bytes;
}

bool TcpConnection::HasReceived() const {
  bool lately = false;  // an old kernel tells only when the last byte came
  ForEach([&lately](int fd) {
    const auto facts = FactsOfSocket(fd);
    if (!facts || facts->bytes_received) return;
    lately = lately || facts->info.tcpi_last_data_recv < kReceivedLatelyMs;
  });
  return lately || BytesReceived() >= marked_bytes_ + kMoreThanPingsBytes;
}

// A cut line sends data again, but gets no acknowledgement. A peer that has stopped reading
// acknowledges, but gets no data.
bool TcpConnection::IsSending() const {
  bool sending = false;
  ForEach([&sending](int fd) {
    int waiting = 0;
    const auto facts = FactsOfSocket(fd);
    if (!facts || ::ioctl(fd, SIOCOUTQ, &waiting) != 0 || waiting < kMoreThanPingsBytes) return;
    sending = sending || (facts->info.tcpi_last_data_sent < kSentLatelyMs &&
                          facts->info.tcpi_last_ack_recv < kSentLatelyMs);
  });
  return sending;
}

int64_t TcpConnection::RoundTripUs() const {
  int64_t shortest = 0;
  ForEach([&shortest](int fd) {
    const int64_t us = FactsOfSocket(fd).value_or(SocketFacts()).info.tcpi_rtt;
    if (us != 0 && (shortest == 0 || us < shortest)) shortest = us;
  });
  return shortest;
}

// These two only save packets, so a failure does no harm.
void TcpConnection::Gather(bool on) const {
  const int value = on ? 1 : 0;
  ForEach([&value](int fd) { ::setsockopt(fd, IPPROTO_TCP, TCP_CORK, &value, sizeof value); });
}

void TcpConnection::ExpectAnswers() const {
  const int off = 0;
  ForEach([&off](int fd) { ::setsockopt(fd, IPPROTO_TCP, TCP_QUICKACK, &off, sizeof off); });
}

void TcpConnection::Break() const {
  ForEach([](int fd) { ::shutdown(fd, SHUT_RDWR); });
}

}  // namespace kembar
