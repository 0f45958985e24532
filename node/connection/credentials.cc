// SPDX-License-Identifier: Apache-2.0
#include "node/connection/credentials.h"

#include <grpc/support/log.h>
#include <grpcpp/grpcpp.h>
#include <grpcpp/security/auth_metadata_processor.h>
#include <grpcpp/security/tls_certificate_provider.h>
#include <grpcpp/security/tls_certificate_verifier.h>
#include <grpcpp/security/tls_credentials_options.h>

#include <fcntl.h>
#include <openssl/crypto.h>
#include <sys/mman.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <cerrno>
#include <chrono>
#include <condition_variable>
#include <cstdlib>
#include <ctime>
#include <mutex>
#include <set>
#include <thread>
#include <utility>
#include <vector>

#include "node/service/fd.h"
#include "node/service/files.h"
#include "proto/wire/peer_revocations.h"
#include "proto/wire/signed_order.h"
#include "replicator/base/cause.h"
#include "replicator/base/msg.h"
#include "replicator/base/time.h"
#include "replicator/health/alarms/renewal.h"

namespace kembar {
namespace {

namespace tls = grpc::experimental;

using Provider = std::shared_ptr<tls::CertificateProviderInterface>;

constexpr unsigned kReloadSeconds = 2;
// The CAs of so many institutions cost a channel less time than its handshake.
constexpr size_t kFewInstitutions = 8;

// gRPC 1.51 has no option for the lowest version of TLS. So TLS 1.2 gets only a cipher that needs a
// shared key, which nobody has. This runs before main, while there is no other thread.
[[maybe_unused]] const int kOnlyTls13 =
    ::setenv("GRPC_SSL_CIPHER_SUITES", "PSK-AES256-GCM-SHA384", /*replace=*/1);
// Otherwise OpenSSL frees its locks at the program's end, while threads of gRPC may still use them.
[[maybe_unused]] const int kNoCleanup = OPENSSL_init_crypto(OPENSSL_INIT_NO_ATEXIT, nullptr);

constexpr size_t kPemBytesMax = size_t{16} << 20;

Result<std::string> ReadPem(const std::string& path) {
  const Msg unreadable = Msg("{} cannot be read", {path});
  const Fd file(::open(path.c_str(), O_RDONLY | O_CLOEXEC));
  if (!file.ok()) return SystemError(unreadable);
  Result<std::string> text = ReadToEnd(file.get(), path, kPemBytesMax);
  return text.status().code() == Code::kInvalid ? text : std::move(text).Prepend(unreadable);
}

std::string_view TextOf(grpc::string_ref text) { return {text.data(), text.size()}; }

// Finds the identity that a certificate proves. Each call and each message of a link needs it, so
// the result is cached until the certificate expires or the CAs change.
class Trust {
 public:
  void SetCas(const std::string& authorities) {
    const std::lock_guard lock(mutex_);
    if (authorities == cas_) return;
    cas_ = authorities;
    known_.clear();
  }

  void SetReceived(const ReceivedRevocations& received) {
    const std::lock_guard lock(mutex_);
    received_ = received;
    known_.clear();
  }

  std::string Cas() {
    const std::lock_guard lock(mutex_);
    return cas_;
  }

  Result<Identity> Recognise(std::string_view certificate) {
    const int64_t now_s = std::time(nullptr);
    const std::lock_guard lock(mutex_);
    const auto found = known_.find(certificate);
    if (found != known_.end() && now_s < found->second.until_s) return found->second.who;
    const Result<int64_t> valid_s = SecondsValid(certificate);
    Result<Identity> who = valid_s.ok() ? Identify(certificate, cas_) : valid_s.status();
    if (who.ok() && !received_.by_issuer().empty()) {
      const Result<IssuedCertificate> issued = DescribeIssued(certificate, cas_);
      if (!issued.ok() || received_.Refuses(*issued))
        who = Status(Code::kInvalid, Msg("it is revoked by a site of {}", {who->institution}));
    }
    if (!who.ok()) who = who.status().Prepend(Msg("the certificate is refused"));
    if (known_.size() >= kKnownMax) known_.clear();
    const Result<int64_t> ca_expiry_us = who.ok() ? CaExpiryUs(certificate, cas_) : who.status();
    known_.insert_or_assign(
        std::string(certificate),
        Known{who, now_s + (valid_s.ok() ? *valid_s : 1), ca_expiry_us.ok() ? *ca_expiry_us : 0});
    return who;
  }

