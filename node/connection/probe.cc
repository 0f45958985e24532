// SPDX-License-Identifier: Apache-2.0
#include "node/connection/probe.h"

#include <netdb.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/ssl.h>
#include <poll.h>
#include <sys/socket.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <condition_variable>
#include <map>
#include <mutex>
#include <optional>
#include <string_view>
#include <utility>

#include "node/service/clock.h"
#include "node/service/errno_cause.h"
#include "node/service/fd.h"
#include "proto/wire/identity.h"
#include "replicator/base/cause.h"
#include "replicator/base/config_text.h"
#include "replicator/base/escape.h"
#include "replicator/base/time.h"

namespace kembar {
namespace probing {
namespace {

using namespace std::string_view_literals;
using Instant = std::chrono::steady_clock::time_point;
using Addresses = std::shared_ptr<addrinfo>;

// What a client of HTTP/2 sends first: the preface, and a SETTINGS frame without settings.
constexpr std::string_view kPreface = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\0\4\0\0\0\0\0"sv;
constexpr size_t kQuoteBytesMax = 100;
constexpr int64_t kStopCheckMs = 20;

constexpr MsgPattern kAskForNetwork("is the network or VPN up?");
constexpr MsgPattern kDoNotFit("the certificates do not fit");

Instant Now() { return std::chrono::steady_clock::now(); }

std::string Quote(std::string_view foreign) {
  return PlainLine(foreign.substr(0, kQuoteBytesMax)) +
         (foreign.size() > kQuoteBytesMax ? "…" : "");
}

Status Finding(Cause cause, Msg what, Msg advice = {}) {
  return Status(Code::kUnavailable, std::move(what), std::move(advice)).Because(cause);
}

Status Silence(const Msg& seen, Msg advice) {
  return Status(Code::kTimeout, Msg("no response in time") + ": " + seen, std::move(advice))
      .Because(Cause::kNodeUnreachable);
}

// ---- The name ----------------------------------------------------------------------------------

struct Lookup {
  std::optional<int> code;  // of getaddrinfo; unset: it has not returned
  int error = 0;
  Addresses found;
};

Lookup LookUp(const HostPort& at, int flags) {
  addrinfo wanted{};
  wanted.ai_flags = flags;
  wanted.ai_socktype = SOCK_STREAM;
  addrinfo* list = nullptr;
  const int code = ::getaddrinfo(at.host.c_str(), std::to_string(at.port).c_str(), &wanted, &list);
  const int error = errno;
  return {code, error, code == 0 ? Addresses(list, ::freeaddrinfo) : nullptr};
}

// getaddrinfo cannot be cancelled, so a lookup may outlive its probe. The next probe of that
// address waits for the same lookup, and so a silent resolver costs one thread.
Lookup LookUpUntil(const HostPort& at, Instant end, const std::stop_token& stop) {
  struct Running {
    std::jthread thread;
    std::shared_ptr<Lookup> lookup;
  };
  struct All {
    std::mutex mutex;
    std::condition_variable_any finished;
    std::map<std::string, Running> by_address;
  };
  static All* const kAll = new All;  // the program's end must not wait for a lookup
  std::unique_lock lock(kAll->mutex);
  const auto join_finished = [] {
    std::erase_if(kAll->by_address,
                  [](const auto& one) { return one.second.lookup->code.has_value(); });
  };
  join_finished();
  Running& running = kAll->by_address[JoinHostPort(at.host, at.port)];
  if (!running.lookup) {
    running.lookup = std::make_shared<Lookup>();
    running.thread = std::jthread([at, result = running.lookup] {
      Lookup done = LookUp(at, 0);
      const std::lock_guard guard(kAll->mutex);
      *result = std::move(done);
      kAll->finished.notify_all();
    });
  }
  const std::shared_ptr<Lookup> lookup = running.lookup;
  kAll->finished.wait_until(lock, stop, end, [&lookup] { return lookup->code.has_value(); });
  join_finished();
  return *lookup;
}

Result<Addresses> Resolve(const HostPort& at, Instant end, const std::stop_token& stop) {
  const Instant slow = Now() + std::chrono::seconds(2);
  Lookup lookup = LookUp(at, AI_NUMERICHOST);
  if (!lookup.found) lookup = LookUpUntil(at, end, stop);
  if (lookup.found) return lookup.found;
  if (!lookup.code && Now() < slow)  // so short a wait proves nothing against the resolver
    return Silence(Msg("the name {} is still being resolved", {at.host}), kAskForNetwork);
  const int code = lookup.code.value_or(0);
  const Msg why = code == 0            ? Msg("the DNS server is not responding")
                  : code == EAI_SYSTEM ? ErrnoMsg(lookup.error)
                                       : Msg::Plain(::gai_strerror(code));
  return Status(code == 0 ? Code::kTimeout : Code::kUnavailable,
                Msg("the name {} cannot be resolved: {}", {at.host, why}),
                Msg("check the DNS servers in /etc/resolv.conf and the spelling of the name, or "
                    "add the name to /etc/hosts"))
      .Because(Cause::kNameUnresolved);
}

// ---- TCP ---------------------------------------------------------------------------------------

Status ConnectFailure(int error) {
  const Msg seen = ": " + ErrnoMsg(error);
  switch (error) {
    case ECONNREFUSED:
      return Finding(Cause::kNodeUnreachable, Msg("nothing listens there") + seen,
                     Msg("is kembard running? Its port is 7401, unless the configuration says "
                         "otherwise") +
                         ". " + Msg("A firewall on the way can refuse a connection too"));
    case ENETUNREACH:
    case ENETDOWN:
      return Finding(
          Cause::kNoRoute, Msg("there is no way to that network") + seen,
          Msg("check the network link, the VPN and the routes of this server: ip route"));
    case EHOSTUNREACH:
    case EHOSTDOWN:
      return Finding(Cause::kNoRoute, Msg("there is no way to that host") + seen,
                     Msg("check that the host is on, and the routers and firewalls on the way"));
    case EPERM:
    case EACCES:
      return Finding(Cause::kNoRoute, Msg("this server forbids the connection") + seen,
                     Msg("check the firewall and the routes of this server"));
    case ECONNRESET:
    case EPIPE:
      return Finding(Cause::kNodeUnreachable, Msg("the connection is closed at once") + seen,
                     Msg("check each firewall or proxy on the way, and which program has that "
                         "port"));
    default:
      return Finding(CauseOfErrno(error), Msg("cannot connect: {}", {ErrnoMsg(error)}),
                     Msg("this error comes from the system of this server"));
  }
}

// One connection, on which nothing waits beyond `end`.
class Dialled {
 public:
  Dialled(Instant end, std::stop_token stop, OnSignOfLife notice)
      : end_(end), stop_(std::move(stop)), notice_(std::move(notice)) {}

