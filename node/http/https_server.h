// SPDX-License-Identifier: Apache-2.0
// https_server.h — answers browsers over HTTPS, with libmicrohttpd.
//
// Each connection has a thread, so a slow client or a slow page holds up nobody. There are at most
// 256 connections, and 64 from one address. One that is idle for 15 seconds is closed.
//
// Thread-safety: one thread calls Serve and Stop, and any may call fault. The handler is called
// from many threads at once.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <utility>

#include "node/config/page_config.h"
#include "node/service/http_server.h"
#include "node/service/mutex.h"
#include "replicator/base/status.h"

struct MHD_Daemon;

namespace kembar {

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

// The only script that a page may have: what its button for printing does.
inline constexpr char kPrintScript[] = "print()";

// Checks that the files can be read, that the key fits, and that the certificate has not ended.
Status CheckPageCertificate(const PageConfig& config);

class HttpsServer {
 public:
  using Handler = std::function<WebAnswer(const WebRequest&)>;
  explicit HttpsServer(Handler handler) : handler_(std::move(handler)) {}
  ~HttpsServer() { Stop(); }

  // Begins to serve, or goes on with another address or certificate. After an error, fault() has
  // it. A certificate that cannot be used leaves the one before it in use.
  void Serve(const PageConfig& config);
  // Whether the files have a certificate with its key that ends later than the one in use.
  bool IsRenewed(const PageConfig& config) const;
  // Waits for the handlers that run. It may be called again.
  void Stop();
  // What is wrong; empty: nothing, or the page is off.
  std::string fault() const;

 private:
  Status Start(const PageConfig& config);

  Handler handler_;
  MHD_Daemon* daemon_ = nullptr;
  std::string listen_, certificate_, key_;  // what `daemon_` uses; the last two are PEM
  mutable Mutex mutex_;
  std::string fault_ GUARDED_BY(mutex_);
  int64_t ends_us_ GUARDED_BY(mutex_) = INT64_MAX;  // of the certificate in use
};

}  // namespace kembar
