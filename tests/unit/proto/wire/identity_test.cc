// SPDX-License-Identifier: Apache-2.0
// identity_test.cc — whom a certificate stands for, with the certificates that
// deploy/certificates.sh makes.
#include "proto/wire/identity.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <sys/stat.h>
#include <unistd.h>

#include <openssl/pem.h>

#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <iterator>

#include "node/connection/credentials.h"
#include "node/service/clock.h"
#include "proto/wire/signed_order.h"
#include "replicator/base/cause.h"
#include "replicator/base/time.h"
#include "tests/unit/assert_ok.h"

namespace kembar {
namespace {

using ::testing::HasSubstr;

TEST(IdentityTest, AUriNamesInstitutionKindAndName) {
  const auto identity = ParseIdentity("spiffe://tebo.go.id/person/siti.rahma");
  ASSERT_OK(identity);
  EXPECT_EQ(identity->institution, "tebo.go.id");
  EXPECT_EQ(identity->kind, Identity::Kind::kPerson);
  EXPECT_EQ(identity->name, "siti.rahma");
  EXPECT_EQ(identity->ToString(), "spiffe://tebo.go.id/person/siti.rahma");
  for (const char* wrong : {"", "tebo", "spiffe://tebo.go.id", "spiffe://tebo.go.id/node",
                            "spiffe://tebo.go.id/king/a", "spiffe:///node/a", "spiffe://a/node/",
                            "spiffe://a/node/b/c", "spiffe://a/node/b\n", "https://a/node/b"}) {
    EXPECT_FALSE(ParseIdentity(wrong).ok()) << wrong;
  }
}

class CertificateTest : public ::testing::Test {
 protected:
  void SetUp() override {
    std::string pattern = ::testing::TempDir() + "certificates-XXXXXX";
    ASSERT_NE(::mkdtemp(pattern.data()), nullptr);
    folder_ = pattern;
    for (const char* institution : {"tebo.go.id", "jambi.go.id"}) {
      Make(institution, std::string("authority ") + institution);
    }
    trusted_cas_ = Read("tebo.go.id/authority.pem") + Read("jambi.go.id/authority.pem");
  }
  void TearDown() override { std::filesystem::remove_all(folder_); }

  // Runs the script in the folder of an institution.
  void Make(const std::string& folder, const std::string& arguments) {
    const std::string command = "mkdir -p " + folder_ + "/" + folder + " && cd " + folder_ + "/" +
                                folder + " && " KEMBAR_SOURCE_DIR "/deploy/certificates.sh " +
                                arguments + " >/dev/null";
    ASSERT_EQ(std::system(command.c_str()), 0) << command;
  }
  std::string Read(const std::string& file) const {
    std::ifstream in(folder_ + "/" + file);
    return {std::istreambuf_iterator<char>(in), {}};
  }

