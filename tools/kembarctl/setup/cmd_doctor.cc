// SPDX-License-Identifier: Apache-2.0
// cmd_doctor.cc — `doctor`: says what is wrong with Kembar on this server, and what to type.

#include <unistd.h>

#include <algorithm>
#include <iterator>
#include <memory>
#include <optional>
#include <utility>

#include "node/service/check_run.h"
#include "replicator/base/cause.h"
#include "replicator/health/alarms/alarms.h"
#include "replicator/health/diagnosis/local_faults.h"
#include "tools/common/status/log_view.h"
#include "tools/common/status/verdict_facts.h"
#include "tools/kembarctl/copies/cmd_archive.h"
#include "tools/kembarctl/setup/doctor_text.h"
#include "tools/kembarctl/setup/setup.h"
#include "tools/kembarctl/status/cmd_status.h"
#include "tools/kembarctl/terminal/screen.h"
#include "tools/office/move/doubt_evidence.h"
#include "tools/office/site/addresses.h"
#include "tools/office/site/daemons.h"
#include "tools/office/site/leftover_access.h"
#include "tools/office/site/mappings.h"
#include "tools/office/site/postgres_probe.h"
#include "tools/office/site/system_checks.h"
#include "tools/office/takeover/leave.h"

namespace kembar::ctl {
namespace {

struct DoctorOptions {
  std::string dir = common::kConfigDir;
};

// Checks the operator's own certificate, because no daemon watches it.
Status CheckOwnCertificate(const Context& context) {
  const std::vector<Alarm> alarms = CertificateAlarms(OwnSecondsValid());
  if (alarms.empty()) return {};
  return Status(Code::kPrecondition,
                Msg("{} expires in {} {day|days}, and then no command will work",
                    {context.globals.tls.certificate,
                     Msg::Finished(alarms.front().Get(Field::kNumber))}),
                Msg(kRenewSite))
      .Because(Cause::kCertificateExpired);
}

// The view of the log; on a hub, that of its worst log.
Result<common::LogView> AskForView(Context* context) {
  ASSIGN_OR_RETURN(const client::Cluster* const cluster, context->handle.Connect());
  if (!context->globals.log.empty() || cluster->Logs().size() < 2) {
    RETURN_IF_ERROR(context->handle.Open());
    common::LogView view = common::MakeLogView(cluster->nodes(), context->handle.log());
    view.here = context->globals.here;
    return view;
  }
  std::vector<std::pair<std::string, LogVerdict>> verdicts;
  for (const client::NodeView& node : cluster->nodes()) {
    for (const v1::LogStatus& log : node.status.logs()) {
      verdicts.emplace_back(log.log(), common::VerdictAtNode(node, log.log()));
    }
  }
  const auto is_worse = [](const LogVerdict& a, const LogVerdict& b) {
    return a.severity == b.severity ? a.safe_until_us < b.safe_until_us
                                    : IsWorse(a.severity, b.severity);
  };
  const auto worst =
      std::ranges::min_element(verdicts, is_worse, &decltype(verdicts)::value_type::second);
  common::LogView view = common::MakeLogView(cluster->nodes(), worst->first);
  view.verdict = worst->second;
  view.names_log = true;
  view.here = context->globals.here;
  return view;
}

// The evidence of each alarm `source-in-doubt`.
std::vector<office::DoubtEvidence> GatherDoubts(const Context& context, const common::LogView& view,
                                                const std::string& dir) {
  // `protect` moves only the installed agent. The checks report a file that cannot be read.
  const Result<common::AgentFile> file = common::ReadAgentFile(dir + "/agent.toml");
  const common::AgentConfig* const own =
      dir == common::kConfigDir && file.ok() ? &file->config : nullptr;
  return office::GatherDoubtEvidence(context.handle.OfLog(view.log), view, own);
}

// Another server's agent has taken over sources of this one. This check replaces the agent's own,
// which would advise to take them back.
CheckResult CheckOfDeparture(const office::Departure& departure) {
  const office::SourceElsewhere& first = departure.elsewhere.front();
  const Msg what = Msg("the agent on {} records {}, so that of this server has nothing to do",
                       {first.host, first.source});
  CheckResult check{.what = "source", .program = "kembar-agent"};
  if (departure.IsComplete()) {
    check.warning = {Code::kPrecondition, what,
                     Msg("if SPSE has left this server: sudo kembarctl source leave")};
  } else {
    check.result = {
        Code::kPrecondition, what,
        Msg("take its section out of agent.toml; if SPSE works here, first stop the agent on {}",
            {first.host})};
  }
  return check;
}

// One run of `doctor`. To add a check, call Add in one of the methods that begin with that word.
class Doctor : public std::enable_shared_from_this<Doctor> {
 public:
  Doctor(Context* context, std::string dir)
      : context_(context),
        dir_(std::move(dir)),
        agent_file_(dir_ + "/agent.toml"),
        at_nodes_{Awaited::kNode, context->globals.node},
        run_(std::max(kChecksUsualMs,
                      context->globals.has_timeout ? context->handle.timeout().count() : 0)) {}

