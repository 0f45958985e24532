// SPDX-License-Identifier: Apache-2.0
#include "node/objects/s3_transport.h"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <utility>

#include "node/service/clock.h"
#include "node/transfer/transfer.h"
#include "replicator/base/bytes.h"
#include "replicator/base/escape.h"

namespace kembar::s3 {
namespace {

constexpr uint64_t kErrorBytesMax = 65'536;
constexpr long kBufferBytes = 256 << 10;
constexpr size_t kIdleMax = 16;

std::string Encoded(std::string_view text, bool keep_slashes) {
  constexpr std::string_view kPlain =
      "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_.~";
  std::string out;
  for (const char c : text) {
    if (kPlain.find(c) != std::string_view::npos || (keep_slashes && c == '/')) {
      out.push_back(c);
    } else {
      AppendPercent(c, &out);
    }
  }
  return out;
}

// libcurl signs the address as it stands. So the query must be as the server will write it to check
// the signature: sorted, encoded, and with '=' after each name.
std::string AddressOf(const BucketConfig& config, const Request& request, bool in_host) {
  std::string url = config.endpoint;
  if (in_host) {
    url.insert(url.find("//") + 2, config.bucket + ".");
  } else {
    url += "/" + config.bucket;
  }
  if (in_host || !request.key.empty()) url += "/" + Encoded(request.key, true);
  char separator = '?';
  for (const auto& [name, value] : request.query) {
    url.append(1, std::exchange(separator, '&')).append(name).append("=");
    url += Encoded(value, false);
  }
  return url;
}

// Bytes that wait in the kernel look like a stall on a slow link, so few may wait there.
int KeepLittleUnsent(void*, curl_socket_t socket, curlsocktype) {
  const int bytes = kBufferBytes;
  ::setsockopt(socket, IPPROTO_TCP, TCP_NOTSENT_LOWAT, &bytes, sizeof bytes);
  return CURL_SOCKOPT_OK;
}

}  // namespace

// One request.
class Transport::Exchange : public CurlTransfer {
 public:
  Exchange(const std::string& url, CURL* handle, const Request& request, int64_t stall_ms,
           const std::atomic<bool>* stopped)
      : CurlTransfer(url, "http,https", handle),
        request_(request),
        stall_ms_(stall_ms),
        stopped_(stopped) {}

  Result<Answer> Ask() {
    SetRequest();
    const CURLcode code = Run();
    answer_.cut = answer_too_long();
    if (code != CURLE_OK && !answer_.cut) return Explained(code);
    answer_.status = StatusCode();
    answer_.etag = Header("ETag");
    answer_.version = Header("x-amz-version-id");
    answer_.content_range = Header("Content-Range");
    const time_t date = curl_getdate(Header("Date").c_str(), nullptr);
    if (date > 0) answer_.clock_ahead_s = date - WallNs() / kSecondNs;
    return std::move(answer_);
  }

 private:
  void SetRequest() {
    // The signature covers Content-MD5, so a second hash of the body would add nothing.
    std::vector<std::string> headers = {"x-amz-content-sha256: UNSIGNED-PAYLOAD"};
    headers.insert(headers.end(), request_.headers.begin(), request_.headers.end());
    SetList(CURLOPT_HTTPHEADER, headers);
    KeepAnswer(&answer_.body, std::max(request_.answer_bytes_max, kErrorBytesMax));
    Set(CURLOPT_XFERINFOFUNCTION, &Exchange::Progress);
    Set(CURLOPT_XFERINFODATA, this);
    Set(CURLOPT_NOPROGRESS, 0L);
    if (request_.method == "DELETE") Set(CURLOPT_CUSTOMREQUEST, "DELETE");
    if (request_.method != "PUT") return;
    Set(CURLOPT_UPLOAD, 1L);
    Set(CURLOPT_INFILESIZE_LARGE, static_cast<curl_off_t>(request_.body.size()));
    Set(CURLOPT_READFUNCTION, &Exchange::Give);
    Set(CURLOPT_READDATA, this);
    Set(CURLOPT_SEEKFUNCTION, &Exchange::Seek);
    Set(CURLOPT_SEEKDATA, this);
  }

  Status Explained(CURLcode code) const {
    if (*stopped_) return {Code::kCancelled, Msg("the request was stopped")};
    if (code == CURLE_ABORTED_BY_CALLBACK) {
      return {Code::kUnavailable, Msg("nothing has moved for {} ms", {stall_ms_}),
              Msg("check the network, and the S3 server")};
    }
    const std::string why = Failure();
    if (code == CURLE_PEER_FAILED_VERIFICATION || code == CURLE_SSL_CACERT_BADFILE) {
      return {Code::kPrecondition, Msg("the server's certificate is not trusted: {}", {why}),
              Msg("name the file of its certificate authority in authorities, and use the host "
                  "name that the certificate has")};
    }
    return {Code::kUnavailable, Msg::Plain(why),
            Msg("check the endpoint, the network, and that the S3 server runs")};
  }

