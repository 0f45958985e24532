// SPDX-License-Identifier: Apache-2.0
// confirmations_test.cc — a command is named only where the link cannot carry a revocation.
#include "tools/office/site/confirmations.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "proto/wire/peer_revocations.h"

namespace kembar::office {
namespace {

TEST(Confirmations, EachMemberHasItsReasonAndOnlySomeACommand) {
  const Revocations file(
      "# revoked-name spiffe://Tebo.go.id/person/siti issued-until 2027-01-03T02:50:00Z\n"
      "revoked spiffe://Tebo.go.id/person/siti 1234 # also-by-name\n"
      "# revoked-name spiffe://jambi.go.id/person/budi issued-until 2027-01-03T02:50:00Z\n",
      {});
  v1::RevocationStatus node;
  ToProto(file.list().front(), node.add_revocations());
  std::vector<std::string> members;
  const auto add = [&](const char* name, bool linked, const char* verdicts) {
    v1::RevocationsAtPeer* peer = node.add_peers();
    peer->set_name(members.emplace_back(name));
    peer->set_linked(linked);
    peer->set_verdicts(verdicts);
  };
  add("jambi", true, "\1");
  add("bungo", false, "");
  add("merangin", false, "");
  add("slow", true, "");
  add("hub2", true, "\4");
  std::vector<std::string> found;
  for (const Unconfirmed& one : FindUnconfirmed(file, "Tebo.go.id", members, &node)) {
    found.push_back(one.reason);
    for (const std::string& member : one.members) found.back() += " " + member;
    for (const std::string& command : one.commands) found.back() += ": " + command;
  }
  const std::string revoke =
      "sudo kembar-certificates revoke Tebo.go.id/person/siti --issued-until 2027-01-03T02:50:00Z";
  EXPECT_THAT(found, ::testing::ElementsAre("not-connected bungo merangin", "no-answer slow",
                                            "same-ca hub2: " + revoke));
  EXPECT_EQ(FindUnconfirmed(file, "Tebo.go.id", {"jambi"}, nullptr).at(0).reason, "not-asked");
  node.clear_revocations();  // the node has not read the file yet, so its answers do not count
  node.mutable_peers(0)->clear_verdicts();
  EXPECT_EQ(FindUnconfirmed(file, "Tebo.go.id", {"jambi"}, &node).at(0).reason, "no-answer");
}

TEST(Confirmations, ACommandKeepsTheIssuer) {
  const std::string ca(24, 'a'), time = "2027-01-03T02:50:00Z";
  const Revocations file(
      "# revoked-name spiffe://tebo.go.id/agent/spse issued-until " + time + " issuer " + ca, {});
  v1::RevocationStatus node;
  ToProto(file.list().front(), node.add_revocations());
  node.add_peers()->set_name("hub");
  node.mutable_peers(0)->set_verdicts("\7");
  const auto all = FindUnconfirmed(file, "tebo.go.id", {"hub", "unlinked"}, &node);
  ASSERT_EQ(all.size(), 2U);
  const std::string revoke =
      "sudo kembar-certificates revoke tebo.go.id/agent/spse --issued-until " + time;
  for (const Unconfirmed& one : all) {
    EXPECT_THAT(one.commands, ::testing::ElementsAre(revoke + " --issuer " + ca));
  }
  EXPECT_EQ(all[1].reason, "no-peer");
}

}  // namespace
}  // namespace kembar::office
