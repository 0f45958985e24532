// SPDX-License-Identifier: Apache-2.0
// app.cc — reads the command line, runs the chosen command, and prints its answer or its error.
#include <absl/strings/str_replace.h>
#include <absl/strings/str_split.h>
#include <unistd.h>

#include <CLI/CLI.hpp>
#include <algorithm>

#include "node/service/check_run.h"
#include "node/service/expendable_process.h"
#include "node/service/wrap_text.h"
#include "replicator/base/cause.h"
#include "replicator/base/config_text.h"
#include "replicator/base/join.h"
#include "tools/common/client/package_labels.h"
#include "tools/common/settings/saved_sites.h"
#include "tools/common/status/log_view.h"
#include "tools/kembarctl/access/access.h"
#include "tools/kembarctl/base/commands.h"
#include "tools/kembarctl/base/losses.h"
#include "tools/kembarctl/command_handle.h"
#include "tools/kembarctl/copies/cmd_archive.h"
#include "tools/kembarctl/examples.h"
#include "tools/kembarctl/setup/setup.h"
#include "tools/kembarctl/status/status_text.h"
#include "tools/kembarctl/terminal/screen.h"

namespace kembar::ctl {
namespace {

constexpr MsgPattern kFooter(
    "Exit codes: 0 done, 1 failed, 2 wrong usage; `check`: 0 OK, 1 WARNING, 2 CRITICAL, 3 "
    "UNKNOWN.\n"
    "Data goes to standard output, everything else to standard error.");

// The groups of the help, with their commands in order. Each command is in one of them.
struct CommandGroup {
  MsgPattern heading;
  std::string_view names;
};
constexpr CommandGroup kCommandGroups[] = {
    {MsgPattern("Set up:"), "init invite protect unprotect doctor access mapping completion"},
    {MsgPattern("Every day:"),
     "status report account package page check space audit verify acknowledge"},
    {MsgPattern("A bad day:"),
     "takeover restore incident change support cut compare manual failover approve repair "
     "quarantine"},
    {MsgPattern("Copies and proofs:"),
     "export archive drill prove verify-proof checkpoint recovery sink"},
    {MsgPattern("Logs and sites:"),
     "log source config member switchover hub rotate-keys import append release"}};

// Other names for commands: each alias, and the words that it stands for.
constexpr std::pair<std::string_view, std::string_view> kAliases[] = {{"erase", "release"},
                                                                      {"undo", "change undo"}};

std::vector<std::string> WordsOf(std::string_view text) {
  return absl::StrSplit(std::string(text), ' ');
}

// The commands of a group that `kembarctl --help` shows.
std::vector<std::string> CommonCommands(const CommandGroup& group, const CLI::App& app,
                                        const CommandLine& line) {
  std::vector<std::string> names = WordsOf(group.names);
  std::erase_if(names, [&](const std::string& name) {
    return line.TraitsOf(app.get_subcommand(name)).brief.english.empty();
  });
  return names;
}

// Replaces an alias only where the command stands, and never as the value of an option.
std::vector<std::string> WithoutAlias(const CLI::App& app, std::vector<std::string> words) {
  size_t at = !words.empty() && words.front() == "help" ? 1 : 0;
  while (at < words.size() && words[at].starts_with('-')) {
    const CLI::Option* const option = app.get_option_no_throw(words[at]);
    at += option != nullptr && option->get_items_expected_min() > 0 ? 2U : 1U;
  }
  for (const auto& [alias, command] : kAliases) {
    if (at >= words.size() || words[at] != alias) continue;
    const std::vector<std::string> full = WordsOf(command);
    words.insert(words.erase(words.begin() + static_cast<ptrdiff_t>(at)), full.begin(), full.end());
    break;
  }
  return words;
}

// Global options may come before or after the command. The help of a command does not repeat them.
void AddGlobals(GlobalOptions* globals, CommandLine* line) {
  line->Option("--node", &globals->node,
               Msg("Addresses of nodes, HOST:PORT[,HOST:PORT...]; one reachable node is enough"),
               {.variable = "KEMBAR_NODE"})
      .Option("--log", &globals->log, Msg("Name of the log (default: the only one)"),
              {.variable = "KEMBAR_LOG"})
      .Option("--output", &globals->output, Msg("table or json"), {.choices = {"table", "json"}})
      .Option("--yes", &globals->yes, Msg("Ask no questions"))
      .Option("--timeout", &globals->timeout_s,
              Msg("Give up after so many seconds without progress"), {.min = 0.1, .max = 86'400})
      .Option("--tls-ca", &globals->tls.authorities,
              Msg("The certificate authorities of all trusted institutions, a PEM file"),
              {.variable = "KEMBAR_TLS_CA"})
      .Option("--tls-cert", &globals->tls.certificate, Msg("Your certificate, a PEM file"),
              {.variable = "KEMBAR_TLS_CERT"})
      .Option("--tls-key", &globals->tls.key,
              Msg("The key of your certificate (default: it is in the same file)"),
              {.variable = "KEMBAR_TLS_KEY"});
}

// Accepts a number as kembarctl prints it, "1,285,340". Returns what is wrong with the text.
std::string ReadAsPrinted(std::string& text) {
  const std::string number = PlainNumber(text);
  if (number.empty()) return Msg("{} is not a number", {text}).English();
  text = number;
  return {};
}

// Returns the deepest command that was recognised.
const CLI::App* Chosen(const CLI::App* command) {
  while (!command->get_subcommands().empty()) command = command->get_subcommands().front();
  return command;
}

// Returns all words of a command, such as "kembarctl drill run".
std::string PathOf(const CLI::App* command) {
  const CLI::App* const group = command->get_parent();
  return (group == nullptr ? "" : PathOf(group) + " ") + command->get_name();
}

// The hint for a word that resembles no command.
Msg CommonCommandsHint(const CLI::App& app, const CommandLine& line) {
  Msg hint;
  for (const CommandGroup& group : kCommandGroups) {
    const std::vector<std::string> names = CommonCommands(group, app, line);
    if (!names.empty()) hint += Msg(group.heading) + " " + Msg::Plain(Join(names, ", ")) + ". ";
  }
  return hint + Msg("All commands: kembarctl --help-all");
}

// The error for a word that is no command below `command`.
Status NoSuchCommand(const CLI::App* command, const CommandLine& line, const std::string& word) {
  std::vector<std::string> known;
  std::string meant = word;
  for (const CLI::App* sub : command->get_subcommands({})) {
    known.push_back(sub->get_name());
    // Commands are English, but people may type the Indonesian word that they have read.
    if (PatternIn(Language::kIndonesian, known.back()) == word) meant = known.back();
  }
  const bool is_program = command->get_parent() == nullptr;
  if (is_program) {
    if (word == PatternIn(Language::kIndonesian, MsgPattern("package"))) meant = "package";
    for (const auto& alias : kAliases) known.emplace_back(alias.first);
  }
  if (known.empty()) {
    return {Code::kInvalid, Msg("{} is one word too many", {word}),
            Msg("see {} --help", {PathOf(command)})};
  }
  const std::vector<std::string_view> names(known.begin(), known.end());
  const bool lists_groups = is_program && NearestWord(meant, names).empty();
  return {Code::kInvalid, Msg("there is no command {}", {word}),
          lists_groups ? CommonCommandsHint(*command, line) : DidYouMean(meant, names)};
}

// Explains why the command line was refused. An unknown word is named first, because it may be the
// reason why another one is missing. The hint suggests the word that was probably meant.
Status Explain(const CLI::App& app, const CommandLine& line, const CLI::ParseError& error) {
  const CLI::App* const command = Chosen(&app);
  const Msg help = Msg("see {} --help", {PathOf(command)});
  if (app.remaining(true).empty()) return {Code::kInvalid, ParserMsg(error.what()), help};
  const std::string word = app.remaining(true).front();
  if (word.starts_with('-')) {
    std::vector<std::string> known;
    for (const CLI::App* of : {command, &app}) {
      for (const CLI::Option* option : of->get_options()) known.push_back(option->get_name());
    }
    return {Code::kInvalid, Msg("there is no option {}", {word}),
            DidYouMean(word, {known.begin(), known.end()})};
  }
  return NoSuchCommand(command, line, word);
}

// Prints an error and returns the exit code, which is usually `code`. For a monitoring system, 1
// and 2 would mean WARNING and CRITICAL. So `check` reports its own errors as UNKNOWN.
int Fail(const CommandTraits& traits, const Status& status, int code) {
  if (traits.plugin) {
    Print(PluginLine(Severity::kUnknown, status.ToString(), "") + "\n");
    return static_cast<int>(Severity::kUnknown);
  }
  PrintError(status);
  return code;
}

// Prints an answer in the format that --output chooses, and then its error. Returns the exit code.
int Show(const CommandTraits& traits, const Context& context, const Result<Answer>& answer) {
  if (answer.ok() && !answer->json.is_null()) {
    const bool as_json = context.globals.output == "json";
    const std::string text = as_json ? common::Dump(answer->json) + "\n" : answer->text();

    Print(as_json || traits.verbatim ? text : ForScreen(text, STDOUT_FILENO));
  }
  const Status error = answer.ok() ? answer->error : answer.status();
  if (error.ok()) return answer->code;
  return Fail(traits, error, error.cause() == Cause::kWrongUsage ? kExitUsage : kExitFailed);
}

int RunAndShow(const CommandLine::Run& run, const CommandTraits& traits, Context* context) {
  const LabelSource labels([context](const std::vector<std::string>& packages) {
    return client::LabelsOrKeys(context->handle, packages);
  });
  const auto losses = std::make_shared<client::DamageLosses>();
  if (traits.past_damage) context->handle = context->handle.PastDamage(losses);
  Result<Answer> answer = run(context);
  if (traits.restores && answer.ok()) NameIgnored(context->handle, &*answer);
  return Show(traits, *context, WithLosses(std::move(answer), losses->list()));
}

// A check that hangs may still use the command's context, so nothing is destroyed then.
int EndCommand(int code) {
  if (std::fflush(stdout) != 0 || std::ferror(stdout) != 0) {
    PrintError(Status(Code::kIo, Msg("standard output could not be written")));
    if (code == kExitOk) code = kExitFailed;
  }
  if (HasLateChecks()) ExitDespiteThreads(code);
  return code;
}

// Fills what the command line leaves open from this server's settings, and loads the certificate.
Status CompleteGlobals(const CommandTraits& traits, GlobalOptions* globals) {
  ASSIGN_OR_RETURN(
      const common::SavedSites saved,
      traits.offline ? common::SavedSites() : common::ReadSavedSites(common::kConfigDir));
  UseSavedSites(saved, traits.unattended, globals);
  return UseTls(globals->tls);
}

// The folder of the settings may hang like any other.
Status CompleteGlobalsInTime(const CommandTraits& traits, GlobalOptions* globals) {
  if (!traits.runs_checks) return CompleteGlobals(traits, globals);
  CheckRun run(kChecksUsualMs);
  run.AddOne({"configuration", {Awaited::kPath, common::kConfigDir}},
             [traits, globals] { return CompleteGlobals(traits, globals); });
  const CheckResult check = run.Wait().front();
  return check.result.ok() ? check.warning : check.result;
}

// ---- Help and manual ---------------------------------------------------------------------------

// The texts of commands and options have their line breaks where the source code needs them.
std::string HelpText(const Msg& message) {
  std::string text = Say(message);
  for (size_t at = 0; (at = text.find('\n', at)) != text.npos; ++at) {
    const char next = at + 1 < text.size() ? text[at + 1] : ' ';
    if (at > 0 && text[at - 1] != '\n' && next != ' ' && next != '\n') text[at] = ' ';
  }
  return text;
}

std::string HelpRow(std::string name, size_t columns, const std::string& about) {
  name.resize(std::max(columns, name.size() + 2), ' ');
  return "  " + name + about + "\n";
}

std::string GuideLine() {
  const std::string folder = ReaderLanguage() == Language::kEnglish ? "guide" : "guide/id";
  return Say("Guide: {}", {"/usr/share/doc/kembar-tools/docs/" + folder + "/README.md"}) + "\n";
}

// Lists the commands of the program in their groups, and then the aliases.
class GroupingFormatter : public CLI::Formatter {
 public:
  std::string make_subcommands(const CLI::App* app, CLI::AppFormatMode mode) const override {
    if (app->get_parent() != nullptr) return CLI::Formatter::make_subcommands(app, mode);
    std::string text;
    for (const CommandGroup& group : kCommandGroups) {
      text += "\n" + Say(group.heading) + "\n";
      for (const std::string& name : WordsOf(group.names))
        text += make_subcommand(app->get_subcommand(name));
    }
    text += "\n" + Say("Aliases:") + "\n";
    for (const auto& [alias, command] : kAliases)
      text += HelpRow(std::string(alias), get_column_width() - 2, Say("Same as {}", {command}));
    return text;
  }
};

// The help of one command in the reader's language, with its examples.
std::string HelpOf(CLI::App* command, size_t columns) {
  const std::string path = PathOf(command);
  std::string help = GroupingFormatter().make_help(command, path, CLI::AppFormatMode::Normal);
  help.erase(help.find_last_not_of('\n') + 1);
  absl::StrReplaceAll({{" TEXT:{", " {"}}, &help);  // a list of choices must fit into one line
  for (const MsgPattern heading : {MsgPattern("Usage:"), MsgPattern("Positionals:"),
                                   MsgPattern("Options:"), MsgPattern("Subcommands:")}) {
    const size_t at = help.find("\n" + std::string(heading.english));
    if (at != help.npos) help.replace(at + 1, heading.english.size(), Say(heading));
  }
  std::string examples;
  const size_t blank = path.find(' ');
  for (const std::string& example : ExamplesOf(blank == path.npos ? "" : path.substr(blank + 1))) {
    examples += "  " + example + "\n";
  }
  if (!examples.empty()) examples = "\n" + Say("Example:") + "\n" + WrapText(examples, columns);
  return WrapHelp(help + "\n", columns) + examples;
}

// The help of the program, with only the commands that most people need.
std::string HelpInGroups(CLI::App* app, const CommandLine& line) {
  static constexpr size_t kNameColumns = 14;
  const auto row = [](std::string name, const std::string& about) {
    return HelpRow(std::move(name), kNameColumns, about);
  };
  std::string help = Say("Usage:") + " kembarctl [OPTIONS] COMMAND\n";
  for (const CommandGroup& group : kCommandGroups) {
    const std::vector<std::string> names = CommonCommands(group, *app, line);
    if (!names.empty()) help += "\n" + Say(group.heading) + "\n";
    for (const std::string& name : names)
      help += row(name, Say(line.TraitsOf(app->get_subcommand(name)).brief));
  }
  help += "\n" + Say("Options:") + "\n" +
          row("--node", Say("Addresses of nodes, HOST:PORT[,HOST:PORT...]")) +
          row("--log", Say("Name of the log (default: the only one)")) +
          row("--output", Say("table or json")) + row("--yes", Say("Ask no questions")) +
          row("--timeout", Say("Give up after so many seconds without progress")) +
          row("--tls-cert", Say("Your certificate, a PEM file")) +
          row("--tls-key", Say("Its key, if that is in another file")) +
          row("--tls-ca", Say("The certificate authorities that you trust")) +
          row("--version", Say("Show the version")) + row("--help-all", Say("List every command"));
  return help + "\n" + Say("Each command has a help of its own. Example:") +
         "\n  kembarctl status --help\n" + GuideLine();
}

// Prints the help of the command that `words` name below `command`. Returns the exit code.
int ShowHelp(CLI::App* command, const CommandLine& line, const std::vector<std::string>& words) {
  for (const std::string& word : words) {
    if (word.starts_with('-') || word == "help") break;
    const std::function<bool(CLI::App*)> is_named = [&word](CLI::App* sub) {
      return sub->get_name() == word;
    };
    const std::vector<CLI::App*> named = command->get_subcommands(is_named);
    if (named.empty()) return Fail(CommandTraits(), NoSuchCommand(command, line, word), kExitUsage);
    command = named.front();
  }
  Print(command->get_parent() == nullptr ? HelpInGroups(command, line)
                                         : HelpOf(command, kHelpColumns));
  return kExitOk;
}

// The help of all commands below `group`, as a part of a manual page.
std::string ManualOf(CLI::App* group) {
  constexpr size_t kManualColumns = 71;  // man indents the text
  std::string page;
  for (CLI::App* command : group->get_subcommands(std::function<bool(CLI::App*)>())) {
    std::string below = ManualOf(command);
    if (below.empty()) {
      below = ".SS \"" + PathOf(command) + "\"\n.nf\n\\&";
      for (const char c : HelpOf(command, kManualColumns)) {
        below += c == '\\' ? "\\e" : c == '-' ? "\\-" : c == '\n' ? "\n\\&" : std::string(1, c);
      }
      below += "\n.fi\n";
    }
    page += below;
  }
  return page;
}

// ---- completion bash ---------------------------------------------------------------------------
//
// The script is made from the command line's definition, so it always fits this version. Names of
// logs, sites, packages and sources come from the nodes.

constexpr char kHead[] = R"bash(# SPDX-License-Identifier: Apache-2.0
# Made by `kembarctl completion bash`.
# Prints the values of a key in what a command answers. It asks the nodes that this line names.
_kembarctl_values() {
  local key="$1" option given=()
  for option in node log tls-ca tls-cert tls-key; do
    [[ "$COMP_LINE" =~ --$option[=\ ]([^\ ]+)\  ]] && given+=("--$option" "${BASH_REMATCH[1]}")
  done
  kembarctl "${given[@]}" --timeout 2 --output json "${@:2}" 2>/dev/null |
    grep -o "\"$key\":\"[^\"]*\"" | cut -d '"' -f 4 | sort -u
}
_kembarctl() {
  local current="${COMP_WORDS[COMP_CWORD]}" path="" word i
  local -A words=(
)bash";

// This part finds the longest command on the line, and offers the words or names that may follow.
constexpr char kTail[] = R"bash(  )
  COMPREPLY=()
  for ((i = 1; i < COMP_CWORD; i++)); do
    word="${path:+$path }${COMP_WORDS[i]}"
    [[ -n "${words["$word"]}" ]] && path="$word"
  done
  word="${COMP_WORDS[COMP_CWORD-1]}"
  # Only an option before this word decides what it can be; a new option can always follow.
  [[ "$word" == -* && "$current" != -* ]] || word="${current:0:1}"
  case "$path ${word/#[^-]*/}" in
    *" --log") word="$(_kembarctl_values log log list)" ;;
    *" --at"|*" --of"|*" --without"|"failover --to"|"switchover --to"|"repair --node"|\
    "acknowledge "|"rotate-keys "|"member remove ") word="$(_kembarctl_values name status)" ;;
    *" --package"|"package show "|"package history "|"report ")
      word="$(_kembarctl_values package package list)" ;;
    *" --source"|"source retire "|"source move "|"source resume ")
      word="$(_kembarctl_values source source list)" ;;
    *" --output") word="table json" ;;
    *" --file"|*" --dir"|*" --to"|*" --tls-"*|"import "*" ")
      COMPREPLY=($(compgen -f -- "$current")); return ;;
    *) word="${words["${path:-kembarctl}"]}" ;;
  esac
  COMPREPLY=($(compgen -W "$word" -- "$current"))
}
complete -o filenames -F _kembarctl kembarctl
)bash";

