// SPDX-License-Identifier: Apache-2.0
#include "node/service/http_server.h"

#include <arpa/inet.h>
#include <fcntl.h>
#include <microhttpd.h>
#include <netinet/in.h>

#include <algorithm>
#include <array>
#include <ranges>
#include <utility>

#include "replicator/base/bytes.h"
#include "replicator/base/join.h"

namespace kembar {
namespace {

constexpr unsigned kBrowsersMax = 256;
constexpr unsigned kBrowsersOfAddressMax = 64;
constexpr unsigned kBrowserIdleSeconds = 15;
constexpr size_t kFormBytesMax = 4'096;
constexpr char kTlsVersions[] = "NORMAL:-VERS-ALL:+VERS-TLS1.3:+VERS-TLS1.2:-RSA";

// Reads the fields of a form: "lang=id&log=tebo".
HttpQuery ParseQuery(std::string_view text) {
  HttpQuery query;
  while (!text.empty()) {
    const std::string_view one = text.substr(0, text.find('&'));
    text.remove_prefix(std::min(one.size() + 1, text.size()));
    const size_t equals = std::min(one.find('='), one.size());
    query.emplace(FormToBytes(one.substr(0, equals)),
                  FormToBytes(one.substr(std::min(equals + 1, one.size()))));
  }
  return query;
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

MHD_Result SendToBrowser(MHD_Connection* connection, WebAnswer answer) {
  const std::unique_ptr<MHD_Response, decltype(&MHD_destroy_response)> response(
      MHD_create_response_from_buffer(answer.body.size(), answer.body.data(),
                                      MHD_RESPMEM_MUST_COPY),
      MHD_destroy_response);
  if (!response) return MHD_NO;
  answer.headers.insert(
      {{"Content-Type", answer.type},
       {"Cache-Control", "no-store"},
       {"X-Content-Type-Options", "nosniff"},
       {"Referrer-Policy", "same-origin"},
       {"Content-Security-Policy", "default-src 'none'; style-src 'unsafe-inline'"}});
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
  return SendToBrowser(connection, (*static_cast<WebHandler*>(handler))(request));
}

void OnBrowserRequestEnd(void* /*unused*/, MHD_Connection* /*connection*/, void** state,
                         MHD_RequestTerminationCode /*why*/) {
  delete static_cast<std::string*>(std::exchange(*state, nullptr));
}

}  // namespace

WebHandler HandlerOfPages(HttpPages pages) {
  return [pages = std::move(pages)](const WebRequest& request) -> WebAnswer {
    if (request.post) return {{.body = "405\n", .status = 405}, {{"Allow", "GET"}}};
    const auto page = pages.find(request.path);
    if (page != pages.end()) return {page->second(request.query)};
    const std::vector<std::string> known(std::from_range, std::views::keys(pages));
    return {{.body = "404: nothing at " + request.path + "; there are " + Join(known, ", ") + "\n",
             .status = 404}};
  };
}

Result<std::unique_ptr<HttpServer>> HttpServer::Start(const ListeningSocket& socket,
                                                      WebHandler handler, std::string certificate,
                                                      std::string key) {
  auto server = std::make_unique<HttpServer>();
  server->handler_ = std::move(handler);
  server->address_ = socket.address();
  server->certificate_ = std::move(certificate);
  server->key_ = std::move(key);
  const bool tls = !server->certificate_.empty();
  std::array<MHD_OptionItem, 4> of_tls = {
      {{MHD_OPTION_HTTPS_MEM_CERT, 0, server->certificate_.data()},
       {MHD_OPTION_HTTPS_MEM_KEY, 0, server->key_.data()},
       {MHD_OPTION_HTTPS_PRIORITIES, 0, const_cast<char*>(kTlsVersions)},
       {MHD_OPTION_END, 0, nullptr}}};
  Fd fd(::fcntl(socket.fd().get(), F_DUPFD_CLOEXEC, 0));
  if (!fd.ok())
    return Status(Code::kIo, Msg("cannot listen on {}: no descriptor is left", {socket.address()}));
  // The library closes the descriptor, even if it cannot start.
  server->daemon_ = MHD_start_daemon(
      MHD_USE_POLL_INTERNAL_THREAD | MHD_USE_ITC |
          (tls ? MHD_USE_TLS | MHD_USE_THREAD_PER_CONNECTION : 0),
      0, nullptr, nullptr, OnBrowserRequest, &server->handler_, MHD_OPTION_LISTEN_SOCKET,
      fd.Release(), MHD_OPTION_ARRAY, tls ? &of_tls.front() : &of_tls.back(),
      MHD_OPTION_CONNECTION_LIMIT, kBrowsersMax, MHD_OPTION_PER_IP_CONNECTION_LIMIT,
      kBrowsersOfAddressMax, MHD_OPTION_CONNECTION_TIMEOUT, kBrowserIdleSeconds,
      MHD_OPTION_NOTIFY_COMPLETED, OnBrowserRequestEnd, nullptr, MHD_OPTION_END);
  if (server->daemon_ != nullptr) return server;
  return Status(Code::kIo, Msg("the web server at {} does not start", {socket.address()}));
}

void HttpServer::Stop() {
  if (daemon_ != nullptr) MHD_stop_daemon(std::exchange(daemon_, nullptr));
}

}  // namespace kembar
