// SPDX-License-Identifier: Apache-2.0
// matrix_test.cc — each cell of the failure matrix (tests/days/matrix.tsv) against the diagnosis.
//
// A cell is modelled by what the sites and the probes of `doctor` then show, and by the act that
// ends it. From `status` at each server, the steps must lead to that act, and never in a circle. No
// advised command may be refused by its planner. The test bed runs some cells for real.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <fstream>
#include <functional>
#include <regex>
#include <set>

#include "replicator/base/cause.h"
#include "replicator/health/diagnosis/local_faults.h"
#include "tests/unit/replicator/failover/failover_facts.h"

namespace kembar {
namespace {

constexpr char kRowSource[] = "postgres/epns", kFileSource[] = "documents/files";

// Tebo is the primary site, and runs SPSE.
class HarmedOffice {
 public:
  using enum Condition;
  std::string act;  // a pattern of the step that ends the harm; empty: Kembar sees none

  Alarm& Raise(Condition condition, const std::string& by, const std::string& about = "") {
    Alarm alarm{condition};
    for (const Field field : InfoOf(condition).fields)
      alarm.values.push_back(field == Field::kSite     ? about
                             : field == Field::kSource ? kRowSource
                                                       : "7");
    alarms_.push_back({alarm, {by}});
    return alarms_.back().alarm;
  }
  void Reports(Condition condition, const char* source, Cause cause = Cause::kNone) {
    Alarm& alarm = Raise(condition, "tebo");
    alarm.source = source;
    alarm.cause = cause;
    if (Explains(alarm, {.condition = kCanaryOld, .source = source}))
      Raise(kCanaryOld, "tebo").source = source;
  }
  // A check of `doctor` fails. It has a command, or else a hint.
  void Probe(const std::string& site, Layer layer, Cause cause, const std::string& command = "",
             const char* source = "") {
    const Status found = Status(Code::kIo, Msg::Plain("fault"), Msg::Plain("hint of the check"));
    faults_[site].push_back(
        {command.empty() ? found.Because(cause) : found.Fix(command).Because(cause), layer,
         source});
  }
  void ServerOff(const std::string& site) {
    off_.insert(site);
    NodeSilent(site);
  }
  void NodeDown(const std::string& site) {
    down_.insert(site);
    NodeSilent(site);
    Probe(site, Layer::kNode, Cause::kServiceDown, "systemctl restart kembard");
  }
  void LinkCut() {
    cut_ = true;
    for (const char* site : {"tebo", "jambi"}) Probe(site, Layer::kNode, Cause::kNodeUnreachable);
  }
  void AgentDown() {
    Raise(kSourceSilent, "tebo");
    Probe("tebo", Layer::kCapture, Cause::kServiceDown, "kembarctl protect");
  }
  void PostgresRefuses(Cause as_superuser) {
    Reports(kCaptureBlocked, kRowSource, Cause::kLoginRefused);
    Probe("tebo", Layer::kAccess, Cause::kLoginRefused, "", kRowSource);
    Probe("tebo", Layer::kAccess, as_superuser,
          as_superuser == Cause::kAccessLacking ? "kembarctl protect" : "", kRowSource);
    postgres_empty_ = as_superuser == Cause::kNoDatabase;
  }
  void NodeEmpty(const std::string& site) {
    if (site != "tebo") return (void)Raise(kBeingFilled, site, site);
    primary_empty_ = true;
    Raise(kNoPrimary, "jambi");
    Probe("tebo", Layer::kAccess, Cause::kNodeUnreachable, "", kRowSource);
  }

  bool IsOn(const std::string& site) const { return !off_.contains(site); }
  bool AnyNodeAnswers() const { return off_.size() + down_.size() < 2; }
  std::vector<NextStep> StatusAt(const std::string& desk) const {
    return NextSteps(SituationsOf(FactsAt(desk)));
  }
  std::vector<NextStep> DoctorAt(const std::string& desk) const {
    const auto found = faults_.find(desk);
    return StepsAfterProbes(FactsAt(desk),
                            found == faults_.end() ? std::vector<LocalFault>() : found->second);
  }

