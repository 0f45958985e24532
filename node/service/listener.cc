// SPDX-License-Identifier: Apache-2.0
#include "node/service/listener.h"

#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cctype>
#include <cerrno>
#include <cstring>
#include <memory>

#include "node/service/awaiting.h"
#include "node/service/clock.h"
#include "node/service/errno_cause.h"
#include "node/service/refusals.h"
#include "replicator/base/config_text.h"

namespace kembar {
namespace {

constexpr int64_t kSecondUs = 1'000'000;
constexpr size_t kFewConnections = 16;
constexpr int64_t kPollEveryMs = 50;
constexpr int kBacklog = 4'096;  // the kernel allows less where net.core.somaxconn is lower
// The kernel holds a new connection back until the client sends data, for at most this time.
constexpr int kSilentSeconds = 5;

constexpr MsgPattern kListenReasons[] = {
    MsgPattern("address already in use"), MsgPattern("permission denied"),
    MsgPattern("cannot assign requested address"), MsgPattern("name or service not known"),
    MsgPattern("temporary failure in name resolution")};

Status CannotListen(const std::string& listen, const char* reason) {
  std::string lower = reason;
  lower.front() = static_cast<char>(std::tolower(static_cast<unsigned char>(lower.front())));
  const MsgPattern* const known = std::ranges::find(kListenReasons, lower, &MsgPattern::english);
  const Msg why = known == std::end(kListenReasons) ? Msg::Plain(lower) : Msg(*known);
  return {Code::kIo, Msg("cannot listen on {}: {}", {listen, why})};
}

void Set(int fd, int level, int option, int value) {
  ::setsockopt(fd, level, option, &value, sizeof value);
}

// 0: the descriptor is closed, or is no socket. Linux 3.10 has no SO_COOKIE.
uint64_t SocketNumberOf(int fd) {
  struct stat facts {};
  return ::fstat(fd, &facts) == 0 && S_ISSOCK(facts.st_mode) ? facts.st_ino : 0;
}

}  // namespace

ListeningSocket::ListeningSocket(Fd fd, std::string address)
    : fd_(std::move(fd)), spare_(MakeSignal()), address_(std::move(address)) {}

Result<ListeningSocket> ListeningSocket::Open(const std::string& listen, int* error) {
  ASSIGN_OR_RETURN(const HostPort where, ParseHostPort(listen));
  const Awaiting awaiting(Awaited::kHostName, where.host);
  const auto failed = [&listen, error] {
    const int number = errno;
    if (error != nullptr) *error = number;
    return CannotListen(listen, std::strerror(number)).Because(CauseOfErrno(number));
  };
  addrinfo hints{};
  hints.ai_family = AF_UNSPEC;
  hints.ai_socktype = SOCK_STREAM;
  hints.ai_flags = AI_PASSIVE | AI_NUMERICSERV;
  addrinfo* found = nullptr;
  const std::string port = std::to_string(where.port);
  if (const int code = ::getaddrinfo(where.host.c_str(), port.c_str(), &hints, &found); code != 0) {
    if (code == EAI_SYSTEM) return failed();
    return CannotListen(listen, ::gai_strerror(code))
        .WithHint(Msg("the name {} cannot be resolved. Check the DNS servers in /etc/resolv.conf, "
                      "or add the name to /etc/hosts",
                      {where.host}));
  }
  const std::unique_ptr<addrinfo, decltype(&::freeaddrinfo)> owner(found, ::freeaddrinfo);
  // "localhost" has an IPv4 and an IPv6 address. Every client tries the IPv4 one.
  while (found->ai_family != AF_INET && found->ai_next != nullptr) found = found->ai_next;
  Fd fd(::socket(found->ai_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0));
  if (!fd.ok()) return failed();
  Set(fd.get(), SOL_SOCKET, SO_REUSEADDR, 1);
  Set(fd.get(), IPPROTO_TCP, TCP_NODELAY, 1);  // accepted connections have it too
  // A tunnel with a wrong MTU drops large packets without a word. Both ends keep to this size,
  // which fits the smallest MTU of IPv6.
  Set(fd.get(), IPPROTO_TCP, TCP_MAXSEG, 1'220);
  Set(fd.get(), IPPROTO_TCP, TCP_DEFER_ACCEPT, kSilentSeconds);
  sockaddr_storage bound{};
  socklen_t size = sizeof bound;
  if (::bind(fd.get(), found->ai_addr, found->ai_addrlen) != 0 ||
      ::listen(fd.get(), kBacklog) != 0 ||
      ::getsockname(fd.get(), reinterpret_cast<sockaddr*>(&bound), &size) != 0) {
    return failed();
  }
  const in_port_t chosen = bound.ss_family == AF_INET6
                               ? reinterpret_cast<sockaddr_in6*>(&bound)->sin6_port
                               : reinterpret_cast<sockaddr_in*>(&bound)->sin_port;
  return ListeningSocket(std::move(fd), JoinHostPort(where.host, ntohs(chosen)));
}

int ListeningSocket::AcceptOne(std::string* peer) const {
  sockaddr_storage from{};
  socklen_t size = sizeof from;
  auto* const name = reinterpret_cast<sockaddr*>(&from);
  const int fd = ::accept4(fd_.get(), name, &size, SOCK_CLOEXEC | SOCK_NONBLOCK);
  std::array<char, NI_MAXHOST> host{};
  if (fd >= 0) {
    ::getnameinfo(name, size, host.data(), host.size(), nullptr, 0, NI_NUMERICHOST);
    *peer = host.data();
  }
  return fd;
}

int ListeningSocket::Accept(std::string* peer) {
  const int fd = AcceptOne(peer);
  if (fd >= 0 || (errno != EMFILE && errno != ENFILE)) return fd;
  // Accept and close it. Otherwise it would stay in the queue, and poll would never block again.
  spare_ = Fd();
  Fd refused(AcceptOne(peer));
  refused = Fd();
  spare_ = MakeSignal();
  return -1;
}

size_t RaiseDescriptorLimit() {
  rlimit limit{};
  if (::getrlimit(RLIMIT_NOFILE, &limit) != 0) return 1'024;
  limit.rlim_cur = limit.rlim_max;
  if (::setrlimit(RLIMIT_NOFILE, &limit) != 0) ::getrlimit(RLIMIT_NOFILE, &limit);
  return limit.rlim_cur;
}

void Listener::Start(std::function<void(int fd)> take) {
  take_ = std::move(take);
  thread_ = std::thread([this] { Run(); });
}

void Listener::Stop() {
  if (!thread_.joinable()) return;
  Signal(stop_);
  thread_.join();
}

void Listener::Run() {
  std::array<pollfd, 2> events = {{{.fd = socket_.fd().get(), .events = POLLIN, .revents = 0},
                                   {.fd = stop_.get(), .events = POLLIN, .revents = 0}}};
  while (true) {
    int wait_ms = HandOver();
    if (open_.size() >= limits_.connections) ForgetClosed();
    full_ = open_.size() >= limits_.connections;
    // Nobody says when a connection is closed, so a full listener must look again.
    if (full_ && wait_ms < 0) wait_ms = kPollEveryMs;
    ::poll(events.data(), events.size(), wait_ms);
    if (events[1].revents != 0) return;
    Accept();
  }
}

void Listener::Accept() {
  std::string address;
  Fd fd(socket_.Accept(&address));
  if (fd.get() < 0) return;
  if (!HasCapacity(address)) {
    return ReportRefusal(RefusalKind::kConnection, address, "too many connections are open");
  }
  open_.push_back({fd.get(), SocketNumberOf(fd.get()), address});
  ++by_address_[address];
  waiting_[address].push_back(std::move(fd));
}

// A token bucket with a burst of one second, which the addresses share in round-robin order. An
// address gets its newest connection, whose client is the least likely to have given up.
int Listener::HandOver() {
  while (!waiting_.empty()) {
    const int64_t now_us = MonoUs();
    if (due_us_ > now_us) return static_cast<int>((due_us_ - now_us) / 1'000 + 1);
    // Connections that the limit allowed in the last second, but that did not come, may come now.
    if (limits_.new_per_s > 0) {
      due_us_ = std::max(due_us_, now_us - kSecondUs) + kSecondUs / limits_.new_per_s;
    }
    auto next = waiting_.upper_bound(served_);
    if (next == waiting_.end()) next = waiting_.begin();
    served_ = next->first;
    take_(next->second.back().Release());
    next->second.pop_back();
    if (next->second.empty()) waiting_.erase(next);
  }
  return -1;
}

bool Listener::HasCapacity(const std::string& address) {
  const auto fits = [&] {
    const size_t own = by_address_[address];
    const size_t reserve = own < kFewConnections ? 0 : limits_.connections / 4;
    return open_.size() + reserve < limits_.connections && own < limits_.per_address;
  };
  if (fits()) return true;
  ForgetClosed();
  return fits();
}

void Listener::ForgetClosed() {
  if (MonoMs() - polled_ms_ < kPollEveryMs) return;
  polled_ms_ = MonoMs();
  std::erase_if(open_, [](const Connection& one) { return SocketNumberOf(one.fd) != one.socket; });
  by_address_.clear();
  for (const Connection& one : open_) ++by_address_[one.address];
}

}  // namespace kembar