  Result<DoctorReport> Run() {
    AddServices();
    AddCertificate();
    AddSites();
    AddPostgres();
    office::AddSystemChecks(dir_, &run_);
    AddAddresses();
    std::vector<CheckResult> checks = WaitForChecks();
    // A server may do nothing but write the archive.
    if (run_.ResultsOf(of_services_).empty() && run_.HasEnded(node_.own))
      return office::NotSetUpIn(dir_);
    return ReportOf(std::move(checks));
  }

 private:
  using Results = std::vector<CheckResult>;

  // `work` may use all of this object. What it writes there is read only if it has ended.
  CheckId Add(CheckSpec spec, const CheckRun::Work& work) {
    if (spec.program.empty()) spec.program = "kembarctl";
    return run_.Add(std::move(spec), [alive = shared_from_this(), work] { return work(); });
  }

  void AddServices() {
    node_ = office::AddDaemonChecks("kembard", dir_ + "/kembard.toml", &run_);
    agent_ = office::AddDaemonChecks("kembar-agent", agent_file_, &run_);
    of_services_ = AddArchiveChecks(dir_, &run_);
    of_services_.insert(of_services_.end(), {node_.own, node_.running, agent_.own, agent_.running});
  }

  // No address is asked before this, because it may choose the certificate.
  void AddCertificate() {
    certificate_ = Add({"certificate", {Awaited::kPath, dir_}}, [this] {
      Results checks = {{"certificate", CheckOwnCertificate(*context_), {}, "kembarctl"}};
      if (const Status usable = office::UseSavedCertificate(dir_); !usable.ok())
        checks.push_back({"address", {}, usable, "kembarctl"});
      can_dial_ = checks.size() == 1;
      return checks;
    });
  }

  // The first three share the connection of the context, one after the other.
  void AddSites() {
    sites_ = Add({"sites", at_nodes_, {certificate_}}, [this] {
      Status failure(Code::kPrecondition, Msg("no site can be asked whether the data is safe"));
      if (!context_->globals.node.empty())
        answers_ = office::ConnectAndKeepAnswers(context_->handle, &failure);
      has_sites_ = failure.ok();
      view_ = has_sites_ ? AskForView(context_) : failure;
      return Results();
    });
    source_ = Add({.what = "source", .awaited = at_nodes_, .after = {sites_}, .only_warns = true},
                  [this] { return has_sites_ ? CheckSources() : Results(); });
    takeover_ = Add(
        {.what = "takeover", .awaited = at_nodes_, .after = {source_}, .only_warns = true}, [this] {
          full_view_ = view_;
          if (full_view_.ok() && !full_view_->names_log) {  // otherwise it is one log of a hub
            AddWhatReaderKnows(*context_, &*full_view_);
            AddLastTakeover(context_->handle, &*full_view_);
          }
          return Results();
        });
    doubt_ = Add(
        {.what = "source-in-doubt", .awaited = at_nodes_, .after = {sites_}, .only_warns = true},
        [this] {
          if (view_.ok()) doubts_ = GatherDoubts(*context_, *view_, dir_);
          return Results();
        });
  }

