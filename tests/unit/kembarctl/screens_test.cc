// SPDX-License-Identifier: Apache-2.0
// screens_test.cc — the main screens, made from fixed facts by the functions that print them.
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <unistd.h>

#include <filesystem>
#include <fstream>

#include "node/service/language.h"
#include "proto/wire/convert.h"
#include "replicator/base/cause.h"
#include "replicator/health/conditions/causes.h"
#include "replicator/health/conditions/gaps.h"
#include "replicator/text/package_texts.h"
#include "tests/unit/kembarctl/golden_screens.h"
#include "tools/common/status/next_steps.h"
#include "tools/kembarctl/packages/shown_package.h"
#include "tools/kembarctl/setup/doctor_text.h"
#include "tools/kembarctl/status/status_text.h"
#include "tools/office/leftovers/drill_records.h"
#include "tools/office/takeover/final_report.h"
#include "tools/office/takeover/preview_text.h"

namespace kembar::ctl {
namespace screens {
namespace {

using Nodes = std::vector<client::NodeView>;
using ::testing::HasSubstr;
using ::testing::Not;

constexpr const char* kDatabase = "postgres/epns_prod";
constexpr const char* kUploads = "documents/file_prod";
constexpr char kLostBid[] = "2023/11/Penawaran%20CV%20Maju.pdf";
constexpr char kOtherLostBid[] = "2023/11/Jaminan%20%28revisi%29.pdf";
constexpr char kSchool[] = "paket/10024402000", kCanal[] = "paket/10024388000",
               kClinic[] = "paket/10024217000";

constexpr int64_t Ago(int64_t seconds) { return common::kNow - seconds * 1'000'000; }

// ---- What the sites answer ----------------------------------------------------------------------

Drill PassedDrill(DrillKind kind) {
  Drill drill{.site = "jambi", .time_us = Ago(12 * 86'400), .result = DrillResult::kPassed};
  drill.kind = kind;
  drill.seconds = 94;
  drill.files = 5'210;
  return drill;
}

// For how many seconds a capture has sent nothing, and how old its recovery point is.
struct CaptureAge {
  int64_t silent = 0, point = 0;
};

void SetCaptures(client::NodeView* node, CaptureAge database, CaptureAge uploads) {
  v1::LogStatus* const log = common::LogOf(node);
  log->clear_sources();
  log->mutable_proof()->clear_captures();
  for (const auto& [name, age] : {std::pair(kDatabase, database), std::pair(kUploads, uploads)}) {
    v1::SourceStatus* const source = log->add_sources();
    source->set_source(name);
    source->set_last_index(90);
    source->set_silent_ms(age.silent * 1'000);
    source->set_place(std::string_view(name) == kUploads
                          ? "/home/file/file_prod"
                          : "host=/var/run/postgresql port=5432 dbname=epns_prod");
    v1::LogProof::Part* const capture = log->mutable_proof()->add_captures();
    capture->set_name(name);
    capture->set_time_us(Ago(age.point));
    capture->set_fresh(age.point < 90);
    capture->set_last_write_us(Ago(age.silent + 7));
  }
  for (v1::LogProof::Site& site : *log->mutable_proof()->mutable_sites())
    site.set_until_us(Ago(std::max(database.point, uploads.point)));
}

Nodes Office(CaptureAge database = {2, 3}, CaptureAge uploads = {11, 12}) {
  Nodes nodes = common::Both();
  for (client::NodeView& node : nodes) {
    SetCaptures(&node, database, uploads);
    v1::LogStatus* const log = common::LogOf(&node);
    log->set_home_site("tebo");
    log->set_application_site("tebo");
    log->set_drill(EncodeDrill(PassedDrill(DrillKind::kRehearsal)));
    log->mutable_packages()->set_complete(1'412);
  }
  return nodes;
}

void RaiseAtEachSite(Alarm alarm, Nodes* nodes) {
  alarm.log = "lpse";
  for (client::NodeView& node : *nodes) {
    if (node.reachable) ToProto(alarm, node.name, node.status.add_alarms());
  }
}

common::LogView SeenAt(const std::string& site, const Nodes& nodes) {
  common::LogView view = common::MakeLogView(nodes, "lpse");
  view.here = site;
  return view;
}

common::LogView Backlog() {
  Nodes nodes = Office({2, 3}, {11, 200});
  for (client::NodeView& node : nodes) {
    v1::LogProof::Part* const uploads = common::LogOf(&node)->mutable_proof()->mutable_captures(1);
    uploads->set_backlog_bytes(412'000'000);
    uploads->set_backlog_s(700);
    uploads->set_backlog_cause(std::string(CauseName(Cause::kBacklog)));
    common::LogOf(&node)->mutable_packages()->set_complete(1'410);
    common::LogOf(&node)->mutable_packages()->set_arriving(2);
  }
  Alarm stale{Condition::kSourceStale, {kUploads}};
  stale.cause = Cause::kBacklog;
  stale.since_us = Ago(200);
  RaiseAtEachSite(stale, &nodes);
  for (client::NodeView& node : nodes)
    ToProto({Condition::kRecoveryPointWaits, {kLostBid, kUploads}, "lpse"}, node.name,
            node.status.add_notes());
  return SeenAt("tebo", nodes);
}

Status ServerIsDown() {
  return Status(Code::kUnavailable,
                Msg("{} is not running", {Msg("PostgreSQL on port {}", {5432})}))
      .Because(Cause::kServerDown);
}

common::LogView PostgresDown() {
  Nodes nodes = Office({1, 30});
  Alarm fails{Condition::kCaptureFails, {ServerIsDown().message()}};
  fails.source = kDatabase;
  fails.since_us = Ago(27);
  fails.cause = Cause::kServerDown;
  RaiseAtEachSite(fails, &nodes);
  return SeenAt("tebo", nodes);
}

// The school has the later key, but the nearer deadline.
PackageLabels Tenders() {
  return {{kSchool,
           {kSchool, "10024760000",
            "Rehabilitasi Ruang Kelas SD Negeri 147 Desa Sumber Sari Kecamatan Rimbo Ulu",
            "Dinas Pendidikan dan Kebudayaan", Ago(-3'600)}},
          {kCanal,
           {kCanal, "10024711000", "Rehabilitasi Jaringan Irigasi Sumay", "Dinas Pekerjaan Umum",
            Ago(-86'400)}},
          {kClinic,
           {kClinic, "10024559000",
            "Rehabilitasi Ruang Rawat Inap dan Ruang Bersalin Puskesmas Sungai Bengkal Kecamatan "
            "Tebo Ilir (DAK Fisik Kesehatan 2023)",
            "Dinas Kesehatan dan Keluarga Berencana"}}};
}

PackageLabels AskTenders(const std::vector<std::string>& /*packages*/) { return Tenders(); }

// Two large bids were on the link, and the rows had passed them.
RecoveryAccount AccountOfDisaster() {
  RecoveryAccount account{Ago(740), Ago(543), FileProof::kFull};
  account.AddMissing(kSchool, kLostBid);
  account.AddMissing(kCanal, kOtherLostBid);
  return account;
}

StatusRecovery RecoveryOfDisaster(int64_t taken_over_us = 0) {
  return {AccountOfDisaster(), "jambi", taken_over_us};
}

void MissTwoBids(Nodes* nodes) {
  common::LogOf(&nodes->front())->mutable_packages()->set_complete(1'410);
  common::LogOf(&nodes->front())->mutable_packages()->set_incomplete(2);
  Alarm incomplete{Condition::kPackagesIncomplete, {"2"}};
  incomplete.subjects = {MarkedSubject(kSchool, "1"), MarkedSubject(kCanal, "2")};
  RaiseAtEachSite(incomplete, nodes);
}

common::LogView SiteLost() {
  Nodes nodes = Office({542, 543}, {551, 740});
  nodes[1] = common::Silent("tebo");
  v1::LogStatus* const log = common::LogOf(&nodes[0]);
  log->set_state(v1::LOG_STATE_NO_PRIMARY);
  log->set_primary_contact_ms_ago(540'000);
  log->set_in_sync_ms_ago(541'000);
  log->mutable_proof()->mutable_sites()->DeleteSubrange(0, 1);
  log->mutable_packages()->set_complete(1'410);
  log->mutable_packages()->set_arriving(2);
  RaiseAtEachSite({Condition::kNoPrimary}, &nodes);
  return SeenAt("jambi", nodes);
}

TakeoverRecord TakeoverOfDisaster() {
  return {.site = "jambi",
          .from = "tebo",
          .until_us = Ago(740),
          .time_us = Ago(120),
          .recovery = AccountOfDisaster()};
}

common::LogView AfterTakeover() {
  Nodes nodes = Office();
  nodes[1] = common::Silent("tebo");
  v1::LogStatus* const log = common::LogOf(&nodes[0]);
  log->set_role(v1::ROLE_PRIMARY);
  log->set_state(v1::LOG_STATE_SOLO);
  log->set_primary("jambi");
  log->set_application_site("jambi");
  v1::Config* const config = log->mutable_control()->mutable_config();
  *config->add_left_out() = config->members(0);
  config->mutable_members()->DeleteSubrange(0, 1);
  log->mutable_proof()->mutable_sites()->DeleteSubrange(0, 1);
  RaiseAtEachSite({Condition::kSolo}, &nodes);
  RaiseAtEachSite({Condition::kOneCopy}, &nodes);
  RaiseAtEachSite({Condition::kLeftOut, {"tebo"}}, &nodes);
  MissTwoBids(&nodes);
  log->mutable_packages()->set_complete(0);
  log->mutable_packages()->set_at_risk(1'410);
  common::LogView view = SeenAt("jambi", nodes);
  view.takeover = TakeoverOfDisaster();
  return view;
}

// ---- status and doctor --------------------------------------------------------------------------

// As `doctor` goes on when its checks and its probe of PostgreSQL have ended.
std::string Doctor(const common::LogView& view, std::vector<CheckResult> checks = {},
                   const std::vector<LocalFault>& in_postgres = {}) {
  checks.resize(view.here == view.office.application ? 32 : 14);
  const std::vector<NextStep> steps = DoctorSteps(view, view.here, checks, in_postgres);
  for (const LocalFault& fault : in_postgres) checks.push_back(CheckOfServerFault(fault, steps));
  return DoctorReport(view, checks, steps).Text();
}

CheckResult TeboIsUnreachable() {
  return {"peer",
          Status(Code::kUnavailable,
                 Msg("{} is not responding: {}", {"10.1.0.5:7401", Msg("no response")}),
                 Msg("is the network or VPN up?"))
              .Because(Cause::kNodeUnreachable),
          {},
          "kembard"};
}

TEST_F(GoldenScreens, Safe) {
  Expect("status-safe", [] { return StatusText(SeenAt("tebo", Office())); });
  Expect("doctor-safe", [] { return Doctor(SeenAt("tebo", Office())); });
}

TEST_F(GoldenScreens, Backlog) {
  Expect("status-backlog", [] { return StatusText(Backlog()); });
  Expect("doctor-backlog", [] { return Doctor(Backlog()); });
}

TEST_F(GoldenScreens, PostgresDown) {
  Expect("status-postgres-down", [] { return StatusText(PostgresDown()); });
  Expect("doctor-postgres-down", [] {
    const Msg error = Msg("the last error in PostgreSQL's log ({}) is: {}",
                          {"/var/log/postgresql/postgresql-15-main.log",
                           "FATAL:  invalid value for parameter \"shared_buffers\": \"2GBB\""});
    const NextStep step{.when = kDoesNotStart,
                        .text = Msg("correct the error in its log, and start PostgreSQL again"),
                        .command = "systemctl start postgresql@15-main"};
    return Doctor(PostgresDown(), {{"database", ServerIsDown(), {}, "kembar-agent"}},
                  {{Status(Code::kUnavailable, error).Because(Cause::kServerDown),
                    Layer::kPostgres,
                    {},
                    {step}}});
  });
}

TEST_F(GoldenScreens, SiteLost) {
  const LabelSource labels(AskTenders);
  Expect("status-site-lost", [] { return StatusText(SiteLost(), RecoveryOfDisaster()); });
  Expect("doctor-site-lost", [] { return Doctor(SiteLost(), {TeboIsUnreachable()}); });
  Set("LINES", "50");
  Expect(
      "status-site-lost-tall", [] { return StatusText(SiteLost(), RecoveryOfDisaster()); },
      2 * kLines);
}

TEST_F(GoldenScreens, ALateAccountNamesTheCommandThatWorksItOut) {
  StatusRecovery late{{.safe_until_us = AccountOfDisaster().safe_until_us}, "jambi"};
  late.command = "kembarctl report --at jambi";
  const std::string text = StatusText(SiteLost(), late);
  EXPECT_TRUE(text.starts_with("Critical: Tebo")) << text;
  EXPECT_THAT(text, HasSubstr("It is not known yet which files are missing. To find out: "
                              "kembarctl report --at jambi\n"));
}

TEST_F(GoldenScreens, AfterTakeover) {
  const LabelSource labels(AskTenders);
  Expect("status-after-takeover",
         [] { return StatusText(AfterTakeover(), RecoveryOfDisaster(Ago(120))); });
  Expect("doctor-after-takeover", [] { return Doctor(AfterTakeover(), {TeboIsUnreachable()}); });
}

TEST_F(GoldenScreens, FilesThatATakeoverLostGetOnlyTheirOwnSteps) {
  const LabelSource labels(AskTenders);
  Nodes nodes = Office();
  MissTwoBids(&nodes);
  common::LogView view = SeenAt("jambi", nodes);
  view.takeover = TakeoverOfDisaster();
  Expect("status-files-lost", [&view] { return StatusText(view, RecoveryOfDisaster(Ago(120))); });
  view.takeover->recovery->RemoveMissing(kLostBid);
  EXPECT_THAT(common::StepsText(NextSteps(common::SituationsIn(view))).English(),
              HasSubstr("deleted from the disk by mistake"));
}

TEST_F(GoldenScreens, OnlyAPlannedFailbackLeavesNoDoubtWhereSpseWorks) {
  Nodes nodes = Office();
  Alarm replaced{Condition::kWriterReplaced, {"spse-jambi", "/home/file/file_prod"}};
  RaiseAtEachSite(replaced, &nodes);
  common::LogView view = SeenAt("tebo", nodes);
  view.takeover = TakeoverRecord{.site = "tebo", .from = "jambi"};
  Expect("status-after-failback", [&view] { return StatusText(view); });
  view.takeover->until_us = Ago(740);
  EXPECT_THAT(common::StepsText(NextSteps(common::SituationsIn(view))).English(),
              HasSubstr("--spse-is-here"));
}

TEST_F(GoldenScreens, StatusLosesRowsOrRepeatsItsVerdictOnlyOnALowScreen) {
  const auto on_screen_of = [this](const char* lines) {
    Set("LINES", lines);
    return Screen("en", [] { return StatusText(PostgresDown()); });
  };
  const auto repeats = ::testing::ContainsRegex("^Warning: postgres.*\n\nWarning: postgres");
  EXPECT_THAT(on_screen_of("50"), ::testing::AllOf(HasSubstr("Restore drill"), Not(repeats)));
  EXPECT_THAT(on_screen_of("10"), ::testing::AllOf(HasSubstr("Restore drill"), repeats));
}

TEST_F(GoldenScreens, ALowScreenHasBothSitesOrNoneAndCountsTheTendersThatItLeavesOut) {
  const LabelSource labels(AskTenders);
  std::set<size_t> listed;
  for (int lines = 20; lines < 40; ++lines) {
    Set("LINES", std::to_string(lines));
    const std::string text =
        Screen("en", [] { return StatusText(SiteLost(), RecoveryOfDisaster()); });
    const auto has = [&text](const char* part) { return text.find(part) != text.npos; };
    EXPECT_EQ(has("mirror site  "), has("primary site  ")) << text;
    EXPECT_TRUE(has("2 tenders lack files.") && has("Not proven after")) << text;
    EXPECT_EQ(has("10024711000"), !has("not shown.")) << text;
    EXPECT_TRUE(has("10024760000") || !has("10024711000")) << text;
    listed.insert(size_t{has("10024760000")} + size_t{has("10024711000")});
  }
  EXPECT_EQ(listed, (std::set<size_t>{0, 1, 2}));
}

TEST_F(GoldenScreens, WhatTheAccountTellsIsNotRepeatedAsAlarms) {
  Nodes nodes = Office({1, 30});
  MissTwoBids(&nodes);
  common::LogView view = SiteLost();
  view.alarms.append_range(SeenAt("jambi", nodes).alarms);
  Set("LINES", "50");
  StatusRecovery recovery = RecoveryOfDisaster();
  EXPECT_THAT(StatusText(view, recovery), Not(HasSubstr("packages are incomplete")));
  // Somebody has accepted one gap, but not the site that raises this alarm.
  recovery.account.accepted.insert(recovery.account.missing.extract(kSchool));
  EXPECT_THAT(StatusText(view, recovery), HasSubstr("2 packages are incomplete"));
}

TEST_F(GoldenScreens, AGapThatBothSitesHaveAcceptedIsShownOnceAndGivesWayToTheTable) {
  Nodes nodes = Office({1, 30});
  for (client::NodeView& node : nodes) {
    Alarm gap{Condition::kPackagesIncomplete, {"1"}, "lpse"};
    gap.subjects = {MarkedSubject(kSchool, "1")};
    gap.accepted_by = node.name == "tebo" ? "siti" : "budi";
    gap.reason = "the committee knows";
    ToProto(gap, node.name, node.status.add_notes());
  }
  common::LogView view = PostgresDown();
  view.notes = SeenAt("tebo", nodes).notes;
  ASSERT_EQ(view.notes.size(), 2U);
  Set("LINES", "50");
  const std::string whole = StatusText(view);
  EXPECT_THAT(whole, HasSubstr("accepted by budi, siti: the committee knows."));
  EXPECT_EQ(whole.find(kSchool), whole.rfind(kSchool));
  Set("LINES", "24");
  EXPECT_THAT(Screen("en", [&view] { return StatusText(view); }),
              ::testing::AllOf(HasSubstr("Packages  "), Not(HasSubstr("accepted by"))));
}

// ---- takeover -----------------------------------------------------------------------------------

office::TakeoverFacts FactsOfJambi() {
  office::TakeoverFacts facts{
      .site = "jambi", .lost = {"tebo"}, .switches = true, .starts_agent = true};
  facts.database = {.name = "epns_prod", .office_version = 150'004, .version = 150'004};
  facts.directory = {.dir = "/home/file/file_prod",
                     .files = 5'388,
                     .lacking_bytes = 8'200'000'000,
                     .owner = "appserv:appserv"};
  return facts;
}

office::TakeoverPreview PreviewOfDisaster(const office::TakeoverFacts& facts) {
  const std::set<std::string> lost = {kLostBid, kOtherLostBid};
  const std::set<std::string> differing = {"2023/10/Daftar%20Harga.xlsx"};
  const restore::Losses losses = {
      {restore::LossKind::kMissingFiles,
       Msg("the log lacks these needed files: {}", {restore::AbbreviatedList(lost)}),
       lost,
       {.files = 2, .packages = {kSchool, kCanal}}},
      {restore::LossKind::kPassedOver,
       Msg("these files come back in an earlier version, because the rows of their last change "
           "have not arrived: {}",
           {restore::AbbreviatedList(differing)}),
       differing,
       {.files = 1, .packages = {kClinic}}}};
  return {.site = "jambi",
          .agenda = office::MakeAgenda(facts, losses),
          .account = AccountOfDisaster(),
          .losses = losses,
          .more_may_come = true,
          .log = "lpse",
          .labels = Tenders()};
}

std::string DryRun(const office::TakeoverFacts& facts, const office::TakeoverPreview& preview) {
  const office::DrillRecords drill_records = {{80, PassedDrill(DrillKind::kWhole)}};
  return Say(
      office::DryRunText(preview, office::ExpectTakeoverTime(drill_records, facts).text, ""));
}

TEST_F(GoldenScreens, DryRun) {
  office::TakeoverFacts facts = FactsOfJambi();
  const auto after_disaster = [&facts] { return DryRun(facts, PreviewOfDisaster(facts)); };
  Expect("takeover-dry-run", after_disaster, 2 * kLines);
  facts.lost.clear();
  facts.database->occupant = common::Occupant::kForeign;
  Expect("takeover-dry-run-not-ready", [&facts] {
    return DryRun(facts, {"jambi", office::MakeAgenda(facts)});
  });
}

TEST_F(GoldenScreens, TakeoverWithALoss) {
  // The command for the password names psql by its path, unless PATH leads to it.
  const std::filesystem::path programs =
      ::testing::TempDir() + "kembar-screens-" + std::to_string(getpid());
  std::filesystem::create_directories(programs);
  std::ofstream(programs / "psql").put('\n');
  Set("PATH", programs);
  const office::TakeoverPreview preview = PreviewOfDisaster(FactsOfJambi());
  office::TakeoverJournal journal;
  journal.site = "jambi";
  journal.site_lost = journal.newest = journal.progress.agent_started = true;
  journal.database = "epns_prod";
  journal.dir = "/home/file/file_prod";
  journal.place = "host=/var/run/postgresql port=5432 dbname=epns_prod";
  journal.logins = {"epns"};
  journal.recovery = AccountOfDisaster();
  journal.safe_until_us = journal.recovery.safe_until_us;
  journal.shown = journal.losses = preview.losses;
  journal.shown_account =
      office::AccountText(journal.Account(), Tenders(), journal.site, journal.log);
  const auto end = [&journal](bool below_plan) {
    return office::TakeoverFinalReport(journal, {}, {.config_dir = "/srv/kembar"}, 0, below_plan,
                                       Tenders())
        .text;
  };
  Expect(
      "takeover-plan", [&preview] { return Say(office::QuestionText(preview, {})); }, 2 * kLines);
  Expect("takeover-end", [&end] { return Say(end(/*below_plan=*/true)); });
  Expect(
      "takeover-end-without-plan", [&end] { return Say(end(/*below_plan=*/false)); }, 2 * kLines);

  journal.aside = "epns_prod_before_20261216_050500";
  journal.remarks = {office::OldDatabaseRemark(journal)};
  EXPECT_THAT(end(/*below_plan=*/true).English(),
              ::testing::AllOf(HasSubstr("epns_prod (the old one: " + journal.aside + ")\n"),
                               ::testing::Not(HasSubstr("Note:"))));

  // What differs from the plan is told in full.
  journal.recovery.AddMissing(kClinic, "late%0A%1B.pdf");
  journal.losses.erase(journal.losses.begin());
  EXPECT_THAT(end(/*below_plan=*/true).English(),
              ::testing::AllOf(HasSubstr("late%0A%1B.pdf"), HasSubstr("Daftar Harga.xlsx")));
  std::filesystem::remove_all(programs);
}

// ---- package show -------------------------------------------------------------------------------

ShownPackage PackageStoredIn(const std::vector<std::string>& sites, PackageState state) {
  ShownPackage shown{.standing = {.state = state}};
  shown.package.set_package("paket/10024518000");
  shown.package.set_title("Pembangunan Jembatan Gantung Desa Sumber Sari Kec. Muara Tabir");
  shown.package.set_unit("DINAS PEKERJAAN UMUM DAN PENATAAN RUANG");
  shown.package.set_value("625000000");
  shown.package.set_items(9);
  for (const std::string& site : sites) shown.sites.push_back({site});
  const auto add = [&](const std::string& path, const PackageItem::Content& file) {
    shown.items.push_back({.item = "document/" + path, .file = file, .stored_in = sites});
  };
  add("2023/10/Dokumen%20Pemilihan.pdf", {Ago(20 * 86'400), 1'480'000, "60232349e565a1"});
  add("2023/11/Penawaran%20CV%20Tebo%20Jaya.pdf", {Ago(3'000), 22'100'000, "4801de0993d3b2"});
  return shown;
}

TEST_F(GoldenScreens, PackageShow) {
  const LabelSource labels([](const std::vector<std::string>& packages) {
    return PackageLabels{{packages.at(0), {packages.at(0), "10024875000"}}};
  });
  Expect("package-complete", [] {
    return PackageStoredIn({"jambi", "tebo"}, PackageState::kComplete).Text();
  });
  Expect("package-incomplete", [] {
    ShownPackage shown = PackageStoredIn({"jambi"}, PackageState::kIncomplete);
    const std::string item = std::string("document/") + kLostBid;
    shown.sites.push_back({.name = "tebo", .error = Say("nothing listens there")});
    shown.items.push_back({.item = item, .missing = true, .stored_in = std::vector<std::string>()});
    shown.needed.push_back({.flaw = Flaw::kNoFile, .item = item});
    return shown.Text();
  });
}

}  // namespace
}  // namespace screens
}  // namespace kembar::ctl