std::string OptionsOf(const CLI::App& app) {
  std::string words;
  for (const CLI::Option* option : app.get_options()) {
    for (const std::string& name : option->get_lnames()) words += " --" + name;
  }
  return words;
}

// Returns a line `["COMMAND"]="WORDS"` for the command and for each of its subcommands.
std::string Cases(const CLI::App& app, const CLI::App& root, const std::string& path) {
  std::string words;
  std::string below;
  for (const CLI::App* sub : app.get_subcommands({})) {
    words += (words.empty() ? "" : " ") + sub->get_name();
    below += Cases(*sub, root, (&app == &root ? "" : path + " ") + sub->get_name());
  }
  if (&app == &root) {
    for (const auto& [alias, command] : kAliases) {
      const CLI::App* meant = &root;
      for (const std::string& name : WordsOf(command)) meant = meant->get_subcommand(name);
      words += " " + std::string(alias);
      below += Cases(*meant, root, std::string(alias));
    }
  }
  words += OptionsOf(app) + (&app == &root ? "" : OptionsOf(root));
  return "    [\"" + path + "\"]=\"" + words + "\"\n" + below;
}

}  // namespace

CommandLine& CommandLine::Add(const std::string& name, const Msg& about, Run run) {
  const size_t blank = name.find(' ');
  CLI::App* const group = blank == name.npos ? root_ : root_->get_subcommand(name.substr(0, blank));
  last_ = group->add_subcommand(name.substr(name.rfind(' ') + 1), HelpText(about));
  last_->footer(std::string());  // it would inherit that of its group
  if (!run) last_->require_subcommand(1);
  runs_[last_] = std::move(run);
  return *this;
}