  // A name may have several addresses. Each gets its share of the time.
  Status Open(const addrinfo* first) {
    int left = 0;
    for (const addrinfo* one = first; one != nullptr; one = one->ai_next) ++left;
    Status failure;
    for (const addrinfo* one = first; one != nullptr; one = one->ai_next) {
      Status opened = OpenOne(*one, Now() + (end_ - Now()) / left--);
      if (opened.ok()) return opened;
      // Many servers have no route for IPv6, and that says nothing about the node.
      if (failure.ok() || one->ai_family == AF_INET) failure = std::move(opened);
    }
    return failure;
  }

  // A few kilobytes always fit into the buffer of a new socket. If the other end has hung up, what
  // it has sent before says more than that. So Receive reports the error.
  void Send(std::string_view bytes) {
    if (::send(socket_.get(), bytes.data(), bytes.size(), MSG_NOSIGNAL) < 0) send_error_ = errno;
  }

  // Never empty.
  Result<std::string> Receive() {
    if (!Await(POLLIN, end_)) {
      if (has_received_) {
        return Silence(Msg("the TLS handshake begins, but does not finish"),
                       Msg("the link may be overloaded, or lose large packets (MTU)"));
      }
      return Silence(Msg("it accepts the TCP connection, but sends nothing"),
                     Msg("kembard may hang there, or another program has that port"));
    }
    std::array<char, 16'384> buffer{};
    const ssize_t got = ::recv(socket_.get(), buffer.data(), buffer.size(), 0);
    if (got < 0) return ConnectFailure(errno);
    if (got == 0 && send_error_ != 0) return ConnectFailure(send_error_);
    if (got == 0) {
      return Finding(Cause::kNodeUnreachable, Msg("the connection is closed at once"),
                     Msg("check each firewall or proxy on the way, which program has that port, "
                         "and whether both ends use TLS"));
    }
    has_received_ = true;
    if (notice_) notice_(SignOfLife::kBytes);
    return std::string(buffer.data(), static_cast<size_t>(got));
  }

