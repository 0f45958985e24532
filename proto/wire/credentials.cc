// SPDX-License-Identifier: Apache-2.0
// credentials.cc — see credentials.h.
#include "proto/wire/credentials.h"

#include <grpc/support/log.h>
#include <grpcpp/grpcpp.h>
#include <grpcpp/security/auth_metadata_processor.h>
#include <grpcpp/security/tls_certificate_provider.h>
#include <grpcpp/security/tls_certificate_verifier.h>
#include <grpcpp/security/tls_credentials_options.h>

#include <fcntl.h>
#include <sys/mman.h>
#include <unistd.h>

#include <chrono>
#include <condition_variable>
#include <cstdlib>
#include <fstream>
#include <iterator>
#include <mutex>
#include <thread>
#include <utility>

namespace kembar {
namespace {

namespace tls = grpc::experimental;

constexpr unsigned kReloadSeconds = 2;

// gRPC 1.51 has no option for the lowest version of TLS. So TLS 1.2 gets only a cipher that needs a
// shared key, which nobody has. This runs before main, while there is no other thread.
[[maybe_unused]] const int kOnlyTls13 =
    ::setenv("GRPC_SSL_CIPHER_SUITES", "PSK-AES256-GCM-SHA384", /*replace=*/1);

Result<std::string> ReadFile(const std::string& path) {
  std::ifstream in(path, std::ios::binary);
  std::string text{std::istreambuf_iterator<char>(in), {}};
  if (!in.good() && text.empty()) return Status(Code::kIo, path + " cannot be read");
  return text;
}

std::string_view View(grpc::string_ref text) { return {text.data(), text.size()}; }

// Checks the other end's certificate after gRPC has found it valid and signed by one of the
// authorities. That authority must belong to the institution that the certificate names.
class Verifier final : public tls::ExternalCertificateVerifier {
 public:
  // With `only_nodes`, agents and people are refused.
  Verifier(std::string authorities, bool only_nodes)
      : authorities_(std::move(authorities)), only_nodes_(only_nodes) {}

  bool Verify(tls::TlsCustomVerificationCheckRequest* request, std::function<void(grpc::Status)>,
              grpc::Status* result) override {
    *result = Check(View(request->peer_cert()));
    return true;  // the check is synchronous
  }
  void Cancel(tls::TlsCustomVerificationCheckRequest*) override {}

 private:
  grpc::Status Check(std::string_view certificate) const {
    const Result<std::string> authorities = ReadFile(authorities_);
    const Result<Identity> peer =
        authorities.ok() ? Identify(certificate, *authorities) : authorities.status();
    if (!peer.ok()) {
      return {grpc::StatusCode::UNAUTHENTICATED,
              "the certificate is refused: " + peer.status().message()};
    }
    if (only_nodes_ && peer->kind != Identity::Kind::kNode) {
      return {grpc::StatusCode::UNAUTHENTICATED, peer->ToString() + " is not a node"};
    }
    return grpc::Status::OK;
  }

  const std::string authorities_;
  const bool only_nodes_;
};

// A text at a path that only this process can read. It is replaced as a whole.
class MemoryFile {
 public:
  std::string path() const { return "/proc/self/fd/" + std::to_string(fd_); }

  Status Put(const std::string& text) {
    const int fresh = ::memfd_create("kembar-tls", MFD_CLOEXEC);
    if (fresh < 0 ||
        ::write(fresh, text.data(), text.size()) != static_cast<ssize_t>(text.size())) {
      return {Code::kIo, "no memory for certificates"};
    }
    if (fd_ < 0) {
      fd_ = fresh;
      return {};
    }
    ::dup3(fresh, fd_, O_CLOEXEC);
    ::close(fresh);
    return {};
  }

 private:
  int fd_ = -1;  // gRPC reads it as long as the program runs
};

// The contents of the operator's files, after they have been checked.
struct Checked {
  std::string pair;  // key and certificate
  std::string authorities;
  Identity self;
};

Result<Checked> ReadChecked(const TlsFiles& files) {
  const std::string& key_file = files.key.empty() ? files.certificate : files.key;
  ASSIGN_OR_RETURN(const std::string certificate, ReadFile(files.certificate));
  ASSIGN_OR_RETURN(const std::string key, ReadFile(key_file));
  ASSIGN_OR_RETURN(std::string authorities, ReadFile(files.authorities));
  const std::string which = "certificate " + files.certificate;
  Result<Identity> self = Identify(certificate, authorities);
  if (!self.ok()) return self.status().Prepend(which);
  if (const auto valid = SecondsValid(certificate); !valid.ok()) {
    return valid.status().Prepend(which);
  }
  if (!IsKeyOf(key, certificate)) {
    return Status(Code::kInvalid, key_file + " does not hold the key of " + which);
  }
  return Checked{key + "\n" + certificate, std::move(authorities), *std::move(self)};
}

// gRPC rereads these copies periodically. The operator's files are copied only after a check: while
// only one of two files was replaced, or a file is wrong, the last good set stays in use.
class Tls {
 public:
  explicit Tls(TlsFiles files) : files_(std::move(files)) {}

