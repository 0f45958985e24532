// SPDX-License-Identifier: Apache-2.0
// cmd_import.cc — `import rup|ocds|isb|manual`: appends the rows of files, each row once. `manual
// list` and `manual entered`: contracts that were made by hand.
#include <algorithm>
#include <cstring>
#include <new>
#include <set>

#include "replicator/base/bytes.h"
#include "replicator/base/json.h"
#include "replicator/schema/items.h"
#include "replicator/schema/percent.h"
#include "tools/common/files/upload.h"
#include "tools/common/history/log_reader.h"
#include "tools/copies/attachments.h"
#include "tools/copies/import/manual.h"
#include "tools/copies/import/plan.h"
#include "tools/copies/import/reasons.h"
#include "tools/copies/import/row.h"
#include "tools/copies/import/text.h"
#include "tools/copies/import_plan.h"
#include "tools/kembarctl/base/commands.h"
#include "tools/restore/plan/package_names.h"

namespace kembar::ctl {
namespace {

// ---- import ------------------------------------------------------------------------------------

struct ImportOptions {
  import::ImportFormat format = import::ImportFormat::kRup;
  std::string name;  // the format's name
  std::vector<std::string> files;
  bool manual() const { return format == import::ImportFormat::kManual; }
};

constexpr size_t kRejectsListed = 10;  // of the rows with one fault
constexpr size_t kNotesListed = 3;

// One run of an import: finds what the log lacks of the files, and appends it.
class Importer {
 public:
  Importer(Context* context, const ImportOptions& options, std::vector<import::ImportFile>* files)
      : context_(context), options_(options), files_(*files) {}

  // Asks the log, and completes the drafts with what it holds. May reject more rows.
  Status Prepare() {
    ASSIGN_OR_RETURN(node_, context_->handle.Primary());
    if (options_.manual()) {
      RETURN_IF_ERROR(ReadPackages(""));
      std::set<std::string> names;
      import::TenderCodes codes;
      for (const auto& [name, package] : packages_) {
        names.insert(name);
        for (const std::string& code : package.codes()) codes[code].push_back(name);
      }
      import::ChoosePackages(names, files_, codes);
      RETURN_IF_ERROR(ReadKnown());
      for (import::ImportFile& file : files_) {
        KeepItemsOfContracts(&file);
        copies::DescribeAttachments(&file);
      }
    }
    // The positions are read before the items. So if the same import runs twice at once, both send
    // the same positions, and the log takes each row once.
    for (const import::ImportFile& file : files_) {
      const std::string source = copies::ImportSource(options_.name, file);
      ASSIGN_OR_RETURN(const auto appender, context_->handle.StartAppender(source, nullptr));
      positions_[source] = appender->last_position();
    }
    RETURN_IF_ERROR(ReadKnown());
    plan_ = import::PlanImport(options_.format, files_, known_);
    RETURN_IF_ERROR(import::CheckReplacedPlans(options_.format, files_, known_, plan_));
    return options_.manual() ? ReadKnownOtherwise() : StatePackages();
  }

  Status Append(const import::ImportFile& file, const client::ProgressFn& progress) {
    ASSIGN_OR_RETURN(client::PrimaryFollower * follower, context_->handle.Follower());
    files::Uploader uploader(follower, {.timeout = context_->handle.timeout()}, /*stop=*/{});
    const auto upload = [&uploader](const Digest& digest, std::string bytes) {
      return uploader.Add(digest, std::move(bytes));
    };
    const std::string source = copies::ImportSource(options_.name, file);
    const auto count = [this](const v1::AppendResponse&) { ++appended_; };
    ASSIGN_OR_RETURN(const auto appender, context_->handle.StartAppender(source, count));
    for (const import::RowDraft& row : file.drafts) {
      const uint64_t position = positions_[source] + row.row;
      if (!plan_.contains(&row) || position <= appender->last_position()) continue;
      std::vector<v1::Draft> drafts;
      if (!row.attachments.empty()) {
        ASSIGN_OR_RETURN(const std::string payload,
                         copies::DescribeRow(file, row, upload, &drafts));
        if (payload != row.payload) {
          return {Code::kUnavailable, Msg("an attachment changed while it was read")};
        }
        RETURN_IF_ERROR(uploader.Ensure().Prepend(Msg("attachments")));
      }
      documents_ += drafts.size();
      drafts.push_back(ToDraft(row));
      RETURN_IF_ERROR(appender->Append(position, std::move(drafts)));
      progress(appended_, plan_.size());
    }
    positions_[source] = appender->last_position();  // the same file may follow again
    return appender->Finish();
  }

  uint64_t appended() const { return appended_; }
  uint64_t documents() const { return documents_; }

