// SPDX-License-Identifier: Apache-2.0
// cmd_protect.cc — `protect`: prepares PostgreSQL, starts the agent, and waits for the first copy.
// It changes nothing before a person has agreed, and it can be typed again at any point.
#include <absl/strings/ascii.h>
#include <poll.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <climits>
#include <filesystem>
#include <iostream>

#include "node/service/files.h"
#include "node/service/host.h"
#include "tools/documents/tree.h"
#include "tools/kembarctl/cmd_mapping.h"
#include "tools/kembarctl/setup.h"
#include "tools/site/first_copy.h"
#include "tools/site/local_postgres.h"

namespace kembar::ctl {
namespace {

constexpr char kNothingOfIt[] = "-";
const std::string& AgentFilePath() {
  static const std::string path = std::string(kConfigDir) + "/agent.toml";
  return path;
}

// Asks the person at the terminal. With --yes, each proposal counts as the answer.
struct Questions {
  bool yes = false;
  client::Millis wait;

  Result<std::string> Ask(const std::string& question, const std::string& proposal) const {
    if (yes) return proposal;
    std::cerr << Say(question) << (proposal.empty() ? ": " : " [" + Printable(proposal) + "]: ")
              << std::flush;
    pollfd input = {.fd = STDIN_FILENO, .events = POLLIN, .revents = 0};
    std::string typed;
    if (::poll(&input, 1, static_cast<int>(std::min<int64_t>(wait.count(), INT_MAX))) != 1 ||
        !std::getline(std::cin, typed)) {
      std::cerr << "\n";
      return Status(Code::kCancelled, "nobody has answered; nothing was changed");
    }
    absl::StripAsciiWhitespace(&typed);
    return typed.empty() ? proposal : typed;
  }

