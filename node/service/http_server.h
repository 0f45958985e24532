// SPDX-License-Identifier: Apache-2.0
// http_server.h — serves all pages and metrics, with libmicrohttpd.
//
// A slow client holds up nobody. There are at most 256 connections, and 64 from one address. One
// that is idle for 15 seconds is closed.
//
// Thread-safety: one thread starts and destroys a server.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>

#include "node/service/listener.h"

struct MHD_Daemon;

namespace kembar {

struct HttpAnswer {
  std::string body;
  int status = 200;
  std::string type = "text/plain; charset=utf-8";
};
// The parameters of a request: "?lang=id".
using HttpQuery = std::multimap<std::string, std::string>;
// The function that answers each path.
using HttpPages = std::map<std::string, std::function<HttpAnswer(const HttpQuery&)>>;

// The type of a page of metrics.
inline constexpr char kMetricsType[] = "text/plain; version=0.0.4; charset=utf-8";

struct WebRequest {
  bool post = false;  // false: GET or HEAD
  std::string path = {};
  HttpQuery query = {};
  HttpQuery form = {};  // the fields of a POST
  std::map<std::string, std::string> cookies = {};
  std::string address = {};      // of the client; for IPv6, its network of 64 bits
  bool from_other_site = false;  // the browser says that a page of another origin has sent it
};
struct WebAnswer : HttpAnswer {
  std::map<std::string, std::string> headers = {};
};
using WebHandler = std::function<WebAnswer(const WebRequest&)>;

// Answers GET and HEAD with these pages. An unknown path gets their list.
WebHandler HandlerOfPages(HttpPages pages);

class HttpServer {
 public:
  // Without a certificate, it speaks plain HTTP, and one thread calls the handler. With one, each
  // connection has a thread, so a slow page holds up nobody either. Both texts are PEM.
  static Result<std::unique_ptr<HttpServer>> Start(const ListeningSocket& socket,
                                                   WebHandler handler, std::string certificate = {},
                                                   std::string key = {});
  ~HttpServer() { Stop(); }

  // Waits for the handlers that run. It may be called again.
  void Stop();
  const std::string& address() const { return address_; }

 private:
  WebHandler handler_;
  std::string address_, certificate_, key_;
  MHD_Daemon* daemon_ = nullptr;
};

}  // namespace kembar
