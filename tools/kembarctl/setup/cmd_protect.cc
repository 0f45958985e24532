// SPDX-License-Identifier: Apache-2.0
// cmd_protect.cc — `protect`: prepares PostgreSQL, starts the agent, and waits for the initial
// sync. It changes nothing before a person has agreed, and it can be typed again at any point.
// `unprotect` undoes it.
#include <absl/strings/ascii.h>
#include <sys/stat.h>
#include <unistd.h>

#include <filesystem>

#include "tools/common/files/tree.h"
#include "tools/kembarctl/setup/confirm_mapping.h"
#include "tools/kembarctl/setup/setup.h"
#include "tools/kembarctl/setup/spse_is_here.h"
#include "tools/office/site/local_postgres.h"
#include "tools/office/site/mappings.h"
#include "tools/office/site/other_replication.h"
#include "tools/office/takeover/unprotect.h"

namespace kembar::ctl {
namespace {

// Asks the person at the terminal. With --yes, each proposal counts as the answer.
struct Questions {
  const Terminal* terminal;
  bool yes = false;
  client::Millis wait;
  // How the command that asks lets a person name these things.
  Msg database_option = Msg::Plain("--database"), folder_option = Msg::Plain("--documents");
  Msg port_hint = {};  // empty: that of ChooseDatabase

  Result<std::string> Ask(const Msg& question, const std::string& proposal) const {
    return terminal->Ask(question, proposal, wait);
  }