 private:
  Status OpenOne(const addrinfo& address, Instant end) {
    const int fd = ::socket(address.ai_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (fd < 0) return ConnectFailure(errno);
    socket_ = Fd(fd);
    if (::connect(fd, address.ai_addr, address.ai_addrlen) == 0) return {};
    if (errno != EINPROGRESS) return ConnectFailure(errno);
    int error = ETIMEDOUT;
    socklen_t size = sizeof error;
    if (Await(POLLOUT, end) && ::getsockopt(fd, SOL_SOCKET, SO_ERROR, &error, &size) != 0)
      error = errno;
    if (error != ETIMEDOUT) return error == 0 ? Status() : ConnectFailure(error);
    return Silence(Msg("no TCP connection is established"),
                   Msg("check the firewalls, the network and the VPN"));
  }

  bool Await(int16_t events, Instant end) const {
    pollfd watched{socket_.get(), events, 0};
    do {
      const int64_t left_ms = std::chrono::ceil<std::chrono::milliseconds>(end - Now()).count();
      const auto slice_ms = static_cast<int>(std::clamp<int64_t>(left_ms, 0, kStopCheckMs));
      if (::poll(&watched, 1, slice_ms) > 0) return true;
    } while (Now() < end && !stop_.stop_requested());
    return false;
  }

  const Instant end_;
  const std::stop_token stop_;
  const OnSignOfLife notice_;
  Fd socket_;
  int send_error_ = 0;
  bool has_received_ = false;
};

// ---- What answers ------------------------------------------------------------------------------

// A frame of HTTP/2 has its type in the fourth byte, and a server begins with SETTINGS.
bool IsHttp2(std::string_view first) {
  return first.front() == '\0' && (first.size() < 4 || first[3] == '\4');
}
// A record of TLS begins with its type: an alert or a handshake.
bool IsTls(std::string_view first) { return first.front() == '\x15' || first.front() == '\x16'; }

Status OtherProgram(std::string_view first) {
  if (IsHttp2(first) || IsTls(first)) {
    return Finding(Cause::kMisfit, Msg(kDoNotFit) + ": " + Msg("only one of the two ends uses TLS"),
                   Msg("see --tls-cert and --tls-ca"));
  }
  const std::string_view line = first.substr(0, first.find_first_of("\r\n"));
  const bool is_text = std::ranges::all_of(line, [](char c) { return c >= ' ' && c <= '~'; });
  return Finding(Cause::kNotKembar,
                 is_text && !line.empty()
                     ? Msg("another program answers there, with \"{}\"", {Quote(line)})
                     : Msg("another program answers there, in an unknown protocol"),
                 Msg("check the address; Kembar's own port is usually 7401. On that server, this "
                     "names the program: sudo ss -ltnp"));
}

// The same checks as those of a real connection (credentials.cc).
Status JudgeShown(const std::string& certificate, const std::string& authorities) {
  ASSIGN_OR_RETURN(const CertificateFacts facts, FactsOfCertificate(certificate));
  const Msg names = Msg("it shows the certificate \"{}\", issued by \"{}\"",
                        {Quote(facts.subject), Quote(facts.issuer)});
  const auto misfit = [&names](const Msg& why, Msg advice) {
    return Finding(Cause::kMisfit, Msg(kDoNotFit) + ": " + names + ": " + why, std::move(advice));
  };
  const Result<Identity> who = Identify(certificate, authorities);
  if (!who.ok() && !IssuerKeyId(certificate, authorities).empty())
    return misfit(who.status().what(), Msg("renew the certificate there"));
  if (!who.ok()) {
    // A firewall may copy all names of the real certificate, but it signs with a CA of its own.
    // deploy/certificates.sh gives each CA this name.
    const Result<Identity> claimed = ClaimedIdentity(certificate);
    if (claimed.ok() && facts.issuer.starts_with("CN=" + claimed->institution + " authority,")) {
      return misfit(who.status().what(),
                    Msg("if that site is new or has a new CA, trust its CA here: "
                        "kembar-certificates trust FILE"));
    }
    return Finding(Cause::kNotKembar,
                   names + ", " +
                       Msg("valid from {} to {}. That is no CA of Kembar",
                           {FormatTime(facts.valid_from_us, "%Y-%m-%d"),
                            FormatTime(facts.valid_until_us, "%Y-%m-%d")}),
                   Msg("a firewall inspects TLS, or another program has that address. Have "
                       "Kembar's port exempted from TLS inspection, or correct the address. Do not "
                       "trust that issuer"));
  }
  if (const Result<int64_t> valid = SecondsValid(certificate); !valid.ok()) {
    return misfit(valid.status().what(),
                  valid.status().cause() == Cause::kClockWrong
                      ? Msg("correct the clock of this server, or of that one")
                      : Msg("if today's date is wrong, correct the clock; otherwise, {}",
                            {Msg("renew the certificate there")}));
  }
  ASSIGN_OR_RETURN(const int64_t ca_end_us, CaExpiryUs(certificate, authorities));
  if (ca_end_us <= WallUs()) {
    return misfit(Msg("the copy of that CA here has expired on {}", {FormatTime(ca_end_us)}),
                  Msg("trust the renewed CA here: kembar-certificates trust FILE"));
  }
  if (who->kind == Identity::Kind::kNode) return {};
  return misfit(Msg("{} is not a node", {who->ToString()}), {});
}

// ---- TLS ---------------------------------------------------------------------------------------

// OpenSSL works on buffers here. On a socket it would raise SIGPIPE, and hide the first bytes.
class Handshake {
 public:
  explicit Handshake(Dialled* line) : line_(line) { ERR_clear_error(); }
  ~Handshake() { ERR_clear_error(); }

