// SPDX-License-Identifier: Apache-2.0
#include "node/connection/connection.h"

#include <absl/synchronization/mutex.h>
#include <grpcpp/grpcpp.h>
#include <grpcpp/support/client_interceptor.h>
#include <grpcpp/support/server_interceptor.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>

#include <cstdlib>
#include <vector>

#include "node/connection/credentials.h"
#include "node/connection/late_close.h"
#include "proto/wire/bounded_parse.h"
#include "proto/wire/limits.h"
#include "replicator/base/msg.h"

namespace kembar {
namespace {

// The records of the largest batch fit into one message.
static_assert((kAppendBytesMax + (size_t{4} << 20)) / kFrameOverheadMax <= kMessageElementsMax);

constexpr int kMessageBytes = static_cast<int>(kMessageBytesMax);
constexpr int kKeepaliveMs = 3'000;  // a ping is sent after this time without data
// The connection ends if a ping is not answered within this time. A busy client, such as a restore
// that waits for its database, reads nothing and answers no ping meanwhile. On a slow link, a ping
// waits behind the data that was sent before it.
constexpr int kPatienceMs = 30'000;
constexpr int kPingIntervalMinMs = 500;
constexpr int kReconnectMinMs = 50;
constexpr int kReconnectMaxMs = 500;  // so that a restarted node is found again quickly
constexpr int kStreamsMax = 256;      // calls at a time on one connection; more wait at the client
constexpr int kHandshakeTimeoutMs = 10'000;  // then a silent connection is closed

// The host name in the certificate of every node (deploy/certificates.sh). A node's identity is the
// certificate's URI; but without a matching host name, gRPC would complain at each connection.
constexpr char kServerName[] = "node.kembar";

// After a failed attempt, gRPC 1.51 fails each call at once, so no call drives the next attempt.
// Only its backup poller does, by one step every 5 s, and that attempt never ends in time. gRPC
// takes this period from the environment alone. It is set before any thread runs.
[[maybe_unused]] const int kBackupPollIsSet =
    ::setenv("GRPC_CLIENT_CHANNEL_BACKUP_POLL_INTERVAL_MS", "200", /*overwrite=*/0);
// gRPC's own resolver waits for the DNS server even if /etc/hosts has the name.
[[maybe_unused]] const int kResolverIsSet =
    ::setenv("GRPC_DNS_RESOLVER", "native", /*overwrite=*/0);

// The settings of both ends. `set` is called with the name and the value of each.
template <class Set>
void SetCommon(const Set& set) {
  // With Debian's abseil, each lock in gRPC checks for deadlocks. That costs 5 % of a node's time.
  absl::SetMutexDeadlockDetectionMode(absl::OnDeadlockCycle::kIgnore);
  set(GRPC_ARG_KEEPALIVE_TIME_MS, kKeepaliveMs);
  set(GRPC_ARG_KEEPALIVE_TIMEOUT_MS, kPatienceMs);
  set(GRPC_ARG_KEEPALIVE_PERMIT_WITHOUT_CALLS, 1);
  // Otherwise gRPC would stop its pings on a connection that carries no data.
  set(GRPC_ARG_HTTP2_MAX_PINGS_WITHOUT_DATA, 0);
  // With this, gRPC lets 4 MiB be in flight, and more if it measures that a link holds more.
  // Without it, a connection has 64 KiB and one message in flight, whatever the window of a stream
  // is.
  set(GRPC_ARG_HTTP2_BDP_PROBE, 1);
  // gRPC would decompress a message of any size before it checks the limit.
  set(GRPC_ARG_ENABLE_PER_MESSAGE_DECOMPRESSION, 0);
  set(GRPC_ARG_ENABLE_CHANNELZ, 0);  // nobody reads these statistics
}

// An IPv6 address is in brackets, and an IPv4 address has no letter.
bool IsHostName(const std::string& address) {
  return !address.starts_with('[') && address.find_first_not_of("0123456789.:") != address.npos;
}

constexpr char kAnswersKey[] = "kembar-answers";

// Counts the messages of one streamed answer: where it is sent, and where it is received.
class AnswerCounter final : public grpc::experimental::Interceptor {
 public:
  void Intercept(grpc::experimental::InterceptorBatchMethods* call) override {
    using Hook = grpc::experimental::InterceptionHookPoints;
    if (call->QueryInterceptionHookPoint(Hook::PRE_SEND_MESSAGE)) ++sent_;
    if (call->QueryInterceptionHookPoint(Hook::PRE_SEND_STATUS)) {
      call->GetSendTrailingMetadata()->emplace(kAnswersKey, std::to_string(sent_));
    }
    if (call->QueryInterceptionHookPoint(Hook::POST_RECV_MESSAGE) &&
        call->GetRecvMessage() != nullptr) {
      ++received_;
    }
    if (call->QueryInterceptionHookPoint(Hook::POST_RECV_STATUS)) Check(call);
    call->Proceed();
  }

