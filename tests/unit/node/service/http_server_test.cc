// SPDX-License-Identifier: Apache-2.0
// http_server_test.cc — node/service/http_server: pages, what is not there, clients that are slow
// or talk nonsense, a port in use, a stop.
#include "node/service/http_server.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <netinet/in.h>
#include <sys/socket.h>

#include <array>
#include <memory>
#include <vector>

#include "replicator/base/config_text.h"
#include "tests/unit/assert_ok.h"

namespace kembar {
namespace {

using ::testing::EndsWith;
using ::testing::HasSubstr;
using ::testing::StartsWith;

std::unique_ptr<HttpServer> Start() {
  auto socket = ListeningSocket::Open("127.0.0.1:0");
  EXPECT_OK(socket);
  return *HttpServer::Start(
      *socket, HandlerOfPages({{"/page",
                                [](const HttpQuery& query) {
                                  const auto lang = query.find("lang");
                                  return HttpAnswer{
                                      .body = lang == query.end() ? "none" : lang->second,
                                      .status = 503};
                                }},
                               {"/metrics", [](const HttpQuery&) {
                                  return HttpAnswer{.body = "x 1\n", .type = kMetricsType};
                                }}}));
}

// What the server sends until it closes the connection.
class Client {
 public:
  explicit Client(const HttpServer& server, in_addr_t from = INADDR_LOOPBACK) {
    sockaddr_in own{.sin_family = AF_INET, .sin_addr = {htonl(from)}};
    EXPECT_EQ(::bind(fd_.get(), reinterpret_cast<sockaddr*>(&own), sizeof own), 0);
    const HostPort at = *ParseHostPort(server.address());
    sockaddr_in address{.sin_family = AF_INET, .sin_port = htons(at.port)};
    address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    EXPECT_EQ(::connect(fd_.get(), reinterpret_cast<sockaddr*>(&address), sizeof address), 0);
  }
  void Say(const std::string& text) { ::send(fd_.get(), text.data(), text.size(), MSG_NOSIGNAL); }
  std::string Hear() {
    std::string all;
    std::array<char, 4'096> bytes{};
    for (ssize_t got = 1; got > 0;) {
      got = ::recv(fd_.get(), bytes.data(), bytes.size(), 0);
      if (got > 0) all.append(bytes.data(), static_cast<size_t>(got));
    }
    return all;
  }

 private:
  Fd fd_{::socket(AF_INET, SOCK_STREAM, 0)};
};

std::string Get(const HttpServer& server, const std::string& target) {
  Client client(server);
  client.Say("GET " + target + " HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n");
  return client.Hear();
}

TEST(HttpServer, AnswersItsPagesAndNamesThemToOthers) {
  const auto server = Start();
  const std::string page = Get(*server, "/page?x&lang=%69d");
  EXPECT_THAT(page, StartsWith("HTTP/1.1 503 "));
  EXPECT_THAT(page, HasSubstr("\r\nContent-Length: 2\r\n"));
  EXPECT_THAT(page, HasSubstr("\r\nCache-Control: no-store\r\n"));
  EXPECT_THAT(page, EndsWith("\r\n\r\nid"));
  const std::string metrics = Get(*server, "/metrics");
  EXPECT_THAT(metrics, StartsWith("HTTP/1.1 200 "));
  EXPECT_THAT(metrics, HasSubstr(std::string("\r\nContent-Type: ") + kMetricsType + "\r\n"));
  const std::string other = Get(*server, "/other?x");
  EXPECT_THAT(other, StartsWith("HTTP/1.1 404 "));
  EXPECT_THAT(other, EndsWith("404: nothing at /other; there are /metrics, /page\n"));
}

TEST(HttpServer, BearsAnyRequest) {
  const auto server = Start();
  for (const char* const target : {"", " ", "/page?%", "/page?&=&%zz=%4"}) Get(*server, target);
  EXPECT_THAT(Get(*server, "/page?lang=id"), EndsWith("id"));
  Client client(*server);
  client.Say("POST /page HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n");
  EXPECT_THAT(client.Hear(), StartsWith("HTTP/1.1 405 "));
}

TEST(HttpServer, SlowClientsHoldUpNobody) {
  const auto server = Start();
  std::vector<std::unique_ptr<Client>> slow;
  for (int i = 0; i < 200; ++i) {
    slow.push_back(std::make_unique<Client>(*server, INADDR_LOOPBACK + 1));
    slow.back()->Say("GET /page HTTP/1.1\r\nX: ");
  }
  EXPECT_THAT(Get(*server, "/metrics"), HasSubstr("x 1\n"));
  EXPECT_EQ(slow.back()->Hear(), "");  // its address has too many
}

TEST(HttpServer, SaysWhyItCannotListen) {
  const auto server = Start();
  const auto second = ListeningSocket::Open(server->address());
  ASSERT_FALSE(second.ok());
  EXPECT_EQ(second.status().code(), Code::kIo);
  EXPECT_THAT(second.status().message(), HasSubstr(server->address() + ": address already in use"));
}

TEST(HttpServer, StopsWithAClientConnected) {
  const auto server = Start();
  Client client(*server);
  client.Say("GET /page");
  server->Stop();
  server->Stop();
  EXPECT_EQ(client.Hear(), "");
}

}  // namespace
}  // namespace kembar
