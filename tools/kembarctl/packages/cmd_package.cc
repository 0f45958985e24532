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
#include "replicator/base/join.h"
#include "replicator/base/utf8.h"
#include "replicator/health/conditions/conditions.h"
#include "replicator/log/record_time.h"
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
#include "tools/common/settings/application.h"
#include "tools/common/status/log_view.h"
#include "tools/kembarctl/base/commands.h"
#include "tools/kembarctl/packages/shown_package.h"
#include "tools/restore/plan/cut.h"
#include "tools/restore/plan/package_names.h"
#include "tools/restore/repair/package_history.h"

namespace kembar::ctl {
namespace {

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
std::string PackageEntries(const std::vector<v1::Package>& packages) {
  const auto state = [](const v1::Package& one) {
    const std::string name = PackageStateText(one);
    return name == "at-risk" ? Msg("perhaps at one site only").English() : name;
  };
  if (TerminalWidth() == 0) {
    return SayTable(
        "PACKAGE {package} | TENDER CODE {code} | TITLE {title} | UNIT {unit} | VALUE "
        "{value:rupiah} | MISSING {missing_documents} | STATE {state:word}",
        packages, [&state](const v1::Package& one) {
          const std::string code = client::LabelOf(one).code;
          return Columns(one.package(), code.empty() ? "-" : code, one.title(), one.unit(),
                         one.value(), one.missing_documents(), state(one));
        });
  }
  std::string entries;
  for (const v1::Package& one : packages) {
    const PackageLabel label = client::LabelOf(one);
    std::vector<Msg> facts = {Msg::Finished(state(one))};
    if (one.missing_documents() > 0)
      facts.push_back(Msg("lacks {} {document|documents}", {CountMsg(one.missing_documents())}));
    if (!label.value.empty()) facts.push_back(RupiahMsg(label.value));
    entries += Say(TenderWithFactsItem(label, facts));
  }
  return entries;
}

struct PackageList {
  std::vector<v1::Package> packages;
  std::optional<int64_t> stale_us;