  Status Run(const TlsTexts& own) {
    RETURN_IF_ERROR(Prepare(own));
    Status shaken = Drive([this] { return SSL_connect(ssl_.get()); });
    if (shown_.empty()) return shaken;
    RETURN_IF_ERROR(verdict_);
    RETURN_IF_ERROR(shaken);
    // In TLS 1.3, the server judges the client's certificate after the client has finished.
    std::array<char, 16> first{};
    int got = 0;
    Status greeted =
        Drive([this] { return SSL_write(ssl_.get(), kPreface.data(), int{kPreface.size()}); });
    if (greeted.ok())
      greeted = Drive([&] { return got = SSL_read(ssl_.get(), first.data(), int{first.size()}); });
    if (greeted.code() == Code::kTimeout) return greeted;
    if (!greeted.ok()) return RefusedThere(own, greeted);
    const std::string_view bytes(first.data(), static_cast<size_t>(got));
    return IsHttp2(bytes) ? Status() : OtherProgram(bytes);
  }

 private:
  using Buffer = std::unique_ptr<BIO, decltype(&BIO_free)>;

  static Status TlsFailure() {
    const char* const reason = ERR_reason_error_string(ERR_peek_last_error());
    return Finding(Cause::kNone,
                   Msg("the TLS handshake fails: {}",
                       {reason == nullptr ? Msg("not known") : Msg::Plain(reason)}),
                   Msg("check each firewall or proxy on the way, and which program has that port"));
  }

