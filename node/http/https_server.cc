// SPDX-License-Identifier: Apache-2.0
#include "node/http/https_server.h"

#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/pem.h>

#include <array>
#include <ctime>

#include "node/service/clock.h"
#include "node/service/config_file.h"
#include "node/service/log.h"
#include "replicator/base/bytes.h"
#include "replicator/base/digest.h"
#include "replicator/base/time.h"

namespace kembar {
namespace {

struct PagePem {
  std::string certificate, key;  // PEM
  int64_t ends_us = 0;
};

// What the reader of OpenSSL finds in PEM text; null: nothing. It never asks for a pass phrase.
template <class Object>
std::unique_ptr<Object, void (*)(Object*)> FromPagePem(const std::string& pem,
                                                       Object* (*read)(BIO*, Object**,
                                                                       pem_password_cb*, void*),
                                                       void (*release)(Object*)) {
  const std::unique_ptr<BIO, decltype(&BIO_free)> in(
      BIO_new_mem_buf(pem.data(), static_cast<int>(pem.size())), BIO_free);
  const auto no_phrase = [](char*, int, int, void*) { return -1; };
  return {in ? read(in.get(), nullptr, no_phrase, nullptr) : nullptr, release};
}

Result<PagePem> ReadPemOfPage(const PageConfig& config) {
  const std::string& key_file = config.key.empty() ? config.certificate : config.key;
  PagePem keys;
  ASSIGN_OR_RETURN(keys.certificate, ReadConfigFile(config.certificate));
  ASSIGN_OR_RETURN(keys.key, ReadConfigFile(key_file));
  const auto certificate = FromPagePem(keys.certificate, PEM_read_bio_X509, X509_free);
  const auto key = FromPagePem(keys.key, PEM_read_bio_PrivateKey, EVP_PKEY_free);
  const bool fits = certificate && key && X509_check_private_key(certificate.get(), key.get()) == 1;
  ERR_clear_error();
  std::tm ends{};
  if (!certificate || ASN1_TIME_to_tm(X509_get0_notAfter(certificate.get()), &ends) != 1) {
    return Status(Code::kInvalid, Msg("{} holds no certificate", {config.certificate}),
                  Msg("kembar-certificates page HOST"));
  }
  if (!fits) {
    return Status(Code::kInvalid,
                  Msg("{} does not hold the key of {}", {key_file, config.certificate}),
                  Msg("name the file with the key, without a pass phrase, in page.key"));
  }
  keys.ends_us = int64_t{::timegm(&ends)} * 1'000'000;
  return keys;
}

std::string ContentPolicy() {
  const Digest digest = Sha256({kPrintScript});
  std::array<unsigned char, 64> base64{};
  EVP_EncodeBlock(base64.data(), digest.data(), static_cast<int>(digest.size()));
  return "default-src 'none'; style-src 'unsafe-inline'; form-action 'self'; base-uri 'none'; "
         "frame-ancestors 'none'; script-src 'unsafe-hashes' 'sha256-" +
         std::string(reinterpret_cast<const char*>(base64.data())) + "'";
}

}  // namespace

Status CheckPageCertificate(const PageConfig& config) {
  ASSIGN_OR_RETURN(const PagePem keys, ReadPemOfPage(config));
  if (keys.ends_us > WallUs()) return {};
  return {Code::kPrecondition,
          Msg("{} has ended", {config.certificate}) + ": " +
              Msg("it was valid until {}, and this server's clock says {}",
                  {FormatTime(keys.ends_us, "%Y-%m-%d"), FormatTime(WallUs(), "%Y-%m-%d")}),
          Msg("kembar-certificates page HOST")};
}

void HttpsServer::Serve(const PageConfig& config) {
  const Status started = Start(config);
  if (!started.ok()) LogError("page_fault error=\"{}\"", started.ToString());
  const MutexLock lock(&mutex_);
  fault_ = started.message();
}

Status HttpsServer::Start(const PageConfig& config) {
  if (config.listen.empty()) {
    Stop();
    return {};
  }
  ASSIGN_OR_RETURN(PagePem keys, ReadPemOfPage(config));
  const bool same =
      config.listen == listen_ && keys.certificate == certificate_ && keys.key == key_;
  if (server_ != nullptr && same) return {};
  Stop();
  ASSIGN_OR_RETURN(const ListeningSocket socket, ListeningSocket::Open(config.listen));
  const auto answer = [this](const WebRequest& request) {
    WebAnswer page = handler_(request);
    page.headers.emplace("Content-Security-Policy", ContentPolicy());
    return page;
  };
  ASSIGN_OR_RETURN(server_, HttpServer::Start(socket, answer, keys.certificate, keys.key)
                                .Prepend(Msg::Plain(config.certificate)));
  listen_ = config.listen;
  certificate_ = std::move(keys.certificate);
  key_ = std::move(keys.key);
  LogInfo("page_listens address=https://{}/", socket.address());
  const MutexLock lock(&mutex_);
  ends_us_ = keys.ends_us;
  return {};
}

bool HttpsServer::IsRenewed(const PageConfig& config) const {
  if (config.listen.empty()) return false;
  const Result<PagePem> keys = ReadPemOfPage(config);
  const MutexLock lock(&mutex_);
  return keys.ok() && keys->ends_us > ends_us_;
}

void HttpsServer::Stop() {
  server_.reset();
  const MutexLock lock(&mutex_);
  ends_us_ = INT64_MAX;
}

std::string HttpsServer::fault() const {
  const MutexLock lock(&mutex_);
  return fault_.empty() && ends_us_ <= WallUs() ? Msg("its certificate has expired").English()
                                                : fault_;
}

}  // namespace kembar
