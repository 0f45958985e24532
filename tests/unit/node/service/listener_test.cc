// SPDX-License-Identifier: Apache-2.0
// listener_test.cc — a flood of connections from some addresses does not keep another one out.
#include "node/service/listener.h"

#include <gtest/gtest.h>
#include <netinet/in.h>
#include <sys/socket.h>

#include <future>

#include "node/service/refusals.h"
#include "replicator/base/config_text.h"

namespace kembar {
namespace {

// Connects from 127.0.0.HOST, and sends that number.
Fd ConnectFrom(uint8_t host, const Listener& listener) {
  Fd fd(::socket(AF_INET, SOCK_STREAM, 0));
  sockaddr_in at{.sin_family = AF_INET, .sin_addr = {htonl(INADDR_LOOPBACK - 1 + host)}};
  EXPECT_EQ(::bind(fd.get(), reinterpret_cast<sockaddr*>(&at), sizeof at), 0);
  at.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  at.sin_port = htons(ParseHostPort(listener.address())->port);
  EXPECT_EQ(::connect(fd.get(), reinterpret_cast<sockaddr*>(&at), sizeof at), 0);
  EXPECT_EQ(::send(fd.get(), &host, 1, 0), 1);
  return fd;
}

// One address opens 100 connections, and then another address opens one. Returns how many of the
// 100 were handed over before that one.
size_t TakenBeforeTheOther(const Listener::Limits& limits) {
  std::vector<Fd> clients;
  std::vector<Fd> taken;
  std::promise<size_t> before;
  Listener listener(*ListeningSocket::Open("127.0.0.1:0"), limits);
  while (clients.size() < 100) clients.push_back(ConnectFrom(2, listener));
  clients.push_back(ConnectFrom(3, listener));
  listener.Start([&](int fd) {
    uint8_t host = 0;
    EXPECT_EQ(::recv(fd, &host, 1, 0), 1);
    if (host == 3) before.set_value(taken.size());
    taken.emplace_back(fd);
  });
  return before.get_future().get();
}

TEST(Listener, OneAddressHasALimit) {
  const uint64_t refused = CountRefusals()["connection"];
  EXPECT_EQ(TakenBeforeTheOther({.per_address = 30}), 30u);
  EXPECT_EQ(CountRefusals()["connection"], refused + 70);
}

TEST(Listener, TheLastQuarterIsForAddressesThatHaveFew) {
  EXPECT_EQ(TakenBeforeTheOther({.connections = 80}), 60u);
}

TEST(Listener, AddressesTakeTurnsWhenConnectionsArePaced) {
  EXPECT_LT(TakenBeforeTheOther({.new_per_s = 2}), 100u);
}

}  // namespace
}  // namespace kembar