  // Why the planner of this command refuses it; empty: it does not.
  std::string Refusal(const std::string& desk, const NextStep& step) const {
    if (step.command == "kembarctl protect" && postgres_empty_) return "PostgreSQL is empty";
    std::smatch words;
    static const std::regex kChange(
        R"(kembarctl (failover|takeover) --to (\w+)(?: --without (\w+))?)");
    if (!std::regex_search(step.command, words, kChange)) return "";
    if (words[1] == "takeover" && !words[3].matched) return "";  // it keeps the primary site
    failover::Request request{.to = words[2]};
    if (words[3].matched) request.without = {words[3]};
    const auto plan = failover::MakePlan(NodesSeenFrom(step.at.empty() ? desk : step.at), request);
    return plan.status().message();
  }

 private:
  void NodeSilent(const std::string& site) {
    Raise(site == "tebo" ? kNoPrimary : kStalled, site == "tebo" ? "jambi" : "tebo");
    Raise(kNeededNodeSilent, "", site);
    Probe(site == "tebo" ? "jambi" : "tebo", Layer::kNode, Cause::kNodeUnreachable);
  }
  bool Answers(const std::string& site, const std::string& desk) const {
    return IsOn(site) && !down_.contains(site) && (!cut_ || site == desk);
  }
  std::vector<failover::NodeFact> NodesSeenFrom(const std::string& desk) const {
    const ControlState control = failover::MakeControl(Mode::kMaxProtection, {"tebo", "jambi"});
    std::vector<failover::NodeFact> nodes;
    for (const char* site : {"tebo", "jambi"}) {
      nodes.push_back(Answers(site, desk) ? failover::MakeNode(site, control)
                                          : failover::MakeSilent(site));
    }
    if (primary_empty_) nodes[0] = {.name = "tebo", .reachable = true};
    return nodes;
  }
  SituationFacts FactsAt(const std::string& desk) const {
    if (!AnyNodeAnswers()) return {.primary = desk, .here = desk};
    SituationFacts facts{
        .log = "lpse",
        .primary = "tebo",
        .office = {"tebo", "tebo"},
        .places = {{kRowSource, "host=/run port=5432 dbname=epns"}, {kFileSource, "/files"}},
        .alarms = alarms_,
        .here = desk};
    for (const char* site : {"jambi", "tebo"}) {
      facts.sites.push_back({.name = site, .answers = Answers(site, desk)});
    }
    if (cut_) facts.alarms.push_back({{desk == "tebo" ? kStalled : kNoPrimary}, {desk}});
    if (!primary_empty_) return facts;
    const auto planned = failover::PlanWithoutPrimary(NodesSeenFrom(desk));
    facts.primary_lost_data = {{planned->first, planned->second.outlook.proven()}};
    return facts;
  }