 private:
  void Check(grpc::experimental::InterceptorBatchMethods* call) const {
    grpc::Status* const status = call->GetRecvStatus();
    if (!status->ok()) return;
    const auto* const trailer = call->GetRecvTrailingMetadata();
    const auto sent = trailer->find(kAnswersKey);
    const std::string received = std::to_string(received_);
    if (sent != trailer->end() && sent->second == received) return;
    *status = grpc::Status(
        grpc::StatusCode::DATA_LOSS,
        Msg("the answer is not whole: only {} of its messages came", {received}).English());
  }

  uint64_t sent_ = 0;
  uint64_t received_ = 0;
};

class CountAnswers final : public grpc::experimental::ServerInterceptorFactoryInterface,
                           public grpc::experimental::ClientInterceptorFactoryInterface {
 public:
  grpc::experimental::Interceptor* CreateServerInterceptor(
      grpc::experimental::ServerRpcInfo* call) override {
    return MakeFor(call);
  }
  grpc::experimental::Interceptor* CreateClientInterceptor(
      grpc::experimental::ClientRpcInfo* call) override {
    return MakeFor(call);
  }

 private:
  template <class Call>
  static AnswerCounter* MakeFor(const Call* call) {
    return call->type() == Call::Type::SERVER_STREAMING ? new AnswerCounter : nullptr;
  }
};

constexpr char kLocalKey[] = "kembar-local";

class AskForLocal final : public grpc::experimental::ClientInterceptorFactoryInterface {
  class Flag final : public grpc::experimental::Interceptor {
    void Intercept(grpc::experimental::InterceptorBatchMethods* call) override {
      using Hook = grpc::experimental::InterceptionHookPoints;
      if (call->QueryInterceptionHookPoint(Hook::PRE_SEND_INITIAL_METADATA))
        call->GetSendInitialMetadata()->emplace(kLocalKey, "1");
      call->Proceed();
    }
  };
  grpc::experimental::Interceptor* CreateClientInterceptor(
      grpc::experimental::ClientRpcInfo* /*call*/) override {
    return new Flag;
  }
};

template <class Factory>
std::vector<std::unique_ptr<Factory>> Counting() {
  std::vector<std::unique_ptr<Factory>> factories;
  factories.push_back(std::make_unique<CountAnswers>());
  return factories;
}

void SetUp(grpc::ServerBuilder* builder, size_t buffer_bytes) {
  SetCommon([builder](const char* name, int value) { builder->AddChannelArgument(name, value); });
  // Protobuf would write a line to stderr for each message with a text that is not UTF-8.
  google::protobuf::SetLogHandler(
      [](google::protobuf::LogLevel, const char*, int, const std::string& text) {
        gpr_log(GPR_ERROR, "%s", text.c_str());
      });
  // Otherwise the server would close the connections of clients that ping this often.
  builder->AddChannelArgument(GRPC_ARG_HTTP2_MIN_RECV_PING_INTERVAL_WITHOUT_DATA_MS,
                              kPingIntervalMinMs);
  builder->AddChannelArgument(GRPC_ARG_HTTP2_MAX_PING_STRIKES, 0);
  builder->AddChannelArgument(GRPC_ARG_SERVER_HANDSHAKE_TIMEOUT_MS, kHandshakeTimeoutMs);
  builder->AddChannelArgument(GRPC_ARG_MAX_CONCURRENT_STREAMS, kStreamsMax);
  for (const auto algorithm : {GRPC_COMPRESS_DEFLATE, GRPC_COMPRESS_GZIP}) {
    builder->SetCompressionAlgorithmSupportStatus(algorithm, false);
  }
  builder->SetMaxReceiveMessageSize(kMessageBytes);
  builder->SetMaxSendMessageSize(kMessageBytes);
  builder->experimental().SetInterceptorCreators(
      Counting<grpc::experimental::ServerInterceptorFactoryInterface>());
  grpc::ResourceQuota quota("kembar");
  quota.SetMaxThreads(kCallThreadsMax);
  // gRPC 1.51 receives a message of up to 4 GiB before it compares its size with the limit.
  quota.Resize(buffer_bytes);
  builder->SetResourceQuota(quota);
}

}  // namespace

void Listen(const std::string& address, grpc::ServerBuilder* builder, int* port) {
  SetUp(builder, 4 * kMessageBytesMax);
  builder->AddChannelArgument(GRPC_ARG_ALLOW_REUSEPORT, 0);  // a port in use is an error
  builder->AddListeningPort(address, MakeServerCredentials(nullptr), port);
}

std::function<void(int fd)> TakeConnections(
    grpc::ServerBuilder* builder, const std::shared_ptr<grpc::AuthMetadataProcessor>& access,
    size_t buffer_bytes) {
  SetUp(builder, buffer_bytes);
  std::shared_ptr<grpc::experimental::ExternalConnectionAcceptor> acceptor =
      builder->experimental().AddExternalConnectionAcceptor(
          grpc::ServerBuilder::experimental_type::ExternalConnectionType::FROM_FD,
          MakeServerCredentials(access));
  return [acceptor](int fd) {
    // No ping can be sent to a client that reads nothing, so TCP must time out. gRPC sets this
    // for the connections that it accepts itself.
    ::setsockopt(fd, IPPROTO_TCP, TCP_USER_TIMEOUT, &kPatienceMs, sizeof kPatienceMs);
    grpc::experimental::ExternalConnectionAcceptor::NewConnectionParameters connection;
    connection.fd = fd;
    acceptor->HandleNewConnection(&connection);
  };
}

std::shared_ptr<grpc::Channel> Connect(const std::string& address, int attempt_ms,
                                       const std::optional<std::string>& institution, Sight sight) {
  grpc::ChannelArguments arguments;
  SetCommon([&arguments](const char* name, int value) { arguments.SetInt(name, value); });
  arguments.SetInt(GRPC_ARG_INITIAL_RECONNECT_BACKOFF_MS, kReconnectMinMs);
  arguments.SetInt(GRPC_ARG_MAX_RECONNECT_BACKOFF_MS, kReconnectMaxMs);
  // In spite of its name, gRPC uses this as the time that one attempt may take.
  arguments.SetInt(GRPC_ARG_MIN_RECONNECT_BACKOFF_MS, attempt_ms);
  arguments.SetInt(GRPC_ARG_ENABLE_RETRIES, 0);  // our clients retry by themselves
  arguments.SetInt(GRPC_ARG_USE_LOCAL_SUBCHANNEL_POOL, 1);
  arguments.SetInt(GRPC_ARG_ENABLE_HTTP_PROXY, 0);  // nodes are never behind a web proxy
  // By default, a filtered address of a name would take all the time. This tries them side by side.
  if (IsHostName(address)) arguments.SetLoadBalancingPolicyName("round_robin");
  arguments.SetString(GRPC_SSL_TARGET_NAME_OVERRIDE_ARG, kServerName);
  arguments.SetMaxReceiveMessageSize(kMessageBytes);
  arguments.SetMaxSendMessageSize(kMessageBytes);
  auto interceptors = Counting<grpc::experimental::ClientInterceptorFactoryInterface>();
  if (sight == Sight::kLocal) interceptors.push_back(std::make_unique<AskForLocal>());
  return WithLateClose(grpc::experimental::CreateCustomChannelWithInterceptors(
      address, MakeChannelCredentials(institution), arguments, std::move(interceptors)));
}

Sight SightOf(const grpc::ServerContextBase& call) {
  return call.client_metadata().contains(kLocalKey) ? Sight::kLocal : Sight::kCommitted;
}

}  // namespace kembar
