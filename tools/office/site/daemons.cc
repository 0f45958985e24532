// SPDX-License-Identifier: Apache-2.0
#include "tools/office/site/daemons.h"

#include <filesystem>

#include "node/service/host.h"
#include "replicator/base/json.h"
#include "tools/common/json/json.h"
#include "tools/office/site/first_copy.h"
#include "tools/office/site/protect.h"

namespace kembar::admin {
namespace {

// A daemon that passes all its own checks still protects nothing while it does not run.
Status CheckRunning(const std::string& program, const std::string& file) {
  const bool agent = program == "kembar-agent";
  if (!DaemonRuns(program, file)) {
    return {
        Code::kPrecondition,
        agent ? Msg("the agent does not run, so it records nothing") : Msg("the node does not run"),
        agent && CanProtect().ok() ? Msg("sudo kembarctl protect")
                                   : Msg("sudo systemctl restart {}", {program})};
  }
  if (!agent) return {};
  ASSIGN_OR_RETURN(const AgentFile config, ReadAgentFile(file));
  if (config.http.empty()) return {};
  const Result<CopyState> state = AskAgent(config.http);
  if (!state.ok()) {
    return state.status()
        .Prepend(Msg("the agent"))
        .WithHint(Msg("sudo systemctl restart kembar-agent"));
  }
  if (!state->alarm.empty())
    return {Code::kPrecondition, Msg::Finished(state->alarm), Msg::Finished(state->advice)};
  if (state->finished()) return {};
  if (!state->is_first) {
    return {Code::kPrecondition, Msg("the agent has not caught up since its start"),
            Msg::Plain("kembarctl status")};
  }
  return {Code::kPrecondition, Msg("the first copy is not finished"),
          Msg("sudo kembarctl protect    (it shows the time that is left)")};
}

// Reads one element of what `--check --json` prints.
Check CheckOfDaemon(const char* program, const Json& json) {
  const auto said = [&json](const char* key) {
    return Status(Code::kPrecondition, Msg::Finished(json.value(key, "")),
                  Msg::Finished(json.value("hint", "")));
  };
  return {json.value("what", ""), json.value("ok", false) ? Status() : said("fault"),
          json.contains("warning") ? said("warning") : Status(), program};
}

}  // namespace

Result<std::vector<Check>> CheckDaemons(const std::string& dir, bool without_agent) {
  std::vector<Check> checks;
  for (const auto& [program, config] : kDaemons) {
    const std::string file = dir + "/" + config;
    std::error_code error;
    if (!std::filesystem::exists(file, error)) continue;
    if (without_agent && std::string_view(program) == "kembar-agent") continue;
    ASSIGN_OR_RETURN(
        const ProgramEnd ended,
        RunProgram({{InstalledProgram(program), "--config", file, "--check", "--json"}}));
    const Json found = ParseJson<Json>(ended.output);
    if (!found.is_array()) {
      return Status(Code::kInternal,
                    Msg("{} --check: {}{}", {program, ended.output, ended.errors}));
    }
    for (const Json& check : found) checks.push_back(CheckOfDaemon(program, check));
    checks.push_back(
        {.what = "running", .result = CheckRunning(program, file), .program = program});
  }
  if (!checks.empty() || without_agent) return checks;
  return Status(Code::kNotFound,
                Msg("Kembar is not set up on this server: {} has no kembard.toml", {dir}),
                Msg("sudo kembarctl init"));
}

}  // namespace kembar::admin
