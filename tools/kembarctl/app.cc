// SPDX-License-Identifier: Apache-2.0
// app.cc — the command line of kembarctl as a whole: global options, exit codes, one-line errors.
#include <unistd.h>

#include "replicator/base/config_text.h"
#include "tools/kembarctl/commands.h"
#include "tools/kembarctl/parse.h"
#include "tools/kembarctl/status_view.h"

namespace kembar::ctl {
namespace {

constexpr char kFooter[] =
    "Exit codes: 0 done, 1 failed, 2 wrong usage; `check`: 0 OK, 1 WARNING, 2 CRITICAL, 3 "
    "UNKNOWN.\n"
    "Data goes to standard output, everything else to standard error.";

void AddGlobals(CLI::App* app, Globals* globals) {
  app->add_option("--node", globals->node,
                  "Addresses of nodes, HOST:PORT[,HOST:PORT...]; one reachable node is enough")
      ->envname("KEMBAR_NODE");
  app->add_option("--log", globals->log, "Name of the log (default: the only one)")
      ->envname("KEMBAR_LOG");
  app->add_option("--output", globals->output, "table or json")
      ->check(CLI::IsMember({"table", "json"}));
  app->add_flag("--yes", globals->yes, "Ask no questions");
  app->add_option("--timeout", globals->timeout_s, "Give up after so many seconds without progress")
      ->check(CLI::Range(0.1, 86'400.0))
      ->capture_default_str();
  app->add_option("--tls-ca", globals->tls.authorities,
                  "The certificate authorities of all trusted institutions, a PEM file")
      ->envname("KEMBAR_TLS_CA");
  app->add_option("--tls-cert", globals->tls.certificate, "Your certificate, a PEM file")
      ->envname("KEMBAR_TLS_CERT");
  app->add_option("--tls-key", globals->tls.key,
                  "The key of your certificate (default: it is in the same file)")
      ->envname("KEMBAR_TLS_KEY");
}

// Global options may come before or after the command. The help of a command does not repeat them.
void AddCommands(CLI::App* app, Context* context) {
  for (const auto add :
       {AddInit,    AddDoctor, AddStatus,     AddCheck,       AddVerify,   AddImport,
        AddExport,  AddAppend, AddLog,        AddHub,         AddPackage,  AddRestore,
        AddCompare, AddAudit,  AddCut,        AddDrill,       AddRecovery, AddReport,
        AddSink,    AddSource, AddManual,     AddFailover,    AddApprove,  AddSwitchover,
        AddConfig,  AddMember, AddQuarantine, AddAcknowledge, AddRepair,   AddCompletion}) {
    add(app, context);
  }
}

// The deepest command that was recognised, and all words before it.
const CLI::App* Chosen(const CLI::App& app, std::string* path) {
  const CLI::App* command = &app;
  for (*path = "kembarctl"; !command->get_subcommands().empty();) {
    command = command->get_subcommands().front();
    *path += " " + command->get_name();
  }
  return command;
}

// Explains why no command accepts this word, and suggests the word that was probably meant.
Status Unknown(const CLI::App& app, const std::string& word) {
  std::string path;
  const CLI::App* command = Chosen(app, &path);
  std::vector<std::string> known;
  if (word.starts_with('-')) {
    for (const CLI::App* of : {command, &app}) {
      for (const CLI::Option* option : of->get_options()) known.push_back(option->get_name());
    }
  }
  for (const CLI::App* sub : command->get_subcommands({})) {
    // Commands are English, but people may type the Indonesian word that they have read.
    const bool indonesian = Translate(sub->get_name(), Language::kIndonesian) == word;
    if (indonesian)
      return {Code::kInvalid, "there is no command " + word,
              "did you mean " + sub->get_name() + "?"};
    if (!word.starts_with('-')) known.push_back(sub->get_name());
  }
  if (known.empty())
    return {Code::kInvalid, word + " is one word too many", "see " + path + " --help"};
  return {Code::kInvalid,
          (word.starts_with('-') ? "there is no option " : "there is no command ") + word,
          DidYouMean(word, {known.begin(), known.end()})};
}

// `check` is read by monitoring systems, for which 2 would mean CRITICAL: it answers UNKNOWN.
int FailUsage(const CLI::App& app, const Status& status) {
  if (app.got_subcommand("check")) {
    Print(PluginLine(Severity::kUnknown, status.ToString(), "") + "\n");
    return static_cast<int>(Severity::kUnknown);
  }
  PrintError(status);
  return kExitUsage;
}

int Run(const Context& context) {
  const Outcome outcome = context.run();
  int code = kExitFailed;
  if (outcome.ok()) {
    code = *outcome;
  } else {
    PrintError(outcome.status());
    if (context.wrong_usage) code = kExitUsage;
  }
  if (std::fflush(stdout) != 0 || std::ferror(stdout) != 0) {
    PrintError(Status(Code::kIo, "standard output could not be written"));
    return code == kExitOk ? kExitFailed : code;
  }
  return code;
}

// ---- completion bash ---------------------------------------------------------------------------
//
// The script is made from the command line's definition, so it always fits this version. Names of
// logs, sites, packages and sources come from the nodes.

constexpr char kHead[] = R"bash(# Made by `kembarctl completion bash`.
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

// Finds the longest command at the beginning of the line. It decides which words may follow, or
// which names.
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
    "acknowledge "|"member remove ") word="$(_kembarctl_values name status)" ;;
    *" --package"|"package show "|"package history "|"report ")
      word="$(_kembarctl_values package package list)" ;;
    *" --source"|"source retire ") word="$(_kembarctl_values source source list)" ;;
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
  words += OptionsOf(app) + (&app == &root ? "" : OptionsOf(root));
  return "    [\"" + path + "\"]=\"" + words + "\"\n" + below;
}

}  // namespace

