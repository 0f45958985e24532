// SPDX-License-Identifier: Apache-2.0
// takeover_test.cc — the decisions of a takeover: its plan, its roles, what it takes from a log,
// and whether a journal still counts.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>

#include "tests/unit/assert_ok.h"
#include "tests/unit/english.h"
#include "tools/office/rebuild/agenda.h"
#include "tools/office/rebuild/roles.h"
#include "tools/office/rebuild/uploads_path.h"
#include "tools/office/takeover/divergence.h"
#include "tools/office/takeover/journal.h"
#include "tools/office/takeover/leave.h"

namespace kembar::office {
namespace {

using ::testing::ElementsAre, ::testing::HasSubstr, ::testing::IsEmpty;

TakeoverFacts ReadySite() {
  return {
      .site = "jambi",
      .lost = {"tebo"},
      .switches = true,
      .starts_agent = true,
      .database = DatabaseFacts{.name = "epns_prod",
                                .office_version = 130'004,
                                .bytes = 100,
                                .version = 130'020,
                                .free_bytes = 100},
      .directory = DirectoryFacts{
          .dir = "/files",
          .lacking_bytes = 100,
          .disks = {{.dir = "/files", .device = 7, .files = 3, .bytes = 100, .free_bytes = 100}},
          .owner = "app:app"}};
}

TEST(Agenda, AReadySiteDoesEveryStep) {
  const TakeoverAgenda plan = MakeAgenda(ReadySite());
  EXPECT_THAT(plan.lacks, IsEmpty());
  EXPECT_THAT(plan.warnings, IsEmpty());
  EXPECT_EQ(std::ranges::count(plan.steps, Msg(), &PlannedStep::text), 0);
}

TEST(Agenda, RefusesALogThatHasNeverHeldData) {
  TakeoverFacts facts{.site = "kerinci"};
  EXPECT_THAT(MakeAgenda(facts).lacks, IsEmpty());  // it has imported packages
  facts.empty_log = Status(Code::kPrecondition, Msg::Plain("empty"));
  EXPECT_TRUE(MakeAgenda(facts).lacks.at(0).blocks);
}

TEST(Agenda, NamesEachLackAndWhetherItStopsTheTakeover) {
  struct Case {
    void (*change)(TakeoverFacts*);
    const char* phrase;
    bool blocks;
  };
  const Case cases[] = {
      {[](TakeoverFacts* f) { f->database->can_be_recorded = false; }, "wal_level", true},
      {[](TakeoverFacts* f) { f->database->free_bytes = 99; }, "of free space", false},
      {[](TakeoverFacts* f) { f->database->not_agreed = {"postgis"}; }, "only a superuser", true},
      {[](TakeoverFacts* f) { f->database->prepared = 1; }, "prepared", true},
      {[](TakeoverFacts* f) { f->database->device = 7; }, "the files and the database", false},
      {[](TakeoverFacts* f) { f->directory->disks[0].free_files = 2; }, "inodes", true},
      {[](TakeoverFacts* f) { f->directory->in_the_way = "2026"; }, "/files/2026 is a link", true},
      {[](TakeoverFacts* f) { f->database->occupant = common::Occupant::kForeign; }, "not that of",
       true},
      {[](TakeoverFacts* f) { f->database->sessions = 1; }, "a program uses", true},
      {[](TakeoverFacts* f) { f->directory->disks[0].free_bytes = 99; }, "the files need", true},
      {[](TakeoverFacts* f) { f->directory->disks[0].node_bytes = 1; }, "the node's copies", false},
      {[](TakeoverFacts* f) { f->directory->missing_user = "app"; }, "no user app", true},
      {[](TakeoverFacts* f) { f->agent_lacks.emplace_back(Code::kIo, Msg("no agent")); }, "agent",
       true}};
  for (const Case& one : cases) {
    TakeoverFacts facts = ReadySite();
    one.change(&facts);
    const TakeoverAgenda plan = MakeAgenda(facts);
    ASSERT_EQ(plan.lacks.size(), 1U) << one.phrase;
    EXPECT_THAT(plan.lacks[0].result.message(), HasSubstr(one.phrase));
    EXPECT_EQ(plan.lacks[0].blocks, one.blocks) << one.phrase;
  }
}

TEST(Agenda, AsksForTheFolderIfThisServerDoesNotConfirmTheOfficesPath) {
  using enum OfficePath;
  TakeoverFacts facts = ReadySite();
  for (const OfficePath found : {kMissing, kOtherOwner, kHasHiddenFiles, kHasFiles, kUnusable}) {
    facts.directory = {
        .dir = "", .office_dir = "/srv/my files", .office_path = found, .owner = "app:app"};
    const TakeoverAgenda plan = MakeAgenda(facts);
    ASSERT_EQ(plan.lacks.size(), 1U);
    EXPECT_TRUE(plan.lacks[0].blocks);
    EXPECT_THAT(plan.lacks[0].result.message(), HasSubstr("/srv/my files"));
    EXPECT_THAT(plan.lacks[0].result.hint(),
                HasSubstr(std::string("kembarctl takeover --dry-run --remember --dir ") +
                          (found == kUnusable ? "DIR" : "'/srv/my files'")));
    EXPECT_THAT(plan.warnings, IsEmpty());
  }
}

TEST(UploadsPath, TheUsualOneCountsOnlyIfTheLogNamesNoOther) {
  const auto chosen = [](const std::string& office, const TakeoverSetting& setting = {}) {
    restore::FilesCopy files;
    files.office.dir = office;
    return ChooseDirectory(setting, files).dir;
  };
  for (const char* office : {"", "/home/file/file_prod", "/home/file/file_prod/"})
    EXPECT_EQ(chosen(office), "/home/file/file_prod") << office;
  for (const char* office : {"/nonexistent/uploads", "/usr", "/", "uploads", "/usr/../srv"})
    EXPECT_EQ(chosen(office), "") << office;
  TakeoverSetting setting;
  setting.local.former_dir = "/srv/former";
  EXPECT_EQ(chosen("/nonexistent/uploads", setting), "/srv/former");
  setting.options.dir = "/srv/typed";
  EXPECT_EQ(chosen("/nonexistent/uploads", setting), "/srv/typed");
}

TEST(Agenda, AcceptsOnlyALossThatItShowsAndThatIsNeeded) {
  TakeoverFacts facts = ReadySite();
  facts.accept_loss = true;
  facts.database->not_agreed = {"earthdistance"};
  const restore::Losses losses = {{restore::LossKind::kExtension}};
  EXPECT_TRUE(MakeAgenda(ReadySite(), losses).lacks.at(0).blocks);
  const TakeoverAgenda plan = MakeAgenda(facts, losses);
  ASSERT_EQ(plan.lacks.size(), 1U);
  EXPECT_TRUE(plan.lacks[0].blocks);
  EXPECT_THAT(plan.lacks[0].result.hint(),
              HasSubstr("kembarctl takeover --dry-run --remember --extension earthdistance"));
}

TEST(Agenda, ReplacesAResultOrAPlaceInDoubtOnlyIfAPersonAsks) {
  for (const common::TargetState standing :
       {common::TargetState::kOwnResult, common::TargetState::kUndetermined}) {
    TakeoverFacts facts = ReadySite();
    facts.real = {.to = "jambi", .without = {"tebo"}, .set_aside = "other"};
    facts.accept_loss = true;
    facts.database->state_report.state = standing;
    EXPECT_THAT(
        MakeAgenda(facts).lacks.at(0).result.hint(),
        testing::EndsWith("kembarctl takeover --to jambi --without tebo --set-aside epns_prod"));
    facts.may_replace = true;
    EXPECT_THAT(MakeAgenda(facts).lacks, IsEmpty());
  }
}

TEST(TakeoverOptions, APrintedCommandHasEachOption) {
  for (const common::TakeoverOption& option : common::TakeoverOptionTable()) {
    common::TakeoverOptions options, completed;
    std::string expected = "kembarctl takeover " + std::string(option.name);
    std::visit(
        [&]<class Value>(Value common::TakeoverOptions::*member) {
          if constexpr (std::is_same_v<Value, bool>) {
            options.*member = true;
          } else {
            options.*member = Value{"a; b"};
            expected += " 'a; b'";
          }
        },
        option.value);
    EXPECT_EQ(common::TakeoverCommand(options), expected);
    EXPECT_EQ(common::TakeoverCommand(options, option.name), "kembarctl takeover");
    common::AddRemembered(options, &completed);
    EXPECT_EQ(common::TakeoverCommand(completed),
              option.key.empty() ? "kembarctl takeover" : expected);
  }
}

TEST(Divergence, NeedsNoHostName) {
  const WriterInstance alike{.host = "lpse", .machine = "same", .place = "port=5432 dbname=epns"};
  const std::vector<common::RecordedWriterInstance> instances = {
      {alike, 500, "jambi", true}, {alike, 300, "tebo"}, {alike, 10, "tebo"}};
  const auto divergence = [&instances](const common::DatabaseCanary& canary, bool is_writer,
                                       const char* machine = "same") {
    const Divergence found =
        FindDivergence(instances, {machine, "dbname=epns", true, is_writer, 900, canary});
    return std::vector{found.first, found.reached, found.nearest, found.last};
  };
  EXPECT_THAT(divergence({common::CanarySign::kEarlier, 450, 510}, false, "renamed"),
              ElementsAre(10, 450, 499, 499));
  EXPECT_THAT(divergence({common::CanarySign::kStrange}, false), ElementsAre(10, 499, 499, 499));
  EXPECT_THAT(divergence({common::CanarySign::kEarlier, 600, 620}, true),
              ElementsAre(500, 600, 619, 900))
      << "it was set back";
  EXPECT_THAT(divergence({}, true), ElementsAre(500, 0, 900, 900));
  EXPECT_THAT(divergence({}, false, "renamed"), ElementsAre(0, 0, 900, 900));
}

TEST(TakeoverMove, DoesNotAdmitTheOldServerUnderTheSameName) {
  const WriterInstance old{
      .host = "lpse", .machine = "same", .system = "first boot", .place = "/files", .run = "1"};
  WriterItems items{.claim = WriterClaim{"id", old}, .stop = WriterOrder{"id"}};
  items.Add("writer/s/move", EncodeWriterOrder({.of = "id", .host = "lpse", .mark = "mark"}), 7, 0);
  WriterApplicant agent{
      {.host = "lpse", .machine = "same", .system = "next boot", .place = "/files", .run = "2"}};
  EXPECT_EQ(JudgeApplicant(items, agent, 1), WriterDecision::kStopped);
  agent.instance.machine = "of a copy";
  EXPECT_EQ(JudgeApplicant(items, agent, 1), WriterDecision::kRefuse);
  WriterApplicant unmounted{.instance = agent.instance, .bare = true};
  EXPECT_EQ(JudgeApplicant(items, unmounted, 1), WriterDecision::kTake);
  unmounted.instance.machine = old.machine;
  EXPECT_EQ(JudgeApplicant(items, unmounted, 1), WriterDecision::kStopped);
  agent.mark = "mark";
  EXPECT_EQ(JudgeApplicant(items, agent, 1), WriterDecision::kTake);
}

TEST(Departure, ASourceIsElsewhereIfItHasMovedAwayOrAnotherAgentLives) {
  const WriterInstance here{.machine = "jambi", .place = "host=/run port=5432 dbname=epns"};
  const WriterInstance there{.machine = "tebo", .place = here.place};
  OwnSourceFacts own{.machine = "jambi", .place = "dbname=epns", .is_database = true};
  const auto is_elsewhere = [&own](const WriterInstance& instance, const WriterInstance& former,
                                   bool offered = false) {
    WriterItems items{.claim = WriterClaim{"id", instance, former}};
    if (offered) items.move = WriterOrder{.of = "id", .time_us = 1};
    return IsRecordedElsewhere(items, own, 2);
  };
  EXPECT_TRUE(is_elsewhere(there, here));
  EXPECT_FALSE(is_elsewhere(there, here, /*offered=*/true));
  EXPECT_FALSE(is_elsewhere(here, there));
  EXPECT_FALSE(is_elsewhere(here, here));
  EXPECT_FALSE(is_elsewhere(there, {}));  // this may be the new server of a lost one
  own.writer_lives = true;
  EXPECT_TRUE(is_elsewhere(there, {}));
  own.writer_is_hidden = true;
  EXPECT_FALSE(is_elsewhere(here, {}));
  EXPECT_TRUE(is_elsewhere(there, {}));
  own.writer_is_hidden = false;
  own.writer_is_ours = true;
  EXPECT_FALSE(is_elsewhere(here, {}));
}

TEST(Agenda, WarnsOfANewerServerAndLetsTheOfficeReturnToItsOwn) {
  TakeoverFacts facts = ReadySite();
  facts.database->version = 150'000;
  EXPECT_THAT(English(MakeAgenda(facts).warnings), ElementsAre(HasSubstr("during a failback")));
  std::swap(facts.database->version, facts.database->office_version);
  EXPECT_THAT(MakeAgenda(facts).lacks, IsEmpty());
}

TEST(Agenda, NamesAnotherTimeZoneAndDoesNotBlock) {
  const auto warnings = [](const ZoneFacts& zones) {
    TakeoverFacts facts = ReadySite();
    facts.database->zones = zones;
    EXPECT_THAT(MakeAgenda(facts).lacks, IsEmpty());
    return English(MakeAgenda(facts).warnings);
  };
  EXPECT_THAT(warnings({.here = "WIB"}), IsEmpty());
  EXPECT_THAT(warnings({.here = "WITA", .office = "WITA", .database = "WIB"}), IsEmpty());
  EXPECT_THAT(warnings({.here = "UTC", .office = "UTC", .database = "WIB"}), IsEmpty());
  EXPECT_THAT(warnings({.here = "WIB", .office = "WITA", .database = "WIB"}),
              ElementsAre(HasSubstr("timedatectl set-timezone Asia/Makassar")));
  EXPECT_THAT(warnings({.here = "UTC", .database = "WIT"}),
              ElementsAre(HasSubstr("the office's database has WIT")));
  EXPECT_THAT(warnings({.here = "WITA", .office = "WIB", .was_office = true}),
              ElementsAre(HasSubstr("It was WITA earlier, so decide")));
  EXPECT_THAT(warnings({.here = "WIB", .office = "WITA", .java = "WIB"}),
              ElementsAre(::testing::EndsWith("\n  timedatectl set-timezone Asia/Makassar\n"
                                              "  echo Asia/Makassar >/etc/timezone")));
  EXPECT_THAT(warnings({.here = "WITA", .office = "WITA", .java = "WIB"}),
              ElementsAre(::testing::EndsWith("SPSE:\n  echo Asia/Makassar >/etc/timezone")));
  EXPECT_THAT(warnings({.here = "WITA", .office = "WITA", .java = "WITA"}), IsEmpty());
}

TEST(TakeoverRoles, AreWrittenAnewAndChangeNoRoleOfThisServer) {
  history::CapturedDatabase captured;
  const std::pair<const char*, const char*> objects[] = {
      {"epns", "CREATE ROLE epns LOGIN"},
      {"jahat", "CREATE ROLE jahat SUPERUSER"},
      {"admin", "CREATE ROLE admin"},
      {"lokal", "CREATE ROLE lokal"},
      {"pg_read_server_files", "CREATE ROLE pg_read_server_files"},
      {"admin TO epns", "GRANT admin TO epns"},
      {"lokal TO epns", "GRANT lokal TO epns"},
      {"epns TO jahat", "GRANT epns TO jahat"},
      {"epns TO lokal", "GRANT epns TO lokal WITH ADMIN OPTION"},
      {"epns x", "ALTER ROLE postgres SET search_path TO x"},
      {"lokal timezone", "ALTER ROLE lokal SET timezone TO 'UTC'"},
      {"epns timezone", "ALTER ROLE epns SET timezone TO 'UTC'"}};
  for (const auto& [name, sql] : objects) {
    captured.pre_data.append("--\n-- Name: ").append(name);
    captured.pre_data.append("; Type: ROLE; Schema: -; Owner: -\n--\n\n").append(sql) += ";\n\n";
  }
  const Result<RolePlan> plan =
      PlanRoles(captured, {.owner = "admin"}, {{"admin", true}, {"lokal", false}});
  ASSERT_OK(plan);
  std::string sql;
  for (const restore::SchemaObject& statement : plan->statements) sql += statement.sql;
  EXPECT_EQ(
      sql,
      "CREATE ROLE \"epns\" LOGIN;\nCREATE ROLE \"jahat\";\nCREATE ROLE \"spse_owner\" LOGIN;\n"
      "GRANT \"epns\" TO \"jahat\";\nALTER ROLE \"epns\" SET timezone TO 'UTC';\n");
  EXPECT_EQ(plan->settings.at(0).sql,
            "ALTER ROLE \"lokal\" IN DATABASE current SET timezone TO 'UTC';\n");
  EXPECT_THAT(plan->powerful, ElementsAre("admin"));
  EXPECT_EQ(plan->owner, "spse_owner");
}

TEST(TakeoverOffice, TakesOnlyWhatIsOnItsLists) {
  const mapping::DatabaseOffice office = mapping::DecodeDatabaseOffice(R"({
      "version": -1, "name": "a\nb", "owner": 7, "collate": "../x", "ctype": "id_ID.UTF-8",
      "settings": {"timezone": "Asia/Jakarta", "lc_time": "/x", "archive_command": "x"},
      "keys": {"dsn": "x", "wal_dir": "/x", "guard": false, "slot": "other", "settle_ms": "1",
               "include": [["a"]], "exclude": ["a\n[sink]"], "canary_every_s": 5}})");
  EXPECT_EQ(office.version, 0);
  EXPECT_EQ(office.name + office.owner + office.collate + office.ctype, "id_ID.UTF-8");
  EXPECT_THAT(office.settings, ElementsAre(testing::Pair("timezone", "Asia/Jakarta")));
  EXPECT_THAT(office.keys, ElementsAre(testing::Pair("canary_every_s", "5")));
  EXPECT_EQ(mapping::DecodeDatabaseOffice(mapping::EncodeOffice(office)).keys, office.keys);
  EXPECT_THAT(mapping::DecodeDatabaseOffice(std::string(100'000, '[')).keys, IsEmpty());
  EXPECT_THAT(mapping::DecodeObjectOwners(R"({"others": {"1; --": "a", "7": "b"}})").others,
              ElementsAre(testing::Pair(7U, "b")));
}

TEST(TakeoverJournal, CountsUntilTheSourceMovesOn) {
  TakeoverJournal journal;
  journal.writers["s"] = {"first", "run1"};
  const auto is_current = [&journal](const WriterClaim& claim, const char* stopped) {
    WriterItems items;
    items.claim = claim;
    items.stop = WriterOrder{stopped};
    return IsCurrent(journal, {{"s", items}});
  };
  const WriterInstance tebo{.host = "tebo", .run = "run1"}, jambi{.host = "jambi", .run = "run2"};
  EXPECT_TRUE(is_current({"first", tebo}, "first"));
  EXPECT_FALSE(is_current({"first", tebo}, "none")) << "the old agent records again";
  EXPECT_FALSE(is_current({"second", jambi, tebo}, "first")) << "this server has no agent yet";
  journal.progress.phase = TakeoverPhase::kConfigured;
  EXPECT_TRUE(is_current({"second", jambi, tebo}, "first"));
  EXPECT_FALSE(is_current({"third", tebo, jambi}, "third")) << "the office has gone home";
}

}  // namespace
}  // namespace kembar::office
