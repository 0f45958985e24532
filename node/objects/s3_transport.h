// SPDX-License-Identifier: Apache-2.0
// s3_transport.h — sends one signed request to an S3 server, with libcurl, and returns its answer.
//
// Thread-safety: every method from any thread.
#pragma once

#include <atomic>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "node/objects/bucket.h"
#include "node/objects/s3_answers.h"
#include "node/service/mutex.h"

namespace kembar::s3 {

struct Request {
  std::string_view method;  // "GET", "PUT" or "DELETE"
  std::string key = {};     // empty: the request is about the bucket
  std::map<std::string, std::string> query = {};
  std::vector<std::string> headers = {};  // "name: value"
  std::string_view body = {};
  uint64_t answer_bytes_max = 0;  // an error document may be longer
};

class Transport {
 public:
  Transport(BucketConfig config, std::string secret, const BucketOptions& options);

  // An answer of any kind is OK. kUnavailable: none came. kPrecondition: the server is not trusted.
  Result<Answer> Send(const Request& request);
  // Waits before another attempt. False: Stop was called.
  bool Pause(int64_t ms);
  void Stop();

 private:
  class Exchange;
  using Handle = std::unique_ptr<void, void (*)(void*)>;  // of libcurl; it keeps its connection

  Result<Answer> SendOnce(const Request& request, bool in_host);
  Handle TakeHandle();
  void SetServer(Exchange* transfer) const;

  const BucketConfig config_;
  const std::string secret_;
  const BucketOptions options_;

  std::atomic<bool> in_host_ = config_.bucket_in_host;
  std::atomic<bool> stopped_ = false;
  Mutex mutex_;
  CondVar wake_;
  std::vector<Handle> idle_ GUARDED_BY(mutex_);
};

}  // namespace kembar::s3
