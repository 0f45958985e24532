// SPDX-License-Identifier: Apache-2.0
// http_server.h — answers GET requests for a few pages, over plain HTTP.
//
// One thread serves all clients, so a slow one holds up nobody. A request must arrive within 5
// seconds, and has at most 8 KiB. When there are more than 64 clients, the oldest is dropped.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <string>
#include <thread>
#include <utility>

#include "node/service/listener.h"

namespace kembar {

struct HttpAnswer {
  std::string body;
  int status = 200;
  std::string type = "text/plain; charset=utf-8";
};
// The parameters of a request: "?lang=id".
using HttpQuery = std::multimap<std::string, std::string>;
// Reads "lang=id&log=tebo": a query, or the fields of a form.
HttpQuery ParseQuery(std::string_view text);
// The function that answers each path. The server's thread calls them.
using HttpPages = std::map<std::string, std::function<HttpAnswer(const HttpQuery&)>>;

// The type of a page of metrics.
inline constexpr char kMetricsType[] = "text/plain; version=0.0.4; charset=utf-8";

// Returns the bytes that answer a request: "GET /page?lang=id HTTP/1.1" and so on.
std::string AnswerHttp(const HttpPages& pages, std::string_view request);

class HttpServer {
 public:
  HttpServer(ListeningSocket socket, HttpPages pages)
      : socket_(std::move(socket)), pages_(std::move(pages)), thread_([this] { Run(); }) {}
  ~HttpServer() { Stop(); }

  // Answers the requests that have arrived, then closes. It may be called again.
  void Stop();
  const std::string& address() const { return socket_.address(); }

 private:
  struct Client {
    Fd fd;
    std::string address;
    int64_t until_ms = 0;
    std::string request;
    std::string answer;  // empty: the request has not arrived yet
    size_t sent = 0;     // how many bytes of the answer were sent
  };

  void Run();
  void Accept();
  // Returns false when the client is finished or has gone.
  bool Serve(Client* client) const;

  ListeningSocket socket_;
  const HttpPages pages_;
  const Fd stop_ = MakeSignal();
  std::deque<Client> clients_;  // the oldest first
  std::thread thread_;
};

}  // namespace kembar
