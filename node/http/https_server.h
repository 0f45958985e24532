// SPDX-License-Identifier: Apache-2.0
// https_server.h — serves the committee's page with its certificate, which may be renewed.
//
// Thread-safety: one thread calls Serve and Stop, and any may call fault. The handler is called
// from many threads at once.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <utility>

#include "node/config/page_config.h"
#include "node/service/http_server.h"
#include "node/service/mutex.h"
#include "replicator/base/status.h"

namespace kembar {

// The only script that a page may have: what its button for printing does.
inline constexpr char kPrintScript[] = "print()";

// Checks that the files can be read, that the key fits, and that the certificate has not ended.
Status CheckPageCertificate(const PageConfig& config);

class HttpsServer {
 public:
  explicit HttpsServer(WebHandler handler) : handler_(std::move(handler)) {}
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

  WebHandler handler_;
  std::unique_ptr<HttpServer> server_;
  std::string listen_, certificate_, key_;  // what `server_` uses; the last two are PEM
  mutable Mutex mutex_;
  std::string fault_ GUARDED_BY(mutex_);
  int64_t ends_us_ GUARDED_BY(mutex_) = INT64_MAX;  // of the certificate in use
};

}  // namespace kembar
