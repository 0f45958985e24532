// SPDX-License-Identifier: Apache-2.0
// access_test.cc — what the agent lacks at a server, why a login has failed, and what to type then.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "replicator/base/cause.h"
#include "replicator/base/postgres_command.h"
#include "tests/unit/assert_ok.h"
#include "tools/common/postgres/access_plan.h"
#include "tools/common/postgres/login_errors.h"

namespace kembar::postgres {
namespace {

using ::testing::AllOf;
using ::testing::EndsWith;
using ::testing::HasSubstr;
using ::testing::Not;
using ::testing::StartsWith;

constexpr char kLocalPlace[] = "host=/var/run/postgresql port=5433 dbname=epns";
constexpr char kRemotePlace[] = "host=db.local port=5432 dbname=epns";

TEST(PsqlCommand, ReachesOnlyTheServerOfItsPlace) {
  EXPECT_EQ(PsqlCommand(kLocalPlace, {"SELECT f('a')", "SELECT '$1'"}, true),
            "runuser -u postgres -- psql -p 5433 -d epns "
            R"sh(-c "SELECT f('a')" -c 'SELECT '\''$1'\''')sh");
  EXPECT_EQ(PsqlCommand("host=/srv/my pg port=1 dbname=port=2", {}, true),
            R"(runuser -u postgres -- psql -h '/srv/my pg' -p 1 -d 'dbname='\''port=2'\''')");
  for (const char* unknown : {"", "host=? port=? dbname=?", "/home/file"})
    EXPECT_EQ(PsqlHint(unknown, {}, true).English(), "runuser -u postgres -- psql -p PORT -d NAME");
  EXPECT_EQ(PsqlHint("host=127.0.0.1 port=7 dbname=a", {}).English(),
            "runuser -u postgres -- psql -p 7");
  EXPECT_EQ(PsqlHint(kRemotePlace, {}).English(),
            "as root on db.local: runuser -u postgres -- psql -p 5432");
}

// The server speaks German.
Status RefusedWith(const std::string& sqlstate, const std::string& text = "nein",
                   const std::string& routine = "InitPostgres") {
  const std::string head = "connection to server at \"10.1.0.9\", port 5432 failed: SCHWER:  ";
  return ExplainFailedLogin({.error = head + text + "\n",
                             .verbose = head + sqlstate + ": " + text + "\nLOCATION:  " + routine,
                             .user = "kembar",
                             .database = "epns"});
}

TEST(FailedLogin, IsJudgedByItsSqlstate) {
  const auto verdict = [](const Status& one) { return std::pair(one.code(), one.cause()); };
  EXPECT_EQ(verdict(RefusedWith("28000")), std::pair(Code::kInvalid, Cause::kLoginRefused));
  EXPECT_EQ(verdict(RefusedWith("28P01")), std::pair(Code::kInvalid, Cause::kPasswordWanted));
  EXPECT_EQ(verdict(RefusedWith("3D000")), std::pair(Code::kInvalid, Cause::kNoDatabase));
  EXPECT_EQ(verdict(RefusedWith("42501")), std::pair(Code::kInvalid, Cause::kAccessLacking));
  EXPECT_EQ(verdict(RefusedWith("57P03")), std::pair(Code::kUnavailable, Cause::kServerDown));
  EXPECT_EQ(verdict(RefusedWith("53300")), std::pair(Code::kUnavailable, Cause::kServerFull));
  EXPECT_EQ(verdict(RefusedWith("53300", "zu viele", "InitializeSessionUserId")),
            std::pair(Code::kInvalid, Cause::kLoginRefused));
  EXPECT_EQ(RefusedWith("53300", "mehr als max_wal_senders").cause(), Cause::kAccessLacking);
  EXPECT_THAT(RefusedWith("28000", "kein pg_hba.conf-Eintrag für Host »10.1.0.5«").hint(),
              EndsWith(": host \"epns\" kembar 10.1.0.5/32 scram-sha-256"));
}

TEST(FailedLogin, TellsAStoppedServerFromASilentHost) {
  const auto cause = [](const char* error, bool over_socket) {
    EXPECT_FALSE(HasServersError(error));
    return ExplainFailedLogin({.error = error, .verbose = "", .over_socket = over_socket}).cause();
  };
  EXPECT_EQ(cause("failed: Connection refused\n\tIs the server running?", false),
            Cause::kServerDown);
  EXPECT_EQ(cause("failed: No route to host", false), Cause::kServerUnreachable);
  EXPECT_EQ(cause("failed: Connection refused\nfailed: timeout expired", false),
            Cause::kServerUnreachable);
  EXPECT_EQ(cause("failed: timeout expired", true), Cause::kNone);
}

TEST(FailedLogin, SaysWhereToLookIfALocalServerIsSilent) {
  const auto hint = [](const char* error) {
    return ExplainFailedLogin({.error = error, .verbose = "", .over_socket = true}).hint();
  };
  EXPECT_THAT(hint("failed: timeout expired"), EndsWith("ps -u postgres -o pid,stat,cmd"));
  EXPECT_EQ(hint("failed: Permission denied"), "");
}

TEST(FailedLogin, IsOneLineInAnAlarm) {
  const auto brief = [](const char* error, const char* place) {
    return BriefLoginError(ExplainFailedLogin({.error = error, .verbose = "", .where = place}))
        .ToString();
  };
  EXPECT_EQ(brief("failed: No such file or directory", kLocalPlace),
            "PostgreSQL on port 5433 is not running");
  EXPECT_EQ(brief("failed: No route to host", kRemotePlace),
            "PostgreSQL on db.local, port 5432 is unreachable: No route to host");
  EXPECT_THAT(
      brief("could not translate host name \"db.local\" to address: Try again", kRemotePlace),
      EndsWith("unreachable: could not translate host name \"db.local\" to address: Try again"));
  EXPECT_EQ(brief("failed: FATAL:  no\nconnection to server failed: FATAL:  no", kLocalPlace),
            "cannot connect to PostgreSQL on port 5433: no");
  EXPECT_THAT(brief("failed: SSL error", kLocalPlace), EndsWith("failed: SSL error"));
}

PostgresFacts ServerOfWorkingAgent() {
  return {.database = "epns",
          .service = "",
          .wal_level = "logical",
          .slots_max = 10,
          .senders_max = 10,
          .role_exists = true,
          .role_replicates = true,
          .role_creates = true,
          .hba_admits = true};
}

TEST(Access, WhatIsOptionalIsOnlyAWarning) {
  PostgresFacts facts = ServerOfWorkingAgent();
  EXPECT_OK(JudgeAccess(facts, {kLocalPlace, true}).warning);
  facts.roles_lacking = {"owner_of_excluded", "pg_read_all_stats"};
  facts.wal_unlimited = true;
  facts.hba_admits = false;
  const CheckResult check = JudgeAccess(facts, {kLocalPlace, true});
  EXPECT_OK(check.result);
  EXPECT_THAT(check.warning.message(), HasSubstr("pg_read_all_stats"));
}

TEST(Access, EachLackThatHindersLeadsToProtect) {
  using Harm = void (*)(PostgresFacts*);
  for (const Harm harm : std::initializer_list<Harm>{
           [](auto* f) { f->role_exists = f->role_replicates = f->role_creates = false; },
           [](auto* f) { f->role_replicates = false; }, [](auto* f) { f->role_creates = false; },
           [](auto* f) { f->role_shut_out = true; },
           [](auto* f) { f->taken_objects = {"PUBLICATION kembar"}; },
           [](auto* f) { f->hba_refuses = std::exchange(f->hba_admits, false); },
           [](auto* f) { f->at_next_start["wal_level"] = "replica"; },
           [](auto* f) { f->slots_of_others = 9; }, [](auto* f) { f->senders_max = 0; }}) {
    PostgresFacts facts = ServerOfWorkingAgent();
    harm(&facts);
    const Status fault = JudgeAccess(facts, {kLocalPlace, true}).result;
    EXPECT_EQ(fault.cause(), Cause::kAccessLacking) << fault.ToString();
    EXPECT_EQ(fault.command(), "sudo kembarctl protect");
  }
}

TEST(Access, AnotherMachineGetsAllStatementsAtOnce) {
  PostgresFacts facts = ServerOfWorkingAgent();
  facts.role = "agen";
  facts.role_creates = false;
  facts.roles_lacking = {"epns", "pg_read_all_stats"};
  facts.foreign_tables = {{{"public", "paket"}, "epns"}, {{"public", "lama"}, "postgres", true}};
  facts.plain_owner = "epns";
  const Status fault = JudgeAccess(facts, {kRemotePlace}).result;
  EXPECT_THAT(fault.hint(),
              AllOf(StartsWith("as root on db.local: "), HasSubstr(R"(GRANT "epns" TO "agen")"),
                    HasSubstr("pg_read_all_stats"), HasSubstr("GRANT CONNECT, CREATE")));
  EXPECT_EQ(fault.command(), "") << "it must not be typed on this machine";
  EXPECT_THAT(JudgeForeignTables(facts, kLocalPlace).command(),
              AllOf(HasSubstr(R"("lama" OWNER TO "epns")"), Not(HasSubstr("paket"))));
}

}  // namespace
}  // namespace kembar::postgres
