// SPDX-License-Identifier: Apache-2.0
// probe_test.cc — what a probe says about the things that may answer at a node's address.
#include "node/connection/probe.h"

#include <arpa/inet.h>
#include <gmock/gmock.h>
#include <grpcpp/grpcpp.h>
#include <gtest/gtest.h>
#include <sys/socket.h>

#include <cstdlib>
#include <filesystem>
#include <thread>

#include "kembar/v1/log.grpc.pb.h"
#include "node/service/fd.h"
#include "node/service/files.h"
#include "replicator/base/cause.h"
#include "tests/unit/assert_ok.h"

namespace kembar {
namespace {

using ::testing::AllOf;
using ::testing::HasSubstr;
using ::testing::Not;

constexpr std::chrono::hours kProbeForEver{24};

// A port on loopback. It refuses connections until Listen is called.
class ProbedPort {
 public:
  ProbedPort() {
    sockaddr_in at{};
    at.sin_family = AF_INET;
    at.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    socklen_t size = sizeof at;
    EXPECT_EQ(::bind(socket_.get(), reinterpret_cast<sockaddr*>(&at), size), 0);
    EXPECT_EQ(::getsockname(socket_.get(), reinterpret_cast<sockaddr*>(&at), &size), 0);
    address = "127.0.0.1:" + std::to_string(ntohs(at.sin_port));
  }
  void Listen() { EXPECT_EQ(::listen(socket_.get(), 4), 0); }
  // Accepts one connection, and returns when its first bytes have arrived.
  Fd Accept() {
    Fd connection(::accept(socket_.get(), nullptr, nullptr));
    std::string bytes(4'096, '\0');
    EXPECT_GT(::read(connection.get(), bytes.data(), bytes.size()), 0);
    return connection;
  }

  std::string address;

 private:
  Fd socket_{::socket(AF_INET, SOCK_STREAM, 0)};
};

class ProbeTest : public ::testing::Test {
 protected:
  void SetUp() override {
    folder_ = ::testing::TempDir() + "probe-XXXXXX";
    ASSERT_NE(::mkdtemp(folder_.data()), nullptr);
    const std::string make =
        std::filesystem::canonical(KEMBAR_SOURCE_DIR).string() + "/deploy/certificates.sh ";
    for (const std::string site : {"tebo", "jambi"}) {
      Shell("mkdir " + site + " && cd " + site + " && " + make + "authority " + site +
            ".go.id && " + make + "node " + site + ".go.id " + site);
    }
    both_cas_ = Pem("tebo/authority.pem") + Pem("jambi/authority.pem");
    tebo_ = {Pem("tebo/node-tebo.pem"), both_cas_};
  }
  void TearDown() override {
    if (server_) server_->Shutdown();
    std::filesystem::remove_all(folder_);
  }

  void Shell(const std::string& command) {
    ASSERT_EQ(std::system(("cd " + folder_ + " && (" + command + ") >/dev/null 2>&1").c_str()), 0)
        << command;
  }
  std::string Pem(const std::string& file) const { return ContentOrNothing(folder_ + "/" + file); }

  // Probes a server that shows this certificate and trusts these CAs. No certificate: no TLS.
  Status ProbeServer(const std::string& pair, const std::string& cas) {
    grpc::SslServerCredentialsOptions options(
        GRPC_SSL_REQUEST_AND_REQUIRE_CLIENT_CERTIFICATE_AND_VERIFY);
    options.pem_root_certs = cas;
    options.pem_key_cert_pairs.push_back({pair, pair});
    int port = 0;
    server_ = grpc::ServerBuilder()
                  .AddListeningPort("127.0.0.1:0",
                                    pair.empty() ? grpc::InsecureServerCredentials()
                                                 : grpc::SslServerCredentials(options),
                                    &port)
                  .RegisterService(&service_)
                  .BuildAndStart();
    return ProbeAddressAs(tebo_, "127.0.0.1:" + std::to_string(port), kProbeForEver);
  }
  Status ProbeAnswer(const std::string& answer) {
    ProbedPort port;
    port.Listen();
    const std::jthread other([&] { EXPECT_OK(Answer(port.Accept(), answer)); });
    return ProbeAddressAs(tebo_, port.address, kProbeForEver);
  }
  static Status Answer(const Fd& connection, const std::string& bytes) {
    if (::write(connection.get(), bytes.data(), bytes.size()) >= 0) return {};
    return SystemError(Msg::Plain("write"));
  }

