// SPDX-License-Identifier: Apache-2.0
#include "node/service/daemon.h"

#include <grp.h>
#include <grpc/support/log.h>
#include <linux/capability.h>
#include <pthread.h>
#include <spdlog/pattern_formatter.h>
#include <spdlog/sinks/stdout_sinks.h>
#include <spdlog/spdlog.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <systemd/sd-daemon.h>
#include <unistd.h>

#include <CLI/CLI.hpp>
#include <algorithm>
#include <array>
#include <cerrno>
#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <iterator>
#include <memory>
#include <nlohmann/json.hpp>
#include <optional>
#include <sstream>
#include <utility>

#include "node/service/clock.h"
#include "node/service/expendable_process.h"
#include "node/service/free_memory.h"
#include "node/service/language.h"
#include "node/service/refusals.h"
#include "node/service/users.h"
#include "node/service/wrap_text.h"
#include "replicator/base/cause.h"
#include "replicator/base/decimal.h"
#include "replicator/base/escape.h"
#include "replicator/base/json.h"

namespace kembar {
namespace {

constexpr int kExitFailed = 1;
constexpr int kExitMisused = 2;
// If a stop takes longer, it is stuck, and the process ends itself. What is durable stays durable.
// The time is shorter than TimeoutStopSec in deploy/systemd.
constexpr unsigned kStopSeconds = 35;

constexpr char kFooter[] =
    "The program runs in the foreground and logs to standard error.\n"
    "SIGTERM and SIGINT stop it. SIGHUP makes it read the configuration again.\n"
    "Exit status: 0 it was stopped, 1 it could not start or had to end, 2 wrong usage.";

struct CommandLine {
  std::string config;
  bool print = false;
  bool check = false;
  bool json = false;
  std::set<std::string> options;
  const DaemonJob* job = nullptr;
  std::string job_value;
};

// systemd names the journal's device and inode, because a child may have another standard error.
bool LogsToJournal() {
  const char* const journal = std::getenv("JOURNAL_STREAM");
  struct stat file = {};
  return journal != nullptr && ::fstat(STDERR_FILENO, &file) == 0 &&
         journal == std::to_string(file.st_dev) + ":" + std::to_string(file.st_ino);
}

std::string ReadersLine(const Msg& text) { return PlainLine(TextIn(ReaderLanguage(), text)); }

int Fail(const Status& why, int exit_status) {
  std::fprintf(stderr, "%s%s\n", LogsToJournal() ? SD_ERR : "",
               ReadersLine(Msg("error: {}", {why.ToMsg()})).c_str());
  return exit_status;
}

// Returns the exit status when the program must not go on: after --help, or after a mistake.
std::optional<int> Parse(int argc, char** argv, const DaemonInfo& info, CommandLine* line) {
  CLI::App app(info.about, info.name);
  // kembard reads kembard.toml, and kembar-agent reads agent.toml.
  const std::string file = info.name.substr(info.name.find('-') + 1) + ".toml";
  app.footer(kFooter + ("\n\nExample:\n  " + info.name) + " --config /etc/kembar/" + file +
             " --check");
  app.set_version_flag("--version", info.name + " " KEMBAR_VERSION, "Print the version and exit");
  app.add_option("--config", line->config, "The configuration, a TOML file")
      ->required()
      ->type_name("FILE");
  app.add_flag("--print-config", line->print,
               "Print the configuration with all defaults, and exit");
  CLI::Option* const check = app.add_flag(
      "--check", line->check,
      "Test everything that the program needs, say what to type for each fault, and exit");
  app.add_flag("--json", line->json, "Print the result of --check as JSON")->needs(check);
  for (const auto& [name, help] : info.options) {
    app.add_flag_callback(name, [line, name] { line->options.insert(name); }, help);
  }
  for (const DaemonJob& job : info.jobs) {
    const auto choose = [line, &job](const std::string& value) {
      if (line->job != nullptr) throw CLI::ExcludesError(line->job->option, job.option);
      line->job = &job;
      line->job_value = value;
    };
    if (job.value_name.empty()) {
      app.add_flag_callback(
          job.option, [choose] { choose({}); }, job.help);
    } else {
      app.add_option_function<std::string>(job.option, choose, job.help)->type_name(job.value_name);
    }
  }
  try {
    app.parse(argc, argv);
    // CLI11's own exclusions would fill the help with lists of options.
    if (line->job != nullptr && (line->check || !line->options.empty())) {
      throw CLI::ExcludesError(line->job->option, line->check ? "--check" : *line->options.begin());
    }
  } catch (const CLI::Success& done) {
    std::ostringstream help;
    const int code = app.exit(done, help);
    std::fputs(WrapHelp(help.str()).c_str(), stdout);
    return code;
  } catch (const CLI::ParseError& error) {
    // An unknown argument is named first: it may be the reason why something else is missing.
    const std::vector<std::string> unknown = app.remaining();
    const Msg what =
        unknown.empty() ? ParserMsg(error.what()) : Msg("\"{}\" is not known", {unknown.front()});
    return Fail(WrongUsage(what, Msg::Plain(info.name + " --help")), kExitMisused);
  }
  return std::nullopt;
}

// A stranger can cause gRPC's errors at will, for example by a handshake that fails. gRPC does not
// say who it was. The lines about certificates are our own (node/connection/credentials.cc).
void GrpcLog(gpr_log_func_args* args) {
  const std::string_view text = args->message;
  if (args->severity != GPR_LOG_SEVERITY_ERROR) return spdlog::debug("grpc text=\"{}\"", text);
  if (text.starts_with("certificates_unchanged")) return spdlog::warn("{}", text);
  if (constexpr std::string_view kOf = "certificate_of "; text.starts_with(kOf)) {
    const size_t end = text.find(' ', kOf.size());
    return ReportRefusal(RefusalKind::kConnection, text.substr(kOf.size(), end - kOf.size()),
                         text.substr(end + 1));
  }
  ReportRefusal(RefusalKind::kGrpc, "unknown", text);
}

// Writes the end of a line of logfmt: level=info msg="link_up peer=jambi". For the journal a
// priority goes before it.
class LevelAndMessage : public spdlog::custom_flag_formatter {
 public:
  explicit LevelAndMessage(bool to_journal) : to_journal_(to_journal) {}