  // Asks until `take` accepts the answer, unless the option has given it.
  Status Settle(const Msg& question, const Msg& option, const std::string& given,
                const std::string& proposal,
                const std::function<Status(const std::string&)>& take) const {
    if (!given.empty()) return take(given);
    for (int attempts_left = yes ? 0 : 2;; --attempts_left) {
      ASSIGN_OR_RETURN(const std::string answer, Ask(question, proposal));
      Status taken = !answer.empty() ? take(answer)
                                     : Status(Code::kInvalid, Msg("{} is missing", {option}),
                                              Msg("name it, or type - if there is none"));
      if (taken.ok() || attempts_left == 0) return taken;
      PrintError(taken);
    }
  }
};

// `before` is what agent.toml has now.
Result<office::RecordedSources> AskWhatToRecord(const Questions& questions,
                                                const office::RecordedSources& given,
                                                const office::RecordedSources& before) {
  office::RecordedSources recorded;
  const bool any_port = given.port.empty();
  std::vector<office::FoundDatabase> found;
  if (given.database != office::kNoSourceAnswer) {
    ASSIGN_OR_RETURN(found, office::ListDatabases(any_port ? office::LocalPostgresPorts()
                                                           : std::vector<std::string>{given.port}));
  }
  const auto take_database = [&](const std::string& name) -> Status {
    if (name == office::kNoSourceAnswer) return {};
    const Result<office::FoundDatabase> only = office::ChooseDatabase(found, name);
    if (only.status().code() == Code::kInvalid && !questions.port_hint.empty())
      return {Code::kInvalid, only.status().what(), questions.port_hint};
    RETURN_IF_ERROR(only.status());
    const office::FoundDatabase& chosen = *only;
    recorded.database = chosen.name;
    recorded.port = chosen.port;
    recorded.socket_dir = office::SocketDirOf(chosen.port);
    return {};
  };
  for (const office::FoundDatabase& one : found) {
    if (given.database.empty()) Note(Msg("Found the database {} at port {}", {one.name, one.port}));
  }
  const bool still_there = office::ChooseDatabase(found, before.database).ok();
  RETURN_IF_ERROR(questions.Settle(
      Msg("SPSE's database, or - for none"), questions.database_option, given.database,
      still_there ? before.database : office::ProposedDatabase(found), take_database));
  const auto take_folder = [&recorded](const std::string& folder) -> Status {
    if (folder == office::kNoSourceAnswer) return {};
    if (!folder.starts_with('/'))
      return {Code::kInvalid, Msg("{} does not begin with /", {folder})};
    RETURN_IF_ERROR(files::Tree::Open(folder).status());
    recorded.documents = folder;
    return {};
  };
  std::string proposal;
  // The last one that exists wins.
  for (const char* folder : {"/home/file_prod", office::kUsualUploads, before.documents.c_str()}) {
    std::error_code error;
    if (std::filesystem::is_directory(folder, error)) proposal = folder;
  }
  RETURN_IF_ERROR(questions.Settle(Msg("The folder with SPSE's uploads, or - for none"),
                                   questions.folder_option, given.documents, proposal,
                                   take_folder));
  if (recorded.empty()) return Status(Code::kCancelled, Msg("there is nothing to record"));
  return recorded;
}

// Keeps the source that agent.toml has. If it has only one, an option may add the other.
Status KeepRecorded(const common::AgentFile& file, const Questions& questions,
                    office::RecordedSources given, office::ProtectionPlan* protection) {
  const office::RecordedSources none{office::kNoSourceAnswer, office::kNoSourceAnswer, given.port};
  office::RecordedSources added = none;
  const bool has_rows = file.config.postgres.has_value(), has_files = !file.documents.empty();
  if (has_files && !has_rows && !given.database.empty()) std::swap(given.database, added.database);
  if (has_rows && !has_files && !given.documents.empty())
    std::swap(given.documents, added.documents);
  ASSIGN_OR_RETURN(protection->recorded, office::KeepAgentFile(file, given));
  if (added == none) return {};
  ASSIGN_OR_RETURN(protection->added, AskWhatToRecord(questions, added, {}));
  if (!has_rows) protection->recorded = protection->added;
  protection->recorded.documents = has_files ? file.documents : protection->added.documents;
  return {};
}

// Decides what is recorded, and whether agent.toml must be written for that.
Status ChooseRecorded(const client::LogHandle& handle, const Questions& questions,
                      const office::RecordedSources& given, office::ProtectionPlan* protection) {
  office::RecordedSources before;
  if (std::error_code error; std::filesystem::exists(common::AgentFilePath(), error)) {
    ASSIGN_OR_RETURN(const common::AgentFile file, common::ReadAgentFile(common::AgentFilePath()));
    const std::optional<office::RecordedSources> unedited = office::RecordedIfUnedited(file);
    // The sources may be chosen again only if Kembar has written them and no agent has used them: a
    // source that has written to the log must keep its name.
    bool keep = !unedited || office::DaemonRuns("kembar-agent", common::AgentFilePath());
    if (!keep) {
      // The file says whose it is. --log may name the empty log of another office.
      const std::string& its = file.config.log;
      ASSIGN_OR_RETURN(keep, office::LogHasSources(its.empty() ? handle : handle.OfLog(its)));
    }
    if (keep) return KeepRecorded(file, questions, given, protection);
    before = unedited.value_or(before);
  }
  ASSIGN_OR_RETURN(protection->recorded, AskWhatToRecord(questions, given, before));
  protection->writes_agent_file = protection->recorded != before;
  return {};
}

struct ProtectOptions {
  office::RecordedSources given = {.port = ""};
  bool spse_is_here = false, dry_run = false;
  std::string dsn = {};
};

Result<Answer> RunProtect(Context* context, const ProtectOptions& options) {
  const office::RecordedSources& given = options.given;
  RETURN_IF_ERROR(office::CanProtect());
  if (options.spse_is_here) {
    return AnswerOf(RunSpseIsHere(
        context,
        {{given.database, given.port, options.dsn}, given.documents, context->globals.here},
        options.dry_run));
  }
  if (std::error_code error;
      !std::filesystem::exists(std::string(common::kConfigDir) + "/" + common::kSavedSitesFile,
                               error) &&
      !std::filesystem::exists(common::AgentFilePath(), error)) {
    return Status(Code::kNotFound, Msg("Kembar is not set up on this server"),
                  Msg("sudo kembarctl init"));
  }
  ASSIGN_OR_RETURN(
      const office::ProtectionPlan agreed,
      AgreeOnProtection(context, context->handle, given, client::Deadline::Never().remaining()));
  return AnswerOf(ProtectAndCheck(context, agreed));
}

struct UnprotectReport {
  office::UnprotectResult done;

