// SPDX-License-Identifier: Apache-2.0
#include "tools/office/site/daemons.h"

#include <algorithm>
#include <filesystem>

#include "node/service/host.h"
#include "replicator/base/cause.h"
#include "replicator/base/json.h"
#include "tools/common/json/json.h"
#include "tools/office/site/initial_sync.h"
#include "tools/office/site/protect.h"

namespace kembar::office {
namespace {

// Reads one element of what `--check --json` prints. Its hint has the command already.
CheckResult CheckOfDaemon(const std::string& program, const common::Json& json) {
  const auto text_of = [&json](const char* key) {
    const std::string command = json.value("command", "");
    std::string hint = json.value("hint", "");
    if (!command.empty() && hint.ends_with(command))
      hint.resize(hint.size() - std::min(hint.size(), command.size() + sizeof ": " - 1));
    const Status found = Status(Code::kPrecondition, Msg::Finished(json.value(key, "")),
                                hint.empty() ? Msg() : Msg::Finished(hint))
                             .Because(CauseNamed(json.value("cause", "")));
    return command.empty() ? found : found.Fix(command);
  };
  return {json.value("what", ""), json.value("ok", false) ? Status() : text_of("fault"),
          json.contains("warning") ? text_of("warning") : Status(), program};
}

// Empty if systemd does not run, or does not know the unit.
std::string UnitProperty(const std::string& unit, const std::string& name) {
  if (!HasSystemd()) return "";
  const Result<std::string> shown = OutputOf({.argv = {"systemctl", "show", "-p", name, unit}});
  if (!shown.ok() || !shown->starts_with(name + "=")) return "";
  return shown->substr(name.size() + 1, shown->find('\n') - name.size() - 1);
}

// A daemon whose start fails leaves the reason with systemd (daemon.cc), which keeps trying.
Status WhyNotRunning(const std::string& program) {
  const bool agent = program == "kembar-agent";
  const Status down =
      Status(Code::kPrecondition, agent ? Msg("the agent does not run, so it records nothing")
                                        : Msg("the node does not run"))
          .Because(Cause::kServiceDown);
  const common::Json failure = ParseJson<common::Json>(UnitProperty(program, "StatusText"));
  if (failure.is_object() && UnitProperty(program, "SubState") == "auto-restart") {
    const Status why = CheckOfDaemon(program, failure).result.Prepend(down.what());
    if (!why.ok()) return why.cause() == Cause::kNone ? why.Because(down.cause()) : why;
  }
  if (agent && CanProtect().ok()) return down.Fix("sudo kembarctl protect");
  const std::string state = UnitProperty(program, "UnitFileState");
  const std::string enable = "sudo systemctl enable --now " + program;
  if (state.starts_with("masked"))
    return down.Fix("sudo systemctl unmask " + program + " && " + enable);
  return down.Fix(state == "disabled" ? enable : "sudo systemctl restart " + program);
}

// A daemon that passes all its own checks still protects nothing while it does not run.
CheckResult CheckRunning(const std::string& program, const std::string& file) {
  const auto blocks = [&program](Status fault) {
    return CheckResult{"running", std::move(fault), {}, program};
  };
  const auto reports = [&program](const Msg& what, const Msg& hint) {
    return CheckResult{"running", {Code::kPrecondition, what, hint}, {}, program, /*blocks=*/false};
  };
  if (!DaemonRuns(program, file)) return blocks(WhyNotRunning(program));
  if (program != "kembar-agent") return blocks({});
  const Result<common::AgentFile> config = common::ReadAgentFile(file);
  if (!config.ok() || config->http.empty()) return blocks(config.status());
  const Result<InitialSyncStatus> state = FetchInitialSyncStatus(config->http);
  if (!state.ok()) {
    return blocks(state.status()
                      .Prepend(Msg("the agent"))
                      .WithHint({})
                      .Fix("sudo systemctl restart kembar-agent"));
  }
  if (!state->alarm.empty()) {
    const bool leads_back = state->command == "kembarctl doctor";
    return reports(Msg::Finished(state->alarm),
                   leads_back ? Msg("this tells more: journalctl -u kembar-agent")
                              : Msg::Finished(state->advice));
  }
  if (state->finished()) return blocks({});
  if (!state->is_initial_sync)
    return reports(Msg("the agent has not caught up since its start"),
                   Msg::Plain("kembarctl status"));
  return reports(Msg("the initial sync is not finished"),
                 Msg("sudo kembarctl protect    (it shows the time that is left)"));
}

}  // namespace

Result<std::vector<CheckResult>> CheckDaemons(const std::string& dir, bool without_agent) {
  std::vector<CheckResult> checks;
  for (const auto& [program, config] : kDaemons) {
    const std::string file = dir + "/" + config;
    std::error_code error;
    if (!std::filesystem::exists(file, error)) continue;
    if (without_agent && std::string_view(program) == "kembar-agent") continue;
    ASSIGN_OR_RETURN(
        const ProgramEnd ended,
        RunProgram({{InstalledProgram(program), "--config", file, "--check", "--json"}}));
    const common::Json found = ParseJson<common::Json>(ended.output);
    if (!found.is_array()) {
      return Status(Code::kInternal,
                    Msg("{} --check: {}{}", {program, ended.output, ended.errors}));
    }
    for (const common::Json& check : found) checks.push_back(CheckOfDaemon(program, check));
    checks.push_back(CheckRunning(program, file));
  }
  if (!checks.empty() || without_agent) return checks;
  return Status(Code::kNotFound,
                Msg("Kembar is not set up on this server: {} has no kembard.toml", {dir}),
                Msg("sudo kembarctl init"));
}

}  // namespace kembar::office
