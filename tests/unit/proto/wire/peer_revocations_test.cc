// SPDX-License-Identifier: Apache-2.0
// peer_revocations_test.cc — what a node accepts from a peer, and what it stores.
#include "proto/wire/peer_revocations.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <random>

#include "tests/unit/assert_ok.h"

namespace kembar {
namespace {

constexpr char kCaOfTebo[] = "aaaaaaaaaaaaaaaaaaaaaaaa", kCaOfJambi[] = "bbbbbbbbbbbbbbbbbbbbbbbb",
               kSecondCa[] = "cccccccccccccccccccccccc";
constexpr char kSomeSerial[] = "1a1b2c3d4e5f60718293a4b5c6d7e8f9012345";

// Tebo's node sends, with a certificate of second 100. It is second 200 in Jambi.
class PeerRevocations : public ::testing::Test {
 protected:
  using Verdict = RevocationVerdict;

  static Revocation Name(const std::string& who, int64_t until_s, const std::string& issuer = "") {
    return {"spiffe://" + who, "", until_s * 1'000'000, issuer};
  }
  static Revocation Serial(const std::string& who, const std::string& serial = kSomeSerial) {
    return {"spiffe://" + who, serial};
  }
  static IssuedCertificate Issued(const std::string& who, int64_t issued_s,
                                  const std::string& issuer = kCaOfTebo,
                                  const std::string& serial = kSomeSerial) {
    return {*ParseIdentity("spiffe://" + who), issuer, serial, issued_s * 1'000'000};
  }
  Verdict Send(const Revocation& one) {
    return AcceptRevocations({one}, sender_, jambi_, &received_).at(0);
  }
  void ExpectRefused(const Revocation& one, Verdict why) {
    const ReceivedRevocations before = received_;
    EXPECT_EQ(Send(one), why) << one.who;
    EXPECT_EQ(received_.Encode(), before.Encode());
  }
  void WriteCaFile(const std::string& lines) {
    jambi_.file = Revocations(lines, {});
    received_.Prune(jambi_.file, jambi_.trusted);
  }

