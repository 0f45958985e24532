// SPDX-License-Identifier: Apache-2.0
#include "tools/kembarctl/join.h"

#include <grpcpp/grpcpp.h>
#include <openssl/crypto.h>
#include <openssl/evp.h>
#include <openssl/hmac.h>

#include <array>
#include <atomic>
#include <cctype>
#include <future>

#include "node/service/random.h"
#include "replicator/base/bytes.h"
#include "replicator/base/check.h"
#include "replicator/base/time.h"
#include "tools/kembarctl/context.h"

namespace kembar::ctl {
namespace {

// Without 0, 1, I and O, which people confuse.
constexpr std::string_view kLetters = "23456789ABCDEFGHJKLMNPQRSTUVWXYZ";
static_assert(kLetters.size() == 32);
constexpr size_t kCodeLetters = 12;
constexpr size_t kGroupLetters = 4;
constexpr auto kJoinAnswerWait = std::chrono::seconds(10);
// With a wrong clock, certificates would appear to be not yet valid, or expired.
constexpr int64_t kClocksApartUs = int64_t{60} * 1'000'000;

// Each guess of the code costs about 50 ms, so that nobody can derive the code from a proof.
std::string KeyOf(const std::string& code) {
  constexpr std::string_view kSalt = "kembar join 1";
  std::array<unsigned char, 32> key{};
  CHECK(EVP_PBE_scrypt(code.data(), code.size(),
                       reinterpret_cast<const unsigned char*>(kSalt.data()), kSalt.size(), 1 << 15,
                       8, 1, 64 << 20, key.data(), key.size()) == 1);
  return {key.begin(), key.end()};
}

std::string Proof(const std::string& key, const std::string& who, const std::string& nonce,
                  const v1::Site& site, const std::string& log) {
  std::string text;
  for (const std::string& part : {who, nonce, site.name(), site.address(), site.authority(), log}) {
    AppendBigEndian64(&text, part.size());
    text += part;
  }
  AppendBigEndian64(&text, static_cast<uint64_t>(site.wall_us()));
  std::array<unsigned char, EVP_MAX_MD_SIZE> mac{};
  unsigned int size = 0;
  CHECK(HMAC(EVP_sha256(), key.data(), static_cast<int>(key.size()),
             reinterpret_cast<const unsigned char*>(text.data()), text.size(), mac.data(),
             &size) != nullptr);
  return {mac.begin(), mac.begin() + size};
}

bool Same(const std::string& a, const std::string& b) {
  return a.size() == b.size() && CRYPTO_memcmp(a.data(), b.data(), a.size()) == 0;
}

class Service final : public v1::Join::Service {
 public:
  Service(const std::string& code, v1::Site self, std::string log)
      : key_(KeyOf(code)), self_(std::move(self)), log_(std::move(log)) {}

  grpc::Status Exchange(grpc::ServerContext* /*context*/, const v1::JoinRequest* request,
                        v1::JoinResponse* response) override {
    const v1::Site& other = request->site();
    if (!Same(request->proof(), Proof(key_, "joins", request->nonce(), other, ""))) {
      return {grpc::StatusCode::PERMISSION_DENIED, "this is not the code that is shown there"};
    }
    if (std::abs(other.wall_us() - WallUs()) > kClocksApartUs) {
      return {grpc::StatusCode::FAILED_PRECONDITION,
              "the clock of " + other.name() + " says " + FormatTime(other.wall_us()) +
                  ", and in " + self_.name() + " it is " + FormatTime(WallUs()) +
                  ": sudo timedatectl set-ntp true"};
    }
    if (client::IsSame(other.name(), self_.name())) {
      return {grpc::StatusCode::FAILED_PRECONDITION,
              "both sites are called " + self_.name() + ": choose another name here with --site"};
    }
    if (joined_.exchange(true)) {
      return {grpc::StatusCode::ALREADY_EXISTS, "another site has joined already"};
    }
    *response->mutable_site() = self_;
    response->mutable_site()->set_wall_us(WallUs());
    response->set_log(log_);
    response->set_proof(Proof(key_, "waits", request->nonce(), response->site(), log_));
    site_.set_value(other);
    return grpc::Status::OK;
  }

  std::future<v1::Site> site() { return site_.get_future(); }

 private:
  const std::string key_;
  const v1::Site self_;
  const std::string log_;
  std::atomic<bool> joined_ = false;
  std::promise<v1::Site> site_;
};

}  // namespace

std::string NewJoinCode() {
  std::string letters = RandomBytes(kCodeLetters);
  for (char& byte : letters) byte = kLetters[static_cast<unsigned char>(byte) % kLetters.size()];
  return *ParseJoinCode(letters);
}

Result<std::string> ParseJoinCode(std::string_view typed) {
  std::string code;
  bool valid = true;
  for (const char c : typed) {
    if (c == '-' || c == ' ') continue;
    if (code.size() % (kGroupLetters + 1) == kGroupLetters) code += '-';
    code += static_cast<char>(std::toupper(static_cast<unsigned char>(c)));
    valid = valid && kLetters.find(code.back()) != std::string_view::npos;
  }
  if (valid && code.size() == kCodeLetters + kCodeLetters / kGroupLetters - 1) return code;
  return Status(Code::kInvalid, "this is not a code for joining",
                "type the 12 letters that the other site shows, such as 7KQP-2MXD-9RTE");
}

Result<v1::Site> WaitForSite(const std::string& listen, const std::string& code,
                             const v1::Site& self, const std::string& log, client::Millis wait) {
  Service service(code, self, log);
  std::future<v1::Site> site = service.site();
  grpc::ServerBuilder builder;
  int port = 0;
  builder.AddListeningPort(listen, grpc::InsecureServerCredentials(), &port);
  builder.RegisterService(&service);
  const std::unique_ptr<grpc::Server> server = builder.BuildAndStart();
  if (server == nullptr || port == 0) {
    return Status(Code::kIo, "cannot listen on " + listen, "is kembard running already?");
  }
  const bool joined = site.wait_for(wait) == std::future_status::ready;
  server->Shutdown(std::chrono::system_clock::now() + kJoinAnswerWait);  // the answer is sent first
  if (joined) return site.get();
  return Status(Code::kTimeout, "no other site has joined", "type the same command again");
}

Result<v1::JoinResponse> JoinSite(const std::string& address, const std::string& code,
                                  const v1::Site& self) {
  const std::string key = KeyOf(code);
  v1::JoinRequest request;
  *request.mutable_site() = self;
  request.mutable_site()->set_wall_us(WallUs());
  request.set_nonce(RandomBytes(16));
  request.set_proof(Proof(key, "joins", request.nonce(), request.site(), ""));
  const auto join =
      v1::Join::NewStub(grpc::CreateChannel(address, grpc::InsecureChannelCredentials()));
  ASSIGN_OR_RETURN(
      const v1::JoinResponse response,
      Call(join.get(), &v1::Join::Stub::Exchange, request, kJoinAnswerWait, "join " + address));
  if (!Same(response.proof(),
            Proof(key, "waits", request.nonce(), response.site(), response.log()))) {
    return Status(Code::kInvalid, "the answer of " + address + " does not match this code",
                  "somebody may be intercepting the connection: call the other site");
  }
  return response;
}

}  // namespace kembar::ctl
