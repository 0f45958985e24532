// SPDX-License-Identifier: Apache-2.0
// cmd_doctor.cc — `doctor`: says what is wrong with Kembar on this server, and what to type.
#include <absl/strings/ascii.h>

#include <algorithm>
#include <filesystem>

#include "node/service/clock.h"
#include "node/service/host.h"
#include "node/service/program.h"
#include "proto/wire/identity.h"
#include "replicator/health/alarms.h"
#include "tools/kembarctl/cmd_archive.h"
#include "tools/kembarctl/cmd_mapping.h"
#include "tools/kembarctl/setup.h"
#include "tools/site/first_copy.h"
#include "tools/status/log_view.h"
#include "tools/status/verdict_facts.h"

namespace kembar::ctl {
namespace {

struct DoctorOptions {
  std::string dir = kConfigDir;
};

// A daemon that passes all its own checks still protects nothing while it does not run.
Status CheckRunning(const std::string& program, const std::string& file) {
  const bool agent = program == "kembar-agent";
  if (!DaemonRuns(program, file)) {
    return {Code::kPrecondition,
            agent ? "the agent does not run, so it records nothing" : "the node does not run",
            agent && CanProtect().ok() ? "sudo kembarctl protect"
                                       : "sudo systemctl restart " + program};
  }
  if (!agent) return {};
  ASSIGN_OR_RETURN(const AgentFile config, ReadAgentFile(file));
  if (config.http.empty()) return {};
  const Result<CopyState> state = AskAgent(config.http);
  if (!state.ok()) {
    return state.status().Prepend("the agent").WithHint("sudo systemctl restart kembar-agent");
  }
  if (!state->alarm.empty()) return {Code::kPrecondition, state->alarm, state->advice};
  if (state->finished()) return {};
  return {Code::kPrecondition, "the first copy is not finished",
          "sudo kembarctl protect    (it shows the time that is left)"};
}

Json CheckJsonOf(const std::string& program, const std::string& what, const Status& result) {
  Json check = {{"program", program}, {"what", what}, {"ok", result.ok()}};
  if (!result.ok()) check.update({{"fault", result.message()}, {"hint", result.hint()}});
  return check;
}

// Checks the operator's own certificate, because no daemon watches it.
Status CheckOwnCertificate(const Context& context) {
  const std::vector<Alarm> alarms = CertificateAlarms(OwnSecondsValid());
  if (alarms.empty()) return {};
  const Identity& self = *OwnIdentity();
  return {Code::kPrecondition,
          context.globals.tls.certificate + " ends in " + alarms.front().values.front() +
              " days, and then no command works any more",
          "where the authority is kept: kembar-certificates person " + self.institution + " " +
              self.name + " 365"};
}

// The verdict of the log; on a hub, that of its worst log.
Result<LogVerdict> AskForVerdict(Context* context) {
  if (context->globals.node.empty()) {
    return Status(Code::kPrecondition, "no site can be asked whether the data is safe");
  }
  ASSIGN_OR_RETURN(const client::Cluster* const cluster, context->Connect());
  if (!context->globals.log.empty() || cluster->Logs().size() < 2) {
    RETURN_IF_ERROR(context->Open());
    return MakeLogView(cluster->nodes(), context->log()).verdict;
  }
  std::vector<LogVerdict> verdicts;
  for (const client::NodeView& node : cluster->nodes()) {
    for (const v1::LogStatus& log : node.status.logs()) {
      verdicts.push_back(VerdictAtNode(node, log.log()));
    }
  }
  return std::ranges::min(verdicts, [](const LogVerdict& a, const LogVerdict& b) {
    return a.severity == b.severity ? a.safe_until_us < b.safe_until_us
                                    : IsWorse(a.severity, b.severity);
  });
}

// The first lines of `doctor` for a server without faults. It may still protect nothing.
std::string DoctorHeadline(const Result<LogVerdict>& asked, size_t passed) {
  const Language language = ReaderLanguage();
  const std::string checks = Say("All {} checks of this server passed.", {FormatCount(passed)});
  if (!asked.ok()) {
    return SeverityWord(Severity::kUnknown, language) + ": " +
           Printable(Say(asked.status().message())) + ".\n" + checks + "\n";
  }
  std::string text = SeverityWord(asked->severity, language) + ": " +
                     Printable(VerdictSentence(*asked, WallUs(), language)) + ".\n";
  const std::string moment = MomentSentence(*asked, WallUs(), language);
  if (!asked->safe && !moment.empty()) text += Printable(moment) + "\n";
  return text + checks + "\n";
}

// The exit code stays that of the checks, because `check` is the command that tests the verdict.
Answer WithVerdict(Context* context, Answer answer) {
  const Result<LogVerdict> asked = AskForVerdict(context);
  LogVerdict verdict = asked.ok() ? *asked : LogVerdict();
  const bool faultless = answer.code == kExitOk;
  verdict.safe = verdict.safe && faultless;
  answer.json.update(VerdictJson(verdict));
  const std::string moment = MomentSentence(verdict, WallUs(), ReaderLanguage());
  std::string head = moment.empty() ? "" : Printable(moment) + "\n";
  std::string next;
  if (faultless) head = DoctorHeadline(asked, answer.json["passed"].get<size_t>());
  if (faultless && !verdict.reasons.empty()) {
    const Words& advice = InfoOf(verdict.reasons.front().condition).advice;
    next = "\n" + NextText(std::string(advice.In(ReaderLanguage())));
  }
  answer.layout = [=, faults = answer.layout](const Json& json) {
    const std::string text = faults(json);
    const size_t second_line = text.find('\n') + 1;
    return (faultless ? "" : text.substr(0, second_line)) + head + text.substr(second_line) + next;
  };
  return answer;
}

// A daemon has written this fault or hint in English. It may be an alarm, or the advice for one.
std::string FaultInWords(const std::string& english) {
  const Language language = ReaderLanguage();
  if (language == Language::kEnglish || english.empty()) return english;
  std::string lower = english;
  lower[0] = absl::ascii_tolower(static_cast<unsigned char>(lower[0]));
  std::string text = Translate(lower, language);
  for (const ConditionInfo& info : Conditions()) {
    if (text != lower) break;
    if (info.advice.english == lower) text = info.advice.indonesian;
    if (const auto values = MatchText(info.sentence.english, lower)) {
      text = Fill(info.sentence.indonesian, *values);
    }
  }
  if (text == lower) return Translate(english, language);
  if (lower != english) text[0] = absl::ascii_toupper(static_cast<unsigned char>(text[0]));
  return text;
}

// Applies `layout` to a fault or a note in the reader's language. Its JSON stays English.
Layout InReadersWords(Layout layout) {
  return [layout = std::move(layout)](Json check) {
    for (const char* key : {"fault", "warning", "hint"}) {
      if (check.contains(key) && check[key].is_string()) {
        check[key] = FaultInWords(check[key].get<std::string>());
      }
    }
    return layout(check);
  };
}

Result<Answer> RunDoctor(Context* context, const DoctorOptions& options) {
  Result<Json> daemons = CheckDaemons(options.dir);
  const Json archive_checks = ArchiveChecks(options.dir);
  // A server may do nothing but write the archive.
  if (daemons.status().code() == Code::kNotFound && !archive_checks.empty())
    daemons = Json::array();
  ASSIGN_OR_RETURN(Json checks, std::move(daemons));
  for (const Json& check : archive_checks) checks.push_back(check);
  for (const Json& check : MappingChecks(options.dir + "/agent.toml")) checks.push_back(check);
  checks.push_back(CheckJsonOf("kembarctl", "certificate", CheckOwnCertificate(*context)));
  return WithVerdict(context, FaultsOf(checks));
}

}  // namespace

Result<Json> CheckDaemons(const std::string& dir) {
  Json checks = Json::array();
  for (const auto& [program, config] : kDaemons) {
    const std::string file = dir + "/" + config;
    std::error_code error;
    if (!std::filesystem::exists(file, error)) continue;
    ASSIGN_OR_RETURN(
        const ProgramEnd ended,
        RunProgram({{InstalledProgram(program), "--config", file, "--check", "--json"}}));
    const Json found = Json::parse(ended.output, nullptr, false);
    if (!found.is_array()) {
      return Status(Code::kInternal,
                    std::string(program) + " --check: " + ended.output + ended.errors);
    }
    for (const Json& check : found) checks.emplace_back(check)["program"] = program;
    checks.push_back(CheckJsonOf(program, "running", CheckRunning(program, file)));
  }
  if (!checks.empty()) return checks;
  return Status(Code::kNotFound,
                "Kembar is not set up on this server: " + dir + " has no kembard.toml",
                "sudo kembarctl init");
}

Answer FaultsOf(const Json& checks) {
  Json faults = Json::array(), notes = Json::array();
  // `key` is "fault", or "warning" for a risk that a check names although it passes.
  const auto add = [](const Json& check, const char* key, Json* list) {
    std::string text = check.value(key, "");
    text[0] = absl::ascii_toupper(static_cast<unsigned char>(text[0]));
    list->push_back({{"number", list->size() + 1},
                     {"program", check["program"]},
                     {"what", check["what"]},
                     {key, text},
                     {"hint", check["hint"]}});
  };
  for (const Json& check : checks) {
    if (check["ok"] != true) add(check, "fault", &faults);
    if (check.contains("warning")) add(check, "warning", &notes);
  }
  const Json json = {{"faults", faults},
                     {"count", faults.size()},
                     {"passed", checks.size() - faults.size()},
                     {"notes", notes}};
  const Layout hint = If("hint", Line("   {hint}"));
  const Layout noted = Each("notes", InReadersWords(Stack({Line("\nNote: {warning}."), hint})));
  if (faults.empty()) return Answer{json, Stack({Line("All {passed} checks passed."), noted})};
  return Answer{json,
                Stack({Line("Warning: {count} faults, {passed} checks passed."),
                       Each("faults", InReadersWords(Stack({Line("\n{number}. {fault}."), hint}))),
                       noted, Line("\nNext: type the commands, then kembarctl doctor")}),
                kExitFailed};
}

void AddDoctorCommand(CommandLine* line) {
  const auto o = std::make_shared<DoctorOptions>();
  line->Add("doctor", "Test Kembar on this server, and say what to type for each fault", RunDoctor,
            o)
      .Option("--dir", &o->dir, "Where the configuration is stored");
}

}  // namespace kembar::ctl