  // Its own certificate is good, so it is the node that hangs up. Only a TLS alert gives a reason.
  static Status RefusedThere(const TlsTexts& own, const Status& end) {
    Msg closed = Msg("the connection is closed at once") + ": ";
    if (end.cause() == Cause::kNone) closed += end.what() + ": ";
    if (const Result<int64_t> valid = SecondsValid(own.key_and_certificate); !valid.ok()) {
      return Finding(valid.status().cause(),
                     closed + Msg("the certificate of this program: {}", {valid.status().what()}),
                     valid.status().advice());
    }
    return Finding(Cause::kRefusedThere,
                   closed + Msg("the node shows a valid certificate, and hangs up when it has seen "
                                "that of this program"),
                   Msg("that site may not trust this CA, may have revoked this certificate, or may "
                       "have a wrong clock. See its journal: journalctl -u kembard"));
  }

  // A server that fails this check never sees this program's certificate.
  static int Verify(X509_STORE_CTX* chain, void* handshake) {
    auto* const self = static_cast<Handshake*>(handshake);
    const Buffer out(BIO_new(BIO_s_mem()), BIO_free);
    if (!out || PEM_write_bio_X509(out.get(), X509_STORE_CTX_get0_cert(chain)) != 1) return 0;
    self->shown_ = Drain(out.get());
    self->verdict_ = JudgeShown(self->shown_, self->authorities_);
    ERR_clear_error();
    return self->verdict_.ok() ? 1 : 0;
  }

  static std::string Drain(BIO* buffer) {
    std::string bytes(BIO_ctrl_pending(buffer), '\0');
    if (!bytes.empty()) BIO_read(buffer, bytes.data(), static_cast<int>(bytes.size()));
    return bytes;
  }

  Status Prepare(const TlsTexts& own) {
    authorities_ = own.authorities;
    const std::string& pair = own.key_and_certificate;
    const auto open = [&pair] {
      return Buffer(BIO_new_mem_buf(pair.data(), static_cast<int>(pair.size())), BIO_free);
    };
    const std::unique_ptr<X509, decltype(&X509_free)> certificate(
        PEM_read_bio_X509(open().get(), nullptr, nullptr, nullptr), X509_free);
    const std::unique_ptr<EVP_PKEY, decltype(&EVP_PKEY_free)> key(
        PEM_read_bio_PrivateKey(open().get(), nullptr, nullptr, nullptr), EVP_PKEY_free);
    const std::unique_ptr<SSL_CTX, decltype(&SSL_CTX_free)> context(
        SSL_CTX_new(TLS_client_method()), SSL_CTX_free);
    constexpr std::array<unsigned char, 3> kProtocols = {2, 'h', '2'};
    if (!context || SSL_CTX_use_certificate(context.get(), certificate.get()) != 1 ||
        SSL_CTX_use_PrivateKey(context.get(), key.get()) != 1 ||
        SSL_CTX_set_alpn_protos(context.get(), kProtocols.data(), kProtocols.size()) != 0)
      return TlsFailure();
    SSL_CTX_set_verify(context.get(), SSL_VERIFY_PEER, nullptr);
    SSL_CTX_set_cert_verify_callback(context.get(), Verify, this);
    ssl_.reset(SSL_new(context.get()));
    if (!ssl_) return TlsFailure();
    SSL_set_bio(ssl_.get(), BIO_new(BIO_s_mem()), BIO_new(BIO_s_mem()));
    // A firewall may treat connections by this name, so it is that of the real ones.
    std::string name = "node.kembar";
    SSL_ctrl(ssl_.get(), SSL_CTRL_SET_TLSEXT_HOSTNAME, TLSEXT_NAMETYPE_host_name, name.data());
    return {};
  }

