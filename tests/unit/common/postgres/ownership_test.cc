// SPDX-License-Identifier: Apache-2.0
// The two rules for which slots and sessions are Kembar's.
#include "tools/common/postgres/ownership.h"

#include <gtest/gtest.h>

namespace kembar::postgres {
namespace {

enum Ownership : uint8_t { kOthers, kSeemsOwn, kOwn };

template <class Thing>
Ownership OwnershipOf(const Thing& thing, const OwnNames& own) {
  if (!IsOwn(thing, own)) return SeemsOwn(thing, own) ? kSeemsOwn : kOthers;
  EXPECT_TRUE(SeemsOwn(thing, own)) << thing.name;
  return kOwn;
}

TEST(Ownership, OfSlots) {
  const auto of = [](const std::string& name, const std::string& plugin, const OwnNames& own) {
    return OwnershipOf(Slot{name, plugin}, own);
  };
  EXPECT_EQ(of("kembar_lama", "pgoutput", {}), kOwn);
  EXPECT_EQ(of("epns", "pgoutput", {"epns"}), kOwn);
  EXPECT_EQ(of("epns", "pgoutput", {}), kOthers);
  EXPECT_EQ(of("laporan", "pgoutput", {"epns"}), kOthers);
  EXPECT_EQ(of("epns_lain", "pgoutput", {"epns"}), kSeemsOwn);
  EXPECT_EQ(of("kembar", "pgoutput", {"epns"}), kSeemsOwn);
  EXPECT_EQ(of("kembaran", "pgoutput", {}), kSeemsOwn);
  EXPECT_EQ(of("epns", "", {"epns"}), kSeemsOwn);
  EXPECT_EQ(of("kembar_lama", "wal2json", {}), kSeemsOwn);
}

TEST(Ownership, BesideACanaryEachSlotOfPgoutputShowsAnAgent) {
  EXPECT_TRUE(SeemsOwn(Slot{"epns", "pgoutput"}, {}, /*beside_canary=*/true));
  EXPECT_FALSE(SeemsOwn(Slot{"epns", "wal2json"}, {}, /*beside_canary=*/true));
}

TEST(Ownership, OfTemporarySlots) {
  const auto of = [](const std::string& name, const std::string& configured) {
    return OwnershipOf(Slot{.name = name, .plugin = "pgoutput", .temporary = true}, {configured});
  };
  const std::string longest(63, 'e');
  EXPECT_EQ(of(SnapshotSlot("kembar_epns", 12), "kembar_epns"), kOwn);
  EXPECT_EQ(of(SnapshotSlot(longest, 4'194'304), longest), kOwn);
  EXPECT_EQ(of("kembar_epns_lain_12_snapshot", "kembar_epns"), kSeemsOwn);
  EXPECT_EQ(of("kembar", "kembar_epns"), kSeemsOwn);
  EXPECT_EQ(of("kembar_audit_12", "kembar_epns"), kSeemsOwn);
  EXPECT_EQ(of("_12_snapshot", ""), kOthers);
}

TEST(Ownership, OfSessionsOfAKnownAgent) {
  const OwnNames own{.agent = "epns", .role = "rekam"};
  const auto of = [&own](const std::string& role, const std::string& name, bool sender = false) {
    return OwnershipOf(Session{.role = role, .name = name, .is_sender = sender}, own);
  };
  EXPECT_EQ(of("rekam", "epns-watch"), kOwn);
  EXPECT_EQ(of("rekam", "kembar-agent schema"), kOwn);
  EXPECT_EQ(of("rekam", "epns", /*sender=*/true), kOwn);
  EXPECT_EQ(of("rekam", "epns"), kOthers);
  EXPECT_EQ(of("rekam", "epns2", /*sender=*/true), kOthers);
  EXPECT_EQ(of("spse", "epns-web"), kOthers);
  EXPECT_EQ(of("kembar", "psql"), kOthers);
  EXPECT_EQ(of("rekam", "zabbix-agent"), kOthers);
  EXPECT_EQ(of("postgres", "kembarctl"), kSeemsOwn);

  const std::string long_name(70, 'e');
  EXPECT_EQ(OwnershipOf(Session{.role = "rekam", .name = long_name.substr(0, 63)},
                        {.agent = long_name, .role = "rekam"}),
            kOwn);
}

TEST(Ownership, OfSessionsWhenNamesAreNotKnown) {
  EXPECT_EQ(OwnershipOf(Session{.role = "kembar", .name = "psql"}, {}), kOwn);
  EXPECT_EQ(OwnershipOf(Session{.role = "spse", .name = "JDBC"}, {}), kOthers);
  const Session agent{.role = "rekam", .name = "epns-agent"};
  EXPECT_EQ(OwnershipOf(agent, {}), kSeemsOwn);
  EXPECT_EQ(OwnershipOf(agent, {.agent = "epns"}), kSeemsOwn);
  EXPECT_EQ(OwnershipOf(agent, {.agent = "lain"}), kOthers);
}

}  // namespace
}  // namespace kembar::postgres
