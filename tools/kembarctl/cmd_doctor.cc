// SPDX-License-Identifier: Apache-2.0
// cmd_doctor.cc — `doctor`: says what is wrong with Kembar on this server, and what to type.
#include <absl/strings/ascii.h>

#include <algorithm>
#include <filesystem>

#include "node/service/host.h"
#include "node/service/program.h"
#include "proto/wire/identity.h"
#include "replicator/base/cause.h"
#include "replicator/health/alarms.h"
#include "replicator/health/local_faults.h"
#include "tools/common/status/log_view.h"
#include "tools/common/status/verdict_facts.h"
#include "tools/kembarctl/cmd_archive.h"
#include "tools/kembarctl/doctor_text.h"
#include "tools/kembarctl/page_commands.h"
#include "tools/kembarctl/setup.h"
#include "tools/kembarctl/status_recovery.h"
#include "tools/office/move/doubt_evidence.h"
#include "tools/office/site/addresses.h"
#include "tools/office/site/initial_sync.h"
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
  if (context->globals.node.empty()) {
    return Status(Code::kPrecondition, Msg("no site can be asked whether the data is safe"));
  }
  ASSIGN_OR_RETURN(const client::Cluster* const cluster, context->handle.Connect());
  if (!context->globals.log.empty() || cluster->Logs().size() < 2) {
    RETURN_IF_ERROR(context->handle.Open());
    common::LogView view = common::MakeLogView(cluster->nodes(), context->handle.log());
    AddWhatReaderKnows(*context, &view);
    AddLastTakeover(context->handle, &view);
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

// Returns the evidence of each alarm `source-in-doubt` as text, and adds it to the list `json`.
std::string ExplainDoubts(const Context& context, const common::LogView& view,
                          const std::string& dir, common::Json* json,
                          std::vector<NextStep>* steps) {
  // `protect` moves only the installed agent. The checks report a file that cannot be read.
  const Result<common::AgentFile> file = common::ReadAgentFile(dir + "/agent.toml");
  const common::AgentConfig* const own =
      dir == common::kConfigDir && file.ok() ? &file->config : nullptr;
  const client::LogHandle handle = context.handle.OfLog(view.log);
  std::string text;
  for (const office::DoubtEvidence& evidence : office::GatherDoubtEvidence(handle, view, own)) {
    json->push_back(office::DoubtEvidenceJson(evidence));
    text += "\n" + Say(office::DoubtEvidenceText(evidence));
    office::AddLikelyPlaces(evidence, steps);
  }
  return text;
}

// The agent's own checks would advise to take the source back.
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

// A long transaction or a busy PostgreSQL is no fault while everything works.
bool HasTrouble(const Result<common::LogView>& view, const std::vector<CheckResult>& checks) {
  return !view.ok() || !view->verdict.safe ||
         std::ranges::any_of(checks, [](const CheckResult& check) { return !check.result.ok(); });
}

Result<Answer> RunDoctor(Context* context, const DoctorOptions& options) {
  // If that cannot be found out, the checks of the daemons say why.
  Result<office::Departure> departure = context->globals.node.empty()
                                            ? office::Departure()
                                            : office::FindDeparture(context->handle, options.dir);
  const bool departed = departure.ok() && !departure->elsewhere.empty();
  const Result<std::vector<CheckResult>> daemons = office::CheckDaemons(options.dir, departed);
  const std::vector<CheckResult> of_archive = ArchiveChecks(options.dir);
  // A server may do nothing but write the archive.
  if (daemons.status().code() != Code::kNotFound || of_archive.empty())
    RETURN_IF_ERROR(daemons.status());
  std::vector<CheckResult> checks = daemons.ok() ? *daemons : std::vector<CheckResult>();
  for (const CheckResult& check : of_archive) checks.emplace_back(check).blocks = false;
  for (CheckResult& check : departed ? std::vector{CheckOfDeparture(*departure)}
                                     : office::MappingChecks(options.dir + "/agent.toml"))
    checks.emplace_back(std::move(check)).blocks = departed;
  if (!departed)
    std::ranges::move(office::ProbePostgres(options.dir + "/agent.toml"),
                      std::back_inserter(checks));
  // If no site can be asked, other checks say so.
  if (!context->globals.here.empty() && options.dir == common::kConfigDir) {
    if (Status kept = office::CheckAgentFileKept(context->handle); !kept.command().empty())
      checks.push_back(
          {.what = "configuration", .result = std::move(kept), .program = "kembar-agent"});
  }
  for (CheckResult& check : office::SystemChecks(options.dir)) checks.push_back(std::move(check));
  checks.push_back(
      {.what = "certificate", .result = CheckOwnCertificate(*context), .program = "kembarctl"});
  std::ranges::move(office::AccessChecks(options.dir, context->globals.node, checks),
                    std::back_inserter(checks));
  office::AddAddressChecks(options.dir, &checks);
  const Result<common::LogView> view = AskForView(context);
  std::vector<LocalFault> in_postgres;
  if (!departed && HasTrouble(view, checks))
    in_postgres = office::DiagnosePostgres(options.dir + "/agent.toml", checks);
  std::vector<NextStep> steps = DoctorSteps(view, context->globals.here, checks, in_postgres);
  // For a refused login, the agent only guesses at `protect`. The server has given the reason.
  for (CheckResult& check : checks) {
    const Status& found = check.result;
    if (!in_postgres.empty() && found.cause() == Cause::kLoginRefused && !found.command().empty())
      check.result = found.WithHint({});
  }
  for (const LocalFault& fault : in_postgres) checks.push_back(CheckOfServerFault(fault, steps));
  common::Json in_doubt = common::Json::array();
  const std::string doubts =
      view.ok() ? ExplainDoubts(*context, *view, options.dir, &in_doubt, &steps) : "";
  Answer answer = DoctorAnswer(view, checks, doubts, steps);
  answer.json["in_doubt"] = std::move(in_doubt);
  return answer;
}

}  // namespace

void AddDoctorCommand(CommandLine* line) {
  const auto o = std::make_shared<DoctorOptions>();
  line->Add("doctor", Msg("Test Kembar on this server, and say what to type for each fault"),
            RunDoctor, o)
      .Is({.brief = MsgPattern("Test this server, and say what to type")})
      .Option("--dir", &o->dir, Msg("Where the configuration is stored"));
}

}  // namespace kembar::ctl