  // Repeats a step of OpenSSL, and carries its bytes, until it has succeeded.
  template <class Step>
  Status Drive(const Step& step) {
    while (true) {
      const int result = step();
      const int error = SSL_get_error(ssl_.get(), result);
      if (const std::string out = Drain(SSL_get_wbio(ssl_.get())); !out.empty()) line_->Send(out);
      if (result > 0) return {};
      if (error != SSL_ERROR_WANT_READ) return TlsFailure();
      ASSIGN_OR_RETURN(const std::string in, line_->Receive());
      if (std::exchange(is_first_, false) && !IsTls(in)) return OtherProgram(in);
      BIO_write(SSL_get_rbio(ssl_.get()), in.data(), static_cast<int>(in.size()));
    }
  }

  Dialled* const line_;
  std::unique_ptr<SSL, decltype(&SSL_free)> ssl_{nullptr, SSL_free};
  std::string authorities_;
  std::string shown_;  // the server's certificate as PEM; empty: none has arrived
  Status verdict_;     // about that certificate
  bool is_first_ = true;
};

}  // namespace
}  // namespace probing

Status ProbeAddress(const std::string& address, std::chrono::milliseconds wait,
                    const std::stop_token& stop, const OnSignOfLife& notice) {
  ASSIGN_OR_RETURN(const TlsTexts own, OwnTlsTexts());
  return ProbeAddressAs(own, address, wait, stop, notice);
}

Status ProbeAddressAs(const TlsTexts& own, const std::string& address,
                      std::chrono::milliseconds wait, const std::stop_token& stop,
                      const OnSignOfLife& notice) {
  const probing::Instant end = probing::Now() + wait;
  ASSIGN_OR_RETURN(const HostPort at, ParseHostPort(address));
  ASSIGN_OR_RETURN(const probing::Addresses found, probing::Resolve(at, end, stop));
  probing::Dialled line(end, stop, notice);
  RETURN_IF_ERROR(line.Open(found.get()));
  if (notice) notice(SignOfLife::kConnection);
  if (!own.key_and_certificate.empty()) return probing::Handshake(&line).Run(own);
  line.Send(probing::kPreface);
  ASSIGN_OR_RETURN(const std::string first, line.Receive());
  return probing::IsHttp2(first) ? Status() : probing::OtherProgram(first);
}

struct SideProbe::Outcome {
  std::mutex mutex;
  std::condition_variable finished;
  std::optional<Status> found;
};

SideProbe::SideProbe(const std::string& address, std::chrono::milliseconds wait)
    : outcome_(std::make_shared<Outcome>()),
      thread_([outcome = outcome_, address, wait](const std::stop_token& stop) {
        Status found = ProbeAddress(address, wait, stop);
        const std::lock_guard lock(outcome->mutex);
        outcome->found = std::move(found);
        outcome->finished.notify_all();
      }) {}

Status SideProbe::Explain(const Status& failure, std::chrono::milliseconds grace) {
  if (failure.ok()) return failure;
  std::unique_lock lock(outcome_->mutex);
  const bool is_finished =
      outcome_->finished.wait_for(lock, grace, [this] { return outcome_->found.has_value(); });
  lock.unlock();
  thread_.request_stop();
  thread_.join();
  const Status found = outcome_->found.value_or(Status());
  if (found.ok()) {
    if (failure.code() != Code::kTimeout) return failure;
    return Status(
               failure.code(),
               failure.what() + ": " + Msg("the node accepts connections, but is slow to answer"),
               Msg("that server or the link may be overloaded"))
        .Because(failure.cause());
  }
  // An address that only gRPC can read, or a probe that was cut short, says less than a refusal.
  const bool says_less =
      found.code() == Code::kInvalid || (!is_finished && failure.cause() != Cause::kNone);
  if (says_less) return failure;
  return Status(failure.code(), found.what(), found.advice()).Because(found.cause());
}

}  // namespace kembar
