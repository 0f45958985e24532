// SPDX-License-Identifier: Apache-2.0
#include "node/http/https_server.h"

#include <arpa/inet.h>
#include <fcntl.h>
#include <microhttpd.h>
#include <netinet/in.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/pem.h>

#include <algorithm>
#include <array>
#include <ctime>
#include <memory>

#include "node/service/clock.h"
#include "node/service/config_file.h"
#include "node/service/log.h"
#include "replicator/base/bytes.h"
#include "replicator/base/digest.h"
#include "replicator/base/time.h"

namespace kembar {
namespace {

constexpr unsigned kBrowsersMax = 256;
constexpr unsigned kBrowsersOfAddressMax = 64;
constexpr unsigned kBrowserIdleSeconds = 15;
constexpr size_t kFormBytesMax = 4'096;
constexpr char kTlsVersions[] = "NORMAL:-VERS-ALL:+VERS-TLS1.3:+VERS-TLS1.2:-RSA";

struct PagePem {
  std::string certificate, key;  // PEM
  int64_t ends_us = 0;
};

// What the reader of OpenSSL finds in PEM text; null: nothing. It never asks for a pass phrase.
template <class Object>
std::unique_ptr<Object, void (*)(Object*)> FromPagePem(const std::string& pem,
                                                       Object* (*read)(BIO*, Object**,
                                                                       pem_password_cb*, void*),
                                                       void (*release)(Object*)) {
  const std::unique_ptr<BIO, decltype(&BIO_free)> in(
      BIO_new_mem_buf(pem.data(), static_cast<int>(pem.size())), BIO_free);
  const auto no_phrase = [](char*, int, int, void*) { return -1; };
  return {in ? read(in.get(), nullptr, no_phrase, nullptr) : nullptr, release};
}

Result<PagePem> ReadPemOfPage(const PageConfig& config) {
  const std::string& key_file = config.key.empty() ? config.certificate : config.key;
  PagePem keys;
  ASSIGN_OR_RETURN(keys.certificate, ReadConfigFile(config.certificate));
  ASSIGN_OR_RETURN(keys.key, ReadConfigFile(key_file));
  const auto certificate = FromPagePem(keys.certificate, PEM_read_bio_X509, X509_free);
  const auto key = FromPagePem(keys.key, PEM_read_bio_PrivateKey, EVP_PKEY_free);
  const bool fits = certificate && key && X509_check_private_key(certificate.get(), key.get()) == 1;
  ERR_clear_error();
  std::tm ends{};
  if (!certificate || ASN1_TIME_to_tm(X509_get0_notAfter(certificate.get()), &ends) != 1) {
    return Status(Code::kInvalid, Msg("{} holds no certificate", {config.certificate}),
                  Msg("kembar-certificates page HOST"));
  }
  if (!fits) {
    return Status(Code::kInvalid,
                  Msg("{} does not hold the key of {}", {key_file, config.certificate}),
                  Msg("name the file with the key, without a pass phrase, in page.key"));
  }
  keys.ends_us = int64_t{::timegm(&ends)} * 1'000'000;
  return keys;
}

// One person has a whole network of IPv6, so its addresses count as one.
std::string BrowserAddress(MHD_Connection* connection) {
  const sockaddr* const peer =
      MHD_get_connection_info(connection, MHD_CONNECTION_INFO_CLIENT_ADDRESS)->client_addr;
  std::array<char, INET6_ADDRSTRLEN> text{};
  if (peer->sa_family == AF_INET) {
    ::inet_ntop(AF_INET, &reinterpret_cast<const sockaddr_in*>(peer)->sin_addr, text.data(),
                text.size());
  } else {
    in6_addr address = reinterpret_cast<const sockaddr_in6*>(peer)->sin6_addr;
    if (!IN6_IS_ADDR_V4MAPPED(&address)) std::fill_n(address.s6_addr + 8, 8, uint8_t{0});
    ::inet_ntop(AF_INET6, &address, text.data(), text.size());
  }
  return text.data();
}

HttpQuery RequestValues(MHD_Connection* connection, MHD_ValueKind kind) {
  HttpQuery values;
  const auto add = [](void* all, MHD_ValueKind, const char* name, const char* value) {
    static_cast<HttpQuery*>(all)->emplace(name, value == nullptr ? "" : value);
    return MHD_YES;
  };
  MHD_get_connection_values(connection, kind, add, &values);
  return values;
}

bool IsFromOtherSite(MHD_Connection* connection) {
  const auto header = [connection](const char* name) {
    const char* const value = MHD_lookup_connection_value(connection, MHD_HEADER_KIND, name);
    return std::string(value == nullptr ? "" : value);
  };
  const std::string site = header("Sec-Fetch-Site"), origin = header("Origin");
  if (!site.empty()) return site != "same-origin" && site != "none";
  return !origin.empty() && origin != "https://" + header("Host");
}

std::string ContentPolicy() {
  const Digest digest = Sha256({kPrintScript});
  std::array<unsigned char, 64> base64{};
  EVP_EncodeBlock(base64.data(), digest.data(), static_cast<int>(digest.size()));
  return "default-src 'none'; style-src 'unsafe-inline'; form-action 'self'; base-uri 'none'; "
         "frame-ancestors 'none'; script-src 'unsafe-hashes' 'sha256-" +
         std::string(reinterpret_cast<const char*>(base64.data())) + "'";
}

MHD_Result SendToBrowser(MHD_Connection* connection, WebAnswer answer) {
  const std::unique_ptr<MHD_Response, decltype(&MHD_destroy_response)> response(
      MHD_create_response_from_buffer(answer.body.size(), answer.body.data(),
                                      MHD_RESPMEM_MUST_COPY),
      MHD_destroy_response);
  if (!response) return MHD_NO;
  answer.headers.insert({{"Content-Type", answer.type},
                         {"Cache-Control", "no-store"},
                         {"X-Content-Type-Options", "nosniff"},
                         {"Referrer-Policy", "same-origin"},
                         {"Content-Security-Policy", ContentPolicy()}});
  for (const auto& [name, value] : answer.headers) {
    if (MHD_add_response_header(response.get(), name.c_str(), value.c_str()) != MHD_YES) {
      return MHD_NO;
    }
  }
  return MHD_queue_response(connection, static_cast<unsigned>(answer.status), response.get());
}

// libmicrohttpd calls this after the headers, for each part of the body, and then once more.
MHD_Result OnBrowserRequest(void* handler, MHD_Connection* connection, const char* path,
                            const char* method, const char* /*version*/, const char* part,
                            size_t* part_bytes, void** state) {
  const std::string_view verb = method;
  if (*state == nullptr) {
    *state = new std::string;
    if (verb == "GET" || verb == "HEAD" || verb == "POST") return MHD_YES;
    return SendToBrowser(connection, {{.body = "405\n", .status = 405}, {{"Allow", "GET, POST"}}});
  }
  std::string& body = *static_cast<std::string*>(*state);
  if (*part_bytes > 0) {
    body.append(part, std::exchange(*part_bytes, 0));
    return body.size() <= kFormBytesMax ? MHD_YES : MHD_NO;
  }
  const HttpQuery cookies = RequestValues(connection, MHD_COOKIE_KIND);
  const WebRequest request{.post = verb == "POST",
                           .path = path,
                           .query = RequestValues(connection, MHD_GET_ARGUMENT_KIND),
                           .form = ParseQuery(body),
                           .cookies = {cookies.begin(), cookies.end()},
                           .address = BrowserAddress(connection),
                           .from_other_site = IsFromOtherSite(connection)};
  return SendToBrowser(connection, (*static_cast<HttpsServer::Handler*>(handler))(request));
}

void OnBrowserRequestEnd(void* /*unused*/, MHD_Connection* /*connection*/, void** state,
                         MHD_RequestTerminationCode /*why*/) {
  delete static_cast<std::string*>(std::exchange(*state, nullptr));
}

}  // namespace

Status CheckPageCertificate(const PageConfig& config) {
  ASSIGN_OR_RETURN(const PagePem keys, ReadPemOfPage(config));
  if (keys.ends_us > WallUs()) return {};
  return {Code::kPrecondition,
          Msg("{} has ended", {config.certificate}) + ": " +
              Msg("it was valid until {}, and this server's clock says {}",
                  {FormatTime(keys.ends_us, "%Y-%m-%d"), FormatTime(WallUs(), "%Y-%m-%d")}),
          Msg("kembar-certificates page HOST")};
}

void HttpsServer::Serve(const PageConfig& config) {
  const Status started = Start(config);
  if (!started.ok()) LogError("page_fault error=\"{}\"", started.ToString());
  const MutexLock lock(&mutex_);
  fault_ = started.message();
}

Status HttpsServer::Start(const PageConfig& config) {
  if (config.listen.empty()) {
    Stop();
    return {};
  }
  ASSIGN_OR_RETURN(PagePem keys, ReadPemOfPage(config));
  const bool same =
      config.listen == listen_ && keys.certificate == certificate_ && keys.key == key_;
  if (daemon_ != nullptr && same) return {};
  Stop();
  ASSIGN_OR_RETURN(const ListeningSocket socket, ListeningSocket::Open(config.listen));
  Fd fd(::fcntl(socket.fd().get(), F_DUPFD_CLOEXEC, 0));
  if (!fd.ok())
    return {Code::kIo, Msg("cannot listen on {}: no descriptor is left", {config.listen})};
  listen_ = config.listen;
  certificate_ = std::move(keys.certificate);
  key_ = std::move(keys.key);
  // The library closes the descriptor, even if it cannot start.
  daemon_ = MHD_start_daemon(
      MHD_USE_TLS | MHD_USE_THREAD_PER_CONNECTION | MHD_USE_POLL_INTERNAL_THREAD | MHD_USE_ITC, 0,
      nullptr, nullptr, OnBrowserRequest, &handler_, MHD_OPTION_LISTEN_SOCKET, fd.Release(),
      MHD_OPTION_HTTPS_MEM_CERT, certificate_.c_str(), MHD_OPTION_HTTPS_MEM_KEY, key_.c_str(),
      MHD_OPTION_HTTPS_PRIORITIES, kTlsVersions, MHD_OPTION_CONNECTION_LIMIT, kBrowsersMax,
      MHD_OPTION_PER_IP_CONNECTION_LIMIT, kBrowsersOfAddressMax, MHD_OPTION_CONNECTION_TIMEOUT,
      kBrowserIdleSeconds, MHD_OPTION_NOTIFY_COMPLETED, OnBrowserRequestEnd, nullptr,
      MHD_OPTION_END);
  if (daemon_ == nullptr)
    return {Code::kIo, Msg("HTTPS does not start with {}", {config.certificate})};
  LogInfo("page_listens address=https://{}/", socket.address());
  const MutexLock lock(&mutex_);
  ends_us_ = keys.ends_us;
  return {};
}

bool HttpsServer::IsRenewed(const PageConfig& config) const {
  if (config.listen.empty()) return false;
  const Result<PagePem> keys = ReadPemOfPage(config);
  const MutexLock lock(&mutex_);
  return keys.ok() && keys->ends_us > ends_us_;
}

void HttpsServer::Stop() {
  if (daemon_ != nullptr) MHD_stop_daemon(std::exchange(daemon_, nullptr));
  const MutexLock lock(&mutex_);
  ends_us_ = INT64_MAX;
}

std::string HttpsServer::fault() const {
  const MutexLock lock(&mutex_);
  return fault_.empty() && ends_us_ <= WallUs() ? Msg("its certificate has expired").English()
                                                : fault_;
}

}  // namespace kembar