  const std::string siti_ = "tebo.go.id/person/siti", node_ = "tebo.go.id/node/tebo";
  IssuedCertificate sender_ = Issued(node_, 100, kCaOfTebo, "7777777777777777777777");
  RevocationReceiver jambi_{
      kCaOfJambi, {{"tebo.go.id", kCaOfTebo}, {"jambi.go.id", kCaOfJambi}}, {}, 200'000'000};
  ReceivedRevocations received_;
};

TEST_F(PeerRevocations, CoverPeopleAgentsAndEarlierCertificatesOfTheSender) {
  for (const std::string& who : {siti_, std::string("tebo.go.id/agent/spse"), node_}) {
    EXPECT_EQ(Send(Name(who, 99)), Verdict::kConfirmed);
    EXPECT_TRUE(received_.Refuses(Issued(who, 99)));
    EXPECT_FALSE(received_.Refuses(Issued(who, 100)));
    EXPECT_FALSE(received_.Refuses(Issued(who, 99, kSecondCa)));
  }
  EXPECT_FALSE(received_.Refuses(Issued("tebo.go.id/person/budi", 1)));
}

TEST_F(PeerRevocations, NotAnotherCa) {
  ExpectRefused(Name("jambi.go.id/person/budi", 99), Verdict::kOtherCa);
  ExpectRefused(Name("jambi.go.id/person/budi", 99, kCaOfTebo), Verdict::kOtherCa);
  ExpectRefused(Serial("bungo.go.id/person/budi"), Verdict::kOtherCa);
  jambi_.trusted.push_back({"tebo.go.id", kSecondCa});
  ExpectRefused(Name(siti_, 99, kSecondCa), Verdict::kOtherCa);
}

TEST_F(PeerRevocations, TheSenderLearnsNothingAboutAnotherInstitution) {
  const Revocation budi = Name("jambi.go.id/person/budi", 99);
  WriteCaFile(budi.Line());
  ExpectRefused(budi, Verdict::kOtherCa);
}

TEST_F(PeerRevocations, NotTheReceiversOwnCa) {
  jambi_.own_ca = kCaOfTebo;
  ExpectRefused(Name(siti_, 99), Verdict::kOwnCa);
  WriteCaFile(Name(siti_, 99).Line());
  ExpectRefused(Name(siti_, 99), Verdict::kConfirmed);
  ExpectRefused(Name(siti_, 100), Verdict::kOwnCa);
}

TEST_F(PeerRevocations, ANameOfAllCasIsConfirmedOnlyIfAllAreCovered) {
  jambi_.trusted = {{"tebo.go.id", kCaOfTebo}, {"tebo.go.id", kCaOfJambi}};
  EXPECT_EQ(Send(Name(siti_, 99, kCaOfTebo)), Verdict::kConfirmed);
  EXPECT_EQ(Send(Name(siti_, 99)), Verdict::kOtherCa);
  EXPECT_FALSE(received_.Refuses(Issued(siti_, 99, kCaOfJambi)));
  WriteCaFile(Name(siti_, 99).Line());
  EXPECT_EQ(Send(Name(siti_, 99)), Verdict::kConfirmed);
}

TEST_F(PeerRevocations, ACaThatIsNotTrustedNeedsNone) {
  ExpectRefused(Name(siti_, 99, kSecondCa), Verdict::kConfirmed);
}

TEST_F(PeerRevocations, NotAnotherNodeEvenByItsSerialNumber) {
  const std::string other = "tebo.go.id/node/muara";
  ExpectRefused(Name(other, 99), Verdict::kOtherNode);
  ExpectRefused(Serial(other), Verdict::kOtherNode);
  EXPECT_EQ(Send(Serial(siti_)), Verdict::kConfirmed);
  EXPECT_EQ(Send(Serial(node_)), Verdict::kOtherNode);
  EXPECT_TRUE(received_.Refuses(Issued(siti_, 150)));
  EXPECT_FALSE(received_.Refuses(Issued(other, 1)));
  const Revocations passed_on(received_.by_issuer().at(kCaOfTebo).rbegin()->first.Line(), {});
  EXPECT_TRUE(passed_on.Has(Issued(siti_, 1).who, kSomeSerial, kCaOfTebo));
  EXPECT_FALSE(passed_on.Has(Issued(other, 1).who, kSomeSerial, kCaOfTebo));
}

TEST_F(PeerRevocations, AStolenKeyCannotRevokeItsSuccessor) {
  ExpectRefused(Name(node_, 100), Verdict::kNotEarlier);
  ExpectRefused(Serial(node_, sender_.serial), Verdict::kNotEarlier);
  EXPECT_EQ(Send(Serial(node_)), Verdict::kOtherNode);
  EXPECT_TRUE(received_.Refuses(Issued(node_, 99)));
  EXPECT_FALSE(received_.Refuses(Issued(node_, 101)));
}

TEST_F(PeerRevocations, ANodesSerialNumberIsConfirmedOnlyIfItIsCertainToApply) {
  const auto issued_at = [this](const std::string& time) {
    const std::string line = Serial(node_).Line() + " # issued 1970-01-01T00:" + time + "Z";
    const Revocation one = RevocationsToSend(Revocations(line, {}), "tebo.go.id").at(0);
    EXPECT_EQ(one.Line(), line);
    return one;
  };
  EXPECT_EQ(Send(issued_at("01:40")), Verdict::kConfirmed);
  EXPECT_EQ(Send(issued_at("01:41")), Verdict::kOtherNode);
  EXPECT_FALSE(received_.Refuses(Issued(node_, 101)));
  sender_.issued_us = 150'000'000;
  EXPECT_EQ(Send(issued_at("01:41")), Verdict::kConfirmed);
  EXPECT_TRUE(received_.Refuses(Issued(node_, 101)));
  EXPECT_EQ(Send(Serial(node_)), Verdict::kOtherNode);
  WriteCaFile(Serial(node_).Line());
  EXPECT_EQ(Send(Serial(node_)), Verdict::kConfirmed);
}

TEST_F(PeerRevocations, ASerialNumberCountsAsItDoesAtTheSender) {
  EXPECT_EQ(Send(Serial("tebo.go.id/person/sitti", "00" + std::string(kSomeSerial) + "add")),
            Verdict::kConfirmed);
  EXPECT_TRUE(received_.Refuses(Issued(siti_, 1)));
}

TEST_F(PeerRevocations, NotATimeInTheFuture) {
  ExpectRefused(Name(siti_, 201), Verdict::kFuture);
  EXPECT_EQ(Send(Name(siti_, 200)), Verdict::kConfirmed);
}

TEST_F(PeerRevocations, NotTooManyAtOnceOrInAll) {
  std::vector<Revocation> list;
  for (size_t i = 0; i <= kPeerRevocationsMax; ++i)
    list.push_back(Name(siti_ + std::to_string(i), 99));
  EXPECT_THAT(AcceptRevocations(list, sender_, jambi_, &received_),
              ::testing::Each(Verdict::kTooMany));
  EXPECT_TRUE(received_.by_issuer().empty());
  list.pop_back();
  EXPECT_THAT(AcceptRevocations(list, sender_, jambi_, &received_),
              ::testing::Each(Verdict::kConfirmed));
  ExpectRefused(Name(siti_, 99), Verdict::kTooMany);
}

TEST_F(PeerRevocations, NotAMalformedOne) {
  for (const Revocation& one :
       {Revocation(), Name(siti_ + "\nx", 99), Name("tebo.go.id/person/*", 99), Name(siti_, 0),
        Name(siti_, -1), Name(siti_, 99, "all"), Serial(siti_, "1 2"),
        Serial(siti_, std::string(81, '1')), Revocation{"spiffe://" + siti_, "", 1},
        Revocation{"spiffe://" + siti_, "12", 1'000'000}})
    ExpectRefused(one, Verdict::kMalformed);
}

TEST_F(PeerRevocations, NoneIsTakenBack) {
  EXPECT_EQ(Send(Name(siti_, 99)), Verdict::kConfirmed);
  EXPECT_EQ(Send(Name(siti_, 5)), Verdict::kConfirmed);
  EXPECT_TRUE(AcceptRevocations({}, sender_, jambi_, &received_).empty());
  EXPECT_TRUE(received_.Refuses(Issued(siti_, 99)));
}

TEST_F(PeerRevocations, AnIgnoredOneIsDeletedAndStaysAway) {
  for (const Revocation& one : {Name(siti_, 5), Name(siti_, 99), Serial(siti_)}) Send(one);
  WriteCaFile("# ignore-received spiffe://" + siti_ + " 1970-01-01T00:01:39Z\n" +
              "# ignore-received spiffe://" + siti_ + " " + kSomeSerial);
  EXPECT_OK(jambi_.file.mistake());
  EXPECT_FALSE(received_.Refuses(Issued(siti_, 6)));
  EXPECT_TRUE(received_.Refuses(Issued(siti_, 5)));
  ExpectRefused(Name(siti_, 99), Verdict::kIgnored);
  ExpectRefused(Serial(siti_), Verdict::kIgnored);
}

TEST_F(PeerRevocations, OnlyADistrustedCaLosesThem) {
  Send(Name(siti_, 99));
  const std::string line = std::string("# distrusted ") + kCaOfTebo + " of tebo.go.id";
  WriteCaFile(line);  // it was trusted again
  jambi_.trusted.clear();
  WriteCaFile("");  // half written
  EXPECT_TRUE(received_.Refuses(Issued(siti_, 99)));
  WriteCaFile(line);
  EXPECT_TRUE(received_.by_issuer().empty());
}

TEST_F(PeerRevocations, ASiteSendsThoseOfItsInstitutionOnce) {
  const Revocation name = Name(siti_, 99, kCaOfTebo), lone = Serial(node_);
  const Revocations file(name.Line() + "\n" + name.Line() + "\n" + Serial(siti_).Line() +
                             " # also-by-name\n" + lone.Line() + " # also-by-name\n" +
                             Name("jambi.go.id/person/budi", 99).Line(),
                         {});
  EXPECT_TRUE(RevocationsToSend(file, "Tebo.go.id") == std::vector({name, lone}));
}

// Whatever arrives can be stored and read again. Damage costs only the lines that it has hit.
TEST_F(PeerRevocations, AnyBytesAreStoredOrRefused) {
  std::minstd_rand random(1);
  const auto changed = [&random](std::string text) {
    constexpr std::string_view kBytes = "0a/ -\n:ZT.\xff";
    if (!text.empty()) text[random() % text.size()] = kBytes[random() % kBytes.size()];
    return text;
  };
  for (int i = 0; i < 300; ++i) {
    const std::string& who = i % 3 == 0 ? node_ : siti_;
    Revocation one = i % 2 == 0 ? Name(who, static_cast<int64_t>(random() % 300)) : Serial(who);
    std::string& field = random() % 2 == 0 ? one.who : one.serial;
    field = changed(field);
    Send(one);
    Status damage;
    ASSERT_TRUE(*ReceivedRevocations::Parse(received_.Encode(), &damage) == received_);
    ASSERT_OK(damage);
    const auto read = ReceivedRevocations::Parse(changed(received_.Encode()), &damage);
    if (!read.ok()) continue;
    EXPECT_GE(std::ranges::count(read->Encode(), '\n') + 2,
              std::ranges::count(received_.Encode(), '\n'));
    EXPECT_TRUE(*ReceivedRevocations::Parse(read->Encode(), &damage) == *read);
  }
  EXPECT_GT(received_.by_issuer().at(kCaOfTebo).size(), 50U);
}

TEST_F(PeerRevocations, DamageIsNamedAndALaterFormatIsRefused) {
  Status damage;
  EXPECT_OK(ReceivedRevocations::Parse("kembar-revocations 1\nnoise\n", &damage).status());
  EXPECT_THAT(damage.message(), ::testing::HasSubstr("line 2 "));
  EXPECT_EQ(ReceivedRevocations::Parse("kembar-revocations 2\n", &damage).status().code(),
            Code::kUnimplemented);
}

}  // namespace
}  // namespace kembar
