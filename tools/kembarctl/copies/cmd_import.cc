// SPDX-License-Identifier: Apache-2.0
// cmd_import.cc — `import rup|ocds|isb|manual`: appends the rows of files, each row once. `manual
// list` and `manual entered`: contracts that were made by hand.
#include <new>

#include "tools/copies/import/reasons.h"
#include "tools/copies/import_rows.h"
#include "tools/copies/manual_contracts.h"
#include "tools/kembarctl/base/commands.h"
#include "tools/restore/plan/package_names.h"

namespace kembar::ctl {
namespace {

// ---- import ------------------------------------------------------------------------------------

constexpr size_t kRejectsListed = 10;  // of the rows with one fault
constexpr size_t kNotesListed = 3;

// Prints the rejected rows or the notes of all files for people.
void PrintReasons(const std::vector<import::ImportFile>& files,
                  std::vector<import::Reject> import::ImportFile::*list, const Msg& heading,
                  size_t each_max) {
  std::vector<Cells> table = {{Say("FILE"), Say("ROW"), Say(heading)}};
  for (const import::ImportFile& file : files) {
    for (import::ReasonLine& line : import::SummarizeReasons(file.*list, each_max)) {
      table.push_back({file.path, std::move(line.rows), Say(line.text)});
    }
  }
  if (table.size() > 1)
    NoteText(TableText(std::move(table), /*width=*/0));  // a reason is never cut
}

struct RowsImportOutcome {
  copies::ImportedRows done;
  bool manual = false;

  common::Json Json() const {
    common::Json rejected = common::Json::array();
    for (const import::ImportFile& file : done.files) {
      for (const import::Reject& one : file.rejected)
        rejected.push_back({{"file", file.path}, {"row", one.row}, {"reason", one.reason}});
    }
    common::Json json = {{"read", done.read()},
                         {"appended", done.appended},
                         {"unchanged", done.unchanged},
                         {"rejected", std::move(rejected)}};
    if (manual) json["documents"] = done.documents;
    return json;
  }
  std::string Text() const {
    return SayLine(
        "read {read}, appended {appended}, unchanged {unchanged}, rejected {rejected:size}",
        done.read(), done.appended, done.unchanged, done.rejected);
  }
  int ExitCode() const { return done.rejected == 0 ? kExitOk : kExitFailed; }
};

Result<RowsImportOutcome> RunImport(Context* context, const copies::RowsToImport& options) try {
  ASSIGN_OR_RETURN(copies::ImportedRows done, copies::ImportRows(context->handle, options));
  PrintReasons(done.files, &import::ImportFile::notes, Msg("NOTE"), kNotesListed);
  PrintReasons(done.files, &import::ImportFile::rejected, Msg("REJECTED BECAUSE"), kRejectsListed);
  return RowsImportOutcome{std::move(done), options.manual()};
} catch (const std::bad_alloc&) {
  return Status(Code::kFull, Msg("does not fit into the memory of this machine"),
                Msg("split it into smaller files"))
      .Prepend(Msg("import"));
}

// ---- manual list, manual entered ---------------------------------------------------------------

struct ManualOptions {
  bool all = false;
  std::string package, contract, spse_code;
};

struct ManualContractList {
  std::vector<copies::ManualContract> contracts;

  common::Json Json() const { return common::ListOf(contracts, &copies::ManualContract::all_keys); }
  std::string Text() const {
    return SayTable(
               "PACKAGE {package} | CONTRACT {contract_number} | DATE {contract_date} | "
               "VALUE {value:rupiah} | VENDOR {vendor} | ENTERED {entered}",
               contracts,
               [](const copies::ManualContract& one) {
                 return Columns(one.package, one.number, one.date, one.value, one.vendor,
                                one.entered);
               }) +
           SayLine("{:size} {contract|contracts}", contracts.size());
  }
};

Result<ManualContractList> RunManualList(Context* context, const ManualOptions& options) {
  ASSIGN_OR_RETURN(auto contracts, copies::ListManualContracts(context->handle, options.all));
  return ManualContractList{std::move(contracts)};
}

struct ManualEntryOutcome {
  std::string package, contract;
  copies::ContractEntry entry;

  common::Json Json() const {
    common::Json json = entry.statement;
    json.update({{"package", package},
                 {"contract_number", contract},
                 {"entered", true},
                 {"changed", entry.changed}});
    return json;
  }
  std::string Text() const {
    return SayLine("contract {contract_number} of {package} is marked as entered in SPSE", contract,
                   package);
  }
};

Result<ManualEntryOutcome> RunManualEntered(Context* context, const ManualOptions& options) {
  const client::LogHandle& handle = context->handle;
  ASSIGN_OR_RETURN(const auto primary, handle.Primary());
  ASSIGN_OR_RETURN(const std::string package, restore::PackageOrTyped(handle, options.package));
  ASSIGN_OR_RETURN(copies::ContractEntry entry,
                   copies::RecordContractEntry(handle, {primary, handle.log()}, package,
                                               options.contract, options.spse_code));
  return ManualEntryOutcome{package, options.contract, std::move(entry)};
}

}  // namespace

void AddImportCommands(CommandLine* line) {
  const auto add = [line](const std::string& name, import::ImportFormat format, MsgPattern about) {
    const auto options = std::make_shared<copies::RowsToImport>(copies::RowsToImport{format, name});
    line->Add("import " + name, about, RunImport, options)
        .Option("files", &options->files, Msg("Files to import"), kRequired);
  };
  const auto o = std::make_shared<ManualOptions>();
  line->Add("import", Msg("Append the rows of files, each row once"))
      .Footer(Msg(
          "All files are read and checked before anything is appended. A broken row is "
          "rejected,\nthe rest goes in, and the exit code is then 1. The same import, run again, "
          "appends\nnothing. If two files differ, the one that is imported last counts."));
  add("rup", import::ImportFormat::kRup, MsgPattern("SiRUP procurement plans: JSON, CSV or .xlsx"));
  add("ocds", import::ImportFormat::kOcds, MsgPattern("OCDS 1.1 releases and records: JSON"));
  add("isb", import::ImportFormat::kIsb,
      MsgPattern("LKPP's ISB exports of an SPSE: JSON, CSV or .xlsx"));
  add("manual", import::ImportFormat::kManual,
      MsgPattern("Procurement done by hand during an outage: CSV or .xlsx, see "
                 "docs/more/manual-procurement.md"));
  line->Add("manual", Msg("Procurement done by hand during an outage (import manual)"));
  line->Add("manual list", Msg("List contracts that are not yet entered in SPSE"), RunManualList, o)
      .Option("--all", &o->all, Msg("Also list contracts that are already entered"))
      .Shared({"--at"});
  line->Add("manual entered", Msg("Mark one contract as entered in SPSE"), RunManualEntered, o)
      .Option("--package", &o->package, Msg("The contract's package"), kRequired)
      .Option("--contract", &o->contract, Msg("The contract's number"), kRequired)
      .Option("--spse-code", &o->spse_code, Msg("The code that SPSE gave it"));
}

}  // namespace kembar::ctl