  std::vector<SituationFacts::Raised> alarms_;
  std::map<std::string, std::vector<LocalFault>> faults_;
  std::set<std::string> off_, down_;
  bool cut_ = false, postgres_empty_ = false, primary_empty_ = false;
};

// How a kind of cell shows. `cells` is a pattern of "THING EVENT SITE", and the first match counts.
struct CellModel {
  const char* cells;
  const char* act;
  std::function<void(HarmedOffice&, const std::string& site)> harm = [](auto&, auto&) {};
};

namespace cells {

using enum Condition;
using enum Layer;
using Site = const std::string&;
constexpr auto raises = [](Condition condition) {
  return [condition](HarmedOffice& o, Site site) { o.Raise(condition, site, site); };
};
constexpr auto reports = [](Condition condition, const char* source, Cause cause = Cause::kNone) {
  return [=](HarmedOffice& o, Site) {
    o.Reports(condition, source, cause);
    if (cause != Cause::kNone) o.Probe("tebo", kAccess, cause, "", source);
  };
};
constexpr auto node_fails = [](Cause cause, const char* command = "") {
  return [=](HarmedOffice& o, Site site) {
    o.NodeDown(site);
    o.Probe(site, kNode, cause, command);
  };
};
constexpr auto off = [](HarmedOffice& o, Site site) { o.ServerOff(site); };
constexpr auto cut = [](HarmedOffice& o, Site) { o.LinkCut(); };
constexpr auto empty = [](HarmedOffice& o, Site site) { o.NodeEmpty(site); };
constexpr auto agent_fails = [](HarmedOffice& o, Site) {
  o.AgentDown();
  o.Probe("tebo", kAccess, Cause::kNone);
};
constexpr const char* hint = "hint of the check";

std::vector<CellModel> OfServers() {
  return {
      // Nothing runs that could give advice, or the data is as safe as before.
      {"server .* both|spse stopped|(join-port|metrics-port|guard-timer|readiness-timer|"
       "kembarctl-config|person-certificate|page-port) .*|(ca-key|ca-certificate) gone jambi",
       ""},
      {"server stopped", "wait", off},
      {"server moved tebo|(server|system-disk) gone tebo", "takeover --to jambi --without tebo",
       off},
      {"(server|system-disk) (gone|moved) jambi", "invite jambi", off},
      {"server rolled-back tebo|(postgresql|database|database-disk) rolled-back",
       "takeover --to tebo --as-of last-good", reports(kDatabaseSetBack, kRowSource)},
      {"(server|agent|agent-certificate) cloned tebo|spse cloned", "source leave",
       reports(kWriterRefused, kRowSource)},
      {"(server|node-folder|node-certificate) cloned", "rebuild that one", raises(kLinkRefused)},
      {"(server|node-disk|node-folder) (rolled-back|emptied) jambi|node-folder (gone|moved) jambi",
       "wait", empty},
      {"(node-disk|node-folder) (rolled-back|emptied|moved) tebo|node-folder gone tebo",
       "failover --to jambi$", empty},
      {"node-disk (stopped|moved)", "mount /var",
       node_fails(Cause::kNone, "mount /var/lib/kembar")},
      {"node-disk gone|(node-disk|system-disk) refused", "mount a new, empty",
       node_fails(Cause::kDiskError)},
      {"node-folder refused", "chown", node_fails(Cause::kNone, "chown -R kembar DIR")},
      {"(system-disk|node-disk) full", "free up (disk )?space", raises(kDiskFull)},
      {"node stopped|memory full", "restart kembard", [](auto& o, Site site) { o.NodeDown(site); }},
      {"agent stopped", "kembarctl protect", [](auto& o, Site) { o.AgentDown(); }},
      {"agent-config|agent-certificate|mapping (gone|emptied|refused)", hint, agent_fails},
      {"mapping", "correct the mapping", reports(kMappingMistaken, kRowSource)},
      {"programs rolled-back", "have it upgraded", raises(kVersionsDiffer)},
      {"access-config (gone|emptied|rolled-back)|config-folder|node-config|node-certificate|"
       "trusted-cas|ca-certificate gone|programs|system-user",
       hint, node_fails(Cause::kNone)},
      {"access-config", "correct the file", raises(kAccessUnreadable)},
      {"ca-key", "renew --new-authority", raises(kRenewSoon)},
      {"ca-certificate", "renew /DISK", raises(kCaExpires)},
      {"certificates", "renew /DISK", node_fails(Cause::kCertificateExpired)},
      {"clock rolled-back", "timedatectl",
       node_fails(Cause::kClockWrong, "timedatectl set-ntp true")},
      {"clock", "timedatectl",
       [](auto& o, Site site) {
         o.Raise(kClocksFarApart, site == "tebo" ? "jambi" : "tebo", site);
       }},
      {"link stopped", "wait", cut},
      {"link full", "wait", raises(kBehind)},
      {"link-port", "open Kembar's port", cut},
      {"address", "correct it at both sites", cut},
  };
}

std::vector<CellModel> OfPostgres() {
  return {
      {"(postgresql|uploads-folder|takeover-config) .* jambi", "takeover --dry-run",
       raises(kNotReady)},
      {"(postgresql|database-disk) stopped|database-disk refused", "start it",
       reports(kCaptureFails, kRowSource, Cause::kServerDown)},
      {"(database-disk|uploads-disk) full", "free up (disk )?space",
       reports(kCaptureFails, kRowSource, Cause::kNoSpace)},
      {"(postgresql|database-disk) gone", "start an empty PostgreSQL",
       reports(kCaptureFails, kRowSource, Cause::kServerDown)},
      {"postgresql emptied|database gone", "takeover --to tebo$",
       [](auto& o, Site) { o.PostgresRefuses(Cause::kNoDatabase); }},
      {"(postgresql-port|postgresql-socket|database) (moved|gone)", "--spse-is-here --dsn",
       reports(kCaptureFails, kRowSource, Cause::kServerDown)},
      {"(postgresql|database) cloned", "--spse-is-here --dsn", reports(kSourceInDoubt, kRowSource)},
      {"postgresql-port|postgresql-socket", "the network to it",
       reports(kCaptureFails, kRowSource, Cause::kServerUnreachable)},
      {"postgresql-connections", hint, agent_fails},
      {"database emptied|tables gone", "takeover --to tebo --as-of last-good",
       reports(kRowsLost, kRowSource)},
      {"tables emptied", "change list", reports(kRowsLost, kRowSource)},
      {"(postgresql|database) (moved|refused)|pg-hba|role|replication-right|connect-right",
       "kembarctl protect$", [](auto& o, Site) { o.PostgresRefuses(Cause::kAccessLacking); }},
      {"wal-level|max-wal-senders|max-replication-slots|create-right|slot refused",
       "kembarctl protect$", reports(kCaptureBlocked, kRowSource, Cause::kAccessLacking)},
      {"tables|owner-membership", "kembarctl protect$",
       reports(kTablesNotCaptured, kRowSource, Cause::kAccessLacking)},
      {"canary-table refused|read-s", "kembarctl protect$",
       reports(kCanaryOff, kRowSource, Cause::kAccessLacking)},
      {"slot|publication|canary-table|max-slot-wal-keep-size", "restart kembar-agent",
       [](auto& o, Site) { o.Raise(kHistoryGap, "tebo").source = kRowSource; }},
      {"replica-identity", hint,
       [](auto& o, Site) {
         o.Raise(kUpdatesFail, "tebo").source = kRowSource;
         o.Probe("tebo", kAccess, Cause::kNone);
       }},
      {"synchronous-standby-names", "correct synchronous_standby_names",
       [](auto& o, Site) { o.Raise(kCommitsWaitForOther, "tebo").source = kRowSource; }},
  };
}

std::vector<CellModel> OfTheRest() {
  return {
      {"uploads-disk stopped", "mount it", reports(kDirectoryHidden, kFileSource)},
      {"uploads-disk (gone|refused)", "restore documents --to /files --as-of newest",
       reports(kFilesNotRecorded, kFileSource, Cause::kDiskError)},
      {"uploads-(disk|folder) moved", "--spse-is-here --documents",
       reports(kCaptureBlocked, kFileSource, Cause::kFolderGone)},
      {"uploads-folder cloned|spse moved", "--spse-is-here --documents",
       reports(kSourceInDoubt, kFileSource)},
      {"uploads-folder refused|canary-file", hint,
       reports(kFilesNotRecorded, kFileSource, Cause::kFilesUnreadable)},
      {"uploads-", "restore documents --to /files --as-of last-good",
       reports(kFilesLost, kFileSource)},
      {"drill-timer", "kembar-drill.timer", raises(kDrillLate)},
      {"drill-", "drill run", raises(kDrillImpossible)},
      {"page-certificate", "its certificate", raises(kPageFault)},
      {"notify-timer|notify-config (emptied|refused)", "kembar-notify.timer",
       raises(kNotifySilent)},
      {"notify-config", "notify.draft.toml", raises(kNoNotifier)},
      {"mail|webhook", "kembar-notify --test", raises(kUndelivered)},
      {"archive-timer", "kembar-archive.timer", raises(kArchiveLate)},
      {"archive-bucket (gone|emptied|rolled-back)", "archive run", raises(kArchiveDamaged)},
      {"archive-", "archive run", raises(kArchiveFails)},
      {"warm-", "restart kembar-agent",
       [](auto& o, Site) { o.Raise(kStandbyStopped, "jambi").source = "standby/a/b"; }},
  };
}

}  // namespace cells

std::vector<CellModel> CellModels() {
  std::vector<CellModel> all;
  for (const auto& some : {cells::OfServers(), cells::OfPostgres(), cells::OfTheRest()})
    all.insert(all.end(), some.begin(), some.end());
  return all;
}

// Follows the steps from screen to screen. `way` has the screens that led here without a question.
class StepWalker {
 public:
  explicit StepWalker(const HarmedOffice& office) : office_(office), act_(office.act) {}

