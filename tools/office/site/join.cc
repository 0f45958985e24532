// SPDX-License-Identifier: Apache-2.0
#include "tools/office/site/join.h"

#include <grpcpp/grpcpp.h>
#include <openssl/crypto.h>
#include <openssl/evp.h>
#include <openssl/hmac.h>

#include <array>
#include <cctype>
#include <future>
#include <mutex>

#include "node/service/clock.h"
#include "node/service/random.h"
#include "replicator/base/bytes.h"
#include "replicator/base/check.h"
#include "replicator/base/config_text.h"
#include "replicator/base/time.h"
#include "tools/common/client/log_handle.h"

namespace kembar::office {
namespace {

// Without 0, 1, I and O, which people confuse.
constexpr std::string_view kLetters = "23456789ABCDEFGHJKLMNPQRSTUVWXYZ";
static_assert(kLetters.size() == 32);
constexpr size_t kCodeLetters = 12;
constexpr size_t kGroupLetters = 4;
constexpr auto kJoinAnswerWait = std::chrono::seconds(10);
// The site that waits may have to fail over before it answers.
constexpr auto kAdmissionWait = std::chrono::minutes(5);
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

// Proves a candidacy or a welcome.
std::string ProofOfMore(const std::string& key, const std::string& proof, const std::string& more) {
  return Proof(key, "more", proof, v1::Site(), more);
}

// A question and a binding request have different proofs.
std::string ProofOfGuest(const std::string& key, const v1::JoinRequest& request, bool binding) {
  return Proof(key, binding ? "joins" : "asks", request.nonce(), request.site(), "");
}

class Service final : public v1::Join::Service {
 public:
  explicit Service(const JoinHost& host) : key_(KeyOf(host.code)), host_(host) {}

  grpc::Status Exchange(grpc::ServerContext* context, const v1::JoinRequest* request,
                        v1::JoinResponse* response) override {
    const std::lock_guard lock(mutex_);
    const bool binding = Same(request->proof(), ProofOfGuest(key_, *request, /*binding=*/true));
    const Status joined = Admit(*request, binding, response);
    // A site that has given up gets no answer, so it must be able to come again.
    if (binding && joined.ok() && !context->IsCancelled()) {
      joined_ = true;
      site_.set_value(request->site());
    }
    return ToGrpc(joined, context);
  }

  std::future<v1::Site> site() { return site_.get_future(); }

 private:
  Status Admit(const v1::JoinRequest& request, bool binding, v1::JoinResponse* response) {
    const v1::Site& other = request.site();
    const std::string& name = host_.self.name();
    v1::Candidacy candidacy;
    const bool has_more = !request.candidacy().empty() || !request.candidacy_proof().empty();
    if (!Same(request.proof(), ProofOfGuest(key_, request, binding)) ||
        (has_more && !Same(request.candidacy_proof(),
                           ProofOfMore(key_, request.proof(), request.candidacy()))) ||
        !candidacy.ParseFromString(request.candidacy())) {
      return {Code::kDenied, Msg("this is not the code that is shown there")};
    }
    if (std::abs(other.wall_us() - WallUs()) > kClocksApartUs) {
      return {Code::kPrecondition,
              Msg("the clock of {} says {}, and in {} it is {}: sudo timedatectl set-ntp true",
                  {other.name(), FormatTime(other.wall_us()), name, FormatTime(WallUs())})};
    }
    if (client::IsSame(other.name(), name)) {
      return {Code::kPrecondition,
              Msg("both sites are called {}: choose another name here with --site", {name})};
    }
    if (joined_) return {Code::kExists, Msg("another site has joined already")};
    v1::Welcome welcome;
    ASSIGN_OR_RETURN(const std::string log, host_.admit(other, candidacy, binding, &welcome));
    *response->mutable_site() = host_.self;
    response->mutable_site()->set_wall_us(WallUs());
    response->set_log(log);
    response->set_welcome(welcome.SerializeAsString());
    // With a welcome, the first proof is another one. So nobody can take the welcome out.
    const char* const who = response->welcome().empty() ? "waits" : "invites";
    response->set_proof(Proof(key_, who, request.nonce(), response->site(), log));
    response->set_welcome_proof(ProofOfMore(key_, response->proof(), response->welcome()));
    return {};
  }