  // The checks of the daemons report a file that cannot be read, and a site that is away.
  Results CheckSources() {
    const Result<office::Departure> departure = office::FindDeparture(context_->handle, dir_);
    if (departure.ok() && !departure->elsewhere.empty()) departure_ = *departure;
    Results checks;
    const Code code = departure.status().code();
    if (!departure.ok() && code != Code::kUnavailable && code != Code::kTimeout &&
        code != Code::kNotFound && common::ReadAgentFile(agent_file_).ok()) {
      const Msg unknown = Msg("it is not known whether another server's agent has taken over");
      checks.push_back({"source", {}, departure.status().Prepend(unknown), "kembar-agent"});
    }
    if (context_->globals.here.empty() || dir_ != common::kConfigDir) return checks;
    const Status kept = office::CheckAgentFileKept(context_->handle);
    if (!kept.command().empty()) checks.push_back({"configuration", kept, {}, "kembar-agent"});
    return checks;
  }

  // If PostgreSQL or the uploads do not answer, the agent's own checks report the fault.
  void AddPostgres() {
    const Awaited file{Awaited::kPath, agent_file_};
    Add({.what = "mapping", .awaited = file, .only_warns = true}, [this] {
      Results checks = office::MappingChecks(agent_file_);
      for (CheckResult& check : checks) check.blocks = false;
      return checks;
    });
    const CheckId access =
        Add({.what = "access", .awaited = file, .only_warns = true, .program = "kembar-agent"},
            [this] { return office::ProbePostgres(agent_file_); });
    const std::vector<CheckId> symptoms = {sites_,     node_.own,      node_.running,
                                           agent_.own, agent_.running, access};
    diagnosis_ = Add({.what = "PostgreSQL",
                      .awaited = file,
                      .wants = symptoms,
                      .only_warns = true,
                      .program = "kembar-agent"},
                     [this, symptoms] {
                       const Results checks = run_.ResultsOf(symptoms);
                       if (HasFault(checks))
                         in_postgres_ = office::DiagnosePostgres(agent_file_, checks);
                       return Results();
                     });
  }

  // A long transaction or a busy PostgreSQL is no fault while everything works.
  bool HasFault(const Results& checks) const {
    return !run_.HasEnded(sites_) || !view_.ok() || !view_->verdict.safe ||
           std::ranges::any_of(checks, [](const CheckResult& check) { return !check.result.ok(); });
  }

  // These begin when the node and the context have asked, and ask no silent address again.
  void AddAddresses() {
    const Awaited in_dir{Awaited::kPath, dir_};
    const auto answers = [this] {
      return run_.HasEnded(sites_) ? answers_ : office::AnswersByAddress();
    };
    CheckSpec spec{"access", in_dir, {certificate_}, {node_.own, sites_}, /*only_warns=*/true};
    Add(spec, [this, answers] {
      return office::AccessChecks(dir_, context_->globals.node, run_.ResultsOf({node_.own}),
                                  answers());
    });
    Add({"address", in_dir}, [this] { return office::PageAddressChecks(dir_); });
    spec.what = "address";
    addresses_ = Add(spec, [this, answers] {
      if (!can_dial_) return Results();
      of_addresses_ = office::AddressChecks(dir_, run_.ResultsOf({node_.own}), answers(),
                                            client::PatienceFor(context_->handle.timeout()));
      return of_addresses_.checks;
    });
  }

  Results WaitForChecks() {
    if (::isatty(STDERR_FILENO) != 1) return run_.Wait();
    const int64_t begun_ms = MonoMs();
    int64_t shown_s = 0;
    Results checks = run_.Wait([&](const std::vector<Awaited>& awaited) {
      const int64_t waited_s = (MonoMs() - begun_ms) / 1'000;
      if (std::exchange(shown_s, waited_s) == waited_s) return;
      context_->terminal.Step(Msg::Plain(WaitingLine(awaited, waited_s, ColumnsOf(STDERR_FILENO))));
    });
    if (shown_s > 0) context_->terminal.Step({});
    return checks;
  }

  Result<common::LogView> View() const {
    if (run_.HasEnded(takeover_)) return full_view_;
    if (run_.HasEnded(sites_)) return view_;
    return Status(Code::kTimeout, Msg("no site can be asked whether the data is safe"));
  }