  // A CA that has signed nothing in use, such as that of a lost server, may expire unnoticed.
  std::map<std::string, int64_t> CaExpiries() {
    const int64_t now_s = std::time(nullptr);
    const std::lock_guard lock(mutex_);
    std::map<std::string, int64_t> ends;
    for (const auto& [certificate, known] : known_) {
      if (!known.who.ok() || known.until_s <= now_s) continue;
      int64_t& first_us = ends.try_emplace(known.who->institution, INT64_MAX).first->second;
      first_us = std::min(first_us, known.ca_expiries_us);
    }
    return ends;
  }

 private:
  static constexpr size_t kKnownMax = 10'000;
  struct Known {
    Result<Identity> who;
    int64_t until_s;
    int64_t ca_expiries_us;
  };

  std::mutex mutex_;
  std::string cas_;
  ReceivedRevocations received_;
  std::map<std::string, Known, std::less<>> known_;  // by certificate
};

// Checks the other end's certificate after gRPC has found it valid and signed by one of the CAs.
// That CA must belong to the institution that the certificate names.
class PeerVerifier final : public tls::ExternalCertificateVerifier {
 public:
  // A client refuses agents and people. A server logs whom it refuses.
  PeerVerifier(std::shared_ptr<Trust> trust, bool of_client)
      : trust_(std::move(trust)), of_client_(of_client) {}

  bool Verify(tls::TlsCustomVerificationCheckRequest* request, std::function<void(grpc::Status)>,
              grpc::Status* result) override {
    const Result<Identity> peer = trust_->Recognise(TextOf(request->peer_cert()));
    std::string refusal = peer.ok() ? "" : peer.status().message();
    if (peer.ok() && of_client_ && peer->kind != Identity::Kind::kNode) {
      refusal = Msg("{} is not a node", {peer->ToString()}).English();
    }
    *result = refusal.empty() ? grpc::Status::OK
                              : grpc::Status(grpc::StatusCode::UNAUTHENTICATED, refusal);
    if (!refusal.empty() && !of_client_) {
      const std::vector<grpc::string_ref> uris = request->uri_names();
      const std::string claimed(uris.empty() ? "unknown" : TextOf(uris.front()));
      gpr_log(GPR_ERROR, "certificate_of %s %s", claimed.c_str(), refusal.c_str());
    }
    return true;  // the check is synchronous
  }
  void Cancel(tls::TlsCustomVerificationCheckRequest*) override {}

 private:
  const std::shared_ptr<Trust> trust_;
  const bool of_client_;
};

// A text at a path that only this process can read. It is replaced as a whole.
class MemoryFile {
 public:
  std::string path() const { return "/proc/self/fd/" + std::to_string(fd_); }

  // An unchanged text keeps its file, because gRPC logs an error if one changes while it reads it.
  Status Put(const std::string& text) {
    if (fd_ >= 0 && text == text_) return {};
    Fd fresh(::memfd_create("kembar-tls", MFD_CLOEXEC));
    if (!fresh.ok() ||
        ::write(fresh.get(), text.data(), text.size()) != static_cast<ssize_t>(text.size()) ||
        (fd_ >= 0 && ::dup3(fresh.get(), fd_, O_CLOEXEC) < 0)) {
      const int error = errno;
      return {Code::kIo, Msg("no memory for certificates") + ": " + ErrnoMsg(error)};
    }
    if (fd_ < 0) fd_ = fresh.Release();
    text_ = text;
    ++changes_;
    return {};
  }
  uint64_t changes() const { return changes_; }

 private:
  std::atomic<uint64_t> changes_ = 0;
  int fd_ = -1;  // gRPC reads it as long as the program runs
  std::string text_;
};

// gRPC rereads these copies periodically. The operator's files are copied only after a check: while
// only one of two files was replaced, or a file is wrong, the last good set stays in use.
class Tls {
 public:
  explicit Tls(TlsFiles files) : files_(std::move(files)) {}

  Status Open() {
    RETURN_IF_ERROR(Load());
    thread_ = std::jthread([this](const std::stop_token& stop) { Watch(stop); });
    return {};
  }

  // A provider of gRPC 1.51 hands out its certificates when it gets its first watcher. A second
  // connection that begins just then gets none, and fails. A server watches for as long as it runs,
  // so the links of a node share its provider. Any other channel gets one of its own. So does a
  // channel with only some of the CAs, but without the thread that would watch the files.
  Provider ProviderOfServer() {
    const std::lock_guard lock(mutex_);
    return of_server_ = NewProvider();
  }
  Provider ProviderOfChannel(const std::optional<std::string>& institution) {
    const std::lock_guard lock(mutex_);
    if (institution && cas_of_.size() > kFewInstitutions) {
      std::string cas;
      for (const std::string& one : std::set{self.institution, *institution}) {
        if (cas_of_.contains(one)) cas += cas_of_.at(one);
      }
      if (const Result<std::string> pair = Pair(); pair.ok()) {
        return std::make_shared<tls::StaticDataCertificateProvider>(
            cas, std::vector<tls::IdentityKeyCertPair>{{*pair, *pair}});
      }
    }
    return of_server_ ? of_server_ : NewProvider();
  }

