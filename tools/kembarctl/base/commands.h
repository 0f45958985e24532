// SPDX-License-Identifier: Apache-2.0
// commands.h — the commands of kembarctl. Each file cmd_*.cc adds its commands to the command line.
// Only app.cc includes the library that reads the command line, because it is slow to compile.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <variant>
#include <vector>

#include "tools/kembarctl/base/context.h"
#include "tools/kembarctl/terminal/answer.h"

namespace CLI {
class App;
}

namespace kembar::ctl {

// What the command line demands of an option.
struct OptionRule {
  bool required = false;
  bool one_value = false;      // the list takes one value each time the option is given
  bool amount = false;         // the text must be a number, as kembarctl prints it
  double min = 0, max = 1e20;  // the range of a number; it is checked if `min` is set
  std::vector<std::string> choices = {};
  const char* needs = nullptr;     // the user must also give this option; add that one first
  const char* excludes = nullptr;  // the user must not also give this option; add that one first
  const char* variable = "";       // the environment variable that gives the default
};
inline const OptionRule kRequired = {.required = true};

// How the program treats a command.
struct CommandTraits {
  MsgPattern brief = {};     // its line in `kembarctl --help`; empty: only --help-all lists it
  bool past_damage = false;  // it takes all that a damaged last copy still has, and names the rest
  bool restores = false;     // it names the records that do not count
  bool unattended = false;   // it records its result without a person, with the drill's certificate
  bool offline = false;      // it reads no settings of this server: an auditor may have no right to
  bool despite_settings = false;  // it also runs if they, or the certificate, are broken
  bool verbatim = false;          // it prints a file, or for a program, so its lines are not folded
  bool plugin = false;            // a monitoring system reads its errors, too
  bool runs_checks = false;       // it uses a CheckRun, which may leave threads behind
};

// Defines the commands. Is, Option, Shared and Footer apply to the command that was added last.
class CommandLine {
 public:
  using Run = std::function<Result<Answer>(Context*)>;
  using Value = std::variant<bool*, std::string*, std::vector<std::string>*, uint64_t*, double*>;

  CommandLine(CLI::App* root, SharedOptions* selected)
      : root_(root), last_(root), selected_(selected) {}

  // Adds a command such as "restore postgres". Without `run`, adds a group such as "restore".
  CommandLine& Add(const std::string& name, const Msg& about, Run run = {});
  // The same for a command that takes the values of its options.
  template <class T, class Values>
  CommandLine& Add(const std::string& name, const Msg& about,
                   Result<T> (*run)(Context*, const Values&), std::shared_ptr<Values> values) {
    return Add(name, about,
               [run, values](Context* context) { return AnswerOf(run(context, *values)); });
  }
  // The same for a command without options of its own.
  template <CommandResult T>
  CommandLine& Add(const std::string& name, const Msg& about, Result<T> (*run)(Context*)) {
    return Add(name, about, [run](Context* context) { return AnswerOf(run(context)); });
  }
  // Adds "--name", or "name" for a word after the command. `value` holds the default.
  CommandLine& Option(const std::string& name, Value value, const Msg& about,
                      const OptionRule& rule = {});
  // Adds options that several commands share: --as-of, --at, --package, --reason, --source.
  CommandLine& Shared(const std::vector<std::string>& names);
  CommandLine& Is(const CommandTraits& traits);
  void Footer(const Msg& text);

  SharedOptions* selected() const { return selected_; }
  const Run& RunOf(const CLI::App* command) const { return runs_.at(command); }
  //  A group has traits, too.
  CommandTraits TraitsOf(const CLI::App* command) const;

 private:
  CLI::App* const root_;
  CLI::App* last_;
  SharedOptions* const selected_;
  std::map<const CLI::App*, Run> runs_;
  std::map<const CLI::App*, CommandTraits> traits_;
};

using AddCommands = void(CommandLine* line);
AddCommands AddInitCommands, AddLogCommands, AddStatusCommands, AddImportCommands,
    AddExportCommands, AddPackageCommands, AddRestoreCommands, AddCutCommands, AddCompareCommands,
    AddAuditCommands, AddDrillCommands, AddFailoverCommands, AddQuarantineCommands;
AddCommands AddIncidentCommands, AddMappingCommands, AddTakeoverCommand, AddRestorePackageCommand;
AddCommands AddRestoreDocumentsCommand, AddSpaceCommand, AddChangeCommands;
AddCommands AddCheckpointCommands, AddProofCommands, AddReleaseCommands;

// ---- What commands share, and what unit tests call ----------------------------------------------

// Chooses the packages that `package list` and `package find` show. An empty field matches all.
struct PackageFilter {
  std::vector<std::string> states;  // names of states, as PackageStateText returns them
  std::string min_value;            // an exact decimal
  std::string unit;                 // a part of the work unit's name
  std::string text;                 // words for the node's search; Matches ignores them
  std::set<std::string> packages;   // only packages with these names
};

// A package without a known value or unit does not match a filter for it.
bool Matches(const PackageFilter& filter, const v1::Package& package);

}  // namespace kembar::ctl
