// SPDX-License-Identifier: Apache-2.0
// revocations_test.cc — a revocation counts as people type it, or it is named as a mistake.
#include "proto/wire/revocations.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/unit/assert_ok.h"

namespace kembar {
namespace {

constexpr char kStolenSerial[] = "0A1B2C3D4E5F60718293A4B5C6D7E8F901234567";

Identity StolenIdentity() { return {"tebo.go.id", Identity::Kind::kPerson, "Siti"}; }

// Line 4 is the first of `typed`. NAME and SERIAL stand for the right values.
Revocations RevocationsTyped(std::string typed) {
  for (const auto& [word, value] : {std::pair{"NAME", StolenIdentity().ToString()},
                                    std::pair{"SERIAL", std::string(kStolenSerial)}}) {
    if (const size_t at = typed.find(word); at != typed.npos)
      typed.replace(at, std::string_view(word).size(), value);
  }
  return {"-----BEGIN CERTIFICATE-----\nrevoMIIB+jCCAaGgAwIBAg/UZ==\n-----END CERTIFICATE-----\n" +
              typed,
          {"tebo.go.id"}};
}

TEST(Revocations, ANameCoversWhatWasIssuedUpToItsSecond) {
  const Revocations read =
      RevocationsTyped("# revoked-name NAME issued-until 1970-01-01T00:00:07Z\r\n");
  ASSERT_OK(read.mistake());
  EXPECT_TRUE(read.HasName(StolenIdentity(), 7'000'000));
  EXPECT_FALSE(read.HasName(StolenIdentity(), 8'000'000));
  EXPECT_FALSE(read.HasName({"jambi.go.id", Identity::Kind::kPerson, "Siti"}, 0));
  EXPECT_FALSE(RevocationsTyped("revoked NAME SERIAL").HasName(StolenIdentity(), 0));
  for (const char* typed : {"# revoked-name NAME", "# revoked-name NAME issued-until 2027-01-03"})
    EXPECT_FALSE(RevocationsTyped(typed).mistake().ok()) << typed;
}

TEST(Revocations, AnIssuerLimitsANameToOneCa) {
  const std::string line = "# revoked-name NAME issued-until 1970-01-01T00:00:07Z";
  const std::string ca(24, 'a'), other(24, 'b');
  const Revocations read = RevocationsTyped(line + " issuer " + ca);
  ASSERT_OK(read.mistake());
  EXPECT_TRUE(read.HasName(StolenIdentity(), 0, ca));
  EXPECT_FALSE(read.HasName(StolenIdentity(), 0, other));
  EXPECT_TRUE(Revocations(read.list().at(0).Line(), {}).list() == read.list());
  for (const std::string& rest : {std::string(), " issuer " + ca.substr(1), "\nissuer " + ca})
    EXPECT_TRUE(RevocationsTyped(line + rest).HasName(StolenIdentity(), 0, other)) << rest;
}

TEST(Revocations, CountAsPeopleTypeThem) {
  for (const char* typed :
       {"revoked NAME SERIAL", "revoked NAME SERIAL\r\n", "Revoked NAME SERIAL\n",
        " REVOKED\tNAME  SERIAL ", "revoked NAME\nSERIAL\n", "> revoked\n> NAME\n> SERIAL\n",
        "\xef\xbb\xbf\"revoke: <NAME>\xc2\xa0SERIAL.\"", "revoked NAME serial=SERIAL",
        "revoked NAME 0xSERIAL # a laptop, 3 May", "# revoked NAME SERIAL",
        "revoked spiffe://TEBO.go.id/person/siti 0a1b2c3d4e5f60718293a4b5c6d7e8f901234567",
        "revoked spiffe://tebo.go.id/person/sitti SERIAL",
        "revoked NAME 0A:1B:2C:3D:4E:5F:60:71:82:93:A4:B5:C6:D7:E8:F9:01:23:45:67",
        "revoked NAME 0A1B2C3D4E5F607182 93A4B5C6D\n7E8F901234567\n",
        "-----END CERTIFICATE-----revoked NAME SERIAL"}) {
    const Revocations read = RevocationsTyped(typed);
    EXPECT_TRUE(read.Has(StolenIdentity(), kStolenSerial)) << typed;
    EXPECT_OK(read.mistake()) << typed << ": " << read.mistake().message();
  }
}

TEST(Revocations, OneThatCannotBeReadIsNamedByItsLine) {
  for (const char* typed :
       {"revoked NAME", "revoked SERIAL", "NAME SERIAL", "rvoked NAME SERIAL",
        "revoked siti SERIAL", "revoked spiffe://tebo.go.id/persons/Siti SERIAL",
        "revoked spiffe://tebo.goid/person/Siti SERIAL",
        "revoked NAME OA1B2C3D4E5F60718293A4B5C6D7E8F901234567",
        "revoked NAME 0A1B2C3D4E5F6071893A4B5C6D7E8F901234567"}) {
    const Revocations read = RevocationsTyped(typed);
    EXPECT_FALSE(read.Has(StolenIdentity(), kStolenSerial)) << typed;
    EXPECT_THAT(read.mistake().message(), ::testing::HasSubstr("in line 4 ")) << typed;
  }
}

TEST(Revocations, AMistakeDoesNotStopTheOtherLines) {
  const Revocations read = RevocationsTyped("revoked\nrevoked NAME SERIAL\n");
  EXPECT_FALSE(read.mistake().ok());
  EXPECT_TRUE(read.Has(StolenIdentity(), kStolenSerial));
}

TEST(Revocations, RemarksAreNoMistake) {
  EXPECT_OK(RevocationsTyped("# revoked on 3 May: NAME\nOf Tebo, URI:spiffe://tebo.go.id\n"
                             "see https://tebo.go.id/lpse\n")
                .mistake());
}

TEST(Revocations, NoOtherCertificateIsHit) {
  const Revocations read =
      RevocationsTyped("revoked NAME SERIAL\nrevoked spiffe://tebo.go.id/node/tebo 01");
  EXPECT_FALSE(read.Has(StolenIdentity(), "0A1B2C3D4E5F60718293A4B5C6D7E8F9012345"));
  EXPECT_FALSE(read.Has({"jambi.go.id", Identity::Kind::kPerson, "Siti"}, kStolenSerial));
  EXPECT_FALSE(read.Has(StolenIdentity(), "01"));
  EXPECT_TRUE(read.Has({"tebo.go.id", Identity::Kind::kNode, "tebo"}, "01"));
}

}  // namespace
}  // namespace kembar