  // gRPC must verify the chain itself, although PeerVerifier has all CAs parsed already: version
  // 1.51 aborts on some malformed certificates, which anybody could then show.
  void Configure(tls::TlsCredentialsOptions* options, bool of_client) const {
    options->watch_root_certs();
    options->watch_identity_key_cert_pairs();
    options->set_certificate_verifier(
        tls::ExternalCertificateVerifier::Create<PeerVerifier>(trust, of_client));
    options->set_check_call_host(false);  // PeerVerifier checks the identity instead
  }

  // The key and the certificate.
  Result<std::string> Pair() const { return ReadPem(pair_.path()); }

  bool HasCaOf(const std::string& institution) {
    const std::lock_guard lock(mutex_);
    return cas_of_.contains(institution);
  }

  uint64_t generation() const { return pair_.changes() + cas_.changes(); }

  Status revocation_mistake() {
    const std::lock_guard lock(mutex_);
    return revocation_mistake_;
  }

  Identity self;  // it never changes after Open
  std::atomic<int64_t> valid_until_s = 0;
  const std::shared_ptr<Trust> trust = std::make_shared<Trust>();

 private:
  Provider NewProvider() const {
    return std::make_shared<tls::FileWatcherCertificateProvider>(pair_.path(), pair_.path(),
                                                                 cas_.path(), kReloadSeconds);
  }

  // Whatever is wrong with this program's own certificate, it must still refuse the others.
  Status Load() {
    const Result<std::string> authorities = ReadPem(files_.authorities);
    if (authorities.ok()) NoteRevocations(*authorities);
    Status own = LoadPair(authorities);
    if (!authorities.ok() || certificate_.empty()) return own;
    // The file replaces the CAs in use only if it has the issuer of this program's certificate.
    if (own.ok() || !IssuerKeyId(certificate_, *authorities).empty()) {
      trust->SetCas(*authorities);
      if (std::exchange(whole_cas_, *authorities) != *authorities) SplitCas();
      RETURN_IF_ERROR(cas_.Put(whole_cas_));
    } else {
      // A file without this program's CA may be half written. Its revocations count even so.
      trust->SetCas(whole_cas_ + "\n" + *authorities);
    }
    const Result<Identity> in_use = trust->Recognise(certificate_);  // for CaExpiries
    return own.ok() ? in_use.status() : own;
  }

  // Everything is checked before the pair is replaced, so a bad renewal leaves the old one in use.
  // The identity must stay the one that was loaded first.
  Status LoadPair(const Result<std::string>& read_cas) {
    const std::string& key_file = files_.key.empty() ? files_.certificate : files_.key;
    ASSIGN_OR_RETURN(const std::string certificate, ReadPem(files_.certificate));
    ASSIGN_OR_RETURN(const std::string key, ReadPem(key_file));
    RETURN_IF_ERROR(read_cas.status());
    const std::string& authorities = *read_cas;
    const Msg which = Msg("certificate {}", {files_.certificate});
    ASSIGN_OR_RETURN(const Identity who, Identify(certificate, authorities).Prepend(which));
    ASSIGN_OR_RETURN(const int64_t valid_s, SecondsValid(certificate).Prepend(which));
    if (!IsKeyOf(key, certificate)) {
      return {Code::kInvalid, Msg("{} does not hold the key of {}", {key_file, which})};
    }
    if (self.name.empty()) self = who;
    if (who != self)
      return {Code::kInvalid, Msg("{} is now of {}", {files_.certificate, who.ToString()})};
    ASSIGN_OR_RETURN(const int64_t ca_expiry_us, CaExpiryUs(certificate, authorities));
    if (ca_expiry_us / 1'000'000 <= std::time(nullptr)) {
      return Status(
                 Code::kInvalid,
                 Msg("the CA of {} in {} has expired", {who.institution, files_.authorities}) +
                     ": " +
                     Msg("it is valid until {}, and the clock of this machine says that today is "
                         "{}",
                         {FormatTime(ca_expiry_us),
                          FormatTime(int64_t{std::time(nullptr)} * 1'000'000, "%Y-%m-%d")}),
                 Msg(kRenewCaAdvice))
          .Because(Cause::kCertificateExpired);
    }
    RETURN_IF_ERROR(pair_.Put(key + "\n" + certificate));
    certificate_ = certificate;
    valid_until_s = std::time(nullptr) + valid_s;
    return {};
  }

  void SplitCas() {
    std::map<std::string, std::string> split = CasByInstitution(whole_cas_);
    const std::lock_guard lock(mutex_);
    cas_of_ = std::move(split);
  }