CommandLine& CommandLine::Option(const std::string& name, Value value, const Msg& about,
                                 const OptionRule& rule) {
  const auto add = [&]<class T>(T* variable) {
    if constexpr (std::is_same_v<T, bool>) {
      return last_->add_flag(name, *variable, HelpText(about));
    } else {
      CLI::Option* const added = last_->add_option(name, *variable, HelpText(about));
      return *variable == T() ? added : added->capture_default_str();
    }
  };
  CLI::Option* const option = std::visit(add, value)->required(rule.required);
  option->envname(rule.variable);
  if (rule.amount || std::holds_alternative<uint64_t*>(value)) {
    option->transform(CLI::Validator(ReadAsPrinted, "NUMBER", "number"));
  }
  if (rule.one_value) option->allow_extra_args(false);
  if (rule.min > 0) option->check(CLI::Range(rule.min, rule.max).description(""));
  if (!rule.choices.empty()) option->check(CLI::IsMember(rule.choices));
  if (rule.needs != nullptr) option->needs(rule.needs);
  if (rule.excludes != nullptr) option->excludes(rule.excludes);
  return *this;
}

CommandLine& CommandLine::Shared(const std::vector<std::string>& names) {
  const std::map<std::string, std::pair<Value, Msg>> shared = {
      {"--as-of",
       {&selected_->as_of,
        Msg("Read the state at this index or time, such as 2019-07-08T12:00:00+07:00. cut: the "
            "newest\n"
            "point at which no document was missing. last-good: the recovery point before an "
            "incident.\n"
            "last-good-files: the newest state, but damaged files as they were before it.\n"
            "newest: the newest state, even while an incident is open")}},
      {"--at", {&selected_->at, Msg("The site to read from (default: the primary)")}},
      {"--package",
       {&selected_->packages, Msg("Only these packages; - means what has no package")}},
      {"--reason", {&selected_->reason, Msg("The reason, which is recorded in the log")}},
      {"--source",
       {&selected_->source, Msg("The capture, such as postgres/spse (default: the newest)")}}};
  for (const std::string& name : names) Option(name, shared.at(name).first, shared.at(name).second);
  return *this;
}