  const std::string key_;
  const JoinHost& host_;
  std::mutex mutex_;
  bool joined_ = false;
  std::promise<v1::Site> site_;
};

Result<v1::JoinResponse> ExchangeAt(const std::string& address, const v1::JoinRequest& request) {
  grpc::ChannelArguments arguments;
  arguments.SetInt(GRPC_ARG_ENABLE_HTTP_PROXY, 0);  // root's shell may name one for its packages
  const auto channel =
      grpc::CreateCustomChannel(address, grpc::InsecureChannelCredentials(), arguments);
  const auto until = std::chrono::system_clock::now() + kJoinAnswerWait;
  for (auto state = channel->GetState(/*try_to_connect=*/true);
       state == GRPC_CHANNEL_IDLE || state == GRPC_CHANNEL_CONNECTING;
       state = channel->GetState(/*try_to_connect=*/true)) {
    if (!channel->WaitForStateChange(state, until))
      return Status(Code::kTimeout, Msg("{} is not responding", {address}));
  }
  const auto join = v1::Join::NewStub(channel);
  return client::Call(join.get(), &v1::Join::Stub::Exchange, request, kAdmissionWait,
                      Msg::Plain(address));
}

// The sites do not trust each other's certificates yet, so each proves that it knows `key`, which
// comes from the typed code. The host's proof covers the fresh nonce, so it cannot be replayed.
Result<JoinResult> AskHost(const std::string& address, const std::string& key,
                           const JoinGuest& guest, bool binding) {
  v1::JoinRequest request;
  *request.mutable_site() = guest.self;
  request.mutable_site()->set_wall_us(WallUs());
  request.set_nonce(RandomBytes(16));
  request.set_proof(ProofOfGuest(key, request, binding));
  request.set_candidacy(guest.candidacy.SerializeAsString());
  request.set_candidacy_proof(ProofOfMore(key, request.proof(), request.candidacy()));
  Result<v1::JoinResponse> response = ExchangeAt(address, request);
  const auto nobody_waits = [](const Status& status) {
    return status.code() == Code::kUnavailable || status.code() == Code::kUnimplemented;
  };
  if (nobody_waits(response.status())) {
    const Status first = response.status();
    if (const Result<HostPort> at = ParseHostPort(address); at.ok() && at->port < UINT16_MAX) {
      response = ExchangeAt(JoinHostPort(at->host, static_cast<uint16_t>(at->port + 1)), request);
    }
    if (nobody_waits(response.status()) || response.status().code() == Code::kTimeout) {
      return first.WithHint(
          Msg("the other site must wait in `kembarctl init` or `kembarctl invite`, and the port "
              "that it shows must be open"));
    }
  }
  RETURN_IF_ERROR(response.status());
  JoinResult joined{response->site(), response->log(), {}};
  const bool invited = !response->welcome().empty();
  const std::string proof =
      Proof(key, invited ? "invites" : "waits", request.nonce(), joined.site, joined.log);
  if (!Same(response->proof(), proof) ||
      (invited && !Same(response->welcome_proof(), ProofOfMore(key, proof, response->welcome()))) ||
      !joined.welcome.ParseFromString(response->welcome())) {
    return Status(Code::kInvalid, Msg("the answer of {} does not match this code", {address}),
                  Msg("somebody may be intercepting the connection: call the other site"));
  }
  return joined;
}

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
  return Status(Code::kInvalid, Msg("this is not a code for joining"),
                Msg("type the 12 letters that the other site shows, such as 7KQP-2MXD-9RTE"));
}

Result<v1::Site> WaitForSite(const std::string& listen, const JoinHost& host, client::Millis wait) {
  Service service(host);
  std::future<v1::Site> site = service.site();
  grpc::ServerBuilder builder;
  int port = 0;
  builder.AddListeningPort(listen, grpc::InsecureServerCredentials(), &port);
  builder.AddChannelArgument(GRPC_ARG_ALLOW_REUSEPORT, 0);
  builder.RegisterService(&service);
  const std::unique_ptr<grpc::Server> server = builder.BuildAndStart();
  if (server == nullptr || port == 0) {
    return Status(Code::kIo, Msg("cannot listen on {}", {listen}),
                  Msg("is kembard running already?"));
  }
  host.on_listening();
  const bool joined = site.wait_for(wait) == std::future_status::ready;
  server->Shutdown(std::chrono::system_clock::now() + kJoinAnswerWait);  // the answer is sent first
  if (joined) return site.get();
  return Status(Code::kTimeout, Msg("no other site has joined"),
                Msg("type the same command again"));
}

Result<JoinResult> JoinSite(const std::string& address, JoinGuest* guest) {
  const std::string key = KeyOf(guest->code);
  ASSIGN_OR_RETURN(const JoinResult offered, AskHost(address, key, *guest, /*binding=*/false));
  RETURN_IF_ERROR(guest->agree(offered));
  Result<JoinResult> joined = AskHost(address, key, *guest, /*binding=*/true);
  const Code code = joined.status().code();
  // Only these three are clear refusals. After any other error, the host may have admitted this
  // site, and its answer was lost.
  guest->may_be_trusted =
      code != Code::kDenied && code != Code::kPrecondition && code != Code::kExists;
  if (joined.ok()) RETURN_IF_ERROR(guest->agree(*joined));
  return joined;
}

}  // namespace kembar::office