  common::Json Json() const { return common::ListOf(packages, PackageJson); }
  std::string Text() const {
    std::string text =
        PackageEntries(packages) + SayLine("{:size} {package|packages}", packages.size());
    if (stale_us && std::ranges::count(packages, "complete", PackageStateText) > 0) {
      text +=
          (*stale_us == 0 ? Say("SPSE may have more: \"complete\" covers only what was recorded.")
                          : Say("SPSE may have more: \"complete\" covers only the data up to {}.",
                                {TimestampMsg(*stale_us, ReaderNowUs())})) +
          "\n";
    }
    if (packages.empty()) return text;
    const std::string code = packages.size() == 1 ? PackageWord(packages[0].package()) : "CODE";
    return text + NextText("kembarctl package show " + code);
  }
};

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
  std::erase_if(listed, [&filter](const v1::Package& one) { return !Matches(filter, one); });
  return listed;
}

Result<PackageList> RunPackageList(Context* context, const PackageFilter& filter) {
  ASSIGN_OR_RETURN(auto packages, ListMatching(context, filter, /*find=*/false));
  return PackageList{std::move(packages), StaleSince(*context)};
}

// SPSE's tables, named as in deploy/config/spse-mapping.toml. They hold the names of vendors, and
// the vendors that took part in each package.
constexpr char kVendorTable[] = "public.rekanan";
constexpr const char* kBidTables[] = {"public.peserta", "ekontrak.peserta_nonlelang"};

// The packages whose vendors or manual contracts contain the words. The page must not search there,
// because it would give bidders away.
// Each listing looks into all packages, so only the tables that the log has had are listed.
Result<std::set<std::string>> FindInside(Context* context, const std::string& text) {
  const std::vector<std::string> words = SearchWords(text);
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
  const auto list = [&](const std::string& prefix, auto take) {
    const auto each = [&](const LoggedVersion& item) {
      if (take(item)) found.insert(item.package);
      return true;
    };
    return log.Versions(
        {.prefix = prefix, .as_of = kNewestRecord, .with_payload = true, .living = true}, each);
  };
  RETURN_IF_ERROR(
      list(kManualPrefix, [&](const auto& row) { return HasAllWords(row.payload, words); }));
  if (!has(kVendorTable)) return found;
  std::set<std::string> vendors;
  const std::string vendor_rows = rows_of(kVendorTable);
  RETURN_IF_ERROR(list(vendor_rows, [&](const auto& row) {
    if (HasAllWords(row.payload, words)) vendors.insert(row.item.substr(vendor_rows.size()));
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

Result<PackageList> RunPackageFind(Context* context, const std::vector<std::string>& words) {
  const PackageFilter filter{.text = Join(words, " ")};
  ASSIGN_OR_RETURN(auto found, ListMatching(context, filter, /*find=*/true));
  const auto deleted = [](const v1::Package& one) { return PackageStateText(one) == "deleted"; };
  const auto regrouped = [](const v1::Package& one) { return one.regrouped(); };
  const auto gone = [&](const v1::Package& one) { return deleted(one) || regrouped(one); };
  // The slower search in rows is made only if the node has found no living package.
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
  if (!found.empty()) return PackageList{std::move(found), StaleSince(*context)};
  return Status(Code::kNotFound,
                Msg("no package has \"{}\" in its code, title, unit or vendor", {filter.text}),
                Msg("try one word of the title. Done on paper? kembarctl import manual FILE.csv"));
}

// ---- package show ------------------------------------------------------------------------------

Result<v1::ShowPackageResponse> ReadPackage(const client::NodeStubs& node,
                                            const v1::ShowPackageRequest& request) {
  return client::ReadWhole(node.tender, &v1::Tender::Stub::ShowPackage, request);
}

PackageAtSite AtSite(const client::NodeView& view, const v1::ShowPackageResponse& answer) {
  PackageAtSite site{view.label(), answer.package(), client::NotStored(answer)};
  for (const auto& own : answer.items()) {
    if (own.kind() == v1::RECORD_KIND_PUT) site.versions.emplace(own.item(), own.index());
  }
  for (const auto& needed : answer.documents()) {
    uint64_t& index = site.versions[needed.item()];
    index = std::max(index, needed.index());
  }
  return site;
}

PackageAtSite AskSite(client::Cluster* cluster, const client::NodeView& view,
                      const v1::ShowPackageRequest& request) {
  const auto read =
      view.reachable ? ReadPackage(*cluster->Stubs(view.address), request) : view.error;
  if (!read.ok()) return {.name = view.label(), .error = read.status().ToString()};
  return AtSite(view, *read);
}

struct ShowOptions {
  std::string package;
  bool payload = false;
};

// The package's own items, and then the documents of other packages that its rows need.
void AddItems(const v1::ShowPackageResponse& answer, bool with_payload, ShownPackage* shown) {
  std::vector<PackageItem>& items = shown->items;
  std::map<std::string, size_t> positions;
  for (const v1::ItemVersion& own : answer.items()) {
    positions[own.item()] = items.size();
    items.push_back(
        {own.item(), own.index(), own.versions(), own.kind(), own.missing_size() > 0,
         PackageItem::Content{own.time_us(), own.payload_bytes(), ToHex(own.payload_sha256())}});
    if (with_payload) items.back().payload = own.payload();
  }
  for (const v1::NeededDocument& sent : answer.documents()) {
    NeededDocument& one = shown->needed.emplace_back(client::NeededFrom(sent));
    one.arriving = sent.arriving();
    // The log has no record of this document. AddFiles lists it if a site reports it missing.
    if (one.index == 0) continue;
    const size_t position = positions.try_emplace(one.item, items.size()).first->second;
    PackageItem& item = position < items.size() ? items[position] : items.emplace_back();
    // The package may still have the deletion of a document that has moved to another one.
    if (item.index != one.index) {
      item = {.item = one.item,
              .index = one.index,
              .missing = one.lacks(),
              .record = PackageItem::Content{one.received_us, one.size, ToHex(one.sha256)},
              .needed_by = one.row};
    }
    item.flaw = one.arriving ? Flaw::kNone : one.flaw;
    if (one.flaw == Flaw::kErased) item.erasure_id = one.erasure_id;
  }
}

// A site that lacks records does not know of that, and judges the package as it was before them.
void AddUnknownToSite(const ShownPackage& shown, PackageAtSite* site) {
  v1::Package& there = site->package;
  for (const PackageItem& one : shown.items) {
    if ((!one.file && !one.needed_by) || site->versions[one.item] >= one.index ||
        std::ranges::contains(site->missing, one.item))
      continue;
    site->missing.push_back(one.item);
    there.set_missing_documents(there.missing_documents() + 1);
    there.set_state(v1::PACKAGE_STATE_INCOMPLETE);
  }
  if (there.last_index() < shown.package.last_index())
    there.set_state(v1::PACKAGE_STATE_INCOMPLETE);
}

std::vector<std::string> StoredIn(const std::vector<PackageAtSite>& sites,
                                  const std::string& item) {
  std::vector<std::string> names;
  for (const PackageAtSite& site : sites) {
    if (site.error.empty() && std::ranges::count(site.missing, item) == 0)
      names.push_back(site.name);
  }
  return names;
}

// Adds the details of each document's file (not of its record), and the sites that store it.
Status AddFiles(Context* context, const v1::ShowPackageRequest& request, ShownPackage* shown) {
  ASSIGN_OR_RETURN(const auto node, context->handle.Reader());
  history::LogReader log(node, request.log());
  std::vector<files::DocumentTrouble> unreadable;  // the package's state already shows them
  ASSIGN_OR_RETURN(const auto listed,
                   files::ListDocuments(&log, request.as_of(), {{request.package()}}, &unreadable));
  std::map<std::string, PackageItem::Content> files;
  for (const files::PlacedDocument& one : listed) {
    const Document& file = one.document;
    files[DocumentItem(EncodePath(file.path))] = {file.ReceivedUs(one.time_us), file.size,
                                                  ToHex(file.sha256)};
  }
  for (PackageItem& one : shown->items) {
    if (files.contains(one.item)) one.file = files[one.item];
  }
  std::set<std::string> absent;
  for (PackageAtSite& site : shown->sites) {
    if (site.error.empty()) AddUnknownToSite(*shown, &site);
    absent.insert(site.missing.begin(), site.missing.end());
  }
  for (PackageItem& one : shown->items) {
    if (!one.file && !one.needed_by) continue;
    one.stored_in = StoredIn(shown->sites, one.item);
    absent.erase(one.item);
  }
  // Documents that a row refers to and that never arrived become items of their own.
  for (const std::string& document : absent)
    shown->items.push_back(
        {.item = document, .missing = true, .stored_in = std::vector<std::string>()});
  return Status::Ok();
}

void AddOwnNames(const v1::ShowPackageResponse& answer, ShownPackage* shown) {
  std::map<std::string, std::string> names;
  for (const v1::NeededDocument& one : answer.documents()) {
    if (!one.name().empty()) names[one.item()] = one.name();
  }
  for (PackageItem& one : shown->items) {
    if (names.contains(one.item)) one.name = names[one.item];
  }
}

// Adds what the package has lost, with the commands that bring it back.
void AddLostParts(const Context& context, const v1::ShowPackageRequest& request,
                  const v1::ShowPackageResponse& answer, ShownPackage* shown) {
  const std::string& package = request.package();
  const v1::AsOf& as_of = request.as_of();
  // A reader may lack the right to read agent.toml. Then the commands say DIR.
  const Result<common::Application> here = common::CompleteApplication({});
  const std::string dir = here.ok() ? here->dir : "";
  shown->deletion = FindShownDeletion(context, package, as_of);
  if (answer.package().missing_documents() > 0)
    shown->earlier = FindEarlierRowsOrWarn(context, package, as_of);
  shown->fitting = FindFittingVersions(context, answer, as_of, dir);
  const FormerFiles former =
      FindFormerFiles(context, package, as_of, dir, shown->deletion ? &*shown->deletion : nullptr);
  shown->removed = former.removed;
  // Since an earlier point, another package may have taken a path that the command would overwrite.
  const bool lists = !former.rewritten.empty() && as_of.at_case() == v1::AsOf::AT_NOT_SET;
  const auto is_foreign = [&](const std::string& path) { return !former.rewritten.contains(path); };
  shown->replaced = lists ? FindReplacedVersions(context, package, as_of, dir, is_foreign)
                          : std::vector<ReplacedVersion>();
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

Result<ShownPackage> RunPackageShow(Context* context, const ShowOptions& options) {
  ASSIGN_OR_RETURN(auto request, Prepare(context, options.package));
  request.set_with_payload(options.payload);
  request.set_with_arriving(true);
  ASSIGN_OR_RETURN(const auto node, context->handle.Reader());
  ASSIGN_OR_RETURN(
      const auto answer,
      ReadPackage(*node, request).Prepend(Msg("show package {}", {request.package()})));
  ShownPackage shown{.package = answer.package()};
  AddItems(answer, options.payload, &shown);
  request.set_with_payload(false);
  request.set_living(true);
  for (const client::NodeView& view :
       client::OfLog(context->handle.cluster()->nodes(), request.log())) {
    shown.sites.push_back(view.address == node->address
                              ? AtSite(view, answer)
                              : AskSite(context->handle.cluster(), view, request));
  }
  RETURN_IF_ERROR(AddFiles(context, request, &shown));
  AddOwnNames(answer, &shown);
  AddLostParts(*context, request, answer, &shown);
  const common::LogView view = ViewOfLog(*context);
  shown.uploads = UploadsStateOf(view);
  shown.standing = {.state = client::StateOfPackage(shown.package),
                    .regrouped = shown.package.regrouped(),
                    .missing_documents = shown.package.missing_documents(),
                    .arriving_documents = shown.package.arriving_documents(),
                    .stale_us = StaleSince(*context),
                    .primary_silent = view.state == v1::LOG_STATE_NO_PRIMARY};
  return shown;
}

// ---- package history ---------------------------------------------------------------------------

struct PackageRecords {
  std::vector<restore::RecordOfHistory> records;

  common::Json Json() const {
    return common::ListOf(records, [](const restore::RecordOfHistory& one) {
      common::Json json = common::RecordJson(one.record);
      json.update({{"ignored", one.ignored}, {"rewrite", one.rewrite}});
      return json;
    });
  }
  std::string Text() const;
};

std::string PackageRecords::Text() const {
  std::string text = SayTable(
      "RECORD {index:plain} | TIME {time:time} | KIND {kind} | ITEM {item} | SOURCE {source}",
      records, [](const restore::RecordOfHistory& one) {
        const v1::Record& record = one.record;
        std::string kind = one.rewrite ? Say("rewrite") : KindText(record.kind());
        if (one.ignored) kind = Say("{} (ignored)", {kind});
        return Columns(record.index(), RecordTime(record), kind, record.item(), record.source());
      });
  if (std::ranges::any_of(records, &restore::RecordOfHistory::rewrite)) {
    text += "\n" +
            Say("A rewrite is no change in SPSE. Kembar has recorded the same values again, as "
                "after a new mapping or a migration.") +
            "\n";
  }
  if (std::ranges::none_of(records, &restore::RecordOfHistory::ignored)) return text;
  return text + "\n" +
         Say("A record is ignored if its source may not write that item. It stays in the log, but "
             "it is not listed or restored. To read its content, add --output json to this "
             "command.") +
         "\n";
}

Result<PackageRecords> RunPackageHistory(Context* context, const ShowOptions& options) {
  RETURN_IF_ERROR(context->handle.Open());
  ASSIGN_OR_RETURN(const v1::AsOf as_of, context->AsOf());
  ASSIGN_OR_RETURN(auto history,
                   restore::ReadPackageHistory(context->handle, options.package, as_of));
  return PackageRecords{std::move(history)};
}

}  // namespace

bool Matches(const PackageFilter& filter, const v1::Package& package) {
  const std::string state = PackageStateText(package);
  if (!filter.states.empty() && std::ranges::count(filter.states, state) == 0) return false;
  if (!filter.packages.empty() && !filter.packages.contains(package.package())) return false;
  if (!ContainsInAnyCase(package.unit(), filter.unit)) return false;
  if (filter.min_value.empty()) return true;
  return IsDecimal(package.value()) && CompareDecimals(package.value(), filter.min_value) >= 0;
}

Result<ShownPackage> ShowPackage(Context* context, const std::string& package) {
  return RunPackageShow(context, {.package = package});
}

void AddPackageCommands(CommandLine* line) {
  const auto filter = std::make_shared<PackageFilter>();
  const auto words = std::make_shared<std::vector<std::string>>();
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
            Msg("The packages with this tender code, or words in title, unit or vendor"),
            RunPackageFind, words)
      .Option("package", words.get(), Msg("A code, or words that must all occur"), kRequired)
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
