// SPDX-License-Identifier: Apache-2.0
// cmd_import.cc — `import rup|ocds|isb|manual`: appends the rows of files, each row once. `manual
// list` and `manual entered`: contracts that were made by hand.
#include <algorithm>
#include <filesystem>
#include <set>

#include "replicator/schema/document.h"
#include "replicator/schema/items.h"
#include "replicator/schema/percent.h"
#include "tools/capture/path_pattern.h"
#include "tools/documents/tree.h"
#include "tools/documents/upload.h"
#include "tools/kembarctl/commands.h"
#include "tools/kembarctl/import_plan.h"

namespace kembar::ctl {
namespace {

// ---- Attachments of rows: documents of the row's package (docs/manual-procurement.md) ----------

// Reads the attachment `name` of a row. The imported file comes from somebody else, and an
// attachment stays in the log for ever. So only files beside the imported file are read, and no
// symbolic link is followed.
Result<Document> ReadAttachment(const std::string& folder, const import::RowDraft& row,
                                const std::string& name, const documents::ChunkFn& each) {
  const std::optional<std::string> file = capture::CleanPath(name, "");
  if (!file || name.starts_with('/')) {
    return Status(Code::kInvalid, name + " is not a file in the folder of the imported file");
  }
  const std::string path = "manual/" + row.package + "/" +
                           row.item.substr(std::string_view(kManualPrefix).size()) + "/" +
                           documents::FileName(*file);
  if (!IsPlainPath(path)) {
    return Status(Code::kInvalid,
                  name + " gives no valid path together with this package and contract");
  }
  ASSIGN_OR_RETURN(const documents::Tree tree, documents::Tree::Open(folder));
  const Result<documents::FileFacts> facts = tree.Stat(*file);
  if (facts.status().code() == Code::kInvalid) {
    return Status(Code::kInvalid, facts.status().message() + " (symbolic links are not followed)");
  }
  RETURN_IF_ERROR(facts.status());
  Document document;
  RETURN_IF_ERROR(documents::ReadContent(tree, *file, each, &document).Prepend(*file));
  document.path = path;
  document.source = std::string(kImportSources) + "manual";
  return document;
}

// Returns the row's payload with a description of its attachments. Passes their contents to `each`,
// and adds their records to `drafts` (may be null).
Result<std::string> Describe(const import::ImportFile& file, const import::RowDraft& row,
                             const documents::ChunkFn& each, std::vector<v1::Draft>* drafts) {
  const std::string parent = std::filesystem::path(file.path).parent_path();
  const std::string folder = parent.empty() ? "." : parent;
  Json payload = Json::parse(row.payload);
  payload["attachments"] = Json::array();
  std::set<std::string> paths;
  for (const std::string& name : row.attachments) {
    ASSIGN_OR_RETURN(const Document document, ReadAttachment(folder, row, name, each));
    if (!paths.insert(document.path).second) {
      return Status(Code::kInvalid, name + " has the same name as another attachment");
    }
    payload["attachments"].push_back({{"name", name},
                                      {"path", EncodePath(document.path)},
                                      {"size", document.size},
                                      {"sha256", ToHex(document.sha256)}});
    if (drafts == nullptr) continue;
    drafts->push_back(client::MakeDraft(v1::RECORD_KIND_PUT, row.package,
                                        DocumentItem(EncodePath(document.path)),
                                        EncodeDocument(document)));
  }
  return Dump(payload);
}

// ---- import ------------------------------------------------------------------------------------

struct ImportOptions {
  import::Format format = import::Format::kRup;
  std::string name;  // the format's name
  std::vector<std::string> files;
  bool manual() const { return format == import::Format::kManual; }
};

struct Totals {
  uint64_t rows = 0;    // all rows that were not rejected
  uint64_t passed = 0;  // the rows of the files that are finished
  uint64_t appended = 0;
  uint64_t documents = 0;
};

// Sets who recorded a manual row. If `actor` is empty, removes that information.
std::string WithRecorder(const std::string& payload, const std::string& actor) {
  Json json = Json::parse(payload, nullptr, false);
  if (!json.is_object()) return payload;
  json.erase("recorded_by");
  if (!actor.empty()) json["recorded_by"] = actor;
  return Dump(json);
}

// The hash of a version's content, without who recorded it.
Digest DigestOf(const v1::ItemVersion& version) {
  if (version.kind() == v1::RECORD_KIND_DELETE) return {};
  if (!version.payload().empty()) return Sha256({WithRecorder(version.payload(), "")});
  const std::string& digest = version.payload_sha256();
  return digest.size() == Digest{}.size() ? DigestFromBytes(digest) : Digest{};
}

// Reads the versions that the log holds of the items in the files.
Result<KnownVersions> AskKnown(Context* context, bool manual,
                               const std::vector<import::ImportFile>& files) {
  ASSIGN_OR_RETURN(const auto node, context->Primary());
  auto request = client::RequestFor<v1::ListItemsRequest>(context->log());
  request.set_with_payload(manual);
  request.set_package_prefix(CommonPackagePrefix(files));
  // A manual import has few packages, but the log may have many. So ask for each package.
  std::set<std::string> packages;
  for (const import::ImportFile& file : files) {
    request.set_versions_max(std::max(request.versions_max(), VersionsNeeded(file)));
    for (const import::RowDraft& draft : file.drafts) packages.insert(manual ? draft.package : "");
  }
  KnownVersions known;
  for (const std::string& package : packages) {
    request.set_package(package);
    const Status status = client::ListItems(node.get(), request, [&](const auto& version) {
      auto& versions = known[{version.package(), version.item()}];
      versions.insert(versions.begin(), DigestOf(version));  // the newest comes first
      return true;
    });
    RETURN_IF_ERROR(status.Prepend("read what the log already holds"));
  }
  return known;
}

// Whether the package has items that no manual import wrote, such as captured rows. If so, a manual
// import must not change the title, value and unit of the package.
bool IsKnownOtherwise(const KnownVersions& known, const std::string& package) {
  for (auto at = known.lower_bound({package, ""}); at != known.end(); ++at) {
    const auto& [name, item] = at->first;
    if (name != package) break;
    const bool manual = item.starts_with(kManualPrefix) || item.starts_with(kEnteredPrefix);
    if (!manual && !IsDocument(item)) return true;
  }
  return false;
}

v1::Draft ToDraft(const import::RowDraft& row, bool manual, const KnownVersions& known) {
  v1::Draft draft =
      client::MakeDraft(v1::RECORD_KIND_PUT, row.package, row.item,
                        manual ? WithRecorder(row.payload, Context::Actor()) : row.payload);
  if (manual && IsKnownOtherwise(known, row.package)) return draft;
  draft.set_title(row.title);
  draft.set_value(row.value);
  draft.set_unit(row.unit);
  return draft;
}

Status AppendFile(Context* context, const ImportOptions& options, const import::ImportFile& file,
                  KnownVersions* known, Totals* totals, const ProgressFn& progress) {
  ASSIGN_OR_RETURN(client::PrimaryFollower * follower, context->Follower());
  documents::Uploader uploader(follower, {.timeout = context->timeout()}, /*stop=*/{});
  const auto upload = [&uploader](const Digest& digest, std::string bytes) {
    return uploader.Add(digest, std::move(bytes));
  };
  const auto count = [totals](const v1::AppendResponse&) { ++totals->appended; };
  ASSIGN_OR_RETURN(const auto appender,
                   context->StartAppender(ImportSource(options.name, file), count));
  for (const size_t i : PlanImport(file, appender->last_position(), known)) {
    const import::RowDraft& row = file.drafts[i];
    std::vector<v1::Draft> drafts;
    if (!row.attachments.empty()) {
      ASSIGN_OR_RETURN(const std::string payload, Describe(file, row, upload, &drafts));
      if (payload != row.payload) {
        return {Code::kUnavailable, "an attachment changed while it was read"};
      }
      RETURN_IF_ERROR(uploader.Ensure().Prepend("attachments"));
    }
    totals->documents += drafts.size();
    drafts.push_back(ToDraft(row, options.manual(), *known));
    RETURN_IF_ERROR(appender->Append(row.row, std::move(drafts)));
    progress(totals->passed + i + 1, totals->rows);
  }
  totals->passed += file.drafts.size();
  return appender->Finish();
}

Result<Answer> RunImport(Context* context, const ImportOptions& options) {
  // Read all files before anything is appended, so that a truncated file stops the whole import.
  std::vector<import::ImportFile> files;
  Totals totals;
  Json rejected = Json::array();
  for (const std::string& path : options.files) {
    import::ImportFile& file = files.emplace_back();
    ASSIGN_OR_RETURN(file, ReadImportFile(options.format, path).Prepend("nothing was imported"));
    if (options.manual()) DescribeAttachments(&file);
    totals.rows += file.drafts.size();
    for (const import::Reject& reject : file.rejected) {
      rejected.push_back({{"file", path}, {"row", reject.row}, {"reason", reject.reason}});
    }
  }
  ASSIGN_OR_RETURN(KnownVersions known, AskKnown(context, options.manual(), files));
  ProgressFn progress = ShowProgress("import");
  for (const import::ImportFile& file : files) {
    const Status status = AppendFile(context, options, file, &known, &totals, progress);
    if (status.ok()) continue;
    return status
        .Prepend("import " + file.path + ", after " + std::to_string(totals.appended) + " rows")
        .WithHint("run the same import again: it continues where it stopped");
  }
  progress = nullptr;  // erases its line
  Note(Rows("FILE {file} | ROW {row} | REJECTED BECAUSE {reason}")(rejected));
  Json json = {{"read", totals.rows + rejected.size()},
               {"appended", totals.appended},
               {"unchanged", totals.rows - totals.appended},
               {"rejected", rejected}};
  if (options.manual()) json["documents"] = totals.documents;
  return Answer{
      std::move(json),
      Line("read {read}, appended {appended}, unchanged {unchanged}, rejected {rejected:size}"),
      rejected.empty() ? kExitOk : kExitFailed};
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
  v1::ItemVersion record;
  v1::ItemVersion entered;
  bool is_entered() const { return entered.index() > record.index(); }
};
// (package, KEY) -> contract
using Contracts = std::map<std::pair<std::string, std::string>, Contract>;

// Reads the contracts of one package, or of all packages ("").
Result<Contracts> ReadContracts(client::NodeStubs* node, const std::string& log,
                                const std::string& package) {
  Contracts contracts;
  for (const std::string_view prefix : {kManualPrefix, kEnteredPrefix}) {
    const auto add = [&](const v1::ItemVersion& version) {
      Contract& contract = contracts[{version.package(), version.item().substr(prefix.size())}];
      (prefix == kManualPrefix ? contract.record : contract.entered) = version;
      return Status::Ok();
    };
    RETURN_IF_ERROR(client::ForEachLiving(node, log, {}, package, prefix, add)
                        .Prepend("read manual procurement"));
  }
  std::erase_if(contracts, [](const auto& entry) { return entry.second.record.index() == 0; });
  return contracts;
}

Json ContractJson(const Contract& contract) {
  const v1::ItemVersion& record = contract.record;
  Json json = {{"package", record.package()}};
  json.update(Json::parse(record.payload(), nullptr, false));
  json["index"] = record.index();
  json["recorded"] = JsonTime(record.time_us());
  json["entered"] = contract.is_entered();
  const Json entered = Json::parse(contract.entered.payload(), nullptr, false);
  for (const char* key : {"entered_by", "entered_at", "spse_code"}) {
    json[key] = contract.is_entered() && entered.contains(key) ? entered[key] : Json(nullptr);
  }
  return json;
}

Result<Answer> RunManualList(Context* context, const ManualOptions& options) {
  ASSIGN_OR_RETURN(const auto node, context->Reader());
  ASSIGN_OR_RETURN(const Contracts contracts, ReadContracts(node.get(), context->log(), ""));
  Json rows = Json::array();
  for (const auto& [key, contract] : contracts) {
    const v1::ItemVersion& record = contract.record;
    if (!Json::parse(record.payload(), nullptr, false).is_object()) {
      Note(Printable("warning: item " + record.item() + " of package " + record.package() +
                     " is not the record of a contract; see kembarctl package history"));
    } else if (options.all || !contract.is_entered()) {
      rows.push_back(ContractJson(contract));
    }
  }
  return Answer{
      std::move(rows),
      Stack({Rows("PACKAGE {package} | CONTRACT {contract_number} | DATE {contract_date} | "
                  "VALUE {value:rupiah} | VENDOR {vendor} | ENTERED {entered}"),
             Line("{:size} contracts")})};
}

Result<Answer> RunManualEntered(Context* context, const ManualOptions& options) {
  ASSIGN_OR_RETURN(const auto node, context->Primary());
  ASSIGN_OR_RETURN(const Contracts contracts,
                   ReadContracts(node.get(), context->log(), options.package));
  const std::string key =
      ManualItem(options.contract).substr(std::string_view(kManualPrefix).size());
  const auto found = contracts.find({options.package, key});
  if (found == contracts.end()) {
    return Status(Code::kNotFound,
                  "no contract " + options.contract + " is recorded in package " + options.package,
                  "see kembarctl manual list --all");
  }
  Json json = Json::parse(found->second.entered.payload(), nullptr, false);
  if (!json.is_object()) json = {{"spse_code", ""}};  // it was never entered
  const Json code = options.spse_code.empty() ? json["spse_code"] : Json(options.spse_code);
  const bool changed = !found->second.is_entered() || json["spse_code"] != code;
  if (changed) {
    json = {
        {"entered_by", Context::Actor()}, {"entered_at", JsonTime(WallUs())}, {"spse_code", code}};
    RETURN_IF_ERROR(context->Put(options.package, kEnteredPrefix + key, Dump(json)).status());
  }
  json.update({{"package", options.package},
               {"contract_number", options.contract},
               {"entered", true},
               {"changed", changed}});
  return Answer{std::move(json),
                Line("contract {contract_number} of {package} is marked as entered in SPSE")};
}

}  // namespace

void DescribeAttachments(import::ImportFile* file) {
  std::string described = file->sha256_hex;
  std::vector<import::RowDraft> good;
  for (import::RowDraft& row : file->drafts) {
    Result<std::string> payload = Describe(*file, row, nullptr, nullptr);
    if (!payload.ok()) {
      file->rejected.push_back({row.row, "column \"attachments\": " + payload.status().message()});
      continue;
    }
    row.payload = *std::move(payload);
    described += row.payload;
    good.push_back(std::move(row));
  }
  file->drafts = std::move(good);
  file->sha256_hex = ToHex(Sha256({described}));
}

void AddImportCommands(CommandLine* line) {
  const auto add = [line](const std::string& name, import::Format format, const char* about) {
    const auto options = std::make_shared<ImportOptions>(ImportOptions{format, name});
    line->Add("import " + name, about, RunImport, options)
        .Option("files", &options->files, "Files to import", kRequired);
  };
  const auto o = std::make_shared<ManualOptions>();
  line->Add("import", "Append the rows of files, each row once")
      .Footer(
          "All files are read and checked before anything is appended. A broken row is rejected,\n"
          "the rest goes in, and the exit code is then 1. Importing a file again appends nothing.");
  add("rup", import::Format::kRup, "SiRUP procurement plans, a JSON array");
  add("ocds", import::Format::kOcds, "OCDS 1.1 release packages");
  add("isb", import::Format::kIsb, "LKPP's ISB exports of an SPSE");
  add("manual", import::Format::kManual,
      "Procurement done by hand during an outage: CSV, see docs/manual-procurement.md");
  line->Add("manual", "Procurement done by hand during an outage (import manual)");
  line->Add("manual list", "List contracts that are not yet entered in SPSE", RunManualList, o)
      .Option("--all", &o->all, "Also list contracts that are already entered")
      .Shared({"--at"});
  line->Add("manual entered", "Mark one contract as entered in SPSE", RunManualEntered, o)
      .Option("--package", &o->package, "The contract's package", kRequired)
      .Option("--contract", &o->contract, "The contract's number", kRequired)
      .Option("--spse-code", &o->spse_code, "The code that SPSE gave it");
}

}  // namespace kembar::ctl