  std::string folder_;
  std::string trusted_cas_;
};

TEST_F(CertificateTest, ASignedOrderHoldsForOneChangeAndOnePerson) {
  Make("tebo.go.id", "person tebo.go.id siti");
  Make("jambi.go.id", "person jambi.go.id budi");
  const std::string text = OrderText("uuid", 7, "jambi");
  const std::string of_siti = *SignOrderWith(Read("tebo.go.id/person-siti.pem"), text);
  const std::string of_budi = *SignOrderWith(Read("jambi.go.id/person-budi.pem"), text);
  EXPECT_EQ(Identify(*CertificateOfOrder(of_siti, text), trusted_cas_)->name, "siti");
  for (const std::string& other : {OrderText("other", 7, "jambi"), OrderText("uuid", 8, "jambi"),
                                   OrderText("uuid", 7, "bungo")}) {
    EXPECT_FALSE(CertificateOfOrder(of_siti, other).ok()) << other;
  }
  const std::string mixed =
      of_siti.substr(0, of_siti.find(' ')) + of_budi.substr(of_budi.find(' '));
  for (const std::string& order :
       {mixed, std::string(), std::string(" "), std::string("AAAA AAAA")}) {
    EXPECT_FALSE(CertificateOfOrder(order, text).ok()) << order;
  }
  EXPECT_FALSE(SignOrderWith(trusted_cas_, text).ok());
}

TEST_F(CertificateTest, EachInstitutionGetsAllItsCasAndNoOthers) {
  Make("again", "authority tebo.go.id");
  Make("tebo.go.id", "node tebo.go.id tebo");
  const std::string more = Read("again/authority.pem") + Read("tebo.go.id/node-tebo.pem");
  const auto cas = CasByInstitution(trusted_cas_ + more);
  EXPECT_EQ(cas.size(), 2U);
  EXPECT_EQ(cas.at("jambi.go.id"), Read("jambi.go.id/authority.pem"));
  EXPECT_EQ(cas.at("tebo.go.id"), Read("tebo.go.id/authority.pem") + Read("again/authority.pem"));
}

TEST_F(CertificateTest, AnAuthorityVouchesForItsOwnInstitutionOnly) {
  Make("tebo.go.id", "node tebo.go.id tebo");
  const std::string good = Read("tebo.go.id/node-tebo.pem");
  const auto identity = Identify(good, trusted_cas_);
  ASSERT_OK(identity);
  EXPECT_EQ(identity->ToString(), "spiffe://tebo.go.id/node/tebo");
  EXPECT_TRUE(IsKeyOf(good, good));
  const auto valid = SecondsValid(good);
  ASSERT_OK(valid);
  EXPECT_GT(*valid, 364 * 86'400);

  Make("tebo.go.id", "person jambi.go.id siti");  // signed by the CA of tebo.go.id
  const std::string forged = Read("tebo.go.id/person-siti.pem");
  EXPECT_THAT(Identify(forged, trusted_cas_).status().ToString(),
              HasSubstr("no CA of jambi.go.id"));
  EXPECT_FALSE(IsKeyOf(forged, good));
  EXPECT_FALSE(Identify(good, Read("jambi.go.id/authority.pem")).ok());
}

TEST_F(CertificateTest, OneCanBeRevokedAndItsNameUsedAgain) {
  Make("tebo.go.id", "node tebo.go.id tebo");
  const std::string stolen = Read("tebo.go.id/node-tebo.pem");
  Make("tebo.go.id", "revoke node-tebo.pem");
  Make("tebo.go.id", "node tebo.go.id tebo");
  const std::string trusted_cas = Read("tebo.go.id/authorities.pem");
  EXPECT_THAT(Identify(stolen, trusted_cas).status().ToString(), HasSubstr("it is revoked"));
  EXPECT_OK(Identify(Read("tebo.go.id/node-tebo.pem"), trusted_cas));
}

// In /etc/kembar, a node's certificate belongs to the service and not to root.
TEST_F(CertificateTest, ARenewedOneKeepsOwnerAndMode) {
  constexpr uid_t kService = 12'345;
  Make("tebo.go.id", "node tebo.go.id tebo");
  const std::string file = folder_ + "/tebo.go.id/node-tebo.pem";
  const std::string before = Read("tebo.go.id/node-tebo.pem");
  ASSERT_EQ(::chmod(file.c_str(), 0640), 0);
  const bool root = ::geteuid() == 0;
  ASSERT_EQ(root ? ::chown(file.c_str(), kService, kService) : 0, 0);
  Make("tebo.go.id", "node tebo.go.id tebo");
  EXPECT_NE(Read("tebo.go.id/node-tebo.pem"), before);
  struct stat renewed {};
  ASSERT_EQ(::stat(file.c_str(), &renewed), 0);
  EXPECT_EQ(renewed.st_mode & 0777, 0640u);
  EXPECT_EQ(renewed.st_uid, root ? kService : ::geteuid());
}

TEST_F(CertificateTest, WhatIsNoCertificateOfOursIsRefusedByName) {
  EXPECT_THAT(Identify("rubbish", trusted_cas_).status().ToString(), HasSubstr("no certificate"));
  EXPECT_FALSE(Identify(Read("tebo.go.id/authority.pem"), trusted_cas_).ok());
  EXPECT_FALSE(SecondsValid("").ok());
}

TEST_F(CertificateTest, DatesThatContradictTheClockAreNamedWithTheirCause) {
  Make("tebo.go.id", "node tebo.go.id tebo");
  const std::string own = folder_ + "/tebo.go.id/node-tebo.pem";
  const auto use_with_dates = [&](const char* from, const char* until) {
    BIO* file = BIO_new_file((folder_ + "/tebo.go.id/authority.key").c_str(), "r");
    EVP_PKEY* const key = PEM_read_bio_PrivateKey(file, nullptr, nullptr, nullptr);
    BIO_free(file);
    file = BIO_new_file(own.c_str(), "r");
    X509* const certificate = PEM_read_bio_X509(file, nullptr, nullptr, nullptr);
    BIO_free(file);
    ASN1_TIME_set_string(X509_getm_notBefore(certificate), from);
    ASN1_TIME_set_string(X509_getm_notAfter(certificate), until);
    EXPECT_GT(X509_sign(certificate, key, EVP_sha256()), 0);
    file = BIO_new_file(own.c_str(), "w");
    PEM_write_bio_X509(file, certificate);
    BIO_free(file);
    X509_free(certificate);
    EVP_PKEY_free(key);
    return UseTls({own, "", folder_ + "/tebo.go.id/authority.pem"});
  };
  const Status early = use_with_dates("20900615120000Z", "20910615120000Z");
  EXPECT_EQ(early.cause(), Cause::kClockWrong);
  EXPECT_EQ(early.command(), "timedatectl set-ntp true");
  EXPECT_THAT(early.message(), ::testing::ContainsRegex("from 2090-06.* to 2091-06.* today is 20"));
  const Status late = use_with_dates("20110615120000Z", "20120615120000Z");
  EXPECT_EQ(late.cause(), Cause::kCertificateExpired);
  EXPECT_EQ(late.command(), "") << "the renewal needs the path of the key";
  EXPECT_THAT(late.message(), ::testing::ContainsRegex("to 2012-06.* today is 20"));
}

TEST(ClockTest, AClockThatDiffersHasItsCauseAndCommand) {
  EXPECT_OK(CheckClock("jambi", kDayUs, kDayUs, kDayUs));
  const Status apart = CheckClock("jambi", 2 * kDayUs, kDayUs, kDayUs);
  EXPECT_EQ(apart.cause(), Cause::kClockWrong);
  EXPECT_EQ(apart.command(), "timedatectl set-ntp true");
}

TEST_F(CertificateTest, AWrongFileIsNamed) {
  Make("tebo.go.id", "node tebo.go.id tebo");
  const std::string own = folder_ + "/tebo.go.id/node-tebo.pem";
  EXPECT_OK(UseTls({}));
  EXPECT_EQ(OwnIdentity(), nullptr);
  EXPECT_THAT(UseTls({own, "", "/nowhere"}).ToString(), HasSubstr("/nowhere cannot be read"));
  EXPECT_THAT(UseTls({own, "", folder_ + "/jambi.go.id/authority.pem"}).ToString(),
              HasSubstr("node-tebo.pem: no CA of tebo.go.id"));
  EXPECT_EQ(OwnIdentity(), nullptr);
}

}  // namespace
}  // namespace kembar