  static size_t Give(char* buffer, size_t size, size_t count, void* transfer) {
    Exchange& self = *static_cast<Exchange*>(transfer);
    const size_t copied = self.request_.body.copy(buffer, size * count, self.given_);
    self.given_ += copied;
    return copied;
  }

  // libcurl begins again if the server has closed a connection that was idle.
  static int Seek(void* transfer, curl_off_t offset, int origin) {
    if (origin != SEEK_SET || offset != 0) return CURL_SEEKFUNC_CANTSEEK;
    static_cast<Exchange*>(transfer)->given_ = 0;
    return CURL_SEEKFUNC_OK;
  }

  // libcurl calls this at least once a second. Anything but 0 ends the transfer.
  static int Progress(void* transfer, curl_off_t, curl_off_t down, curl_off_t, curl_off_t up) {
    Exchange& self = *static_cast<Exchange*>(transfer);
    if (std::exchange(self.moved_, down + up) != down + up) self.moved_ms_ = MonoMs();
    return *self.stopped_ || MonoMs() - self.moved_ms_ > self.stall_ms_ ? 1 : 0;
  }

  const Request& request_;
  const int64_t stall_ms_;
  const std::atomic<bool>* const stopped_;

  Answer answer_;
  size_t given_ = 0;
  curl_off_t moved_ = 0;
  int64_t moved_ms_ = MonoMs();
};

Transport::Transport(BucketConfig config, std::string secret, const BucketOptions& options)
    : config_(std::move(config)), secret_(std::move(secret)), options_(options) {}

Transport::Handle Transport::TakeHandle() {
  const MutexLock lock(&mutex_);
  if (idle_.empty()) return NewCurlHandle();
  Handle handle = std::move(idle_.back());
  idle_.pop_back();
  return handle;
}

void Transport::SetServer(Exchange* transfer) const {
  transfer->Set(CURLOPT_PROXY, "");  // otherwise libcurl takes one from the environment
  transfer->Set(CURLOPT_FOLLOWLOCATION, 0L);
  transfer->Set(CURLOPT_PATH_AS_IS, 1L);
  transfer->Set(CURLOPT_HTTP_VERSION, static_cast<long>(CURL_HTTP_VERSION_1_1));
  transfer->Set(CURLOPT_SSLVERSION, static_cast<long>(CURL_SSLVERSION_TLSv1_2));
  transfer->Trust(config_.authorities);
  transfer->Set(CURLOPT_AWS_SIGV4, ("aws:amz:" + config_.region + ":s3").c_str());
  transfer->Set(CURLOPT_USERNAME, config_.access_key.c_str());
  transfer->Set(CURLOPT_PASSWORD, secret_.c_str());
  transfer->Set(CURLOPT_USERAGENT, "kembar/" KEMBAR_VERSION);

  transfer->Set(CURLOPT_CONNECTTIMEOUT_MS, static_cast<long>(options_.connect_ms));
  transfer->Set(CURLOPT_SOCKOPTFUNCTION, KeepLittleUnsent);
  transfer->Set(CURLOPT_BUFFERSIZE, kBufferBytes);
  transfer->Set(CURLOPT_UPLOAD_BUFFERSIZE, kBufferBytes);
}

Result<Answer> Transport::Send(const Request& request) {
  const bool in_host = in_host_;
  Result<Answer> answer = SendOnce(request, in_host);
  if (in_host || !answer.ok() || !WantsBucketInHost(*answer) || !FitsIntoHost(config_)) {
    return answer;
  }
  in_host_ = true;
  return SendOnce(request, true);
}

Result<Answer> Transport::SendOnce(const Request& request, bool in_host) {
  if (stopped_) return Status(Code::kCancelled, Msg("the request was stopped"));
  Handle handle = TakeHandle();
  Result<Answer> answer = [&] {
    Exchange exchange(AddressOf(config_, request, in_host), handle.get(), request,
                      options_.stall_ms, &stopped_);
    SetServer(&exchange);
    return exchange.Ask();
  }();
  const MutexLock lock(&mutex_);
  if (answer.ok() && idle_.size() < kIdleMax) idle_.push_back(std::move(handle));
  return answer;
}

bool Transport::Pause(int64_t ms) {
  const auto until = std::chrono::steady_clock::now() + std::chrono::milliseconds(ms);
  MutexLock lock(&mutex_);
  while (!stopped_ && wake_.WaitUntil(&lock, until)) {
  }
  return !stopped_;
}

void Transport::Stop() {
  const MutexLock lock(&mutex_);
  stopped_ = true;
  wake_.NotifyAll();
}

}  // namespace kembar::s3