  void format(const spdlog::details::log_msg& line, const std::tm& /*time*/,
              spdlog::memory_buf_t& out) override {
    constexpr std::array kPriorities = {SD_DEBUG, SD_DEBUG, SD_INFO, SD_WARNING, SD_ERR, SD_CRIT};
    std::string text(line.payload.data(), line.payload.size());
    std::replace(text.begin(), text.end(), '"', '\'');  // easier to read than \"
    fmt::format_to(std::back_inserter(out), "{}level={} msg={:?}",
                   to_journal_ ? kPriorities.at(static_cast<size_t>(line.level)) : "",
                   spdlog::level::to_string_view(line.level), text);
  }
  std::unique_ptr<custom_flag_formatter> clone() const override {
    return std::make_unique<LevelAndMessage>(to_journal_);
  }

 private:
  const bool to_journal_;
};

// Lines go to standard error in logfmt; gRPC's own lines join them. The journal adds the time.
void StartLogging(const std::string& name, const std::string& level) {
  const bool to_journal = LogsToJournal();
  auto formatter = std::make_unique<spdlog::pattern_formatter>();
  formatter->add_flag<LevelAndMessage>('*', to_journal);
  formatter->set_pattern(to_journal ? "%*" : "time=%Y-%m-%dT%H:%M:%S.%e%z %*");
  auto logger = spdlog::stderr_logger_mt(name);
  logger->set_formatter(std::move(formatter));
  logger->set_level(spdlog::level::from_str(level));
  logger->flush_on(spdlog::level::info);
  spdlog::set_default_logger(std::move(logger));
  gpr_set_log_function(GrpcLog);
}

// The program sends itself SIGUSR2 when it must end.
sigset_t Signals() {
  sigset_t signals;
  sigemptyset(&signals);
  for (const int signal : {SIGTERM, SIGINT, SIGHUP, SIGUSR1, SIGUSR2}) sigaddset(&signals, signal);
  return signals;
}

// Gives up all capabilities but CAP_DAC_READ_SEARCH, if the process has that one.
bool KeepOnlyReading() {
  __user_cap_header_struct header = {.version = _LINUX_CAPABILITY_VERSION_3, .pid = 0};
  std::array<__user_cap_data_struct, _LINUX_CAPABILITY_U32S_3> sets = {};
  if (::syscall(SYS_capget, &header, sets.data()) != 0) return false;
  const uint32_t kept = sets[0].permitted & (1U << CAP_DAC_READ_SEARCH);
  sets = {};
  sets[0].permitted = sets[0].effective = kept;
  return ::syscall(SYS_capset, &header, sets.data()) == 0;
}

// Changes from root to the service's user, if that user exists on this system. Otherwise a check
// could find a file readable that the service cannot read.
Status BecomeServiceUser(bool reads_all_files) {
  const std::optional<SystemUser> who = ServiceUser();
  if (!who) return {};
  if (::initgroups(kServiceUserName, who->group) == 0 && ::setgid(who->group) == 0 &&
      ::prctl(PR_SET_KEEPCAPS, reads_all_files ? 1L : 0L) == 0 && ::setuid(who->user) == 0 &&
      (!reads_all_files || KeepOnlyReading())) {
    return {};
  }
  return {Code::kIo, Msg("cannot become user {}: {}", {kServiceUserName, ErrnoMsg(errno)})};
}

std::string ChecksText(const std::vector<CheckResult>& checks) {
  std::string text;
  for (const CheckResult& check : checks) {
    if (check.result.ok()) {
      text += "ok   " + ReadersLine(Msg::Finished(check.what)) + "\n";
      if (!check.warning.ok()) {
        text += "     " + ReadersLine(Msg("note: {}", {check.warning.what()})) + "\n";
        text += "     " + ReadersLine(check.warning.advice()) + "\n";
      }
      continue;
    }
    text += "FIX  " + ReadersLine(Msg::Finished(check.what) + ": " + check.result.what()) + "\n";
    if (!check.result.hint().empty()) text += "     " + ReadersLine(check.result.advice()) + "\n";
  }
  return text;
}

nlohmann::ordered_json JsonOfCheck(const CheckResult& check) {
  nlohmann::ordered_json one = {{"what", check.what}, {"ok", check.result.ok()}};
  if (!check.result.ok()) {
    one["fault"] = check.result.message();
    one["hint"] = check.result.hint();
    if (check.result.cause() != Cause::kNone) one["cause"] = CauseName(check.result.cause());
    if (!check.result.command().empty()) one["command"] = check.result.command();
  } else if (!check.warning.ok()) {
    one["warning"] = check.warning.message();
    one["hint"] = check.warning.hint();
  }
  return one;
}

std::string LineOfJson(const nlohmann::ordered_json& json) { return JsonLine(json) + "\n"; }

std::string ChecksJson(const std::vector<CheckResult>& checks) {
  nlohmann::ordered_json list = nlohmann::ordered_json::array();
  for (const CheckResult& check : checks) list.push_back(JsonOfCheck(check));
  return LineOfJson(list);
}

// systemd keeps the status, from which `doctor` learns the cause.
int FailToStart(const Status& why) {
  sd_notify(0, ("STATUS=" + LineOfJson(JsonOfCheck({"start", why}))).c_str());
  return Fail(why, kExitFailed);
}

std::vector<CheckResult> CheckInTime(const std::string& file, Daemon* daemon) {
  int64_t limit_ms = kChecksUsualMs;
  const char* const given = std::getenv(kCheckLimitVariable);
  const bool for_doctor = given != nullptr && ReadNumber(given, &limit_ms);
  Awaited told;
  const auto tell = [for_doctor, &told](const std::vector<Awaited>& awaited) {
    if (!for_doctor || std::exchange(told, awaited.front()) == awaited.front()) return;
    std::fputs(LineOfJson({{"awaited", told.name}, {"kind", told.kind}}).c_str(), stderr);
  };
  CheckRun loading(limit_ms);
  const CheckId load = loading.AddOne({"configuration", {Awaited::kPath, file}},
                                      [file, daemon] { return daemon->Load(file); });
  std::vector<CheckResult> checks = loading.Wait(tell);
  if (!loading.HasEnded(load) || !checks.front().result.ok()) return checks;
  CheckRun run(loading.left_ms());
  daemon->AddChecks(&run);
  for (CheckResult& check : run.Wait(tell)) checks.push_back(std::move(check));
  return checks;
}

int RunChecks(const CommandLine& line, const DaemonInfo& info, Daemon* daemon) {
  setenv("GRPC_VERBOSITY", "NONE", /*replace=*/0);  // the checks say what is wrong
  std::vector<CheckResult> checks = {{"rights", BecomeServiceUser(info.reads_all_files)}};
  if (checks.front().result.ok()) {
    ContinueInExpendableProcess();
    checks = CheckInTime(line.config, daemon);
  }
  std::fputs((line.json ? ChecksJson(checks) : ChecksText(checks)).c_str(), stdout);
  const auto passes = [](const CheckResult& one) { return one.result.ok(); };
  const int exit_status = std::ranges::all_of(checks, passes) ? 0 : kExitFailed;
  if (!HasLateChecks()) return exit_status;
  ExitDespiteThreads(std::fflush(stdout) == 0 ? exit_status : kExitFailed);
}

void Reload(const std::string& file, Daemon* daemon) {
  sd_notifyf(0, "RELOADING=1\nMONOTONIC_USEC=%lld", static_cast<long long>(MonoUs()));
  const Result<std::vector<std::string>> fixed = daemon->Reload(file);
  std::string outcome = "the configuration was read again";
  if (!fixed.ok()) {
    outcome = "the configuration stays as it was: " + fixed.status().ToString();
    spdlog::error("{}", outcome);
  } else {
    spdlog::default_logger()->set_level(spdlog::level::from_str(daemon->LogLevel()));
    for (const std::string& key : *fixed) {
      outcome += (key == fixed->front() ? "; a restart is needed for " : ", ") + key;
    }
    spdlog::log(fixed->empty() ? spdlog::level::info : spdlog::level::warn, "{}", outcome);
  }
  sd_notify(0, ("READY=1\nSTATUS=" + PlainLine(outcome)).c_str());
}

// Waits for a signal to stop. Meanwhile it notifies systemd's watchdog, if there is one.
void WaitForEnd(const sigset_t& signals, const std::string& file, Daemon* daemon) {
  uint64_t patience_us = 0;
  const bool watched = sd_watchdog_enabled(0, &patience_us) > 0;
  const timespec pause = {.tv_sec = static_cast<time_t>(patience_us / 3'000'000) + 1, .tv_nsec = 0};
  while (true) {
    if (watched) {
      daemon->WaitForParts();
      sd_notify(0, "WATCHDOG=1");
    }
    const int received = sigtimedwait(&signals, nullptr, watched ? &pause : nullptr);
    switch (received) {
      case SIGUSR1: daemon->OnUserSignal(); break;
      case SIGHUP: Reload(file, daemon); break;
      case SIGTERM:
      case SIGINT:
      case SIGUSR2: return;
      default: break;  // the pause is over
    }
  }
}

}  // namespace

int RunDaemon(int argc, char** argv, const DaemonInfo& info, Daemon* daemon) {
  ::umask(077);  // Nobody else on the machine may read what the program writes.
  CommandLine line;
  if (const std::optional<int> done = Parse(argc, argv, info, &line)) return *done;
  if (line.check) return RunChecks(line, info, daemon);
  if (const Status loaded = daemon->Load(line.config); !loaded.ok()) {
    return Fail(loaded, kExitFailed);
  }
  if (line.print) {
    std::fputs(ConfigText(daemon->Tables()).c_str(), stdout);
    return 0;
  }
  if (line.job != nullptr) {
    StartLogging(info.name, daemon->LogLevel());
    const Status done = line.job->run(line.config, line.job_value);
    return done.ok() ? 0 : Fail(done, kExitFailed);
  }
  // The signals are blocked before the first thread starts. All threads inherit that, so only
  // sigwait receives the signals.
  const sigset_t signals = Signals();
  pthread_sigmask(SIG_BLOCK, &signals, nullptr);
  std::signal(SIGPIPE, SIG_IGN);
  StartLogging(info.name, daemon->LogLevel());
  spdlog::info("starting version={} file=\"{}\" {}", KEMBAR_VERSION, line.config,
               ConfigLine(daemon->Tables()));
  const Result<std::string> started = daemon->Start(line.options);
  if (!started.ok()) return FailToStart(started.status());
  std::fprintf(stderr, "%s ready %s\n", info.name.c_str(), started->c_str());
  sd_notify(0, "READY=1");
  Workers memory("kembar-memory", 1);
  KeepReturningFreeMemory(&memory);

  WaitForEnd(signals, line.config, daemon);
  sd_notify(0, "STOPPING=1");
  ::alarm(kStopSeconds);
  if (const Status ended = daemon->Stop(); !ended.ok()) return Fail(ended, kExitFailed);
  std::fprintf(stderr, "%s stopped\n", info.name.c_str());
  return 0;
}

void EndDaemon() { ::kill(::getpid(), SIGUSR2); }

}  // namespace kembar