 private:
  Status ReadPackages(const std::string& prefix) {
    auto request = client::RequestFor<v1::ListPackagesRequest>(context_->handle.log());
    request.set_with_codes(options_.manual());
    const auto take = [&](const v1::ListPackagesResponse& answer) {
      for (const v1::Package& one : answer.packages()) {
        if (one.package().starts_with(prefix)) packages_[one.package()] = one;
      }
      return true;
    };
    return client::ReadStream(node_->tender, &v1::Tender::Stub::ListPackages, request, take)
        .Prepend(Msg("read what the log already holds"));
  }

  history::LogReader Reader() const {
    return history::LogReader(node_, context_->handle.log()).AsOf({});
  }

  // Reads the versions that the log holds of the items in the files.
  Status ReadKnown() {
    const HistoryQuery query{.prefix = options_.manual() ? kManualPrefix : "",
                             .as_of = kNewestRecord,
                             .older = true,
                             .with_payload = options_.manual(),
                             .older_max = import::VersionsNeeded(files_),
                             .package_prefix = import::CommonPackagePrefix(files_)};
    known_.clear();
    const auto add = [this](const LoggedVersion& version) {
      Digest digest{};
      if (!version.deleted) {
        digest = options_.manual() ? import::VersionDigest(options_.format, version.payload)
                                   : version.sha256;
      }
      auto& versions = known_[{version.package, version.item}];
      versions.insert(versions.begin(), digest);  // the newest comes first
      return true;
    };
    return Reader().Versions(query, add).Prepend(Msg("read what the log already holds"));
  }

  // The log may hold a contract under a number with a pasted no-break space in it. Its row
  // keeps that item, so that no twin appears.
  void KeepItemsOfContracts(import::ImportFile* file) const {
    std::map<std::pair<std::string, std::string>, std::string> items;
    for (const auto& [key, versions] : known_) {
      const std::string number = PercentToBytes(key.second.substr(std::strlen(kManualPrefix)));
      const std::string plain = import::PlainSpaces(number);
      if (plain != number) items[{key.first, ManualItem(plain)}] = key.second;
    }
    for (import::RowDraft& row : file->drafts) {
      const auto found = items.find({row.package, row.item});
      if (found != items.end() && !known_.contains(found->first)) row.item = found->second;
    }
  }

  // The releases that the log holds of a package, in the order of the log, without their payloads.
  Result<std::vector<import::RowDraft>> ReadReleases(const std::string& package) {
    std::vector<import::RowDraft> releases;
    const auto add = [&releases](const LoggedVersion& version) {
      Result<import::MappedRow> mapped =
          import::MapRow(import::ImportFormat::kOcds, version.payload, {.compiled = true});
      if (!mapped.ok()) return Status();  // somebody has appended something else under this name
      mapped->draft.payload.clear();
      mapped->draft.row = version.index;
      releases.push_back(std::move(mapped->draft));
      return Status();
    };
    RETURN_IF_ERROR(
        Reader().List({.package = package, .item_prefix = "release/", .with_payload = true}, add));
    std::ranges::sort(releases, {}, &import::RowDraft::row);
    return releases;
  }

  // Makes sure that each package ends with the right title, value and unit. A log may hold a row
  // whose amount or order was once read in another way. Such a row is appended again.
  Status StatePackages() {
    const bool ocds = options_.format == import::ImportFormat::kOcds;
    std::map<std::string, std::vector<import::RowDraft*>> stating;
    for (import::ImportFile& file : files_) {
      for (import::RowDraft& row : file.drafts) {
        if (ocds || !row.title.empty() || !row.value.empty()) stating[row.package].push_back(&row);
      }
    }
    std::vector<import::RowDraft*> doubtful;
    for (const auto& [package, rows] : stating) {
      const bool planned =
          std::ranges::any_of(rows, [this](auto* row) { return plan_.contains(row); });
      const auto by_date = [](const import::RowDraft* row) { return row->date_us; };
      const bool doubt = rows.back()->interpreted || !std::ranges::is_sorted(rows, {}, by_date);
      if (!planned && doubt) doubtful.push_back(rows.back());
      if (!ocds || (!planned && !doubt)) continue;
      std::vector<import::RowDraft> held;
      const auto first = known_.lower_bound({package, ""});
      if (first != known_.end() && first->first.first == package) {
        ASSIGN_OR_RETURN(held, ReadReleases(package));
      }
      const import::ImportPlan last = {rows.back()};
      import::MergeReleases(held, rows, planned ? plan_ : last);
    }
    if (doubtful.empty()) return {};
    RETURN_IF_ERROR(ReadPackages(import::CommonPackagePrefix(files_)));
    for (const import::RowDraft* row : doubtful) {
      const v1::Package& package = packages_[row->package];
      if ((!row->title.empty() && row->title != package.title()) ||
          (!row->value.empty() && row->value != package.value())) {
        plan_.insert(row);
      }
    }
    return {};
  }