  // Asks until `take` accepts the answer, unless the option has given it.
  Status Settle(const std::string& question, const char* option, const std::string& given,
                const std::string& proposal,
                const std::function<Status(const std::string&)>& take) const {
    if (!given.empty()) return take(given);
    for (int attempts_left = yes ? 0 : 2;; --attempts_left) {
      ASSIGN_OR_RETURN(const std::string answer, Ask(question, proposal));
      Status taken = !answer.empty() ? take(answer)
                                     : Status(Code::kInvalid, Say("{} is missing", {option}),
                                              "name it, or type - if there is none");
      if (taken.ok() || attempts_left == 0) return taken;
      PrintError(taken);
    }
  }
};

// `before` is what agent.toml has now.
Result<Recorded> AskWhatToRecord(const Questions& questions, const Recorded& given,
                                 const Recorded& before) {
  Recorded recorded;
  const bool any_port = given.port.empty();
  std::vector<FoundDatabase> found;
  if (given.database != kNothingOfIt) {
    ASSIGN_OR_RETURN(found, ListDatabases(any_port ? LocalPostgresPorts()
                                                   : std::vector<std::string>{given.port}));
  }
  const auto take_database = [&](const std::string& name) -> Status {
    if (name == kNothingOfIt) return {};
    ASSIGN_OR_RETURN(const FoundDatabase chosen, ChooseDatabase(found, name));
    recorded.database = chosen.name;
    recorded.port = chosen.port;
    return {};
  };
  for (const FoundDatabase& one : found) {
    if (given.database.empty()) Note("Found the database {} at port {}", {one.name, one.port});
  }
  const bool still_there = ChooseDatabase(found, before.database).ok();
  RETURN_IF_ERROR(questions.Settle("SPSE's database, or - for none", "--database", given.database,
                                   still_there ? before.database : ProposedDatabase(found),
                                   take_database));
  const auto take_folder = [&recorded](const std::string& folder) -> Status {
    if (folder == kNothingOfIt) return {};
    if (!folder.starts_with('/')) return {Code::kInvalid, folder + " does not begin with /"};
    RETURN_IF_ERROR(documents::Tree::Open(folder).status());
    recorded.documents = folder;
    return {};
  };
  std::string proposal;
  for (const char* folder : {"/home/file_prod", kUsualUploads, before.documents.c_str()}) {
    std::error_code error;
    if (std::filesystem::is_directory(folder, error)) proposal = folder;
  }
  RETURN_IF_ERROR(questions.Settle("The folder with SPSE's uploads, or - for none", "--documents",
                                   given.documents, proposal, take_folder));
  if (recorded.empty()) return Status(Code::kCancelled, "there is nothing to record");
  return recorded;
}

// Whether a source has ever written to the log. From then on it must keep its name.
Result<bool> LogHasSources() {
  ASSIGN_OR_RETURN(
      const std::string listed,
      OutputOf({.words = {InstalledProgram("kembarctl"), "--output", "json", "source", "list"}}));
  return Json::parse(listed, nullptr, false) != Json::array();
}

// Takes what agent.toml says. A database counts only if it is reached as `init` sets it up.
Result<Recorded> KeepAgentFile(const AgentFile& file, const Recorded& given) {
  std::map<std::string, std::string> dsn = KeywordsOf(file.dsn);
  const auto differs = [](const std::string& wanted, const std::string& has) {
    return !wanted.empty() && wanted != (has.empty() ? kNothingOfIt : has);
  };
  if (differs(given.database, dsn["dbname"]) || differs(given.documents, file.documents)) {
    return Status(Code::kExists, AgentFilePath() + " names another database or folder",
                  "edit that file, or type kembarctl protect without options");
  }
  dsn.emplace("host", kSocketDir);
  dsn.emplace("port", kUsualPostgresPort);
  dsn.emplace("user", kServiceUserName);
  std::error_code error;
  const bool usual = std::filesystem::equivalent(dsn["host"], kSocketDir, error) &&
                     dsn["user"] == kServiceUserName;
  return Recorded{usual ? dsn["dbname"] : "", file.documents, dsn["port"]};
}

// Decides what is recorded, and whether agent.toml must be written for that.
Status ChooseRecorded(const Questions& questions, const Recorded& given, Protection* protection) {
  Recorded before;
  if (std::error_code error; std::filesystem::exists(AgentFilePath(), error)) {
    ASSIGN_OR_RETURN(const AgentFile file, ReadAgentFile(AgentFilePath()));
    const std::optional<Recorded> unedited = RecordedIfUnedited(file);
    bool keep = !unedited || DaemonRuns("kembar-agent", AgentFilePath());
    if (!keep) {
      ASSIGN_OR_RETURN(keep, LogHasSources());
    }
    if (keep) {
      ASSIGN_OR_RETURN(protection->recorded, KeepAgentFile(file, given));
      return {};
    }
    before = unedited.value_or(before);
  }
  ASSIGN_OR_RETURN(protection->recorded, AskWhatToRecord(questions, given, before));
  protection->writes_agent_file = protection->recorded != before;
  return {};
}

Result<CopyAmount> MeasureCopy(const Protection& protection) {
  CopyAmount amount;
  if (protection.postgres) {
    amount.rows = protection.postgres->rows;
    // A table that was never vacuumed has no size in the statistics.
    amount.row_bytes = std::max(protection.postgres->bytes, 100 * amount.rows);
  }
  if (protection.recorded.documents.empty()) return amount;
  ASSIGN_OR_RETURN(const documents::Tree tree,
                   documents::Tree::Open(protection.recorded.documents));
  for (const auto& [path, facts] : tree.Scan("", {}).files) {
    ++amount.files;
    amount.file_bytes += facts.size;
  }
  return amount;
}

Status StartAgent() {
  RETURN_IF_ERROR(RunToEnd({"systemctl", "enable", "kembar-agent"}));
  // A restart would interrupt a copy that is running.
  return RunToEnd({"systemctl", "start", "kembar-agent"})
      .Prepend("the agent has not started")
      .WithHint("kembarctl doctor");
}

Result<Answer> RunProtect(Context* context, const Recorded& given) {
  RETURN_IF_ERROR(CanProtect());
  if (std::error_code error; !std::filesystem::exists(kSavedSites, error) &&
                             !std::filesystem::exists(AgentFilePath(), error)) {
    return Status(Code::kNotFound, "Kembar is not set up on this server", "sudo kembarctl init");
  }
  ASSIGN_OR_RETURN(const Protection agreed,
                   AgreeOnProtection(*context, given, client::Deadline::Never().remaining()));
  return Protect(agreed);
}

}  // namespace

Status CanProtect() {
  if (::geteuid() != 0) return {Code::kDenied, "only root can do this", "sudo kembarctl protect"};
  if (!InstalledProgram("kembar-agent").starts_with('/')) {
    return {Code::kNotFound, "kembar-agent is not installed on this server", "install its package"};
  }
  if (HasSystemd()) return {};
  return {Code::kPrecondition, "systemd does not run on this server",
          "type what kembarctl doctor says, and start kembar-agent yourself"};
}

Result<Protection> AgreeOnProtection(const Context& context, const Recorded& given,
                                     client::Millis wait) {
  const Questions questions{context.globals.yes, wait};
  if (!questions.yes && ::isatty(STDIN_FILENO) != 1) {
    return Status(Code::kCancelled, "there is no terminal to ask at; nothing was changed",
                  "with --yes, it changes and restarts PostgreSQL without a question");
  }
  Protection protection;
  RETURN_IF_ERROR(ChooseRecorded(questions, given, &protection));
  const Recorded& recorded = protection.recorded;
  if (!recorded.database.empty()) {
    ASSIGN_OR_RETURN(const PostgresFacts facts,
                     ReadPostgresFacts({recorded.database, recorded.port}));
    ASSIGN_OR_RETURN(protection.plan, PlanPostgres(facts));
    protection.postgres = facts;
  }
  if (protection.plan.empty() && DaemonRuns("kembar-agent", AgentFilePath())) return protection;
  if (protection.postgres) Note(PlanText(*protection.postgres, protection.plan));
  if (!recorded.documents.empty()) {
    Note("The agent reads {}. No permission there is changed.", {recorded.documents});
  }
  protection.proposes_mapping = protection.postgres && OfferProposal(AgentFilePath());
  if (questions.yes) return protection;
  ASSIGN_OR_RETURN(const std::string answer,
                   questions.Ask("Do this now, and start the agent? Type yes or no", ""));
  const std::string word = absl::AsciiStrToLower(answer);
  if (word == "yes" || word == "ya") return protection;
  return Status(Code::kCancelled, "not confirmed; nothing was changed");
}

Result<Answer> Protect(const Protection& protection) {
  const Recorded& recorded = protection.recorded;
  if (protection.writes_agent_file) {
    ::umask(022);  // the service must be able to read its configuration
    if (::chdir(kConfigDir) != 0) return SystemError(kConfigDir);
    RETURN_IF_ERROR(ChangeRecorded(recorded));
  }
  if (protection.postgres) {
    RETURN_IF_ERROR(
        FollowPlan({recorded.database, recorded.port}, *protection.postgres, protection.plan));
  }
  if (protection.proposes_mapping) ProposeForAgent(AgentFilePath());
  ASSIGN_OR_RETURN(const CopyAmount amount, MeasureCopy(protection));
  RETURN_IF_ERROR(StartAgent());
  ASSIGN_OR_RETURN(const AgentFile file, ReadAgentFile(AgentFilePath()));
  if (file.http.empty()) {
    return Status(Code::kPrecondition, "the agent runs, but it cannot be asked for its progress",
                  "set http in " + AgentFilePath() + ", or see kembarctl status");
  }
  Note("The agent runs. It goes on with the first copy if you press Ctrl-C.");
  RETURN_IF_ERROR(WatchFirstCopy(file.http, amount).status());
  ASSIGN_OR_RETURN(const Json checks, CheckDaemons(kConfigDir));
  Answer answer = FaultsOf(checks);
  answer.json.update({{"database", OrNull(!recorded.database.empty(), recorded.database)},
                      {"documents", OrNull(!recorded.documents.empty(), recorded.documents)},
                      {"restarted", protection.plan.restart}});
  answer.layout =
      Stack({Line("The first copy is finished. The agent records each change."),
             answer.code == kExitOk ? Fixed(NextText("kembarctl status")) : answer.layout});
  return answer;
}

void AddProtectCommand(CommandLine* line) {
  const auto o = std::make_shared<Recorded>();
  o->port.clear();
  line->Add("protect", "Prepare PostgreSQL, start the agent, and show the first copy", RunProtect,
            o)
      .Option("--database", &o->database, "SPSE's database on this server; - for none")
      .Option("--port", &o->port, "The port of its PostgreSQL, if this server has several")
      .Option("--documents", &o->documents, "The folder with SPSE's documents; - for none")
      .Footer("It asks before it changes anything. With --yes it may restart PostgreSQL at once.");
}

}  // namespace kembar::ctl