void AddCompletion(CLI::App* app, Context* context) {
  CLI::App* bash =
      AddGroup(app, "completion", "Completion for a shell")
          ->add_subcommand(
              "bash", "For bash: kembarctl completion bash > /etc/bash_completion.d/kembarctl");
  bash->callback([app, context] {
    context->run = [app]() -> Outcome {
      Print(kHead + Cases(*app, *app, "kembarctl") + kTail);
      return kExitOk;
    };
  });
}

Outcome Show(const Context& context, const Result<Answer>& answer) {
  RETURN_IF_ERROR(answer.status());
  const bool as_json = context.json() || !answer->layout;
  if (!answer->json.is_null()) {
    const std::string text = as_json ? Dump(answer->json) + "\n" : answer->layout(answer->json);
    Print(!as_json && UseColor(STDOUT_FILENO) ? Coloured(text) : text);
  }
  RETURN_IF_ERROR(answer->trouble);
  return answer->code;
}

CLI::App* AddCommand(CLI::App* parent, Context* context, const std::string& name,
                     const std::string& about, Result<Answer> (*run)(Context*)) {
  CLI::App* command = parent->add_subcommand(name, about);
  command->callback(
      [context, run] { context->run = [context, run] { return Show(*context, run(context)); }; });
  return command;
}

CLI::App* AddGroup(CLI::App* parent, const std::string& name, const std::string& about) {
  CLI::App* group = parent->add_subcommand(name, about);
  group->require_subcommand(1);
  group->fallthrough();
  return group;
}

CLI::Validator NumberAsPrinted() {
  const auto read = [](std::string& text) {
    const std::string number = PlainNumber(text);
    if (number.empty()) return text + " is not a number";
    text = number;
    return std::string();
  };
  return {read, "NUMBER", "number"};
}

void AddShared(CLI::App* command, Context* context, const std::vector<std::string>& names) {
  Selection* const selected = &context->selected;
  const std::map<std::string, std::pair<std::string*, const char*>> options = {
      {"--as-of",
       {&selected->as_of,
        "Read the state at this index or time, such as 2019-07-08T12:00:00+07:00. cut: the newest\n"
        "moment at which no document was missing"}},
      {"--at", {&selected->at, "The node to read from (default: the primary)"}},
      {"--reason", {&selected->reason, "The reason, which is recorded in the log"}},
      {"--source",
       {&selected->source, "The captured database, such as postgres/spse (default: the newest)"}}};
  for (const std::string& name : names) {
    const auto& [value, about] = options.at(name);
    command->add_option(name, *value, about);
  }
}

int Main(int argc, char** argv) {
  // An error must be one line, so gRPC must not print its own lines before it.
  setenv("GRPC_VERBOSITY", "NONE", /*replace=*/0);
  // SIGPIPE keeps its default action, so `kembarctl … | head` ends quietly.
  Context context;
  CLI::App app("Kembar's tool for operators", "kembarctl");
  app.set_version_flag("--version", std::string("kembarctl ") + KEMBAR_VERSION);
  app.footer(kFooter);
  app.require_subcommand(1);
  app.fallthrough();
  AddGlobals(&app, &context.globals);
  AddCommands(&app, &context);
  try {
    app.parse(argc, argv);
  } catch (const CLI::Success& e) {
    return app.exit(e);
  } catch (const CLI::ParseError& e) {
    // Name the unknown argument first: it may be the reason why another one is missing.
    const std::vector<std::string> unknown = app.remaining(true);
    if (!unknown.empty()) return FailUsage(app, Unknown(app, unknown.front()));
    std::string path;
    Chosen(app, &path);
    return FailUsage(app, {Code::kInvalid, e.what(), "see " + path + " --help"});
  }
  Status status = UseSavedSites(kSavedSites, &context.globals);
  if (status.ok()) status = UseTls(context.globals.tls);
  if (!status.ok()) return FailUsage(app, status);
  return Run(context);
}

}  // namespace kembar::ctl