  // Finds the packages with items that no manual import wrote, such as captured rows. A manual
  // import must not change their title, value and unit.
  Status ReadKnownOtherwise() {
    for (const import::RowDraft* row : plan_) {
      if (!packages_.contains(row->package)) continue;
      const auto entry = known_otherwise_.try_emplace(row->package, false);
      if (!entry.second) continue;
      bool& found = entry.first->second;
      RETURN_IF_ERROR(
          Reader().Versions({row->package, "", kNewestRecord}, [&found](const auto& version) {
            const std::string& item = version.item;
            found = found || (!item.starts_with(kManualPrefix) &&
                              !item.starts_with(kEnteredPrefix) && !IsDocument(item));
            return true;
          }));
    }
    return {};
  }

  v1::Draft ToDraft(const import::RowDraft& row) const {
    std::string payload = row.payload;
    if (options_.manual()) {
      common::Json json = ParseJson<common::Json>(payload);
      json["recorded_by"] = client::Actor();
      payload = common::Dump(json);
    }
    v1::Draft draft =
        client::MakeDraft(v1::RECORD_KIND_PUT, row.package, row.item, std::move(payload));
    const auto otherwise = known_otherwise_.find(row.package);
    if (otherwise != known_otherwise_.end() && otherwise->second) return draft;
    draft.set_title(row.title);
    draft.set_value(row.value);
    draft.set_unit(row.unit);
    return draft;
  }

