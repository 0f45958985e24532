// SPDX-License-Identifier: Apache-2.0
// unprotect_test.cc — what `unprotect` takes back and what it leaves, and the two notes that are
// its proof.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tools/common/postgres/publication_note.h"
#include "tools/office/site/postgres_plan.h"
#include "tools/office/site/unprotect_plan.h"

namespace kembar::office {
namespace {

// Never change this text: servers hold it.
constexpr char kFrozenProtectNote[] =
    R"(Changed by kembarctl protect: {"format":1,"role":"made","attributes":[],)"
    R"("memberships":["epns"],"privileges":{"epns_prod":["CONNECT","CREATE"]},"settings":)"
    R"({"max_slot_wal_keep_size":{"value":"20GB","before":"-1"},)"
    R"("wal_level":{"value":"logical","before":null}}})";

postgres::Slot LogicalSlot(const std::string& name, const std::string& database, bool active) {
  return {name, postgres::kOutputPlugin, database, database == "epns_prod", false, active ? 7 : 0};
}

KembarTraces TracesOfAnOffice() {
  return {.database = "epns_prod",
          .slot = "kembar_epns_prod",
          .publication = "kembar",
          .slots = {LogicalSlot("kembar_epns_prod", "epns_prod", true)},
          .has_publication = true,
          .full_tables = {{"public.catatan", "DEFAULT"}},
          .has_schema = true,
          .has_canary = true,
          .role = KembarTraces::Role(),
          .note = *ParseProtectNote(kFrozenProtectNote),
          .altered = {{"wal_level", "logical"},
                      {"max_slot_wal_keep_size", "20GB"},
                      {"work_mem", "8MB"}},
          .hba_lines = {"local \"epns_prod\" kembar peer"}};
}

std::vector<std::string> WhatStays(const KembarTraces& traces) {
  std::vector<std::string> lines;
  for (const UnprotectPlan::Kept& kept : PlanUnprotect(traces).kept)
    lines.push_back(kept.what + ": " + kept.why.English());
  return lines;
}

TEST(Unprotect, TakesBackAllThatTheNotesName) {
  const UnprotectPlan plan = PlanUnprotect(TracesOfAnOffice());
  EXPECT_THAT(plan.slots, testing::ElementsAre("kembar_epns_prod"));
  EXPECT_THAT(plan.objects,
              testing::ElementsAre("ALTER PUBLICATION \"kembar\" DROP TABLE ONLY public.catatan; "
                                   "ALTER TABLE ONLY public.catatan REPLICA IDENTITY DEFAULT",
                                   "DROP PUBLICATION \"kembar\"", "DROP TABLE kembar.canary",
                                   "DROP SCHEMA kembar"));
  EXPECT_THAT(plan.hba_lines, testing::ElementsAre("local \"epns_prod\" kembar peer"));
  EXPECT_THAT(plan.settings, testing::ElementsAre("ALTER SYSTEM SET max_slot_wal_keep_size = '-1'",
                                                  "ALTER SYSTEM RESET wal_level"));
  EXPECT_THAT(plan.rights, testing::ElementsAre("REVOKE ALL ON DATABASE \"epns_prod\" FROM kembar",
                                                "DROP ROLE kembar"));
  EXPECT_TRUE(plan.kept.empty());
  EXPECT_TRUE(plan.after_restart);
}

TEST(Unprotect, LeavesWhatOthersUse) {
  KembarTraces traces = TracesOfAnOffice();
  traces.slots.push_back({.name = "siaga"});
  EXPECT_THAT(WhatStays(traces),
              testing::ElementsAre("max_slot_wal_keep_size: the slot siaga uses it"));
  traces.slots.back() = LogicalSlot("laporan", "epns_prod", false);
  EXPECT_THAT(WhatStays(traces),
              testing::ElementsAre("public.catatan REPLICA IDENTITY FULL: the slot laporan uses it",
                                   "max_slot_wal_keep_size: the slot laporan uses it",
                                   "wal_level: the slot laporan uses it"));
  EXPECT_TRUE(PlanUnprotect(traces).settings.empty());

  traces.slots.back() = LogicalSlot("kembar_latihan", "latihan", true);
  EXPECT_TRUE(PlanUnprotect(traces).rights.empty());
  EXPECT_EQ(PlanUnprotect(traces).objects.size(), 4u);
  traces.slots.back().here = true;
  EXPECT_TRUE(PlanUnprotect(traces).objects.empty());
  EXPECT_TRUE(PlanUnprotect(traces).hba_lines.empty());
  traces.slots.back().holder = 0;
  EXPECT_THAT(PlanUnprotect(traces).slots,
              testing::ElementsAre("kembar_epns_prod", "kembar_latihan"));

  traces = TracesOfAnOffice();
  traces.schema_in_use = true;
  traces.role = {.in_use = true};
  traces.full_tables.front().other = "laporan";
  EXPECT_THAT(PlanUnprotect(traces).objects,
              testing::ElementsAre("DROP PUBLICATION \"kembar\"", "DROP TABLE kembar.canary"));
  EXPECT_TRUE(PlanUnprotect(traces).rights.empty());
}

TEST(Unprotect, NeverLeavesAServerThatWouldNotStart) {
  KembarTraces traces = TracesOfAnOffice();
  traces.minimal_otherwise = true;
  traces.altered["max_wal_senders"] = "4";
  traces.note.settings["max_wal_senders"] = {"4"};
  EXPECT_THAT(WhatStays(traces), testing::IsEmpty());
  traces.altered["max_wal_senders"] = "8";
  EXPECT_THAT(WhatStays(traces),
              testing::ElementsAre("max_wal_senders: somebody has changed it since",
                                   "wal_level: PostgreSQL would not start without it"));
}

TEST(Unprotect, NamesWhatItCannotProve) {
  KembarTraces traces = TracesOfAnOffice();
  traces.note = {};
  traces.full_tables.front().before.clear();
  const UnprotectPlan plan = PlanUnprotect(traces);
  ASSERT_EQ(plan.kept.size(), 3u);
  EXPECT_EQ(plan.kept[0].statement, "ALTER TABLE ONLY public.catatan REPLICA IDENTITY DEFAULT");
  EXPECT_EQ(plan.kept[2].statement, "ALTER SYSTEM RESET wal_level");
  EXPECT_TRUE(plan.settings.empty());
  EXPECT_THAT(plan.rights, testing::Contains("DROP ROLE kembar"));
  traces.role = {.plain = false};
  EXPECT_TRUE(PlanUnprotect(traces).rights.empty());
}

TEST(Unprotect, KeepsARoleThatWasThereAlsoAtASecondRun) {
  KembarTraces traces = TracesOfAnOffice();
  traces.note.role = ProtectNote::Role::kFound;
  traces.note.attributes = {"REPLICATION"};
  traces.note.privileges["epns_prod"] = {"CREATE"};
  EXPECT_THAT(
      PlanUnprotect(traces).rights,
      testing::ElementsAre("REVOKE \"epns\" FROM kembar",
                           "REVOKE CREATE ON DATABASE \"epns_prod\" FROM kembar",
                           "ALTER ROLE kembar NOREPLICATION", "COMMENT ON ROLE kembar IS ''"));
  EXPECT_TRUE(PlanUnprotect({.database = "epns_prod", .role = KembarTraces::Role()}).empty());
}

// PostgreSQL refuses to start if it has a logical slot and less than wal_level = logical.
TEST(Unprotect, AProtectBeforeTheRestartSetsTheLevelAgain) {
  const PostgresPlan plan =
      *PlanPostgres({.database = "epns_prod",
                     .service = "",
                     .wal_level = "logical",
                     .slots_max = 10,
                     .senders_max = 10,
                     .at_next_start = {{"wal_level", "replica"}, {"max_wal_senders", "10"}}});
  EXPECT_THAT(plan.settings, testing::ElementsAre("ALTER SYSTEM SET wal_level = 'logical'"));
  EXPECT_FALSE(plan.restart);
}

TEST(Unprotect, TheNoteOfProtectKeepsItsFormAndAPersonsComment) {
  const std::string comment = std::string(kFrozenProtectNote) + "\nmilik Agus\nbaris dua";
  const ProtectNote note = *ParseProtectNote(comment);
  EXPECT_EQ(note.own_comment, "milik Agus\nbaris dua");
  EXPECT_EQ(ProtectNoteText(note), comment);
  EXPECT_EQ(*ParseProtectNote("milik Agus"), ProtectNote{.own_comment = "milik Agus"});
  for (const std::string json :
       {"", "[]", R"({"format":2})", R"({"format":1,"role":"made","attributes":7})"}) {
    EXPECT_EQ(ParseProtectNote("Changed by kembarctl protect: " + json).status().code(),
              Code::kInvalid)
        << json;
  }
}

TEST(Unprotect, TheNoteOfTheAgentKeepsItsFormAndOtherLines) {
  const std::string comment =
      "kembar-agent gave up its slot: kembar_uji kept 40 MiB\n"
      "kembar-agent set REPLICA IDENTITY FULL (format 1): 16401=d 16410=i16415\nmilik Agus";
  const postgres::PublicationNote note = postgres::ParsePublicationNote(comment);
  EXPECT_EQ(note,
            (postgres::PublicationNote{
                "kembar_uji kept 40 MiB", {{16401, "d"}, {16410, "i16415"}}, "milik Agus\n"}));
  EXPECT_EQ(postgres::PublicationNoteText(note), comment);
  EXPECT_EQ(postgres::PublicationNoteText({}), "");
}

}  // namespace
}  // namespace kembar::office
