// SPDX-License-Identifier: Apache-2.0
#include "node/objects/s3_transport.h"

#include <curl/curl.h>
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
#include "node/service/host.h"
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
std::string AddressOf(const BucketConfig& config, const Request& request) {
  std::string url = config.endpoint + "/" + config.bucket;
  if (!request.key.empty()) url += "/" + Encoded(request.key, true);
  char separator = '?';
  for (const auto& [name, value] : request.query) {
    url.append(1, std::exchange(separator, '&')).append(name).append("=");
    url += Encoded(value, false);
  }
  return url;
}

// The paths that are built into the portable package's libcurl are Debian's.
std::string AuthoritiesFor(const BucketConfig& config) {
  if (!config.authorities.empty()) return config.authorities;
  const char* const chosen = std::getenv("SSL_CERT_FILE");
  return chosen != nullptr ? chosen : HostSystem().PublicAuthorities();
}

// Bytes that wait in the kernel look like a stall on a thin line, so few may wait there.
int KeepLittleUnsent(void*, curl_socket_t socket, curlsocktype) {
  const int bytes = kBufferBytes;
  ::setsockopt(socket, IPPROTO_TCP, TCP_NOTSENT_LOWAT, &bytes, sizeof bytes);
  return CURL_SOCKOPT_OK;
}

}  // namespace

// One request. If libcurl refuses an option, Run fails, so that nothing is sent less safely.
class Transport::Transfer {
 public:
  Transfer(CURL* handle, const Request& request, int64_t stall_ms, const std::atomic<bool>* stopped)
      : handle_(handle), request_(request), stall_ms_(stall_ms), stopped_(stopped) {}
  ~Transfer() {
    if (handle_ != nullptr) curl_easy_reset(handle_);
  }

  template <class Value>
  void Set(CURLoption option, Value value) {
    if (code_ != CURLE_OK) return;
    code_ = handle_ != nullptr ? curl_easy_setopt(handle_, option, value) : CURLE_FAILED_INIT;
  }

  Result<Answer> Run() {
    SetRequest();
    if (code_ == CURLE_OK) code_ = curl_easy_perform(handle_);
    if (code_ != CURLE_OK && !answer_.cut) return Failure();
    curl_easy_getinfo(handle_, CURLINFO_RESPONSE_CODE, &answer_.status);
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
    AddHeader("x-amz-content-sha256: UNSIGNED-PAYLOAD");
    for (const std::string& header : request_.headers) AddHeader(header.c_str());
    Set(CURLOPT_HTTPHEADER, headers_.get());
    Set(CURLOPT_ERRORBUFFER, error_.data());
    Set(CURLOPT_WRITEFUNCTION, &Transfer::Receive);
    Set(CURLOPT_WRITEDATA, this);
    Set(CURLOPT_XFERINFOFUNCTION, &Transfer::Progress);
    Set(CURLOPT_XFERINFODATA, this);
    Set(CURLOPT_NOPROGRESS, 0L);
    if (request_.method == "DELETE") Set(CURLOPT_CUSTOMREQUEST, "DELETE");
    if (request_.method != "PUT") return;
    Set(CURLOPT_UPLOAD, 1L);
    Set(CURLOPT_INFILESIZE_LARGE, static_cast<curl_off_t>(request_.body.size()));
    Set(CURLOPT_READFUNCTION, &Transfer::Give);
    Set(CURLOPT_READDATA, this);
    Set(CURLOPT_SEEKFUNCTION, &Transfer::Seek);
    Set(CURLOPT_SEEKDATA, this);
  }

  void AddHeader(const char* header) {
    curl_slist* const head = curl_slist_append(headers_.get(), header);
    if (head == nullptr) code_ = CURLE_OUT_OF_MEMORY;
    if (!headers_) headers_.reset(head);
  }

  std::string Header(const char* name) const {
    curl_header* header = nullptr;
    const bool found = curl_easy_header(handle_, name, 0, CURLH_HEADER, -1, &header) == CURLHE_OK;
    return found ? header->value : "";
  }

  Status Failure() const {
    if (*stopped_) return {Code::kCancelled, "the request was stopped"};
    if (code_ == CURLE_ABORTED_BY_CALLBACK) {
      return {Code::kUnavailable, "nothing has moved for " + std::to_string(stall_ms_) + " ms",
              "check the line, and the S3 server"};
    }
    const std::string why =
        PlainLine(error_.front() != '\0' ? error_.data() : curl_easy_strerror(code_));
    if (code_ == CURLE_PEER_FAILED_VERIFICATION || code_ == CURLE_SSL_CACERT_BADFILE) {
      return {Code::kPrecondition, "the server's certificate is not trusted: " + why,
              "name the file of its certificate authority in authorities, and use the host name "
              "that the certificate has"};
    }
    return {Code::kUnavailable, why, "check the endpoint, the line, and that the S3 server runs"};
  }