  Context* const context_;
  const ImportOptions& options_;
  std::vector<import::ImportFile>& files_;
  std::shared_ptr<client::NodeStubs> node_;
  std::map<std::string, v1::Package> packages_;
  import::KnownVersions known_;
  std::map<std::string, bool> known_otherwise_;  // by package
  std::map<std::string, uint64_t> positions_;    // source -> the position before its first row
  import::ImportPlan plan_;
  uint64_t appended_ = 0;
  uint64_t documents_ = 0;
};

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

Result<Answer> RunImport(Context* context, const ImportOptions& options) try {
  // Read all files before anything is appended, so that a truncated file stops the whole import.
  std::vector<import::ImportFile> files;
  for (const std::string& path : options.files) {
    Result<import::ImportFile> file = ReadImportFile(options.format, path);
    RETURN_IF_ERROR(file.status().Prepend(Msg("nothing was imported")));
    files.push_back(*std::move(file));
  }
  Importer importer(context, options, &files);
  RETURN_IF_ERROR(importer.Prepare());
  client::ProgressFn progress = ShowProgress(Msg("import"));
  uint64_t rows = 0;  // those that were not rejected
  for (const import::ImportFile& file : files) {
    rows += file.drafts.size();
    const Status status = importer.Append(file, progress);
    if (status.ok()) continue;
    return status.Prepend(Msg("import {}, after {} {row|rows}", {file.path, importer.appended()}))
        .WithHint(Msg("run the same import again: it continues where it stopped"));
  }
  progress = nullptr;  // erases its line
  PrintReasons(files, &import::ImportFile::notes, Msg("NOTE"), kNotesListed);
  PrintReasons(files, &import::ImportFile::rejected, Msg("REJECTED BECAUSE"), kRejectsListed);
  common::Json rejected = common::Json::array();
  for (const import::ImportFile& file : files) {
    for (const import::Reject& one : file.rejected) {
      rejected.push_back({{"file", file.path}, {"row", one.row}, {"reason", one.reason}});
    }
  }
  const size_t bad = rejected.size();
  const uint64_t appended = importer.appended();
  common::Json json = {
      {"read", rows + bad}, {"appended", appended}, {"unchanged", rows - appended}};
  json["rejected"] = std::move(rejected);
  if (options.manual()) json["documents"] = importer.documents();

  return Answer{
      std::move(json),
      Line("read {read}, appended {appended}, unchanged {unchanged}, rejected {rejected:size}"),
      bad == 0 ? kExitOk : kExitFailed};
} catch (const std::bad_alloc&) {
  return Status(Code::kFull, Msg("does not fit into the memory of this machine"),
                Msg("split it into smaller files"))
      .Prepend(Msg("import"));
}

// ---- manual list, manual entered ---------------------------------------------------------------

// Contracts that were made by hand, recorded by `import manual`, must still be entered in SPSE. The
// item "manual-entered/KEY" says that this was done. It is valid only while it is newer than the
// contract's record. After a correction, the contract must be entered again.

struct ManualOptions {
  bool all = false;
  std::string package, contract, spse_code;
};

struct Contract {
  LoggedVersion record;
  LoggedVersion entered;
  bool is_entered() const { return entered.index > record.index; }
};
// (package, KEY) -> contract
using Contracts = std::map<std::pair<std::string, std::string>, Contract>;

// Reads the contracts of one package, or of all packages ("").
Result<Contracts> ReadContracts(const history::LogReader& log, const std::string& package) {
  Contracts contracts;
  for (const std::string_view prefix : {kManualPrefix, kEnteredPrefix}) {
    const auto add = [&](const LoggedVersion& version) {
      Contract& contract = contracts[{version.package, version.item.substr(prefix.size())}];
      (prefix == kManualPrefix ? contract.record : contract.entered) = version;
      return true;
    };
    const HistoryQuery query{.package = package,
                             .prefix = std::string(prefix),
                             .as_of = kNewestRecord,
                             .with_payload = true,
                             .living = true};
    RETURN_IF_ERROR(log.AsOf({}).Versions(query, add).Prepend(Msg("read manual procurement")));
  }
  std::erase_if(contracts, [](const auto& entry) { return entry.second.record.index == 0; });
  return contracts;
}

common::Json ContractJson(const Contract& contract) {
  const LoggedVersion& record = contract.record;
  common::Json json = {{"package", record.package}};
  json.update(ParseJson<common::Json>(record.payload));
  json["index"] = record.index;
  json["recorded"] = JsonTime(record.time_us);
  json["entered"] = contract.is_entered();
  const common::Json entered = ParseJson<common::Json>(contract.entered.payload);
  for (const char* key : {"entered_by", "entered_at", "spse_code"}) {
    json[key] =
        contract.is_entered() && entered.contains(key) ? entered[key] : common::Json(nullptr);
  }
  return json;
}

Result<Answer> RunManualList(Context* context, const ManualOptions& options) {
  ASSIGN_OR_RETURN(const auto node, context->handle.Reader());
  ASSIGN_OR_RETURN(const Contracts contracts, ReadContracts({node, context->handle.log()}, ""));
  common::Json rows = common::Json::array();
  for (const auto& [key, contract] : contracts) {
    const LoggedVersion& record = contract.record;
    if (!ParseJson<common::Json>(record.payload).is_object()) {
      Note(
          Msg("warning: item {} of package {} is not the record of a contract; see kembarctl "
              "package history",
              {record.item, record.package}));
    } else if (options.all || !contract.is_entered()) {
      rows.push_back(ContractJson(contract));
    }
  }
  return Answer{
      std::move(rows),
      Stack({Rows("PACKAGE {package} | CONTRACT {contract_number} | DATE {contract_date} | "
                  "VALUE {value:rupiah} | VENDOR {vendor} | ENTERED {entered}"),
             Line("{:size} {contract|contracts}")})};
}

Result<Answer> RunManualEntered(Context* context, const ManualOptions& options) {
  ASSIGN_OR_RETURN(const auto node, context->handle.Primary());
  ASSIGN_OR_RETURN(const std::string package,
                   restore::PackageOrTyped(context->handle, options.package));
  ASSIGN_OR_RETURN(const Contracts contracts,
                   ReadContracts({node, context->handle.log()}, package));
  const std::string key =
      ManualItem(options.contract).substr(std::string_view(kManualPrefix).size());
  const auto found = contracts.find({package, key});
  if (found == contracts.end()) {
    return Status(Code::kNotFound,
                  Msg("no contract {} is recorded in package {}", {options.contract, package}),
                  Msg("see kembarctl manual list --all"));
  }
  common::Json json = ParseJson<common::Json>(found->second.entered.payload);
  if (!json.is_object()) json = {{"spse_code", ""}};  // it was never entered
  const common::Json code =
      options.spse_code.empty() ? json["spse_code"] : common::Json(options.spse_code);
  const bool changed = !found->second.is_entered() || json["spse_code"] != code;
  if (changed) {
    json = {
        {"entered_by", client::Actor()}, {"entered_at", JsonTime(WallUs())}, {"spse_code", code}};
    RETURN_IF_ERROR(
        context->handle.Put(package, kEnteredPrefix + key, common::Dump(json)).status());
  }
  json.update({{"package", package},
               {"contract_number", options.contract},
               {"entered", true},
               {"changed", changed}});
  return Answer{std::move(json),
                Line("contract {contract_number} of {package} is marked as entered in SPSE")};
}

}  // namespace

void AddImportCommands(CommandLine* line) {
  const auto add = [line](const std::string& name, import::ImportFormat format, MsgPattern about) {
    const auto options = std::make_shared<ImportOptions>(ImportOptions{format, name});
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
