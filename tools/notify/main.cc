// SPDX-License-Identifier: Apache-2.0
// main.cc — kembar-notify: tells people by e-mail and by webhook that something is wrong, once, and
// when it is over. A timer runs it every minute at each site (docs/more/notify.md).
#include <unistd.h>

#include <CLI/CLI.hpp>
#include <algorithm>
#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <map>
#include <optional>
#include <sstream>

#include "node/service/clock.h"
#include "node/service/config_file.h"
#include "node/service/files.h"
#include "node/service/host.h"
#include "node/service/language.h"
#include "node/service/wrap_text.h"
#include "replicator/base/config_text.h"
#include "replicator/base/escape.h"
#include "replicator/base/join.h"
#include "tools/common/settings/saved_sites.h"
#include "tools/common/target/file.h"
#include "tools/notify/round.h"
#include "tools/notify/state_file.h"
#include "tools/notify/watch.h"

namespace kembar::notify {
namespace {

constexpr int kDelivered = 0, kNotAllDelivered = 1, kWrongSetUp = 2;

struct NotifyOptions {
  std::string config = "/etc/kembar/notify.toml";
  std::string state = std::string(kStateFolder) + "/notify.json";
  bool test = false;
};

// The journal reads the number as the line's priority. A person at a terminal does not need it.
void Complain(const Msg& text, bool error = true) {
  const char* const priority = isatty(STDERR_FILENO) == 1 ? "" : (error ? "<3>" : "<4>");
  const Msg line = error ? Msg("error: {}", {text}) : Msg("warning: {}", {text});
  std::fprintf(stderr, "%s%s\n", priority, PlainLine(TextIn(ReaderLanguage(), line)).c_str());
}

// Returns the exit status if the program has nothing more to do.
std::optional<int> ReadOptions(int argc, char** argv, NotifyOptions* options) {
  CLI::App app(
      "Tells people by e-mail and by webhook that something is wrong, once, and when it is over.",
      "kembar-notify");
  app.footer(
      "Exit status: 0, everything was delivered; 1, something was not; 2, the configuration is "
      "wrong.\n\nExample:\n  runuser -u kembar -- kembar-notify --test");
  app.set_version_flag("--version", "kembar-notify " KEMBAR_VERSION, "Print the version and exit");
  app.add_option("--config", options->config, "Who is told (default: " + options->config + ")")
      ->type_name("FILE");
  app.add_option("--state", options->state,
                 "What each receiver knows already (default: " + options->state + ")")
      ->type_name("FILE");
  app.add_flag("--test", options->test,
               "Check the configuration, and send each receiver a message now");
  try {
    app.parse(argc, argv);
    return std::nullopt;
  } catch (const CLI::Success& done) {
    std::ostringstream help;
    const int code = app.exit(done, help);
    std::fputs(WrapHelp(help.str()).c_str(), stdout);
    return code;
  } catch (const CLI::ParseError& error) {
    Complain(ParserMsg(error.what()) + "; " + Msg("see {} --help", {"kembar-notify"}));
    return kWrongSetUp;
  }
}

// What the file leaves out is taken from where kembarctl takes it.
Result<NotifierConfig> LoadConfig(const std::string& file) {
  const auto variable = [](const char* name, const std::string& otherwise) {
    const char* const value = std::getenv(name);
    return value == nullptr || *value == '\0' ? otherwise : value;
  };
  const Result<common::SavedSites> read = common::ReadSavedSites(common::kConfigDir);
  const common::SavedSites saved = read.ok() ? *read : common::SavedSites();
  // The services may read the certificate of the drill, but not that of a person.
  NotifierConfig defaults{.site = saved.here,
                          .nodes = NodeAddresses(saved.nodes),
                          .certificate = variable("KEMBAR_TLS_CERT", saved.UnattendedCertificate()),
                          .authorities = variable("KEMBAR_TLS_CA", saved.authorities)};
  if (!read.ok()) defaults.warnings.push_back(read.status());
  ASSIGN_OR_RETURN(const std::string text, ReadConfigFile(file));
  return ParseConfig(text, file, std::move(defaults), ReaderLanguage());
}

// Leaves the note that the node of this server reads, and shows as an alarm at both sites.
// Its first line is about the whole site. Each further one begins with a log and a tab.
Status LeaveNote(const NotifyOptions& options, const std::vector<std::string>& faults,
                 const NotifyState& memory) {
  std::map<std::string, std::vector<std::string>> troubles = {{"", faults}};
  for (const auto& [name, reason] : memory.undelivered) {
    const std::string text = UndeliveredNotice(name, reason).text.english;
    if (!memory.undelivered_logs.contains(name)) {
      troubles[""].push_back(text);
      continue;
    }
    for (const std::string& log : memory.undelivered_logs.at(name)) troubles[log].push_back(text);
  }
  std::string note;
  for (const auto& [log, texts] : troubles) {
    if (!log.empty()) note += "\n" + log + "\t";
    note += PlainLine(Join(texts, "; "));
  }
  const auto path = std::filesystem::path(options.state).replace_filename(kUndeliveredNote);
  return StateFile{path.string(), ""}.Write(note);
}

// Refuses a --state that names some other file, which would be overwritten. A state file begins
// with the key "alarms". The usual name is Kembar's own, so a damaged file there is replaced.
Status CheckStateFile(const std::string& state) {
  using std::filesystem::path;
  if (path(state).filename() == path(NotifyOptions().state).filename()) return {};
  return common::CheckFileIsFree(state, [](std::string_view start) {
    return start.starts_with('{') && start.substr(0, 16).find("\"alarms\"") != start.npos;
  });
}

// systemd makes the folder of the spare file for the service, which uses the usual state file.
StateFile StateFileOf(const NotifyOptions& options) {
  const char* const folder = std::getenv("RUNTIME_DIRECTORY");
  const bool has_spare = folder != nullptr && options.state == NotifyOptions().state;
  return {options.state, has_spare ? std::string(folder) + "/notify.json" : ""};
}

// A test leaves its state in a file of its own, because root may run it, and at the same time as
// the timer. The timer's next run takes the file over.
std::string TestFileOf(const NotifyOptions& options) { return options.state + ".tested"; }

NotifyState TestReceivers(const NotifierConfig& config, const NotifyOptions& options) {
  NotifyState tested = RunTest(config, WallUs() / 1'000'000), all;
  const std::string file = TestFileOf(options);
  const auto folder = std::filesystem::path(file).parent_path();
  if (std::error_code error; !folder.empty() && !std::filesystem::exists(folder, error))
    return tested;  // no timer runs here
  all.NoteTest(tested);
  all.NoteTest(DecodeNotifyState(ContentOrNothing(file)));
  const Status written = WriteFile(file, EncodeNotifyState(all), {.mode = 0644});
  if (!written.ok()) Complain(written.ToMsg(), false);  // the first report only comes earlier
  return tested;
}

// `written` gets the result of each write.
NotifyState SendNews(const NotifierConfig& config, const NotifyOptions& options, bool writes,
                     std::vector<Status>* written) {
  // Without its memory it tells everything again, which is better than silence.
  const StateFile file = StateFileOf(options);
  const Result<std::string> stored = file.Read();
  if (!stored.ok() && writes) Complain(stored.status().ToMsg(), false);
  NotifyState memory = DecodeNotifyState(stored.ok() ? *stored : std::string());
  const NotifyState tested = DecodeNotifyState(ContentOrNothing(TestFileOf(options)));
  memory.NoteTest(tested);
  const Observation seen = WatchLogs(config, memory);
  RunRound(config, seen, WallUs() / 1'000'000, &memory);
  if (!writes) return memory;
  written->push_back(file.Write(EncodeNotifyState(memory)));
  if (written->back().ok() && !tested.receivers.empty())
    written->push_back(DeleteDurably(TestFileOf(options)));
  return memory;
}

int Notify(const NotifyOptions& options) {
  const Result<NotifierConfig> config = LoadConfig(options.config);
  std::vector<std::string> troubles;
  for (const Status& fault : config.ok() ? config->faults : std::vector{config.status()}) {
    Complain(fault.ToMsg());
    troubles.push_back(fault.ToString());
  }
  if (options.test && !troubles.empty()) return kWrongSetUp;
  // A wrong --state must not silence an alarm.
  std::vector<Status> written = {options.test ? Status() : CheckStateFile(options.state)};
  const bool writes = !options.test && written.front().ok();
  NotifyState memory;
  if (config.ok()) {
    for (const Status& warning : config->warnings) Complain(warning.ToMsg(), false);
    memory = options.test ? TestReceivers(*config, options)
                          : SendNews(*config, options, writes, &written);
    for (const auto& [name, reason] : memory.undelivered) {
      const auto notice = UndeliveredNotice(name, reason);
      Complain(Msg::Plain(notice.text.In(ReaderLanguage())));
    }
    for (const auto& [name, reason] : memory.deferred)
      Complain(Msg("{} is tried again: {}", {name, Msg::Finished(reason)}), false);
  }
  if (writes) written.push_back(LeaveNote(options, troubles, memory));
  std::erase_if(written, [](const Status& status) { return status.ok(); });
  for (const Status& failure : written) Complain(failure.ToMsg());
  if (!config.ok()) return kWrongSetUp;
  if (!memory.undelivered.empty() || !memory.deferred.empty() || !written.empty())
    return kNotAllDelivered;
  if (options.test) {
    const size_t count = memory.receivers.size();
    const Msg done = Msg("A message was sent to {} {receiver|receivers}.", {count});
    std::printf("%s\n", TextIn(ReaderLanguage(), done).c_str());
  }
  return kDelivered;
}

}  // namespace
}  // namespace kembar::notify

int main(int argc, char** argv) {
  std::signal(SIGPIPE, SIG_IGN);                    // a server may close its connection at any time
  setenv("GRPC_VERBOSITY", "NONE", /*replace=*/0);  // a site that does not answer is an alarm
  kembar::notify::NotifyOptions options;
  const std::optional<int> done = kembar::notify::ReadOptions(argc, argv, &options);
  return done ? *done : kembar::notify::Notify(options);
}