  Status Open() {
    ASSIGN_OR_RETURN(const Checked now, ReadChecked(files_));
    self = now.self;
    RETURN_IF_ERROR(Use(now));
    provider = std::make_shared<tls::FileWatcherCertificateProvider>(
        pair_.path(), pair_.path(), authorities_.path(), kReloadSeconds);
    thread_ = std::jthread([this](const std::stop_token& stop) { Watch(stop); });
    return {};
  }

  void Configure(tls::TlsCredentialsOptions* options, bool only_nodes) const {
    options->set_certificate_provider(provider);
    options->watch_root_certs();
    options->watch_identity_key_cert_pairs();
    options->set_certificate_verifier(
        tls::ExternalCertificateVerifier::Create<Verifier>(authorities_.path(), only_nodes));
    options->set_check_call_host(false);  // Verifier does more: addresses change, identities do not
  }
  Result<std::string> Pair() const { return ReadFile(pair_.path()); }

  Identity self;
  std::shared_ptr<tls::CertificateProviderInterface> provider;

 private:
  Status Use(const Checked& now) {
    RETURN_IF_ERROR(authorities_.Put(now.authorities));
    return pair_.Put(now.pair);
  }

  void Watch(const std::stop_token& stop) {
    std::mutex mutex;
    std::condition_variable_any wake;
    std::unique_lock lock(mutex);
    std::string told;
    while (!wake.wait_for(lock, stop, std::chrono::seconds(1),
                          [&] { return stop.stop_requested(); })) {
      const Result<Checked> now = ReadChecked(files_);
      Status status = now.status();
      if (now.ok() && now->self != self) {
        status = Status(Code::kInvalid, files_.certificate + " is now of " + now->self.ToString());
      }
      if (status.ok()) status = Use(*now);
      if (!status.ok() && status.message() != told) {
        gpr_log(GPR_ERROR, "certificates_unchanged %s", status.ToString().c_str());
      }
      told = status.message();
    }
  }

  const TlsFiles files_;
  MemoryFile pair_, authorities_;
  std::jthread thread_;
};

// Set once, before the first connection.
std::unique_ptr<Tls>& Current() {
  static std::unique_ptr<Tls> current;
  return current;
}

}  // namespace

Status UseTls(const TlsFiles& files) {
  if (files.certificate.empty()) return {};
  auto fresh = std::make_unique<Tls>(files);
  RETURN_IF_ERROR(fresh->Open());
  Current() = std::move(fresh);
  return {};
}

const Identity* OwnIdentity() { return Current() ? &Current()->self : nullptr; }

int64_t OwnSecondsValid() {
  if (!Current()) return INT64_MAX;
  const Result<std::string> pair = Current()->Pair();
  const Result<int64_t> seconds = pair.ok() ? SecondsValid(*pair) : pair.status();
  return seconds.ok() ? *seconds : 0;
}

Result<Identity> CertifiedPeer(const grpc::AuthContext& connection) {
  const std::vector<grpc::string_ref> uris =
      connection.FindPropertyValues(GRPC_PEER_SPIFFE_ID_PROPERTY_NAME);
  if (uris.size() != 1) return Status(Code::kInvalid, "the other end has shown no certificate");
  return ParseIdentity(View(uris.front()));
}

std::shared_ptr<grpc::ServerCredentials> MakeServerCredentials(
    const std::shared_ptr<grpc::AuthMetadataProcessor>& access) {
  if (!Current()) return grpc::InsecureServerCredentials();
  tls::TlsServerCredentialsOptions options(Current()->provider);
  Current()->Configure(&options, false);
  options.set_cert_request_type(GRPC_SSL_REQUEST_AND_REQUIRE_CLIENT_CERTIFICATE_AND_VERIFY);
  std::shared_ptr<grpc::ServerCredentials> credentials = tls::TlsServerCredentials(options);
  if (access) credentials->SetAuthMetadataProcessor(access);
  return credentials;
}

std::shared_ptr<grpc::ChannelCredentials> MakeChannelCredentials() {
  if (!Current()) return grpc::InsecureChannelCredentials();
  tls::TlsChannelCredentialsOptions options;
  Current()->Configure(&options, true);
  return tls::TlsCredentials(options);
}

}  // namespace kembar
