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

#include "replicator/log/control.h"
#include "tools/import/import.h"
#include "tools/kembarctl/context.h"
#include "tools/restore/compare.h"
#include "tools/restore/thresholds.h"
#include "tools/terminal/layout.h"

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

// Defines the commands. Option, Shared and Footer apply to the command that was added last.
class CommandLine {
 public:
  using Run = std::function<Result<Answer>(Context*)>;
  using Value = std::variant<bool*, std::string*, std::vector<std::string>*, uint64_t*, double*>;

  CommandLine(CLI::App* root, Selection* selected)
      : root_(root), last_(root), selected_(selected) {}

  // Adds a command such as "restore postgres". Without `run`, adds a group such as "restore".
  CommandLine& Add(const std::string& name, const char* about, Run run = {});
  // The same for a command that takes the values of its options.
  template <class Values>
  CommandLine& Add(const std::string& name, const char* about,
                   Result<Answer> (*run)(Context*, const Values&), std::shared_ptr<Values> values) {
    return Add(name, about, [run, values](Context* context) { return run(context, *values); });
  }
  // Adds "--name", or "name" for a word after the command. `value` holds the default.
  CommandLine& Option(const std::string& name, Value value, const std::string& about,
                      const OptionRule& rule = {});
  // Adds options that several commands share: --as-of, --at, --package, --reason, --source.
  CommandLine& Shared(const std::vector<std::string>& names);
  void Footer(const char* text);

  Selection* selected() const { return selected_; }
  const Run& RunOf(const CLI::App* command) const { return runs_.at(command); }

 private:
  CLI::App* const root_;
  CLI::App* last_;
  Selection* const selected_;
  std::map<const CLI::App*, Run> runs_;
};

using AddCommands = void(CommandLine* line);
AddCommands AddInitCommands, AddLogCommands, AddStatusCommands, AddImportCommands,
    AddExportCommands, AddPackageCommands, AddRestoreCommands, AddCompareCommands, AddAuditCommands,
    AddDrillCommands, AddFailoverCommands, AddQuarantineCommands;
AddCommands AddIncidentCommands;
AddCommands AddCheckpointCommands, AddProofCommands;

// ---- What commands share, and what unit tests call ----------------------------------------------

// Returns the answer of `package show`. `report` prints it, too.
Result<Answer> ShowPackage(Context* context, const std::string& package);

// Reads "tebo=10.0.0.1:7301". kInvalid: the text has another form.
Result<Member> ParseMember(std::string_view text);

// Returns the problems that an audit (docs/audit.md) shows. A missing field is a problem, too.
std::vector<std::string> TroublesOf(const std::string& source, const Json& payload);
// Adds the "files" object of one audit to `all`: sums the counts and appends the troubles. "equal"
// stays true only if it is true in every audit.
void MergeFiles(const Json& files, Json* all);

// Reads the attachments of all rows and adds their descriptions to the payloads. A row whose
// attachments cannot be read is rejected. The file's hash then covers the attachments.
void DescribeAttachments(import::ImportFile* file);

// Chooses the packages that `package list` and `package find` show. An empty field matches all.
struct PackageFilter {
  std::vector<std::string> states;  // names of states, as PackageStateText returns them
  std::string min_value;            // an exact decimal
  std::string unit;                 // a part of the work unit's name
  std::string text;                 // a part of the package's code, title or unit
  std::set<std::string> packages;   // only packages with these names
};

// A package without a known value or unit does not match a filter for it.
bool Matches(const PackageFilter& filter, const v1::Package& package);

// The settings that `init` has saved for this machine.
inline constexpr char kSavedSites[] = "/etc/kembar/kembarctl.toml";
// Fills each unset value of `globals` from this file, if the file exists. A `drill` uses
// the certificate that `init` created for drills.
Status UseSavedSites(const std::string& path, Globals* globals, bool drill = false);

// ---- drill: the settings of a site (docs/drill.md) ---------------------------------------------

// A query for the restored database, and its expected result.
struct DrillCheck {
  std::string sql;
  std::string expect;  // the expected result, as psql -At prints it
  std::string log;     // the log that the check applies to; empty: every log
};
struct DrillConfig {
  int64_t every_days = 30;
  // The site's own limits; 0: no limit. A drill that exceeds one has failed.
  int64_t seconds_max = 0;      // how long the restore and its checks may take
  int64_t age_seconds_max = 0;  // how old the restored moment may be
  std::vector<DrillCheck> checks;
};
// If `file` is empty, reads /etc/kembar/drill.toml if it exists.
Result<DrillConfig> ReadDrillConfig(const std::string& file);

// ---- compare: as JSON, and as text for the Pokja (the tender committee) ------------------------

// Returns the answer of `compare postgres`. The thresholds of `date` decide which of the missing
// packages need a tender.
Json CompareJson(const restore::CompareReport& report, const restore::Thresholds& thresholds,
                 const std::string& date);
// Prints the line that names the "tables_not_in_log", if there are any.
Layout NotInLog();
// Turns the result of CompareJson into text: the packages with their titles and values, and which
// of them must be tendered again.
std::string CompareText(const Json& json);

// ---- quarantine: which records may be appended again -------------------------------------------
//
// Captures and imports repeat unacknowledged records by themselves. An operator appends the other
// records again, unless there is newer data for the item:
//   - quarantine holds a later version;
//   - the log got a version after the two histories separated;
//   - the same capture has appended anything since: a running capture keeps the log equal to its
//     database or directory.
// In these cases, the old record would undo newer data.

// Chooses records in quarantine.
struct QuarantineOptions {
  std::string node;     // empty: all nodes
  uint64_t id = 0;      // 0: all quarantines
  std::string package;  // empty: all packages
  std::string file;     // where `export` writes; empty: standard output
};

// The records that one node moved to quarantine at one time.
struct SetAside {
  std::string node;
  v1::QuarantineEntry entry;
  std::vector<v1::Record> records;  // puts and deletions
  uint64_t control_records = 0;     // other records, which concern only the log itself
};
void AddRecord(const v1::Record& record, SetAside* aside);
// Reads the quarantines of all nodes that answer and allow it.
Result<std::vector<SetAside>> ReadAsides(Context* context, const QuarantineOptions& options);
// Returns the output of `quarantine export`.
std::string QuarantineLines(const std::vector<SetAside>& asides);

using ItemKey = std::pair<std::string, std::string>;  // package and item
// Whether the log lacks a record that is in quarantine, has it, or has newer data.
enum class Standing : uint8_t { kAbsent, kPresent, kSuperseded };
struct Newest {
  const v1::Record* record = nullptr;
  uint64_t diverged_at = 0;  // the first index at which the histories differ
  Standing standing = Standing::kAbsent;
};
// Finds the newest record of each item, but not yet its standing. `asides` must outlive the result.
std::map<ItemKey, Newest> NewestOfItems(const std::vector<SetAside>& asides);

// Judges an item's newest record in quarantine. `latest` is the item's latest version in the log
// (null: none). `source_index` is the index of the same source's last record in the log (0: none).
Standing StandingOf(const Newest& newest, const v1::ItemVersion* latest, uint64_t source_index);

}  // namespace kembar::ctl