  void Read(const std::string& desk, bool doctor, std::set<std::string> way) {
    const std::string screen = (doctor ? "doctor at " : "status at ") + desk;
    SCOPED_TRACE(screen);
    ASSERT_TRUE(way.insert(screen).second) << "a circle";
    if (!read_.insert(screen).second) return;
    if (!doctor && !office_.AnyNodeAnswers()) return Read(desk, true, way);  // the error's hint
    const std::vector<NextStep> steps = doctor ? office_.DoctorAt(desk) : office_.StatusAt(desk);
    ASSERT_TRUE(doctor || !steps.empty());
    for (const NextStep& step : steps) {
      EXPECT_THAT(step.command, ::testing::Not(::testing::StartsWith("kembarctl status")));
      EXPECT_EQ(office_.Refusal(desk, step), "") << step.command;
      found_ = found_ || std::regex_search(step.text.English() + ": " + step.command, act_);
      const std::string there = step.at.empty() ? desk : step.at;
      if (step.command == "kembarctl doctor" && office_.IsOn(there))
        Read(there, true, step.when.empty() ? way : std::set<std::string>());
    }
  }
  bool found() const { return found_; }

 private:
  const HarmedOffice& office_;
  const std::regex act_;
  std::set<std::string> read_;
  bool found_ = false;
};

TEST(FailureMatrix, TheStepsOfEachCellLeadToTheActThatEndsIt) {
  const std::vector<CellModel> models = CellModels();
  std::vector<std::regex> patterns;
  patterns.reserve(models.size());
  for (const CellModel& model : models)
    patterns.emplace_back(std::string("^(") + model.cells + ")");
  std::ifstream file(KEMBAR_SOURCE_DIR "/tests/days/matrix.tsv");
  std::set<size_t> used;
  std::string thing, site, event, rest;
  for (std::getline(file, rest); file >> thing >> site >> event && std::getline(file, rest);) {
    const std::string cell = thing + " " + event + " " + site;
    SCOPED_TRACE(cell);
    const auto match = std::ranges::find_if(
        patterns, [&cell](const std::regex& one) { return std::regex_search(cell, one); });
    ASSERT_NE(match, patterns.end()) << "no model says how this cell shows";
    const CellModel& model =
        models[*used.insert(static_cast<size_t>(match - patterns.begin())).first];
    HarmedOffice office;
    office.act = model.act;
    if (office.act.empty()) continue;
    for (const char* one : {"tebo", "jambi"}) {
      if (site == one || site == "both") model.harm(office, one);
    }
    for (const char* desk : {"tebo", "jambi"}) {
      if (!office.IsOn(desk)) continue;
      StepWalker walker(office);
      walker.Read(desk, /*doctor=*/false, {});
      EXPECT_TRUE(walker.found()) << "from " << desk << ", no step leads to: " << office.act;
    }
  }
  EXPECT_EQ(used.size(), models.size()) << "a model has no cell";
}

}  // namespace
}  // namespace kembar