  common::Json Json() const {
    const auto kept = [](const office::UnprotectPlan::Kept& one) -> common::Json {
      return {{"what", one.what},
              {"why", one.why},
              {"statement", common::OrNull(!one.statement.empty(), one.statement)}};
    };
    return {{"database", common::OrNull(!done.database.empty(), done.database)},
            {"sources", done.sources},
            {"undone", common::ListOf(office::ChangesOf(done.plan),
                                      [](const Msg& change) { return common::Json(change); })},
            {"left", common::ListOf(done.plan.kept, kept)},
            {"after_restart", done.plan.after_restart}};
  }
  std::string Text() const {
    std::string text = SayLine("This server records nothing any more.");
    if (!done.plan.kept.empty()) text += SayLine("This stays:");
    for (const office::UnprotectPlan::Kept& one : done.plan.kept) {
      text += SayLine("  {what}: {why}", one.what, one.why);
      if (!one.statement.empty())
        text += SayLine("    If nobody needs it: {statement};", one.statement);
    }
    if (done.plan.after_restart) {
      text += SayLine(
          "The old settings count from the next restart of PostgreSQL "
          "on. Make no logical slot before that.");
    }
    text +=
        SayLine("Both sites raise critical alarms until you type the following. A warning stays:");
    for (const std::string& source : done.sources)
      text += "  kembarctl source retire " + Printable(source) + "\n";
    return text;
  }
};

Result<UnprotectReport> RunUnprotect(Context* context, const std::string& config_dir) {
  ASSIGN_OR_RETURN(office::UnprotectResult done, office::Unprotect(context->handle, config_dir));
  return UnprotectReport{std::move(done)};
}

}  // namespace

Result<office::RecordedSources> AskWhatToTry(const Terminal& terminal,
                                             const office::RecordedSources& given) {
  return AskWhatToRecord(
      {.terminal = &terminal,
       .wait = client::Deadline::Never().remaining(),
       .database_option = Msg("the database"),
       .folder_option = Msg::Plain("--uploads"),
       .port_hint = Msg("name its port with PGPORT, and type the command again")},
      given, {});
}

Result<office::ProtectionPlan> AgreeOnProtection(Context* context, const client::LogHandle& handle,
                                                 const office::RecordedSources& given,
                                                 client::Millis wait) {
  const Questions questions{&context->terminal, context->globals.yes, wait};
  if (!questions.yes && !context->terminal.CanAsk()) {
    return Status(Code::kCancelled, Msg("there is no terminal to ask at; nothing was changed"),
                  Msg("with --yes, it changes and restarts PostgreSQL without a question"));
  }
  office::ProtectionPlan protection;
  RETURN_IF_ERROR(ChooseRecorded(handle, questions, given, &protection));
  const office::RecordedSources& recorded = protection.recorded;
  if (!recorded.database.empty()) {
    ASSIGN_OR_RETURN(protection.postgres, office::ReadFactsForProtection(handle, recorded));
    ASSIGN_OR_RETURN(const auto server, office::ConnectToLocal({recorded.database, recorded.port}));
    RETURN_IF_ERROR(office::CheckOtherReplication(server.get()));
  }
  RETURN_IF_ERROR(office::CheckSpaceForProtection(handle, &protection));
  if (protection.postgres) {
    ASSIGN_OR_RETURN(protection.plan, office::PlanPostgres(*protection.postgres));
  }
  if (protection.plan.empty() && protection.added.empty() &&
      office::DaemonRuns("kembar-agent", common::AgentFilePath()))
    return protection;
  if (protection.postgres) Note(office::PlanText(*protection.postgres, protection.plan));
  if (!recorded.documents.empty()) {
    Note(Msg("The agent reads {}. No permission there is changed.", {recorded.documents}));
  }
  protection.proposes_mapping =
      protection.postgres && office::OfferProposal(common::AgentFilePath(), &context->terminal);
  if (questions.yes) return protection;
  ASSIGN_OR_RETURN(const std::string answer,
                   questions.Ask(Msg("Do this now, and start the agent? Type yes or no"), ""));
  const std::string word = absl::AsciiStrToLower(answer);
  if (word == "yes" || word == "ya") return protection;
  return Status(Code::kCancelled, Msg("not confirmed; nothing was changed"));
}

common::Json ProtectionReport::Json() const {
  common::Json json = checks.Json();
  json.update({{"database", common::OrNull(!recorded.database.empty(), recorded.database)},
               {"documents", common::OrNull(!recorded.documents.empty(), recorded.documents)},
               {"restarted", restarted}});
  return json;
}

std::string ProtectionReport::Text() const {
  return SayLine("The initial sync is finished. The agent records each change.") +
         (checks.Faults() == 0 ? NextText("kembarctl status")
                               : checks.CountLine(/*is_critical=*/false) + checks.Findings({}));
}

Result<ProtectionReport> ProtectAndCheck(Context* context, const office::ProtectionPlan& protection,
                                         const std::function<void()>& started) {
  RETURN_IF_ERROR(office::PrepareProtection(protection, &context->terminal));
  if (protection.proposes_mapping) {
    // The office is protected also without an answer.
    if (const Status asked = ConfirmProposal(context->terminal); !asked.ok())
      context->terminal.Warn(asked);
  }
  RETURN_IF_ERROR(office::StartProtection(protection, &context->terminal, started));
  ASSIGN_OR_RETURN(std::vector<CheckResult> checks, office::CheckDaemons(common::kConfigDir));
  return ProtectionReport{protection.recorded, protection.plan.restart, {std::move(checks)}};
}

void AddProtectCommand(CommandLine* line) {
  const auto o = std::make_shared<ProtectOptions>();
  line->Add("protect", Msg("Prepare PostgreSQL, start the agent, and show the initial sync"),
            RunProtect, o)
      .Is({.brief = MsgPattern("Begin to record the database and the uploads")})
      .Option("--database", &o->given.database, Msg("SPSE's database on this server; - for none"))
      .Option("--port", &o->given.port,
              Msg("The port of its PostgreSQL, if this server has several"))
      .Option("--documents", &o->given.documents,
              Msg("The folder with SPSE's documents; - for none"))
      .Option(
          "--spse-is-here", &o->spse_is_here,
          Msg("SPSE works with the named database or folder now, or still with the present ones"))
      .Option("--dsn", &o->dsn, Msg("SPSE's database on another host (libpq DSN)"),
              {.needs = "--spse-is-here"})
      .Option("--dry-run", &o->dry_run, Msg("Compare and show the plan, but change nothing"),
              {.needs = "--spse-is-here"})
      .Footer(
          Msg("It asks before it changes anything. With --yes it may restart PostgreSQL at once.") +
          "\n" +
          Msg("Only --spse-is-here moves a source. On the old server after a takeover, it takes "
              "that takeover back."));
  const auto config_dir = std::make_shared<std::string>(common::kConfigDir);
  line->Add("unprotect", Msg("End the agent, and take back what Kembar has changed in PostgreSQL"),
            RunUnprotect, config_dir)
      .Is({.brief = MsgPattern("Stop recording, and leave PostgreSQL as it was"),
           .despite_settings = true})
      .Option("--config-dir", config_dir.get(), Msg("Where the configuration is stored"))
      .Footer(Msg("It shows each change, and asks. It leaves and names what others use, and what "
                  "it cannot prove to be Kembar's. It does not restart PostgreSQL."));
}

}  // namespace kembar::ctl
