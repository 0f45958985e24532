// SPDX-License-Identifier: Apache-2.0
// cmd_package.cc — `package list`, `find`, `show` and `history`.
#include <algorithm>
#include <array>
#include <map>
#include <set>

#include "node/service/reader_clock.h"
#include "proto/wire/convert.h"
#include "replicator/base/any_case.h"
#include "replicator/base/bytes.h"
#include "replicator/base/decimal.h"
#include "replicator/base/escape.h"
#include "replicator/base/utf8.h"
#include "replicator/health/conditions/conditions.h"
#include "replicator/schema/accounts.h"
#include "replicator/schema/items.h"
#include "replicator/schema/other_data.h"
#include "replicator/schema/percent.h"
#include "replicator/schema/row.h"
#include "replicator/text/package_texts.h"
#include "tools/common/client/needs.h"
#include "tools/common/client/package_labels.h"
#include "tools/common/files/fetch.h"
#include "tools/common/history/log_reader.h"
#include "tools/common/status/log_view.h"
#include "tools/kembarctl/base/commands.h"
#include "tools/kembarctl/packages/deletions.h"
#include "tools/kembarctl/packages/package_needs.h"
#include "tools/kembarctl/packages/package_text.h"
#include "tools/kembarctl/packages/removed_documents.h"
#include "tools/kembarctl/packages/replaced_files.h"
#include "tools/restore/plan/cut.h"
#include "tools/restore/plan/package_names.h"
#include "tools/restore/repair/package_history.h"
#include "tools/restore/repair/wanted_package.h"

