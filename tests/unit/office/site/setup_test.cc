// SPDX-License-Identifier: Apache-2.0
// setup_test.cc — the decisions of `init`, `protect`, `doctor` and `support`.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/unit/assert_ok.h"
#include "tools/kembarctl/setup/support_filter.h"
#include "tools/office/site/initial_sync.h"
#include "tools/office/site/postgres_plan.h"
#include "tools/office/site/receivers.h"
#include "tools/office/site/site_files.h"

namespace kembar::office {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::Not;

TEST(InitPorts, FollowTheNodeAndAvoidTheAgent) {
  EXPECT_EQ(HttpListenOf("10.1.0.5:7401"), "127.0.0.1:7481");
  EXPECT_EQ(HttpListenOf("[::1]:7403"), "127.0.0.1:7483");
  EXPECT_EQ(HttpListenOf("10.1.0.5:7410"), "127.0.0.1:7330");
  EXPECT_EQ(HttpListenOf("10.1.0.5:65535"), "127.0.0.1:65455");
  EXPECT_EQ(PageListenOf("10.1.0.5:7401"), "10.1.0.5:7443");
}

TEST(InitMail, TakesListsOfAddresses) {
  const MailReceivers mail{.to = {"a@x.id, b@x.id", "c@x.id"}};
  EXPECT_OK(CheckMailReceivers(mail));
  EXPECT_OK(CheckMailReceivers({}));
  EXPECT_EQ(MailReceiverKeys(mail),
            "to = [\"a@x.id\", \"b@x.id\", \"c@x.id\"]\nserver = \"localhost:25\"\n");
}

TEST(InitMail, RefusesWhatCannotBeRight) {
  for (const char* to : {"", "piket", "@x.id", "a@", "a@x.id,", "a@x.id b@x.id", "a\n@x.id"}) {
    EXPECT_FALSE(CheckMailReceivers({.to = {to}}).ok()) << to;
  }
  for (const char* server : {"", "x.id", "x.id:0", "smtp://x.id:25"}) {
    EXPECT_FALSE(CheckMailReceivers({.server = server}).ok()) << server;
  }
}

// A server as its distribution installs it.
PostgresFacts NewPostgres(int version) {
  return {.database = "epns_prod",
          .version = version,
          .service = "postgresql-10.service",
          .wal_level = "replica",
          .wal_unlimited = version >= 130'000,
          .free_bytes = uint64_t{40} << 30,
          .slots_max = 10,
          .senders_max = 10,
          .roles_lacking = {"epns", "pg_read_all_stats"},
          .hba_admits = true};
}

PostgresFacts PreparedPostgres() {
  PostgresFacts facts = NewPostgres(100'006);
  facts.wal_level = "logical";
  facts.role_exists = facts.role_replicates = facts.role_creates = true;
  facts.roles_lacking.clear();
  return facts;
}

TEST(PostgresPlan, PreparesANewServer) {
  const PostgresFacts facts = NewPostgres(150'004);
  const PostgresPlan plan = *PlanPostgres(facts);
  EXPECT_THAT(plan.rights,
              ElementsAre("CREATE ROLE kembar LOGIN REPLICATION", "GRANT \"epns\" TO kembar",
                          "GRANT \"pg_read_all_stats\" TO kembar",
                          "GRANT CONNECT, CREATE ON DATABASE \"epns_prod\" TO kembar"));
  EXPECT_THAT(plan.settings, ElementsAre("ALTER SYSTEM SET wal_level = 'logical'",
                                         "ALTER SYSTEM SET max_slot_wal_keep_size = '20GB'"));
  EXPECT_TRUE(plan.restart);
  const std::string text = PlanText(facts, plan).English();
  for (const std::string& statement : plan.rights) EXPECT_THAT(text, HasSubstr(statement));
  for (const std::string& statement : plan.settings) EXPECT_THAT(text, HasSubstr(statement));
  EXPECT_THAT(text, HasSubstr("systemctl restart postgresql-10.service\nWarning: SPSE has no"));
}

TEST(PostgresPlan, SetsNoLimitThatTheVersionLacks) {
  const PostgresFacts facts = NewPostgres(100'006);
  const PostgresPlan plan = *PlanPostgres(facts);
  EXPECT_THAT(plan.settings, ElementsAre("ALTER SYSTEM SET wal_level = 'logical'"));
  EXPECT_THAT(PlanText(facts, plan).English(), HasSubstr("has no limit for the WAL"));
}

TEST(PostgresPlan, RestartsOnlyForSettingsThatNeedIt) {
  PostgresFacts facts = PreparedPostgres();
  EXPECT_TRUE(PlanPostgres(facts)->empty());
  facts.wal_unlimited = true;
  facts.free_bytes = uint64_t{600} << 20;
  facts.hba_admits = facts.role_replicates = false;
  PostgresPlan plan = *PlanPostgres(facts);
  EXPECT_THAT(plan.rights, ElementsAre("ALTER ROLE kembar LOGIN REPLICATION"));
  EXPECT_THAT(plan.settings, ElementsAre("ALTER SYSTEM SET max_slot_wal_keep_size = '300MB'"));
  EXPECT_EQ(plan.hba_line, "local \"epns_prod\" kembar peer");
  EXPECT_FALSE(plan.restart);
  EXPECT_THAT(PlanText(facts, plan).English(), Not(HasSubstr("restart")));

  facts = PreparedPostgres();
  facts.slots_of_others = 9;
  facts.senders_max = 0;
  plan = *PlanPostgres(facts);
  EXPECT_THAT(plan.settings, ElementsAre("ALTER SYSTEM SET max_replication_slots = '13'",
                                         "ALTER SYSTEM SET max_wal_senders = '4'"));
  EXPECT_TRUE(plan.restart);
  facts.service.clear();
  EXPECT_THAT(PlanText(facts, plan).English(), HasSubstr("restart PostgreSQL yourself"));
}

TEST(PostgresPlan, RefusesAStandbyAndAServerThatWouldNotStartAgain) {
  PostgresFacts facts = NewPostgres(100'006);
  facts.broken_file = "/data/postgresql.conf:12";
  EXPECT_THAT(PlanPostgres(facts).status().message(), HasSubstr("/data/postgresql.conf:12"));
  facts = PreparedPostgres();
  facts.standby = true;
  EXPECT_THAT(PlanPostgres(facts).status().message(), HasSubstr("standby"));
}

TEST(PostgresPlan, FindsTheServiceAndTheDatabase) {
  EXPECT_EQ(ServiceInCgroups("2:cpu:/\n1:name=systemd:/system.slice/postgresql-10.service\n"),
            "postgresql-10.service");
  EXPECT_EQ(ServiceInCgroups("0::/outer.service/system.slice/postgresql@15-main.service\n"),
            "postgresql@15-main.service");
  EXPECT_EQ(ServiceInCgroups("0::/user.slice/user-0.slice/session-3.scope\n"), "");

  const std::vector<FoundDatabase> found = {
      {"epns_latihan", "5432"}, {"epns_prod", "5432"}, {"epns_prod", "5433"}};
  EXPECT_EQ(ProposedDatabase(found), "epns_prod");
  EXPECT_EQ(ProposedDatabase({{"lpse", "5432"}}), "lpse");
  EXPECT_EQ(ProposedDatabase({{"lpse", "5432"}, {"latihan", "5432"}}), "");
  EXPECT_EQ(ChooseDatabase(found, "epns_latihan")->port, "5432");
  EXPECT_THAT(ChooseDatabase(found, "epns_prod").status().hint(), HasSubstr("--port 5433"));
  EXPECT_THAT(ChooseDatabase(found, "epns").status().hint(), HasSubstr("epns_latihan"));
}

TEST(SiteFiles, TellAnEditedAgentFileFromAnUneditedOne) {
  const RecordedSources recorded{"lpse 'tebo'", "/srv/file prod/", "5433"};
  common::AgentFile file{.text = "[agent]\n" + SourceSections(recorded, true),
                         .http = "",
                         .dsn = "host=/var/run/postgresql port=5433 dbname='lpse \\'tebo\\''",
                         .documents = recorded.documents};
  EXPECT_THAT(file.text, HasSubstr("name = \"lpse__tebo_\""));
  EXPECT_THAT(file.text, HasSubstr("name = \"file_prod\""));
  EXPECT_EQ(RecordedIfUnedited(file), recorded);
  file.text += "upload_limit = \"1MiB\"\n";
  EXPECT_EQ(RecordedIfUnedited(file), std::nullopt);
}

TEST(ThisServer, KnowsADaemonFromItsCheck) {
  const std::string agent = "kembar-agent";
  EXPECT_EQ(common::ConfigOfDaemon({"/usr/bin/kembar-agent", "--config", "a.toml"}, agent),
            "a.toml");
  EXPECT_EQ(common::ConfigOfDaemon({agent, "--config=a.toml"}, agent), "a.toml");
  EXPECT_EQ(common::ConfigOfDaemon({agent, "--config", "a.toml", "--check"}, agent), std::nullopt);
  EXPECT_EQ(common::ConfigOfDaemon({agent, "--guard", "--config", "a.toml"}, agent), std::nullopt);
  EXPECT_EQ(common::ConfigOfDaemon({"kembard", "--config", "a.toml"}, agent), std::nullopt);
  EXPECT_EQ(common::ConfigOfDaemon({}, agent), std::nullopt);
}

TEST(FirstCopy, IsFinishedOnlyWhenEachSourceHasCaughtUp) {
  const std::string rows = "# HELP x 1\nkembar_agent_lag_seconds{source=\"postgres/a\"} ";
  const std::string files = "\nkembar_agent_documents_lag_seconds{source=\"documents/a\"} ";
  EXPECT_FALSE(ParseInitialSyncStatus(rows + "+Inf" + files + "0\n", "{}").finished());
  EXPECT_FALSE(ParseInitialSyncStatus(rows + "1.5" + files + "+Inf\n", "{}").finished());
  EXPECT_TRUE(ParseInitialSyncStatus(rows + "1.5" + files + "0\n", "{}").finished());
  const std::string rush = "+Inf\nkembar_agent_documents_recovery_point_age_seconds ";
  EXPECT_TRUE(ParseInitialSyncStatus(rows + "1.5" + files + rush + "4\n", "{}").finished());
  EXPECT_FALSE(ParseInitialSyncStatus(rows + "1.5" + files + rush + "+Inf\n", "{}").finished());
  EXPECT_TRUE(ParseInitialSyncStatus(rows + "0\n", "{}").finished());
}

TEST(FirstCopy, KnowsTheAgentsAlarmsWhateverTheirWordsAre) {
  const InitialSyncStatus state = ParseInitialSyncStatus("", R"({"alarms": [7, {"severity": 7},
      {"id": "first-copy", "severity": "warning", "text": "a"},
      {"id": "newer", "severity": "critical", "text": "b", "advice": "c", "command": "d"},
      {"id": "capture-blocked", "severity": "critical", "text": "e"}]})");
  EXPECT_TRUE(state.is_initial_sync);
  EXPECT_EQ(state.alarm + state.advice + state.command, "bcd");
  const InitialSyncStatus other = ParseInitialSyncStatus("", R"({"alarms": [
      {"id": "capture-fails", "severity": "warning", "text": "the first copy is not finished"}]})");
  EXPECT_FALSE(other.is_initial_sync);
  EXPECT_EQ(other.alarm, "");
}

TEST(FirstCopy, ShowsTheShareAndTheTimeLeft) {
  const InitialSyncSize amount{.rows = 100, .row_bytes = 1'000, .files = 30, .file_bytes = 3'000};
  InitialSyncStatus state{.rows_finished = false, .files_finished = false};
  EXPECT_EQ(InitialSyncProgressText(amount, state, 0, 0).English(),
            "Initial sync: 0 %, 0 rows, 0 of 30 files");
  EXPECT_EQ(InitialSyncProgressText({.files = 30, .in_log = true}, state, 0, 0).English(),
            "The agent still compares the rows. It has read 0.");
  EXPECT_EQ(InitialSyncProgressText({.files = 30, .in_log = true}, {.files_finished = false}, 0, 0)
                .English(),
            "Compared: 0 %, 0 of 30 files");
  state.rows = 100;
  EXPECT_EQ(InitialSyncProgressText(amount, state, 0, 60'000).English(),
            "Initial sync: 25 %, 100 rows, 0 of 30 files, about 3 min left");
  state.files = 15;  // an earlier process of the agent has recorded them
  EXPECT_DOUBLE_EQ(ShareSynced(amount, state), 0.625);
  state.new_bytes = 9'000;
  EXPECT_LT(ShareSynced(amount, state), 1);
  state.rows_finished = state.files_finished = true;
  EXPECT_EQ(ShareSynced({}, state), 1);
}

TEST(SupportFilter, KeepsOnlyTheProgramsOwnWording) {
  using namespace std::string_literals;
  ctl::OwnWording wording;
  wording.Learn("\x01\x02 jalan desa\0source={} cannot read {}: {}\0Pengadaan Langsung\0"s);
  EXPECT_EQ(wording.Filter("source=db cannot read /up/jalan desa.pdf: Pengadaan Langsung 950000"),
            "source=… cannot read …");
  EXPECT_EQ(wording.Filter("read sandi=rahasia"), "…");
  EXPECT_EQ(wording.Filter(""), "");
}

TEST(SupportFilter, KeepsOnlyHarmlessValuesOfAConfiguration) {
  EXPECT_EQ(ctl::FilterConfig("[postgres]\nname = \"epns\"  # help\n"
                              "dsn = \"postgres://u:sandi@db/epns?sslpassword=kunci\"  # help\n"
                              "exclude = [\"public.jalan\"]  # help\nnew_key = \"sandi\"  # help\n"
                              "lag_warn_s = 60  # help\nretained_wal_warn = \"4GiB\"  # help\n"),
            "[postgres]\nname = \"epns\"\ndsn = \"host=db dbname=epns user=u …\"\nexclude = …\n"
            "new_key = …\nlag_warn_s = 60\nretained_wal_warn = \"4GiB\"\n");
}

}  // namespace
}  // namespace kembar::office
