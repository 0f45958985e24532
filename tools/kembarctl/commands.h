// SPDX-License-Identifier: Apache-2.0
// commands.h — the commands of kembarctl. Each Add function adds one command to the command line.
// When the operator chooses the command, it sets Context::run.
//
// Options that several commands share are declared here once. Their values are in
// Context::selected.
#pragma once

#include <CLI/CLI.hpp>

#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "tools/import/import.h"
#include "tools/kembarctl/context.h"
#include "tools/kembarctl/layout.h"

namespace kembar::ctl {

// Prints an answer in the format that --output chooses. Returns the exit code.
Outcome Show(const Context& context, const Result<Answer>& answer);

// Adds a command that calls `run`. Returns it with its options, which the caller declares there.
template <class Options>
std::pair<CLI::App*, Options*> AddCommand(CLI::App* parent, Context* context,
                                          const std::string& name, const std::string& about,
                                          Result<Answer> (*run)(Context*, const Options&)) {
  CLI::App* command = parent->add_subcommand(name, about);
  const auto options = std::make_shared<Options>();
  command->callback([context, options, run] {
    context->run = [context, options, run] { return Show(*context, run(context, *options)); };
  });
  return {command, options.get()};
}
// Adds a command without options of its own.
CLI::App* AddCommand(CLI::App* parent, Context* context, const std::string& name,
                     const std::string& about, Result<Answer> (*run)(Context*));
// Adds a command that only groups other commands.
CLI::App* AddGroup(CLI::App* parent, const std::string& name, const std::string& about);

// Adds these options: --as-of, --at, --reason, --source.
void AddShared(CLI::App* command, Context* context, const std::vector<std::string>& names);
// For options with a number: accepts it as kembarctl prints it, "1,285,340".
CLI::Validator NumberAsPrinted();

// The answers of `status` and `package show`.
Result<Answer> ShowStatus(Context* context);
Result<Answer> ShowPackage(Context* context, const std::string& package);

// Reads the attachments of all rows and adds their descriptions to the payloads. A row whose
// attachments cannot be read is rejected. The file's hash then covers the attachments.
void DescribeAttachments(import::ImportFile* file);

// Lists the packages of the records from..to at this node, the latest first. Each line has name,
// title and value. After an error, the last line says why packages may be missing.
std::vector<std::string> PackagesOf(client::NodeStubs* node, const std::string& log, uint64_t from,
                                    uint64_t to);

// Which packages `package list` and `package find` show. Empty: all.
struct PackageFilter {
  std::vector<std::string> states;  // as in PackageStateText
  std::string min_value;            // an exact decimal
  std::string unit;                 // a part of the work unit's name
  std::string text;                 // a part of its code, title or unit
  std::set<std::string> packages;   // only these
};

// A package without a known value or unit does not match a filter for it.
bool Matches(const PackageFilter& filter, const v1::Package& package);

// Chooses records in quarantine.
struct QuarantineOptions {
  std::string node;     // empty: all nodes
  uint64_t id = 0;      // 0: all
  std::string package;  // empty: all
};
// Returns the output of `quarantine export`.
Result<std::string> QuarantineLines(Context* context, const QuarantineOptions& options);

// Each adds a command, or a group of commands, to `parent`.
using AddFunction = void(CLI::App* parent, Context* context);
AddFunction AddInit, AddDoctor, AddStatus, AddCheck, AddVerify, AddImport, AddExport, AddAppend,
    AddLog, AddHub, AddPackage, AddRestore, AddCompare, AddAudit, AddCut, AddDrill, AddRecovery,
    AddReport, AddSink, AddSource, AddManual, AddFailover, AddApprove, AddSwitchover, AddConfig,
    AddMember, AddQuarantine, AddAcknowledge, AddRepair, AddCompletion;
AddFunction AddLogList, AddLogRemove, AddImportExport;  // below `log` and `import`

// The settings that `init` has saved for this machine.
inline constexpr char kSavedSites[] = "/etc/kembar/kembarctl.toml";
// Fills each unset value of `globals` from this file, if the file exists.
Status UseSavedSites(const std::string& path, Globals* globals);

}  // namespace kembar::ctl