  std::string folder_, both_cas_;
  TlsTexts tebo_;
  v1::Log::Service service_;
  std::unique_ptr<grpc::Server> server_;
};

TEST_F(ProbeTest, ANodeThatAcceptsUsIsInOrder) {
  EXPECT_OK(ProbeServer(Pem("jambi/node-jambi.pem"), both_cas_));
}

TEST_F(ProbeTest, SoIsOneWithoutTls) {
  tebo_ = {};
  EXPECT_OK(ProbeServer("", ""));
}

TEST_F(ProbeTest, AFirewallIsNamedEvenIfItCopiesTheNamesOfTheNode) {
  Shell(
      "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout key -out crt "
      "-subj '/CN=Gateway\033CA' -addext subjectAltName=URI:spiffe://jambi.go.id/node/jambi");
  const Status found = ProbeServer(Pem("key") + Pem("crt"), both_cas_);
  EXPECT_EQ(found.cause(), Cause::kNotKembar);
  EXPECT_THAT(found.message(), HasSubstr("issued by \"CN=Gateway\\1BCA\", valid from 20"));
  EXPECT_THAT(found.hint(), AllOf(HasSubstr("inspects TLS"), Not(HasSubstr("trust FILE"))));
}

TEST_F(ProbeTest, OnlyACaOfKembarIsProposedForTrust) {
  tebo_.authorities = Pem("tebo/authority.pem");
  const Status found = ProbeServer(Pem("jambi/node-jambi.pem"), both_cas_);
  EXPECT_EQ(found.cause(), Cause::kMisfit);
  EXPECT_THAT(found.message(), HasSubstr("issued by \"CN=jambi.go.id authority,O=jambi.go.id\""));
  EXPECT_THAT(found.hint(), HasSubstr("trust FILE"));
}

TEST_F(ProbeTest, AnExpiredCertificateHasItsDates) {
  Shell(
      "cd jambi && openssl req -new -key node-jambi.pem -subj /CN=jambi "
      "-addext subjectAltName=URI:spiffe://jambi.go.id/node/jambi | "
      "openssl x509 -req -copy_extensions copy -CA authority.pem -CAkey authority.key -days 0 "
      "-out old && openssl pkey -in node-jambi.pem >>old");
  const Status found = ProbeServer(Pem("jambi/old"), both_cas_);
  EXPECT_EQ(found.cause(), Cause::kMisfit) << "it is not this server's that must be renewed";
  EXPECT_THAT(found.message(), ::testing::ContainsRegex("valid from 20.* today is 20"));
}

TEST_F(ProbeTest, ARefusalOfOurCertificateIsToldApart) {
  EXPECT_EQ(ProbeServer(Pem("jambi/node-jambi.pem"), Pem("jambi/authority.pem")).cause(),
            Cause::kRefusedThere);
}

TEST_F(ProbeTest, AnotherProgramIsQuotedInOneShortLine) {
  const Status ssh = ProbeAnswer("SSH-2.0-OpenSSH_9.2\r\nmore");
  EXPECT_EQ(ssh.cause(), Cause::kNotKembar);
  EXPECT_THAT(ssh.message(), ::testing::EndsWith("\"SSH-2.0-OpenSSH_9.2\""));
  EXPECT_LT(ProbeAnswer(std::string(3'000, 'x')).message().size(), 200U);
  EXPECT_THAT(ProbeAnswer("\033[2J").message(), HasSubstr("unknown protocol"));
  EXPECT_EQ(ProbeAnswer("").message(), "the connection is closed at once");
}

TEST(ProbeAddress, ARefusalHasTheSystemsError) {
  const ProbedPort port;
  const Status failure = SideProbe(port.address, kProbeForEver)
                             .Explain({Code::kTimeout, Msg("no response")}, kProbeForEver);
  EXPECT_EQ(failure.code(), Code::kTimeout);
  EXPECT_EQ(failure.cause(), Cause::kNodeUnreachable);
  EXPECT_THAT(failure.message(), HasSubstr("Connection refused"));
}

// The resolver refuses an empty label without asking a server.
TEST(ProbeAddress, ANameHasTheResolversError) {
  const Status found = ProbeAddress("jambi..invalid:7401", kProbeForEver);
  EXPECT_EQ(found.cause(), Cause::kNameUnresolved);
  EXPECT_THAT(found.message(), HasSubstr("jambi..invalid cannot be resolved: "));
}

TEST(ProbeAddress, AProbeThatIsCutShortSaysWhatItWaitedFor) {
  ProbedPort port;
  port.Listen();
  SideProbe probe(port.address, kProbeForEver);
  const Fd silent = port.Accept();
  EXPECT_THAT(probe.Explain({Code::kTimeout, Msg("no response")}, {}).message(),
              HasSubstr("accepts the TCP connection, but sends nothing"));
}

}  // namespace
}  // namespace kembar
