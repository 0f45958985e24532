// SPDX-License-Identifier: Apache-2.0
#include "node/transfer/transfer.h"

#include <algorithm>
#include <cstdlib>

#include "node/service/host.h"
#include "replicator/base/escape.h"

namespace kembar {

CurlHandle NewCurlHandle() {
  static const CURLcode kStarted = curl_global_init(CURL_GLOBAL_DEFAULT);
  return {kStarted == CURLE_OK ? curl_easy_init() : nullptr, curl_easy_cleanup};
}

CurlTransfer::CurlTransfer(const std::string& url, const char* protocols, CURL* kept)
    : own_(kept == nullptr ? NewCurlHandle() : CurlHandle(nullptr, curl_easy_cleanup)),
      handle_(kept == nullptr ? own_.get() : kept) {
  Set(CURLOPT_URL, url.c_str());
  Set(CURLOPT_PROTOCOLS_STR, protocols);
  Set(CURLOPT_NOSIGNAL, 1L);
  Set(CURLOPT_ERRORBUFFER, error_.data());
  Set(CURLOPT_WRITEFUNCTION, &CurlTransfer::Receive);
  Set(CURLOPT_WRITEDATA, this);
}

CurlTransfer::~CurlTransfer() {
  if (!own_ && handle_ != nullptr) curl_easy_reset(handle_);
}

void CurlTransfer::SetList(CURLoption option, const std::vector<std::string>& texts) {
  for (const std::string& text : texts) {
    curl_slist* const head = curl_slist_append(list_.get(), text.c_str());
    if (head == nullptr) code_ = CURLE_OUT_OF_MEMORY;
    if (!list_) list_.reset(head);
  }
  Set(option, list_.get());
}

// The paths that are built into the portable package's libcurl are Debian's.
void CurlTransfer::Trust(std::string file) {
  if (!file.empty()) Set(CURLOPT_CAPATH, static_cast<const char*>(nullptr));
  const char* const chosen = std::getenv("SSL_CERT_FILE");
  if (file.empty()) file = chosen != nullptr ? chosen : HostSystem().SystemCaFile();
  if (!file.empty()) Set(CURLOPT_CAINFO, file.c_str());
}

void CurlTransfer::KeepAnswer(std::string* body, size_t bytes_max) {
  body_ = body;
  body_bytes_max_ = bytes_max;
}

size_t CurlTransfer::Receive(char* data, size_t size, size_t count, void* transfer) {
  CurlTransfer& self = *static_cast<CurlTransfer*>(transfer);
  if (self.body_ == nullptr) return size * count;
  std::string& body = *self.body_;
  curl_off_t announced = 0;
  if (body.empty()) curl_easy_getinfo(self.handle_, CURLINFO_CONTENT_LENGTH_DOWNLOAD_T, &announced);
  const size_t needed =
      std::max(body.size() + size * count, static_cast<size_t>(std::max<curl_off_t>(announced, 0)));
  self.too_long_ = needed > self.body_bytes_max_;
  if (self.too_long_) return 0;
  if (body.empty()) body.reserve(needed);
  body.append(data, size * count);
  return size * count;
}

CURLcode CurlTransfer::Run() {
  return code_ == CURLE_OK ? code_ = curl_easy_perform(handle_) : code_;
}

std::string CurlTransfer::Failure() const {
  return PlainLine(error_.front() != '\0' ? error_.data() : curl_easy_strerror(code_));
}

long CurlTransfer::StatusCode() const {
  long answer = 0;
  curl_easy_getinfo(handle_, CURLINFO_RESPONSE_CODE, &answer);
  return answer;
}

std::string CurlTransfer::Header(const char* name) const {
  curl_header* header = nullptr;
  const bool found = curl_easy_header(handle_, name, 0, CURLH_HEADER, -1, &header) == CURLHE_OK;
  return found ? header->value : "";
}

}  // namespace kembar
