// SPDX-License-Identifier: Apache-2.0
// transfer.h — one transfer by libcurl: to a bucket, a mail server, a webhook or a daemon of this
// machine.
//
// If libcurl refuses an option, Run fails, so that nothing is sent less safely.
//
// Thread-safety: none; used by one thread.
#pragma once

#include <curl/curl.h>

#include <array>
#include <memory>
#include <string>
#include <vector>

namespace kembar {

// It keeps its connection for the next transfer.
using CurlHandle = std::unique_ptr<CURL, void (*)(CURL*)>;
CurlHandle NewCurlHandle();

class CurlTransfer {
 public:
  // `protocols` are those that the address may have, such as "http,https". `kept` must outlive the
  // transfer; null: it gets a handle of its own. The answer is thrown away, unless somebody asks
  // for it.
  CurlTransfer(const std::string& url, const char* protocols, CURL* kept = nullptr);
  ~CurlTransfer();
  CurlTransfer(const CurlTransfer&) = delete;
  CurlTransfer& operator=(const CurlTransfer&) = delete;

  template <class Value>
  void Set(CURLoption option, Value value) {
    if (code_ != CURLE_OK) return;
    code_ = handle_ != nullptr ? curl_easy_setopt(handle_, option, value) : CURLE_FAILED_INIT;
  }
  // A transfer has one list.
  void SetList(CURLoption option, const std::vector<std::string>& texts);
  // Trusts the CAs in this file; if it is empty, those of the system.
  void Trust(std::string file);
  // A longer answer ends the transfer with CURLE_WRITE_ERROR.
  void KeepAnswer(std::string* body, size_t bytes_max);

  CURLcode Run();
  // These tell how Run has ended.
  std::string Failure() const;
  long StatusCode() const;
  std::string Header(const char* name) const;
  bool answer_too_long() const { return too_long_; }

 private:
  static size_t Receive(char* data, size_t size, size_t count, void* transfer);

  CURLcode code_ = CURLE_OK;
  std::array<char, CURL_ERROR_SIZE> error_{};
  std::unique_ptr<curl_slist, decltype(&curl_slist_free_all)> list_{nullptr, curl_slist_free_all};
  std::string* body_ = nullptr;
  size_t body_bytes_max_ = 0;
  bool too_long_ = false;
  const CurlHandle own_;  // it still talks when it ends, so it ends first
  CURL* const handle_;
};

}  // namespace kembar
