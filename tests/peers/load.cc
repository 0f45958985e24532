// SPDX-License-Identifier: Apache-2.0
// load.cc — kembar-peer-load: writes records to a system that Kembar is compared with.
//
//   kembar-peer-load postgres|redis|etcd ADDRESS CLIENTS SECONDS BYTES
//
// Each client is a thread with a connection of its own. It writes the next record when the system
// has said that the last one is at both sites. The result is one line of JSON with the keys of
// kembar-load. ADDRESS is a connection string for postgres, and HOST:PORT for the others.
#include <grpcpp/generic/generic_stub.h>
#include <grpcpp/grpcpp.h>
#include <grpcpp/impl/codegen/client_unary_call.h>
#include <libpq-fe.h>
#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <cmath>
#include <cstdio>
#include <cstdlib>
#include <functional>
#include <memory>
#include <string>
#include <thread>
#include <vector>

namespace {

using Clock = std::chrono::steady_clock;

[[noreturn]] void Die(const std::string& why) {
  std::fprintf(stderr, "error: %s\n", why.c_str());
  std::_Exit(1);
}

// Writes one record, and returns when it is at both sites.
using Put = std::function<void(const std::string& key, const std::string& value)>;

Put OpenPostgres(const std::string& address) {
  const std::shared_ptr<PGconn> connection(PQconnectdb(address.c_str()), PQfinish);
  const auto expect = [connection](PGresult* result, ExecStatusType wanted) {
    if (PQresultStatus(result) != wanted) Die(PQerrorMessage(connection.get()));
    PQclear(result);
  };
  expect(PQprepare(connection.get(), "put", "INSERT INTO records VALUES ($1, $2)", 2, nullptr),
         PGRES_COMMAND_OK);
  return [connection, expect](const std::string& key, const std::string& value) {
    const std::array<const char*, 2> values = {key.c_str(), value.c_str()};
    expect(PQexecPrepared(connection.get(), "put", 2, values.data(), nullptr, nullptr, 0),
           PGRES_COMMAND_OK);
  };
}

int ConnectTo(const std::string& address) {
  const size_t colon = address.rfind(':');
  if (colon == std::string::npos) Die("no port in " + address);
  addrinfo hints{};
  hints.ai_socktype = SOCK_STREAM;
  addrinfo* found = nullptr;
  const std::string host = address.substr(0, colon);
  if (getaddrinfo(host.c_str(), address.c_str() + colon + 1, &hints, &found) != 0) {
    Die("no address " + address);
  }
  const int fd = socket(found->ai_family, SOCK_STREAM, 0);
  if (fd < 0 || connect(fd, found->ai_addr, found->ai_addrlen) != 0) Die("no answer by " + address);
  freeaddrinfo(found);
  const int on = 1;
  setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
  return fd;
}

// SET, and WAIT for one replica, in one message.
Put OpenRedis(const std::string& address) {
  return [fd = ConnectTo(address)](const std::string& key, const std::string& value) {
    const auto part = [](const std::string& text) {
      return "$" + std::to_string(text.size()) + "\r\n" + text + "\r\n";
    };
    const std::string request = "*3\r\n" + part("SET") + part(key) + part(value) + "*3\r\n" +
                                part("WAIT") + part("1") + part("0");
    if (write(fd, request.data(), request.size()) != static_cast<ssize_t>(request.size())) {
      Die("redis took no request");
    }
    std::string answer;
    while (std::count(answer.begin(), answer.end(), '\n') < 2) {
      std::array<char, 256> bytes;
      const ssize_t size = read(fd, bytes.data(), bytes.size());
      if (size <= 0) Die("redis gave no answer");
      answer.append(bytes.data(), static_cast<size_t>(size));
    }
    if (answer != "+OK\r\n:1\r\n") Die("redis says " + answer);
  };
}

// etcdserverpb.KV/Put. Its request has the bytes `key` as field 1, and `value` as field 2.
Put OpenEtcd(const std::string& address) {
  grpc::ChannelArguments own;
  own.SetInt(GRPC_ARG_USE_LOCAL_SUBCHANNEL_POOL, 1);
  const auto channel = grpc::CreateCustomChannel(address, grpc::InsecureChannelCredentials(), own);
  // Before the threads start: gRPC 1.51 can fail a first call while other threads connect too.
  if (!channel->WaitForConnected(std::chrono::system_clock::now() + std::chrono::seconds(30))) {
    Die("no answer by " + address);
  }
  const auto method = std::make_shared<grpc::internal::RpcMethod>(
      "/etcdserverpb.KV/Put", grpc::internal::RpcMethod::NORMAL_RPC);
  return [channel, method](const std::string& key, const std::string& value) {
    std::string message;
    const auto add = [&message](char tag, const std::string& text) {
      message += tag;
      size_t size = text.size();
      for (; size >= 0x80; size >>= 7) message += static_cast<char>(size | 0x80);
      message += static_cast<char>(size);
      message += text;
    };
    add(0x0A, key);
    add(0x12, value);
    const grpc::Slice slice(message);
    const grpc::ByteBuffer request(&slice, 1);
    grpc::ByteBuffer answer;
    grpc::ClientContext context;
    const grpc::Status status =
        grpc::internal::BlockingUnaryCall(channel.get(), *method, &context, request, &answer);
    if (!status.ok()) Die("etcd: " + status.error_message());
  };
}

}  // namespace

int main(int argc, char** argv) {
  if (argc != 6) Die("usage: kembar-peer-load postgres|redis|etcd ADDRESS CLIENTS SECONDS BYTES");
  const std::string peer = argv[1];
  const auto open = peer == "postgres" ? OpenPostgres : peer == "redis" ? OpenRedis : OpenEtcd;
  const int clients = std::atoi(argv[3]);
  const std::string value(static_cast<size_t>(std::atoi(argv[5])), 'x');
  std::vector<Put> puts;
  for (int i = 0; i < clients; ++i) puts.push_back(open(argv[2]));
  std::vector<std::vector<double>> times(puts.size());
  std::vector<std::thread> threads;
  const Clock::time_point began = Clock::now();
  const Clock::time_point end =
      began + std::chrono::milliseconds(std::lround(1000 * std::atof(argv[4])));
  for (size_t i = 0; i < puts.size(); ++i) {
    threads.emplace_back([&, i] {
      for (Clock::time_point at = Clock::now(); at < end || times[i].empty();) {
        puts[i](std::to_string(i) + "/" + std::to_string(times[i].size() % 1'000), value);
        const Clock::time_point done = Clock::now();
        times[i].push_back(std::chrono::duration<double, std::milli>(done - at).count());
        at = done;
      }
    });
  }
  for (std::thread& thread : threads) thread.join();
  const double seconds = std::chrono::duration<double>(Clock::now() - began).count();
  std::vector<double> all;
  for (const std::vector<double>& one : times) all.insert(all.end(), one.begin(), one.end());
  std::sort(all.begin(), all.end());
  const auto at = [&all](double part) {
    return all[static_cast<size_t>(part * static_cast<double>(all.size() - 1))];
  };
  std::printf(
      "{\"clients\": %d, \"records_per_second\": %.0f, \"p50_ms\": %.3f, \"p99_ms\": %.3f, "
      "\"records\": %zu}\n",
      clients, static_cast<double>(all.size()) / seconds, at(0.5), at(0.99), all.size());
  return 0;
}
