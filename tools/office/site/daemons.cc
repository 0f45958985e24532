// SPDX-License-Identifier: Apache-2.0
#include "tools/office/site/daemons.h"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <csignal>
#include <filesystem>
#include <iterator>
#include <optional>
#include <sstream>
#include <stop_token>

#include "node/service/daemon.h"
#include "node/service/fd.h"
#include "node/service/files.h"
#include "node/service/host.h"
#include "replicator/base/cause.h"
#include "replicator/base/escape.h"
#include "replicator/base/json.h"
#include "tools/common/client/deadline.h"
#include "tools/common/json/json.h"
#include "tools/office/site/initial_sync.h"
#include "tools/office/site/installed_cluster.h"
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
Result<std::string> UnitProperty(const std::string& unit, const std::string& name) {
  if (!HasSystemd()) return std::string();
  ASSIGN_OR_RETURN(const std::string shown,
                   OutputOf({.argv = {"systemctl", "show", "-p", name, unit}}));
  if (!shown.starts_with(name + "=")) return std::string();
  return shown.substr(name.size() + 1, shown.find('\n') - name.size() - 1);
}

Result<UnitFacts> ReadUnitFacts(const std::string& unit) {
  UnitFacts facts;
  // Each attempt to start clears the reason of the last one, and soon fails with its own.
  const client::Deadline end = client::Deadline::After(client::Millis(2'000));
  client::Backoff pause;
  do {
    ASSIGN_OR_RETURN(facts.sub_state, UnitProperty(unit, "SubState"));
    ASSIGN_OR_RETURN(facts.status_text, UnitProperty(unit, "StatusText"));
  } while (facts.status_text.empty() && facts.sub_state.contains("start") && pause.Wait(end));
  ASSIGN_OR_RETURN(facts.file_state, UnitProperty(unit, "UnitFileState"));
  ASSIGN_OR_RETURN(facts.result, UnitProperty(unit, "Result"));
  return facts;
}

// In /proc/PID/stat, the state follows the program's name, which is in parentheses. T means stopped
// by a signal. A process that has just ended has no such file.
Status CheckNotStopped(const std::string& program, int process) {
  const std::string id = std::to_string(process);
  const std::string stat = FirstLineOf("/proc/" + id + "/stat");
  const size_t name_end = stat.rfind(')');
  if (name_end == std::string::npos || stat.compare(name_end, 3, ") T") != 0) return {};
  return Status(Code::kPrecondition,
                Msg("process {} of {} was stopped by a signal, and does nothing", {id, program}))
      .Fix("sudo kill -CONT " + id);
}

// A daemon without descriptors closes each connection, so it cannot say this itself. A process that
// has just ended, or that belongs to another user, shows none.
Status CheckDescriptors(const std::string& program, int process) {
  constexpr std::string_view kLimit = "Max open files";
  constexpr uint64_t kFreeMin = 3;  // the daemon frees one to refuse a connection
  const std::string folder = "/proc/" + std::to_string(process);
  const std::string limits = ContentOrNothing(folder + "/limits");
  const size_t at = limits.find(kLimit);
  uint64_t limit = 0;
  if (at == limits.npos || !(std::istringstream(limits.substr(at + kLimit.size())) >> limit))
    return {};
  const uint64_t open = EntriesOfDirectory(folder + "/fd").size();
  if (open + kFreeMin <= limit) return {};
  return Status(Code::kPrecondition,
                Msg("{} has {} open files, and its limit is {}", {program, open, limit}))
      .Because(Cause::kTooManyFiles);
}

// A daemon that passes all its own checks still protects nothing while it does not run.
CheckResult CheckRunning(const std::string& program, const std::string& file) {
  const auto blocks = [&program](Status fault) {
    return CheckResult{"running", std::move(fault), {}, program};
  };
  const auto reports = [&program](const Msg& what, const Msg& hint) {
    return CheckResult{"running", {Code::kPrecondition, what, hint}, {}, program, /*blocks=*/false};
  };
  // A process is recognised by its file.
  if (std::error_code error; !std::filesystem::exists(file, error) && error) {
    const Msg unknown = Msg("it is not known whether {} runs", {program});
    return blocks(FileError(Msg::Plain(file), error).Prepend(unknown));
  }
  const int process = DaemonProcess(program, file);
  if (process == 0)
    return blocks(WhyNotRunning(program, ReadUnitFacts(program), CanProtect().ok()));
  if (Status stopped = CheckNotStopped(program, process); !stopped.ok()) return blocks(stopped);
  if (Status full = CheckDescriptors(program, process); !full.ok()) return blocks(full);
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

// What a daemon's --check has written.
class SelfTestOutput {
 public:
  void Take(std::string_view bytes) {
    rest_ += bytes;
    for (size_t end = 0; (end = rest_.find('\n')) != std::string::npos; rest_.erase(0, end + 1))
      TakeLine(rest_.substr(0, end));
  }
  const common::Json& checks() const { return checks_; }
  const std::string& last_error() const { return last_error_; }

 private:
  void TakeLine(const std::string& line) {
    const common::Json json = ParseJson<common::Json>(line);
    if (json.is_array()) {
      checks_ = json;
    } else if (json.is_object() && json.contains("awaited")) {
      const int kind = std::clamp<int>(json.value("kind", 0), 0, Awaited::kLast);
      awaiting_.emplace(static_cast<Awaited::Kind>(kind), json.value("awaited", ""));
    } else if (!line.empty()) {
      last_error_ = line;
    }
  }

  std::string rest_, last_error_;
  common::Json checks_;
  std::optional<Awaiting> awaiting_;
};

// The output is read while it comes, because it tells what the daemon is waiting for.
Result<common::Json> RunSelfTest(const std::string& program, const std::string& file,
                                 int64_t limit_ms) {
  const Awaiting awaiting(Awaited::kProgram, program + " --check");
  std::array<int, 2> ends{};
  if (::pipe2(ends.data(), O_CLOEXEC) != 0) return SystemError(Msg::Plain(program + " --check"));
  const Fd from(ends[0]);
  Fd to(ends[1]);
  ASSIGN_OR_RETURN(
      const pid_t child,
      StartProgram({.argv = {InstalledProgram(program), "--config", file, "--check", "--json"},
                    .environment = {kCheckLimitVariable + ("=" + std::to_string(limit_ms))},
                    .output = to.get(),
                    .errors = to.get()}));
  to = Fd();
  SelfTestOutput output;
  {
    const std::stop_callback kill(StopOfCheck(), [child] { ::kill(child, SIGKILL); });
    std::array<char, 4'096> buffer{};
    for (ssize_t got = 0;
         (got = TEMP_FAILURE_RETRY(::read(from.get(), buffer.data(), buffer.size()))) > 0;)
      output.Take({buffer.data(), static_cast<size_t>(got)});
  }
  output.Take("\n");
  const std::string failure = WaitForProgram(child);
  if (output.checks().is_array()) return output.checks();
  const std::string said = output.last_error().empty() ? "" : ": " + output.last_error();
  return Status(Code::kInternal,
                Msg("{} --check: {}{}", {program, Msg::Finished(failure), PlainLine(said)}));
}

std::vector<CheckResult> SelfTestOf(const std::string& program, const std::string& file,
                                    int64_t limit_ms) {
  const Result<common::Json> found = RunSelfTest(program, file, limit_ms);
  if (!found.ok()) return {{"configuration", found.status(), {}, program}};
  std::vector<CheckResult> checks;
  for (const common::Json& check : *found) checks.push_back(CheckOfDaemon(program, check));
  return checks;
}

}  // namespace

// A daemon whose start fails leaves the reason with systemd (daemon.cc), which keeps trying.
Status WhyNotRunning(const std::string& program, const Result<UnitFacts>& unit, bool can_protect) {
  const bool agent = program == "kembar-agent";
  Msg what =
      agent ? Msg("the agent does not run, so it records nothing") : Msg("the node does not run");
  if (!unit.ok()) {
    return Status(Code::kPrecondition,
                  what + "; " + Msg("systemd could not be asked why: {}", {unit.status().what()}),
                  Msg::Plain("sudo journalctl -n 20 -u " + program))
        .Because(Cause::kServiceDown);
  }
  const common::Json failure = ParseJson<common::Json>(unit->status_text);
  if (failure.is_object() && unit->sub_state != "dead") {
    const Status why = CheckOfDaemon(program, failure).result.Prepend(what);
    if (!why.ok()) return why.cause() == Cause::kNone ? why.Because(Cause::kServiceDown) : why;
  }
  if (!unit->result.empty() && unit->result != "success")
    what += "; " + Msg("systemd says that it has ended with the result {}", {unit->result});
  const Status down = Status(Code::kPrecondition, what).Because(Cause::kServiceDown);
  if (agent && can_protect) return down.Fix("sudo kembarctl protect");
  const std::string enable = "sudo systemctl enable --now " + program;
  if (unit->file_state.starts_with("masked"))
    return down.Fix("sudo systemctl unmask " + program + " && " + enable);
  return down.Fix(unit->file_state == "disabled" ? enable : "sudo systemctl restart " + program);
}

Result<std::vector<CheckResult>> CheckDaemons(const std::string& dir) {
  std::vector<CheckResult> checks;
  for (const auto& [program, config] : kDaemons) {
    const std::string file = dir + "/" + config;
    if (IsKnownMissing(file)) continue;
    std::ranges::move(SelfTestOf(program, file, kChecksUsualMs), std::back_inserter(checks));
    checks.push_back(CheckRunning(program, file));
  }
  if (checks.empty()) return NotSetUpIn(dir);
  return checks;
}

Status NotSetUpIn(const std::string& dir) {
  return {Code::kNotFound,
          Msg("Kembar is not set up on this server: {} has no kembard.toml", {dir}),
          Msg("sudo kembarctl init")};
}

DaemonChecks AddDaemonChecks(const std::string& program, const std::string& file, CheckRun* run) {
  using Results = std::vector<CheckResult>;
  // The daemon ends early enough for the checks that want its results.
  const int64_t limit_ms = run->left_ms() - kCheckLastCallMs - 1'500;
  const Awaited its_file{Awaited::kPath, file};
  return {run->Add({.what = program, .awaited = its_file, .program = program},
                   [=] {
                     return IsKnownMissing(file) ? Results() : SelfTestOf(program, file, limit_ms);
                   }),
          run->Add({.what = "running", .awaited = its_file, .program = program}, [=] {
            if (IsKnownMissing(file)) return Results();
            const Awaiting awaiting(Awaited::kProgram, program);
            return Results{CheckRunning(program, file)};
          })};
}

}  // namespace kembar::office