CommandLine& CommandLine::Is(const CommandTraits& traits) {
  traits_[last_] = traits;
  return *this;
}

CommandTraits CommandLine::TraitsOf(const CLI::App* command) const {
  const auto found = traits_.find(command);
  return found == traits_.end() ? CommandTraits() : found->second;
}

void CommandLine::Footer(const Msg& text) { last_->footer(HelpText(text)); }

int Main(int argc, char** argv) {
  // An error must be one line, so gRPC must not print its own lines before it.
  setenv("GRPC_VERBOSITY", "NONE", /*replace=*/0);
  if (argc > 2 && std::string_view(argv[1]) == "--trial")
    return RunTrialStep(std::vector<std::string>(argv + 2, argv + argc));
  if (argc > 2 && std::string_view(argv[1]) == "--certificates")
    return RunCertificateStep(std::vector<std::string>(argv + 2, argv + argc));
  // SIGPIPE keeps its default action, so `kembarctl … | head` ends quietly.
  GlobalOptions globals;
  SharedOptions selected;
  CLI::App app(Say("Kembar's tool for operators"), "kembarctl");
  app.set_help_flag("-h,--help", Say("Show this help"));

  app.set_version_flag("--version", std::string("kembarctl ") + KEMBAR_VERSION,
                       Say("Show the version"));
  app.footer(HelpText(kFooter));
  app.require_subcommand(1);
  app.fallthrough();
  CommandLine line(&app, &selected);
  AddGlobals(&globals, &line);
  for (AddCommands* add :
       {AddInitCommands,     AddLogCommands,        AddStatusCommands,   AddSourceMoveCommands,
        AddImportCommands,   AddExportCommands,     AddArchiveCommands,  AddPackageCommands,
        AddRestoreCommands,  AddCutCommands,        AddIncidentCommands, AddCheckpointCommands,
        AddCompareCommands,  AddAuditCommands,      AddDrillCommands,    AddTakeoverCommand,
        AddFailoverCommands, AddQuarantineCommands, AddMappingCommands,  AddProofCommands,
        AddReleaseCommands,  AddSpaceCommand,       AddChangeCommands}) {
    add(&line);
  }
  line.Add("completion", Msg("Completion for a shell"));
  line.Add("completion bash", Msg("For bash: save it as /etc/bash_completion.d/kembarctl"),
           [&app](Context*) {
             Print(kHead + Cases(app, app, "kembarctl") + kTail);
             return Answer();
           });
  // Commands that are added after this would inherit the option.
  app.set_help_all_flag("--help-all", Say("List every command"));
  // The build makes the manual page of this.
  if (argc == 2 && std::string_view(argv[1]) == "--manual") {
    Print("[commands]\n" + ManualOf(&app));
    return kExitOk;
  }
  const std::vector<std::string> words = WithoutAlias(app, {argv + std::min(argc, 1), argv + argc});
  if (!words.empty() && words.front() == "help")
    return ShowHelp(&app, line, {words.begin() + 1, words.end()});
  try {
    app.parse(std::vector<std::string>(words.rbegin(), words.rend()));  // CLI11 takes them reversed
  } catch (const CLI::CallForHelp&) {
    CLI::App* asked = &app;
    while (!asked->get_subcommands().empty()) asked = asked->get_subcommands().front();
    return ShowHelp(asked, line, {});
  } catch (const CLI::CallForAllHelp&) {
    Print(HelpOf(&app, kHelpColumns) + "\n" + GuideLine());
    return kExitOk;
  } catch (const CLI::Success& e) {
    return app.exit(e);
  } catch (const CLI::ParseError& e) {
    return Fail(line.TraitsOf(Chosen(&app)), Explain(app, line, e), kExitUsage);
  }
  const CLI::App* const command = Chosen(&app);
  const CommandTraits traits = line.TraitsOf(command);
  if (traits.runs_checks) ContinueInExpendableProcess();
  globals.has_timeout = app.count("--timeout") > 0;
  const Status settled = CompleteGlobalsInTime(traits, &globals);
  if (HasLateChecks()) return EndCommand(Fail(traits, settled, kExitFailed));
  if (!settled.ok() && !traits.despite_settings) return Fail(traits, settled, kExitUsage);
  Context context(std::move(globals), std::move(selected));
  context.handle = HandleOfCommand(PathOf(command), context.handle);
  return EndCommand(RunAndShow(line.RunOf(command), traits, &context));
}

}  // namespace kembar::ctl