namespace kembar::ctl {
namespace {

PackageState StateOfPackage(const v1::Package& package) {
  const v1::PackageState state = package.state();
  if (state == v1::PACKAGE_STATE_UNSPECIFIED || !v1::PackageState_IsValid(state))
    return PackageState::kAtRisk;
  // An older node calls a package complete of which nothing is left.
  const bool emptied = package.items() + package.documents() == 0 && package.last_index() != 0;
  if (state == v1::PACKAGE_STATE_COMPLETE && emptied) return PackageState::kDeleted;
  return FromProtoEnum<PackageState>(state);
}

std::string PackageStateText(const v1::Package& package) {
  if (package.regrouped()) return Msg("regrouped").English();
  switch (StateOfPackage(package)) {
    case PackageState::kDeleted: return Msg("deleted").English();
    case PackageState::kComplete: return Msg("complete").English();
    case PackageState::kIncomplete: return Msg("incomplete").English();
    case PackageState::kUnproven: return Msg("unproven").English();
    case PackageState::kArriving: return Msg("arriving").English();
    case PackageState::kAtRisk: break;
  }
  return package.state() == v1::PACKAGE_STATE_AT_RISK ? "at-risk" : "unknown";
}

common::LogView ViewOfLog(const Context& context) {
  return common::MakeLogView(context.handle.cluster()->nodes(), context.handle.log());
}

// See StaleRecoveryPoint. An answer about an earlier time says nothing about today's SPSE.
std::optional<int64_t> StaleSince(const Context& context) {
  if (context.restore_target.IsGiven()) return std::nullopt;
  const common::LogView view = ViewOfLog(context);
  const auto members = std::ranges::count(view.nodes, true, &common::NodeRow::counts);
  return StaleRecoveryPoint(view.verdict, view.state == v1::LOG_STATE_NO_PRIMARY, members < 2);
}

common::Json PackageJson(const v1::Package& package) {
  return common::Json{
      {"package", package.package()},
      {"title", package.title()},
      {"value", package.value()},
      {"unit", package.unit()},
      {"items", package.items()},
      {"documents", package.documents()},
      {"missing_documents", package.missing_documents()},
      {"arriving_documents", package.arriving_documents()},
      {"last_index", package.last_index()},
      {"last_time", JsonTime(package.last_time_us())},
      {"state", PackageStateText(package)},
      {"assignment", package.assignment() == v1::ASSIGNMENT_UNSPECIFIED
                         ? common::Json()
                         : common::Json(AssignmentName(client::AssignmentOf(package)))}};
}

common::Json ItemJson(const v1::ItemVersion& item, bool with_payload) {
  common::Json json{{"item", item.item()},
                    {"versions", item.versions()},
                    {"index", item.index()},
                    {"time", JsonTime(item.time_us())},
                    {"kind", KindText(item.kind())},
                    {"bytes", item.payload_bytes()},
                    {"sha256", ToHex(item.payload_sha256())},
                    {"missing", item.missing_size() > 0}};
  if (with_payload) common::SetPayload(item.payload(), &json);
  return json;
}

// Creates a request for the package that the operator has typed, as of the restore target.
Result<v1::ShowPackageRequest> Prepare(Context* context, const std::string& typed) {
  RETURN_IF_ERROR(context->handle.Open());
  auto request = client::RequestFor<v1::ShowPackageRequest>(context->handle.log());
  ASSIGN_OR_RETURN(*request.mutable_package(),
                   restore::CompletePackage(context->handle, typed, {.by_any_row = true}));
  ASSIGN_OR_RETURN(*request.mutable_as_of(), context->AsOf());
  return request;
}

// ---- package list, package find ----------------------------------------------------------------

// A name that begins with a dash would be taken for an option.
std::string PackageWord(const std::string& package) {
  return (package.size() > 1 && package.starts_with('-') ? "-- " : "") + ShellWord(package);
}

// A pipe gets one line for each package. A terminal is too narrow for that.
std::string PackageListText(common::Json list, const PackageLabels& labels) {
  const bool piped = TerminalWidth() == 0;
  std::string entries;
  for (common::Json& one : list) {
    const PackageLabel label = LabelIn(labels, one["package"].get<std::string>());
    one["code"] = label.code.empty() ? "-" : label.code;
    if (one["state"] == "at-risk") one["state"] = Msg("perhaps at one site only").English();
    if (piped) continue;
    std::vector<Msg> facts = {Msg::Finished(one["state"].get<std::string>())};
    if (const auto missing = one["missing_documents"].get<uint64_t>(); missing > 0)
      facts.push_back(Msg("lacks {} {document|documents}", {CountMsg(missing)}));
    if (!label.value.empty()) facts.push_back(RupiahMsg(label.value));
    entries += Say(TenderWithFactsItem(label, facts));
  }
  if (!piped) return entries;
  return Rows(
      "PACKAGE {package} | TENDER CODE {code} | TITLE {title} | UNIT {unit} | VALUE {value:rupiah} "
      "| "
      "MISSING {missing_documents} | STATE {state:word}")(list);
}

Answer ListAnswer(const Context& context, const std::vector<v1::Package>& packages) {
  const std::string code = packages.size() == 1 ? PackageWord(packages[0].package()) : "CODE";
  const Layout next = Fixed(NextText("kembarctl package show " + code));
  PackageLabels labels;
  for (const v1::Package& one : packages) labels[one.package()] = client::LabelOf(one);
  const Layout table = [labels = std::move(labels)](const common::Json& list) {
    return PackageListText(list, labels);
  };
  const std::optional<int64_t> stale_us = StaleSince(context);
  const auto is_complete = [](const v1::Package& one) {
    return PackageStateText(one) == "complete";
  };
  Msg limit;
  if (stale_us && std::ranges::any_of(packages, is_complete)) {
    limit = (*stale_us == 0 ? Msg("SPSE may have more: \"complete\" covers only what was recorded.")
                            : Msg("SPSE may have more: \"complete\" covers only the data up to {}.",
                                  {TimestampMsg(*stale_us, ReaderNowUs())})) +
            "\n";
  }
  return Answer{common::ListOf(packages, PackageJson),
                Stack({table, Line("{:size} {package|packages}"), Fixed(limit), If("", next)})};
}

// `find`: the node searches for the filter's text as the page does.
Result<std::vector<v1::Package>> ListMatching(Context* context, const PackageFilter& filter,
                                              bool find) {
  ASSIGN_OR_RETURN(const auto log, history::OpenLog(context->handle));
  v1::ListPackagesRequest search;
  search.set_with_arriving(true);
  search.set_find(find);
  search.set_with_codes(context->globals.output != "json");
  search.set_with_deleted(find || !filter.packages.empty() ||
                          std::ranges::count(filter.states, "deleted") > 0 ||
                          std::ranges::count(filter.states, "regrouped") > 0);
  search.set_text(ReadableText(filter.text.empty() ? filter.unit : filter.text));
  search.mutable_names()->Add(filter.packages.begin(), filter.packages.end());
  ASSIGN_OR_RETURN(const v1::AsOf as_of, context->AsOf());
  ASSIGN_OR_RETURN(std::vector<v1::Package> listed, log->Packages(as_of, search));
  std::erase_if(
      listed, [&filter](const v1::Package& one) { return !one.found() && !Matches(filter, one); });
  return listed;
}

Result<Answer> RunPackageList(Context* context, const PackageFilter& filter) {
  ASSIGN_OR_RETURN(const auto packages, ListMatching(context, filter, /*find=*/false));
  return ListAnswer(*context, packages);
}

// SPSE's tables, named as in deploy/config/spse-mapping.toml. They hold the names of vendors, and
// the vendors that took part in each package.
constexpr char kVendorTable[] = "public.rekanan";
constexpr const char* kBidTables[] = {"public.peserta", "ekontrak.peserta_nonlelang"};

// The packages whose vendors or manual contracts contain a text. The page must not search there,
// because it would give bidders away.
// Each listing looks into all packages, so only the tables that the log has had are listed.
Result<std::set<std::string>> FindInside(Context* context, const std::string& text) {
  ASSIGN_OR_RETURN(const v1::AsOf as_of, context->AsOf());
  ASSIGN_OR_RETURN(const auto node, context->handle.Reader());
  history::LogReader log = history::LogReader(node, context->handle.log()).AsOf(as_of);
  std::set<std::string> found;
  std::set<std::string, std::less<>> tables;
  RETURN_IF_ERROR(log.Versions({kNoPackage, kTablePrefix, kNewestRecord},
                               [&tables](const LoggedVersion& table) {
                                 if (IsOtherData(kNoPackage, table.item)) return true;
                                 tables.insert(table.item.substr(std::size(kTablePrefix) - 1));
                                 return true;
                               }));
  // Rows may also come from a client that describes no tables.
  const auto has = [&tables](const char* table) {
    return tables.empty() || tables.contains(table);
  };
  const auto rows_of = [](const char* table) { return kRowPrefix + std::string(table) + "/"; };
  // A node before 0.5.0 does not search the codes of tenders itself.
  for (const std::string& table : PageSettings().tenders) {
    if (!has(table.c_str()) || text.find(' ') != std::string::npos) continue;
    const std::string item = rows_of(table.c_str()) + text;
    const auto take = [&](const LoggedVersion& row) {
      if (row.item == item) found.insert(row.package);
      return true;
    };
    RETURN_IF_ERROR(log.Versions({"", item, kNewestRecord}, take));
  }
  const auto list = [&](const std::string& prefix, auto take) {
    const auto each = [&](const LoggedVersion& item) {
      if (take(item)) found.insert(item.package);
      return true;
    };
    return log.Versions(
        {.prefix = prefix, .as_of = kNewestRecord, .with_payload = true, .living = true}, each);
  };
  RETURN_IF_ERROR(
      list(kManualPrefix, [&](const auto& row) { return ContainsInAnyCase(row.payload, text); }));
  if (!has(kVendorTable)) return found;
  std::set<std::string> vendors;
  const std::string vendor_rows = rows_of(kVendorTable);
  RETURN_IF_ERROR(list(vendor_rows, [&](const auto& row) {
    if (ContainsInAnyCase(row.payload, text)) vendors.insert(row.item.substr(vendor_rows.size()));
    return false;
  }));
  const auto bids = [&](const LoggedVersion& item) {
    const Result<capture::Row> row = capture::DecodeRow(item.payload);
    const capture::Value* vendor = row.ok() ? row->Find("rkn_id") : nullptr;
    return vendor != nullptr && *vendor && vendors.contains(**vendor);
  };
  for (const char* table : kBidTables) {
    if (!vendors.empty() && has(table)) RETURN_IF_ERROR(list(rows_of(table), bids));
  }
  return found;
}

Result<Answer> RunPackageFind(Context* context, const PackageFilter& filter) {
  ASSIGN_OR_RETURN(auto found, ListMatching(context, filter, /*find=*/true));
  const auto deleted = [](const v1::Package& one) { return PackageStateText(one) == "deleted"; };
  const auto regrouped = [](const v1::Package& one) { return one.regrouped(); };
  const auto gone = [&](const v1::Package& one) { return deleted(one) || regrouped(one); };
  if (std::ranges::all_of(found, gone)) {
    PackageFilter inside;
    ASSIGN_OR_RETURN(inside.packages, FindInside(context, filter.text));
    for (const v1::Package& one : found) inside.packages.erase(one.package());
    if (!inside.packages.empty()) {
      ASSIGN_OR_RETURN(const auto more, ListMatching(context, inside, /*find=*/false));
      found.insert(found.begin(), more.begin(), more.end());
    }
  }
  // The rows of a regrouped package live on in another one.
  if (!std::ranges::all_of(found, regrouped)) std::erase_if(found, regrouped);
  if (std::ranges::any_of(found, deleted)) {
    Note(Msg("This list has packages that were deleted in SPSE."));
  }
  if (!found.empty()) return ListAnswer(*context, found);
  return Status(Code::kNotFound,
                Msg("no package has \"{}\" in its code, title, unit or vendor", {filter.text}),
                Msg("try one word of the title. Done on paper? kembarctl import manual FILE.csv"));
}

// ---- package show ------------------------------------------------------------------------------

Result<v1::ShowPackageResponse> ReadPackage(const client::NodeStubs& node,
                                            const v1::ShowPackageRequest& request) {
  return client::ReadWhole(node.tender, &v1::Tender::Stub::ShowPackage, request);
}

// The state of the package at one node, with the documents that are missing there.
common::Json AskSite(client::Cluster* cluster, const client::NodeView& view,
                     const v1::ShowPackageRequest& request) {
  const auto read =
      view.reachable ? ReadPackage(*cluster->Stubs(view.address), request) : view.error;
  const auto& shown = read.ok() ? *read : v1::ShowPackageResponse::default_instance();
  return {{"name", view.label()},
          {"state", PackageStateText(shown.package())},
          {"missing_documents", shown.package().missing_documents()},
          {"missing", NotStored(shown)},
          {"error", read.ok() ? "" : read.status().ToString()}};
}

struct ShowOptions {
  std::string package;
  bool payload = false;
};

// The names of the sites that have this document.
common::Json StoredIn(const common::Json& sites, const std::string& document) {
  common::Json names = common::Json::array();
  for (const common::Json& site : sites) {
    const common::Json& missing = site["missing"];
    const bool lacks = std::find(missing.begin(), missing.end(), document) != missing.end();
    if (site["error"] == common::Json("") && !lacks) names.push_back(site["name"]);
  }
  return names;
}

// Adds the details of each document's file (not of its record), and the sites that store it.
Status AddFiles(Context* context, const v1::ShowPackageRequest& request, common::Json* json) {
  ASSIGN_OR_RETURN(const auto node, context->handle.Reader());
  history::LogReader log(node, request.log());
  std::vector<files::DocumentTrouble> unreadable;  // the package's state already shows them
  ASSIGN_OR_RETURN(const auto placed,
                   files::ListDocuments(&log, request.as_of(), {{request.package()}}, &unreadable));
  std::map<std::string, const files::PlacedDocument*> files;
  for (const files::PlacedDocument& file : placed) {
    files[DocumentItem(EncodePath(file.document.path))] = &file;
  }
  std::set<std::string> absent;
  for (const common::Json& site : (*json)["sites"]) {
    for (const std::string document : site["missing"]) absent.insert(document);
  }
  common::Json& items = (*json)["items"];
  for (common::Json& item : items) {
    const std::string name = item["item"];
    if (item.contains("needed_by")) item["stored_in"] = StoredIn((*json)["sites"], name);
    if (files.contains(name)) {
      const Document& file = files[name]->document;
      item.update({{"stored_in", StoredIn((*json)["sites"], name)},
                   {"record_bytes", item["bytes"]},
                   {"record_sha256", item["sha256"]},
                   {"record_time", item["time"]}});
      item.update({{"bytes", file.size},
                   {"sha256", ToHex(file.sha256)},
                   {"time", JsonTime(file.ReceivedUs(files[name]->time_us))}});
    }
    if (item.contains("stored_in")) absent.erase(name);
  }
  // Documents that a row refers to and that never arrived become items of their own.
  for (const std::string& document : absent) {
    items.push_back({{"item", document}, {"missing", true}, {"stored_in", common::Json::array()}});
  }
  return Status::Ok();
}

void AddOwnNames(const v1::ShowPackageResponse& shown, common::Json* json) {
  std::map<std::string, std::string> names;
  for (const v1::NeededDocument& one : shown.documents()) {
    if (!one.name().empty()) names[one.item()] = one.name();
  }
  for (common::Json& item : (*json)["items"]) {
    const auto own = names.find(item["item"]);
    if (own != names.end()) item["name"] = own->second;
  }
}

UploadsState UploadsStateOf(const common::LogView& view) {
  using enum Condition;
  const auto is_unrecorded = [](const common::AlarmRow& row) {
    constexpr Condition kSigns[] = {kSourceInDoubt, kCaptureBlocked, kCaptureFails, kWriterRefused,
                                    kDirectoryHidden};
    return row.alarm && row.alarm->source.starts_with(kDocumentsSources) &&
           std::ranges::count(kSigns, row.alarm->condition) > 0;
  };
  return {.backlog = BacklogOf(view.captures),
          .unrecorded = std::ranges::any_of(view.alarms, is_unrecorded),
          .stopped = std::ranges::any_of(view.captures, &PartProof::stalled)};
}

Result<Answer> RunPackageShow(Context* context, const ShowOptions& options) {
  ASSIGN_OR_RETURN(auto request, Prepare(context, options.package));
  request.set_with_payload(options.payload);
  request.set_with_arriving(true);
  ASSIGN_OR_RETURN(const auto node, context->handle.Reader());
  ASSIGN_OR_RETURN(
      const auto shown,
      ReadPackage(*node, request).Prepend(Msg("show package {}", {request.package()})));
  common::Json json = PackageJson(shown.package());
  json["items"] = common::ListOf(shown.items(),
                                 [&](const auto& item) { return ItemJson(item, options.payload); });
  json.update({{"rows", shown.package().items()}, {"sites", common::Json::array()}});
  request.set_with_payload(false);
  request.set_living(true);
  for (const client::NodeView& view :
       client::OfLog(context->handle.cluster()->nodes(), request.log())) {
    json["sites"].push_back(AskSite(context->handle.cluster(), view, request));
  }
  AddNeededDocuments(shown, &json);
  RETURN_IF_ERROR(AddFiles(context, request, &json));
  AddOwnNames(shown, &json);
  json["deleted"] = DeletedJson(*context, request.package(), request.as_of());
  const bool lacks = shown.package().missing_documents() > 0;
  json["earlier"] =
      lacks ? EarlierJson(*context, request.package(), request.as_of()) : common::Json();
  json["earlier_files"] = EarlierFilesJson(*context, shown, request.as_of());
  AddFormerDocuments(*context, request.package(), request.as_of(), &json);
  const common::LogView view = ViewOfLog(*context);
  const UploadsState uploads = UploadsStateOf(view);
  json["backlog"] = common::BacklogJson(uploads.backlog);
  const PackageStanding standing{.state = StateOfPackage(shown.package()),
                                 .regrouped = shown.package().regrouped(),
                                 .missing_documents = shown.package().missing_documents(),
                                 .arriving_documents = shown.package().arriving_documents(),
                                 .stale_us = StaleSince(*context),
                                 .primary_silent = view.state == v1::LOG_STATE_NO_PRIMARY};
  return Answer{std::move(json), PackageLayout({.standing = standing,
                                                .caveat = CaveatOf(shown.package()),
                                                .flaws = FlawLines(shown),
                                                .uploads = uploads})};
}

// ---- package history ---------------------------------------------------------------------------

std::string PackageHistoryText(common::Json records) {
  bool any_ignored = false, any_rewrite = false;
  for (common::Json& record : records) {
    if (record["rewrite"] == true) {
      any_rewrite = true;
      record["kind"] = Say("rewrite");
    }
    if (record["ignored"] == false) continue;
    any_ignored = true;
    record["kind"] = Say("{} (ignored)", {record["kind"].get<std::string>()});
  }
  std::string text = Rows(
      "RECORD {index:plain} | TIME {time:time} | KIND {kind} | ITEM {item} | "
      "SOURCE {source}")(records);
  if (any_rewrite) {
    text += "\n" +
            Say("A rewrite is no change in SPSE. Kembar has recorded the same values again, as "
                "after a new mapping or a migration.") +
            "\n";
  }
  if (!any_ignored) return text;
  return text + "\n" +
         Say("A record is ignored if its source may not write that item. It stays in the log, but "
             "it is not listed or restored. To read its content, add --output json to this "
             "command.") +
         "\n";
}

Result<Answer> RunPackageHistory(Context* context, const ShowOptions& options) {
  RETURN_IF_ERROR(context->handle.Open());
  ASSIGN_OR_RETURN(const v1::AsOf as_of, context->AsOf());
  ASSIGN_OR_RETURN(const auto history,
                   restore::ReadPackageHistory(context->handle, options.package, as_of));
  const auto marked = [](const restore::RecordOfHistory& one) {
    common::Json json = common::RecordJson(one.record);
    json["ignored"] = one.ignored;
    json["rewrite"] = one.rewrite;
    return json;
  };
  return Answer{common::ListOf(history, marked), PackageHistoryText};
}

}  // namespace

bool Matches(const PackageFilter& filter, const v1::Package& package) {
  const std::string state = PackageStateText(package);
  if (!filter.states.empty() && std::ranges::count(filter.states, state) == 0) return false;
  if (!filter.packages.empty() && !filter.packages.contains(package.package())) return false;
  if (!ContainsInAnyCase(package.unit(), filter.unit)) return false;
  if (!ContainsInAnyCase(package.package(), filter.text) &&
      !ContainsInAnyCase(package.title(), filter.text) &&
      !ContainsInAnyCase(package.unit(), filter.text)) {
    return false;
  }
  if (filter.min_value.empty()) return true;
  return IsDecimal(package.value()) && CompareDecimals(package.value(), filter.min_value) >= 0;
}

Result<Answer> ShowPackage(Context* context, const std::string& package) {
  return RunPackageShow(context, {.package = package});
}

void AddPackageCommands(CommandLine* line) {
  const auto filter = std::make_shared<PackageFilter>();
  const auto o = std::make_shared<ShowOptions>();
  constexpr MsgPattern kCodeHelp("Its tender code or its key, such as 10074391000 or paket/4711");
  line->Add("package", Msg("Show tender packages, now or at an earlier time"))
      .Is({.brief = MsgPattern("Is a package complete?")});
  line->Add("package list", Msg("All packages with title, value and state"), RunPackageList, filter)
      .Option("--state", &filter->states, Msg("Only packages in this state; may be repeated"),
              {.choices = {"complete", "incomplete", "at-risk", "unproven", "arriving", "deleted",
                           "regrouped"}})
      .Option("--min-value", &filter->min_value,
              Msg("Only packages worth at least this many rupiah, such as 50,000,000,000"),
              {.amount = true})
      .Option("--unit", &filter->unit,
              Msg("Only packages of work units with this text in the name"))
      .Shared({"--as-of", "--at"});
  line->Add("package find",
            Msg("The packages with this tender code, or word in title, unit or vendor"),
            RunPackageFind, filter)
      .Option("package", &filter->text, Msg("A code or a word"), kRequired)
      .Shared({"--as-of", "--at"});
  line->Add("package show",
            Msg("Is this package complete? Its documents, and where they are stored"),
            RunPackageShow, o)
      .Option("package", &o->package, kCodeHelp, kRequired)
      .Option("--payload", &o->payload, Msg("With the contents of all rows"))
      .Shared({"--as-of", "--at"});
  line->Add("package history", Msg("All records of a package and of its files, oldest first"),
            RunPackageHistory, o)
      .Option("package", &o->package, kCodeHelp, kRequired)
      .Shared({"--as-of", "--at"});
}

}  // namespace kembar::ctl