  // Applies what some checks have found out about others. Returns the faults inside PostgreSQL.
  std::vector<LocalFault> Reconcile(Results* checks) const {
    for (const CheckResult& better :
         run_.HasEnded(addresses_) ? of_addresses_.instead : Results()) {
      for (CheckResult& check : *checks) {
        if (check.program == better.program && check.what == better.what) check = better;
      }
    }
    // Do not advise starting the node while its bucket needs a command: a node that starts before
    // that command gives up its folder in the bucket.
    const auto has_command_for_bucket = [](const CheckResult& check) {
      return check.program == "kembard" && check.what == "bucket" &&
             !check.result.command().empty();
    };
    if (std::ranges::any_of(*checks, has_command_for_bucket)) {
      for (CheckResult& check : *checks) {
        if (check.program == "kembard" && check.what == "running")
          check.result = check.result.WithHint({});
      }
    }
    if (!run_.HasEnded(source_) || !departure_)
      return run_.HasEnded(diagnosis_) ? in_postgres_ : std::vector<LocalFault>();
    std::erase_if(*checks, [](const CheckResult& check) {
      return check.program == "kembar-agent" || check.what == "mapping";
    });
    checks->push_back(CheckOfDeparture(*departure_));
    return {};
  }

  DoctorReport ReportOf(Results checks) const {
    const std::vector<LocalFault> in_postgres = Reconcile(&checks);
    const Result<common::LogView> view = View();
    std::vector<NextStep> steps = DoctorSteps(view, context_->globals.here, checks, in_postgres);
    // For a refused login, the agent only guesses at `protect`. The server has given the reason.
    for (CheckResult& check : checks) {
      const Status& found = check.result;
      if (!in_postgres.empty() && found.cause() == Cause::kLoginRefused && !found.command().empty())
        check.result = found.WithHint({});
    }
    for (const LocalFault& fault : in_postgres) checks.push_back(CheckOfServerFault(fault, steps));
    if (HasFault(checks)) {
      const Msg journal =
          Msg("the journal may tell more: {}", {"sudo journalctl -u 'kembar*' --since -1h"});
      checks.push_back({.what = "log",
                        .result = {},
                        .warning = {Code::kPrecondition, journal},
                        .blocks = false});
    }
    auto doubts = run_.HasEnded(doubt_) ? doubts_ : std::vector<office::DoubtEvidence>();
    for (const office::DoubtEvidence& evidence : doubts) office::AddLikelyPlaces(evidence, &steps);
    return {view, std::move(checks), std::move(steps), std::move(doubts)};
  }

  Context* const context_;
  const std::string dir_, agent_file_;
  const Awaited at_nodes_;
  CheckRun run_;
  office::DaemonChecks node_{}, agent_{};
  std::vector<CheckId> of_services_;

  // Each of these checks writes the values that follow it.
  CheckId certificate_ = 0;
  bool can_dial_ = false;
  CheckId sites_ = 0;
  Result<common::LogView> view_ = common::LogView();
  bool has_sites_ = false;
  office::AnswersByAddress answers_;
  CheckId source_ = 0;
  std::optional<office::Departure> departure_;
  CheckId takeover_ = 0;
  Result<common::LogView> full_view_ = common::LogView();
  CheckId doubt_ = 0;
  std::vector<office::DoubtEvidence> doubts_;
  CheckId diagnosis_ = 0;
  std::vector<LocalFault> in_postgres_;
  CheckId addresses_ = 0;
  office::AddressFindings of_addresses_;
};

Result<DoctorReport> RunDoctor(Context* context, const DoctorOptions& options) {
  return std::make_shared<Doctor>(context, options.dir)->Run();
}

}  // namespace

void AddDoctorCommand(CommandLine* line) {
  const auto o = std::make_shared<DoctorOptions>();
  line->Add("doctor", Msg("Test Kembar on this server, and say what to type for each fault"),
            RunDoctor, o)
      .Is({.brief = MsgPattern("Test this server, and say what to type"), .runs_checks = true})
      .Option("--dir", &o->dir, Msg("Where the configuration is stored"));
}

}  // namespace kembar::ctl