  void NoteRevocations(const std::string& authorities) {
    Status mistake = CheckRevocations(authorities).Prepend(Msg::Plain(files_.authorities));
    const std::lock_guard lock(mutex_);
    revocation_mistake_ = std::move(mistake);
  }

  void Watch(const std::stop_token& stop) {
    std::mutex mutex;
    std::condition_variable_any wake;
    std::unique_lock lock(mutex);
    std::string logged;
    while (!wake.wait_for(lock, stop, std::chrono::seconds(1),
                          [&] { return stop.stop_requested(); })) {
      const Status status = Load();
      if (!status.ok() && status.message() != logged) {
        gpr_log(GPR_ERROR, "certificates_unchanged %s", status.ToString().c_str());
      }
      logged = status.message();
    }
  }

  const TlsFiles files_;
  MemoryFile pair_, cas_;
  std::string certificate_, whole_cas_;  // those in use; only Load touches them
  std::mutex mutex_;
  Provider of_server_;
  std::map<std::string, std::string> cas_of_;  // by institution
  Status revocation_mistake_;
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
  return std::max<int64_t>(Current()->valid_until_s - std::time(nullptr), 0);
}

Status RevocationMistake() { return Current() ? Current()->revocation_mistake() : Status(); }

std::map<std::string, int64_t> CaExpiriesInUse() {
  return Current() ? Current()->trust->CaExpiries() : std::map<std::string, int64_t>();
}

bool TrustsInstitution(const std::string& institution) {
  return Current() && Current()->HasCaOf(institution);
}

Result<Identity> CertifiedPeer(const grpc::AuthContext& connection) {
  const std::vector<grpc::string_ref> shown =
      connection.FindPropertyValues(GRPC_X509_PEM_CERT_PROPERTY_NAME);
  if (shown.size() == 1 && Current()) return Current()->trust->Recognise(TextOf(shown.front()));
  return Status(Code::kInvalid, Msg("the other end has shown no certificate"));
}

std::string CertificateOfPeer(const grpc::AuthContext& connection) {
  const std::vector<grpc::string_ref> shown =
      connection.FindPropertyValues(GRPC_X509_PEM_CERT_PROPERTY_NAME);
  return shown.size() == 1 ? std::string(TextOf(shown.front())) : "";
}

Result<Identity> Recognise(std::string_view certificate) {
  if (!Current()) return Status(Code::kInvalid, Msg("without TLS, no certificate is trusted"));
  return Current()->trust->Recognise(certificate);
}

void ApplyReceivedRevocations(const ReceivedRevocations& received) {
  if (Current()) Current()->trust->SetReceived(received);
}

Result<TlsTexts> OwnTlsTexts() {
  if (!Current()) return TlsTexts();
  ASSIGN_OR_RETURN(std::string pair, Current()->Pair());
  return TlsTexts{std::move(pair), Current()->trust->Cas()};
}

Result<std::string> SignOrder(std::string_view text) {
  if (!Current()) return std::string();
  ASSIGN_OR_RETURN(const std::string pair, Current()->Pair());
  return SignOrderWith(pair, text);
}

Result<Identity> SignerOfOrder(std::string_view order, std::string_view text) {
  if (!Current()) return Status(Code::kInvalid, Msg("without TLS, no certificate is trusted"));
  ASSIGN_OR_RETURN(const std::string certificate, CertificateOfOrder(order, text));
  return Current()->trust->Recognise(certificate);
}

std::shared_ptr<grpc::ServerCredentials> MakeServerCredentials(
    const std::shared_ptr<grpc::AuthMetadataProcessor>& access) {
  if (!Current()) return grpc::InsecureServerCredentials();
  tls::TlsServerCredentialsOptions options(Current()->ProviderOfServer());
  Current()->Configure(&options, /*of_client=*/false);
  options.set_cert_request_type(GRPC_SSL_REQUEST_AND_REQUIRE_CLIENT_CERTIFICATE_AND_VERIFY);
  std::shared_ptr<grpc::ServerCredentials> credentials = tls::TlsServerCredentials(options);
  if (access) credentials->SetAuthMetadataProcessor(access);
  return credentials;
}

std::shared_ptr<grpc::ChannelCredentials> MakeChannelCredentials(
    const std::optional<std::string>& institution) {
  if (!Current()) return grpc::InsecureChannelCredentials();
  tls::TlsChannelCredentialsOptions options;
  options.set_certificate_provider(Current()->ProviderOfChannel(institution));
  Current()->Configure(&options, /*of_client=*/true);
  return tls::TlsCredentials(options);
}

uint64_t TlsGeneration() { return Current() ? Current()->generation() : 0; }

}  // namespace kembar
