// SPDX-License-Identifier: Apache-2.0
#include "node/service/http_server.h"

#include <poll.h>
#include <sys/socket.h>

#include <algorithm>
#include <cerrno>
#include <vector>

#include "node/service/clock.h"
#include "node/service/refusals.h"
#include "replicator/base/bytes.h"

namespace kembar {
namespace {

constexpr size_t kClientsMax = 64;
constexpr size_t kRequestBytesMax = size_t{8} << 10;
constexpr int64_t kRequestMs = 5'000;
constexpr int64_t kAnswerMs = 30'000;
constexpr int64_t kLastAnswersMs = 1'000;

// Decodes one name or value of a query such as "?lang=id&log=tebo".
std::string Decode(std::string_view text) {
  std::string plain(text);
  std::replace(plain.begin(), plain.end(), '+', ' ');
  return PercentToBytes(plain);
}

HttpAnswer Refuse(int status, const std::string& why) {
  return {.body = std::to_string(status) + ": " + why + "\n", .status = status};
}

HttpAnswer Find(const HttpPages& pages, std::string_view target) {
  const size_t question = std::min(target.find('?'), target.size());
  const std::string path(target.substr(0, question));
  const auto page = pages.find(path);
  if (page != pages.end()) {
    return page->second(ParseQuery(target.substr(std::min(question + 1, target.size()))));
  }
  std::string known;
  for (const auto& [name, unused] : pages) known += (known.empty() ? "" : ", ") + name;
  return Refuse(404, "nothing at " + path + "; there are " + known);
}

}  // namespace

HttpQuery ParseQuery(std::string_view text) {
  HttpQuery query;
  while (!text.empty()) {
    const std::string_view one = text.substr(0, text.find('&'));
    text.remove_prefix(std::min(one.size() + 1, text.size()));
    const size_t equals = std::min(one.find('='), one.size());
    query.emplace(Decode(one.substr(0, equals)),
                  Decode(one.substr(std::min(equals + 1, one.size()))));
  }
  return query;
}

std::string AnswerHttp(const HttpPages& pages, std::string_view request) {
  const std::string_view line = request.substr(0, request.find('\r'));
  const size_t target = std::min(line.find(' ') + 1, line.size());
  const size_t end = std::min(line.find(' ', target), line.size());
  const std::string_view method = line.substr(0, target);
  const bool head = method == "HEAD ";
  HttpAnswer answer;
  if (request.size() > kRequestBytesMax) {
    answer = Refuse(431, "the request is too long");
  } else if (method != "GET " && !head) {
    answer = Refuse(405, "only GET and HEAD are answered");
  } else {
    answer = Find(pages, line.substr(target, end - target));
  }
  return "HTTP/1.1 " + std::to_string(answer.status) + " \r\nContent-Type: " + answer.type +
         "\r\nContent-Length: " + std::to_string(answer.body.size()) +
         "\r\nConnection: close\r\nX-Content-Type-Options: nosniff\r\nCache-Control: no-store\r\n"
         "Content-Security-Policy: default-src 'none'; style-src 'unsafe-inline'\r\n\r\n" +
         (head ? "" : answer.body);
}

// `events` has the clients in their order, then the stop signal, then the listening socket. After
// the signal, poll ignores the last two (fd -1), and begun answers may drain until `end_ms`.
void HttpServer::Run() {
  int64_t end_ms = INT64_MAX;
  while (end_ms == INT64_MAX || (!clients_.empty() && MonoMs() < end_ms)) {
    std::vector<pollfd> events;
    for (const Client& client : clients_) {
      const short wanted = client.answer.empty() ? POLLIN : POLLOUT;
      events.push_back({.fd = client.fd.get(), .events = wanted, .revents = 0});
    }
    const bool stopping = end_ms != INT64_MAX;
    events.push_back({.fd = stopping ? -1 : stop_.get(), .events = POLLIN, .revents = 0});
    events.push_back({.fd = stopping ? -1 : socket_.fd().get(), .events = POLLIN, .revents = 0});
    ::poll(events.data(), events.size(), clients_.empty() ? -1 : 100);
    size_t next = 0;
    std::erase_if(clients_, [&](Client& client) {
      const bool ready = events[next++].revents != 0;
      if (ready && !Serve(&client)) return true;
      const bool late = MonoMs() > client.until_ms;
      if (late) ReportRefusal(RefusalKind::kHttp, client.address, "it is too slow");
      return late;
    });
    if (events.back().revents != 0) Accept();
    if (events[events.size() - 2].revents == 0) continue;
    end_ms = MonoMs() + kLastAnswersMs;
    std::erase_if(clients_, [](const Client& client) { return client.answer.empty(); });
  }
  clients_.clear();
}

void HttpServer::Accept() {
  std::string address;
  const int fd = socket_.Accept(&address);
  if (fd < 0) return;
  if (clients_.size() >= kClientsMax) {
    ReportRefusal(RefusalKind::kHttp, clients_.front().address, "there are too many clients");
    clients_.pop_front();
  }
  clients_.push_back({.fd = Fd(fd), .address = address, .until_ms = MonoMs() + kRequestMs});
}

bool HttpServer::Serve(Client* client) const {
  char bytes[4'096];
  if (client->answer.empty()) {
    const ssize_t got = ::recv(client->fd.get(), bytes, sizeof bytes, 0);
    if (got <= 0) return got < 0 && errno == EAGAIN;
    client->request.append(bytes, static_cast<size_t>(got));
    const bool whole = client->request.find("\r\n\r\n") != std::string::npos;
    if (!whole && client->request.size() <= kRequestBytesMax) return true;
    client->answer = AnswerHttp(pages_, client->request);
    client->until_ms = MonoMs() + kAnswerMs;
  }
  const std::string_view left = std::string_view(client->answer).substr(client->sent);
  const ssize_t sent = ::send(client->fd.get(), left.data(), left.size(), MSG_NOSIGNAL);
  if (sent < 0) return errno == EAGAIN;
  client->sent += static_cast<size_t>(sent);
  return client->sent < client->answer.size();
}

void HttpServer::Stop() {
  if (!thread_.joinable()) return;
  Signal(stop_);
  thread_.join();
}

}  // namespace kembar