  static size_t Receive(char* data, size_t size, size_t count, void* transfer) {
    Transfer& self = *static_cast<Transfer*>(transfer);
    std::string& body = self.answer_.body;
    const uint64_t most = std::max(self.request_.answer_bytes_max, kErrorBytesMax);
    curl_off_t announced = 0;
    if (body.empty())
      curl_easy_getinfo(self.handle_, CURLINFO_CONTENT_LENGTH_DOWNLOAD_T, &announced);
    const uint64_t needed =
        std::max<uint64_t>(body.size() + size * count, announced > 0 ? uint64_t(announced) : 0);
    self.answer_.cut = needed > most;
    if (self.answer_.cut) return 0;
    if (body.empty()) body.reserve(needed);
    body.append(data, size * count);
    return size * count;
  }

  static size_t Give(char* buffer, size_t size, size_t count, void* transfer) {
    Transfer& self = *static_cast<Transfer*>(transfer);
    const size_t copied = self.request_.body.copy(buffer, size * count, self.given_);
    self.given_ += copied;
    return copied;
  }

  // libcurl begins again if the server has closed a connection that was idle.
  static int Seek(void* transfer, curl_off_t offset, int origin) {
    if (origin != SEEK_SET || offset != 0) return CURL_SEEKFUNC_CANTSEEK;
    static_cast<Transfer*>(transfer)->given_ = 0;
    return CURL_SEEKFUNC_OK;
  }

  // libcurl calls this at least once a second. Anything but 0 ends the transfer.
  static int Progress(void* transfer, curl_off_t, curl_off_t down, curl_off_t, curl_off_t up) {
    Transfer& self = *static_cast<Transfer*>(transfer);
    if (std::exchange(self.moved_, down + up) != down + up) self.moved_ms_ = MonoMs();
    return *self.stopped_ || MonoMs() - self.moved_ms_ > self.stall_ms_ ? 1 : 0;
  }

  CURL* const handle_;
  const Request& request_;
  const int64_t stall_ms_;
  const std::atomic<bool>* const stopped_;
  CURLcode code_ = CURLE_OK;
  std::array<char, CURL_ERROR_SIZE> error_{};
  std::unique_ptr<curl_slist, decltype(&curl_slist_free_all)> headers_{nullptr,
                                                                       curl_slist_free_all};
  Answer answer_;
  size_t given_ = 0;
  curl_off_t moved_ = 0;
  int64_t moved_ms_ = MonoMs();
};

Transport::Transport(BucketConfig config, std::string secret, const BucketOptions& options)
    : config_(std::move(config)),
      secret_(std::move(secret)),
      options_(options),
      authorities_(AuthoritiesFor(config_)) {}

Transport::Handle Transport::TakeHandle() {
  static const CURLcode kStarted = curl_global_init(CURL_GLOBAL_DEFAULT);
  const MutexLock lock(&mutex_);
  if (idle_.empty()) return {kStarted == CURLE_OK ? curl_easy_init() : nullptr, curl_easy_cleanup};
  Handle handle = std::move(idle_.back());
  idle_.pop_back();
  return handle;
}

void Transport::SetServer(Transfer* transfer) const {
  transfer->Set(CURLOPT_PROTOCOLS_STR, "http,https");
  transfer->Set(CURLOPT_PROXY, "");  // otherwise libcurl takes one from the environment
  transfer->Set(CURLOPT_FOLLOWLOCATION, 0L);
  transfer->Set(CURLOPT_PATH_AS_IS, 1L);
  transfer->Set(CURLOPT_HTTP_VERSION, static_cast<long>(CURL_HTTP_VERSION_1_1));
  transfer->Set(CURLOPT_SSLVERSION, static_cast<long>(CURL_SSLVERSION_TLSv1_2));
  if (!config_.authorities.empty()) {
    transfer->Set(CURLOPT_CAPATH, static_cast<const char*>(nullptr));
  }
  if (!authorities_.empty()) transfer->Set(CURLOPT_CAINFO, authorities_.c_str());
  transfer->Set(CURLOPT_AWS_SIGV4, ("aws:amz:" + config_.region + ":s3").c_str());
  transfer->Set(CURLOPT_USERNAME, config_.access_key.c_str());
  transfer->Set(CURLOPT_PASSWORD, secret_.c_str());
  transfer->Set(CURLOPT_USERAGENT, "kembar/" KEMBAR_VERSION);
  transfer->Set(CURLOPT_NOSIGNAL, 1L);
  transfer->Set(CURLOPT_CONNECTTIMEOUT_MS, static_cast<long>(options_.connect_ms));
  transfer->Set(CURLOPT_SOCKOPTFUNCTION, KeepLittleUnsent);
  transfer->Set(CURLOPT_BUFFERSIZE, kBufferBytes);
  transfer->Set(CURLOPT_UPLOAD_BUFFERSIZE, kBufferBytes);
}

Result<Answer> Transport::Send(const Request& request) {
  if (stopped_) return Status(Code::kCancelled, "the request was stopped");
  Handle handle = TakeHandle();
  Result<Answer> answer = [&] {
    Transfer transfer(handle.get(), request, options_.stall_ms, &stopped_);
    transfer.Set(CURLOPT_URL, AddressOf(config_, request).c_str());
    SetServer(&transfer);
    return transfer.Run();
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
