// SPDX-License-Identifier: Apache-2.0
#include "node/view/tenders.h"

#include <algorithm>
#include <map>
#include <nlohmann/json.hpp>
#include <sstream>
#include <utility>

#include "replicator/base/any_case.h"
#include "replicator/base/bytes.h"
#include "replicator/base/decimal.h"
#include "replicator/base/json.h"
#include "replicator/base/time.h"
#include "replicator/base/utf8.h"
#include "replicator/log/items.h"
#include "replicator/schema/code_columns.h"
#include "replicator/schema/percent.h"
#include "replicator/schema/row.h"

namespace kembar {
namespace {

// The stages of tenders as `kembarctl import isb` stores them.
constexpr char kImportedStages[] = "jadwal/";
constexpr size_t kStageRowBytesMax = size_t{64} << 10;
constexpr size_t kTenderCodeBytesMax = 300;
// A shorter key would be that of too many rows.
constexpr size_t kRowKeyBytesMin = 4;

// The payload of the newest version that a person has appended. Nothing: none, or a deletion.
Result<std::optional<std::string>> PersonsPayload(const LogSight& sight, const std::string& item) {
  const ItemQuery query{.package = kNoPackage,
                        .item_prefix = item,
                        .as_of = sight.scope.as_of,
                        .versions_max = UINT64_MAX,
                        .brief = true};
  std::vector<uint64_t> versions;
  RETURN_IF_ERROR(ForEachVersion(*sight.store, sight.scope.log, query, [&](const ItemVersion& one) {
    if (one.item == item) versions.push_back(one.index);
    return true;
  }));
  for (const uint64_t index : versions) {
    ASSIGN_OR_RETURN(Record record, ReadRecord(*sight.store, sight.scope.log, index));
    if (!IsFromPerson(record.source, sight.certified)) continue;
    if (record.kind != RecordKind::kPut) break;
    return std::optional(std::move(record.payload));
  }
  return std::optional<std::string>();
}

nlohmann::json StageRow(std::string_view payload) {
  if (payload.size() > kStageRowBytesMax) return {};
  return ParseJson(payload);
}

std::string ColumnText(const nlohmann::json& row, const std::string& column) {
  const auto value = row.find(column);
  return value != row.end() && value->is_string() ? value->get<std::string>() : "";
}

// Reads a date or a timestamp as PostgreSQL writes it. `zone` is for one that names none.
std::optional<int64_t> StageTime(std::string text, const std::string& zone, bool is_end) {
  if (IsDate(text)) text += is_end ? " 23:59:59" : " 00:00:00";
  constexpr size_t kDateBytes = 10;
  if (text.size() <= kDateBytes) return std::nullopt;
  if (!zone.empty() && text.find_first_of("+-Z", kDateBytes) == text.npos) text += " " + zone;
  const Result<int64_t> time = ParseTime(text);
  return time.ok() ? std::optional(*time) : std::nullopt;
}

// Adds codes and stages to packages that are in the order of their names.
class TenderReader {
 public:
  // `only`: the one package that is read; empty: all.
  TenderReader(const LogSight& sight, const PageSettings& settings, std::string only,
               std::vector<TenderInfo>* tenders)
      : sight_(sight), settings_(settings), only_(std::move(only)), tenders_(tenders) {}

  Status ReadAllCodes() {
    for (const std::string& name : settings_.tenders) {
      ASSIGN_OR_RETURN(const TableName table, ParseTableName(name));
      RETURN_IF_ERROR(ReadCodes(RowPrefix(table)));
    }
    ASSIGN_OR_RETURN(const auto mappings, LastPuts(Query(kNoPackage, kMappingPrefix)));
    std::string text;
    for (const LastPut& mapping : mappings) {
      ASSIGN_OR_RETURN(const std::string payload, PayloadOf(mapping));
      text.append(payload).append("\n");
    }
    for (const CodeColumn& code : CodeColumnsOf(text)) RETURN_IF_ERROR(ReadCodeColumn(code));
    return {};
  }

  Status Read() {
    RETURN_IF_ERROR(ReadAllCodes());
    RETURN_IF_ERROR(ReadStageNames());
    for (const std::string& text : settings_.schedules) {
      ASSIGN_OR_RETURN(const ScheduleRule rule, ParseScheduleRule(text));
      RETURN_IF_ERROR(ReadStages(RowPrefix(rule.table), rule));
    }
    RETURN_IF_ERROR(ReadStages(kImportedStages, {{}, "tgl_awal", "tgl_akhir", "nama_tahapan"}));
    const auto as_number = [](const std::string& code) { return std::pair(code.size(), code); };
    for (TenderInfo& tender : *tenders_) {
      std::ranges::sort(tender.codes, {}, as_number);
      std::ranges::stable_sort(tender.stages, {}, &TenderStage::ends_us);
    }
    return {};
  }

 private:
  TenderInfo* Find(const std::string& package) const {
    const auto at = std::ranges::lower_bound(*tenders_, package, {}, &TenderInfo::package);
    return at != tenders_->end() && at->package == package ? &*at : nullptr;
  }
  ItemQuery Query(const std::string& package, const std::string& prefix, bool living = true) const {
    return {.package = package,
            .item_prefix = prefix,
            .as_of = sight_.scope.as_of,
            .brief = true,
            .living = living};
  }

  // A package that was deleted keeps its codes.
  void AddCode(const std::string& package, std::string code, bool deleted) {
    TenderInfo* const tender = Find(package);
    if (tender == nullptr) return;
    auto& codes = deleted && !tender->deleted ? tender->former_codes : tender->codes;
    if (std::ranges::count(codes, code) == 0) codes.push_back(std::move(code));
  }

  // The newest record that has written an item.
  struct LastPut {
    std::string package;
    uint64_t index = 0;
    bool deleted = false;  // since then
  };
  Result<std::vector<LastPut>> LastPuts(ItemQuery query) const {
    if (!query.living) query.versions_max = 2;
    std::vector<LastPut> found;
    std::string package, item;
    bool deleted = false;
    const auto each = [&](const ItemVersion& one) {
      const bool newest = one.item != item || one.package != package;
      const bool put = one.kind == RecordKind::kPut;
      if (newest) deleted = !put;
      if (put && (newest || deleted)) found.push_back({one.package, one.index, deleted});
      package = one.package;
      item = one.item;
      return true;
    };
    RETURN_IF_ERROR(ForEachVersion(*sight_.store, sight_.scope.log, query, each));
    return found;
  }
  // A damaged record has an alarm of its own, and must not take the list of packages away.
  Result<std::string> PayloadOf(const LastPut& put) const {
    Result<Record> record = ReadRecord(*sight_.store, sight_.scope.log, put.index);
    if (record.status().code() == Code::kCorrupt) return std::string();
    RETURN_IF_ERROR(record.status());
    return std::move(record->payload);
  }

  Status ReadCodeColumn(const CodeColumn& column) {
    ASSIGN_OR_RETURN(const auto rows,
                     LastPuts(Query(only_, RowPrefix(column.table), /*living=*/false)));
    for (const LastPut& put : rows) {
      ASSIGN_OR_RETURN(const std::string payload, PayloadOf(put));
      const Result<capture::Row> row = capture::DecodeRow(payload);
      if (!row.ok()) continue;
      std::string code(row->Text(column.column).value_or(""));
      code.erase(code.find_last_not_of(' ') + 1);
      if (code.empty() || code.size() > kTenderCodeBytesMax) continue;
      AddCode(put.package, std::move(code), put.deleted);
    }
    return {};
  }

  Status ReadCodes(const std::string& prefix) {
    const auto each = [&](const ItemVersion& row) {
      AddCode(row.package, PercentToBytes(row.item.substr(prefix.size())),
              row.kind != RecordKind::kPut);
      return true;
    };
    return ForEachVersion(*sight_.store, sight_.scope.log, Query(only_, prefix, /*living=*/false),
                          each);
  }

  Status ReadStageNames() {
    if (settings_.stages.empty()) return {};
    const size_t colon = settings_.stages.find(':');
    ASSIGN_OR_RETURN(const TableName table, ParseTableName(settings_.stages.substr(0, colon)));
    const std::string prefix = RowPrefix(table), column = settings_.stages.substr(colon + 1);
    const auto each = [&](const Record& row) {
      names_[PercentToBytes(row.item.substr(prefix.size()))] =
          ColumnText(StageRow(row.payload), column);
      return true;
    };
    return ForEachRecord(*sight_.store, sight_.scope.log, Query(kNoPackage, prefix), each);
  }

  Status ReadStages(const std::string& prefix, const ScheduleRule& rule) {
    const auto each = [&](const Record& record) {
      TenderInfo* const tender = Find(record.package);
      if (tender == nullptr) return true;
      const nlohmann::json row = StageRow(record.payload);
      const auto begins = StageTime(ColumnText(row, rule.begins), settings_.zone, false);
      const auto ends = StageTime(ColumnText(row, rule.ends), settings_.zone, true);
      if (!begins || !ends) return true;  // the stage is not planned yet
      std::string name = ColumnText(row, rule.stage);
      if (const auto named = names_.find(name); named != names_.end()) {
        name = named->second;
      } else if (IsDigits(name)) {
        name.clear();  // a key says nothing to the reader
      }
      tender->stages.push_back({std::move(name), *begins, *ends});
      return true;
    };
    return ForEachRecord(*sight_.store, sight_.scope.log, Query(only_, prefix), each);
  }

  const LogSight& sight_;
  const PageSettings& settings_;
  const std::string only_;
  std::vector<TenderInfo>* const tenders_;
  std::map<std::string, std::string> names_;  // of the stages, by their keys
};

// The other sites that hold the log up to `last_index`, and these documents.
void AddOtherSites(const LogSight& sight, uint64_t last_index, const std::vector<uint64_t>& records,
                   std::vector<std::string>* names) {
  for (size_t i = 0; i < sight.others.size(); ++i) {
    const SiteHolds& site = sight.scope.others.sites.at(i);
    const auto holds = [&site](uint64_t record) {
      return record != 0 && site.records_to >= record && site.documents != nullptr &&
             site.documents->Holds(record);
    };
    if (site.records_to >= last_index && std::ranges::all_of(records, holds)) {
      names->push_back(sight.others[i]);
    }
  }
}

bool IsWholeHere(const LogSight& sight, uint64_t record) {
  const DocumentsHere& here = sight.scope.documents;
  return record != 0 && record <= here.checked_to &&
         (here.missing == nullptr || !here.missing->contains(record));
}

}  // namespace

Result<std::optional<Account>> ReadAccount(const LogSight& sight, const std::string& name) {
  ASSIGN_OR_RETURN(const auto payload, PersonsPayload(sight, kAccountPrefix + name));
  if (!payload) return std::optional<Account>();
  ASSIGN_OR_RETURN(Account account, DecodeAccount(name, *payload));
  return std::optional(std::move(account));
}

Result<PageSettings> ReadPageSettings(const LogSight& sight) {
  ASSIGN_OR_RETURN(const auto payload, PersonsPayload(sight, kPageSettingsItem));
  if (!payload) return PageSettings();
  return DecodePageSettings(*payload);
}

std::string TenderInfo::Code() const {
  return codes.empty() ? PercentToBytes(package.substr(package.find('/') + 1)) : codes.back();
}

bool TenderInfo::IsOpen(int64_t from_us, int64_t to_us) const {
  const auto begun = [to_us](const TenderStage& stage) { return stage.begins_us <= to_us; };
  return !deleted && StageAt(from_us) != nullptr && std::ranges::any_of(stages, begun);
}

const TenderStage* TenderInfo::StageAt(int64_t time_us) const {
  const auto stage = std::ranges::lower_bound(stages, time_us, {}, &TenderStage::ends_us);
  return stage == stages.end() ? nullptr : &*stage;
}

Result<std::vector<TenderInfo>> ReadTenders(const LogSight& sight, const PageSettings& settings,
                                            const std::function<bool()>& go_on) {
  std::vector<TenderInfo> tenders;
  InventoryScope scope = sight.scope;
  scope.with_gone = true;
  RETURN_IF_ERROR(ForEachPackage(*sight.store, scope, [&](const PackageInfo& package) {
    if (package.regrouped) return go_on();
    tenders.push_back({package});
    tenders.back().needed = NeededDocuments();
    return go_on();
  }));
  if (!go_on()) return Status(Code::kCancelled, Msg("the node is stopping"));
  std::ranges::sort(tenders, {}, &TenderInfo::package);
  RETURN_IF_ERROR(TenderReader(sight, settings, {}, &tenders).Read());
  return tenders;
}

Result<TenderInfo> ReadTender(const LogSight& sight, const std::string& package) {
  ASSIGN_OR_RETURN(PackageInfo found, FindPackage(*sight.store, sight.scope, package));
  std::vector<TenderInfo> one = {{std::move(found)}};
  ASSIGN_OR_RETURN(const PageSettings settings, ReadPageSettings(sight));
  RETURN_IF_ERROR(TenderReader(sight, settings, package, &one).Read());
  return std::move(one.front());
}

Result<PackageNames> SearchPackages(const Store& store, const InventoryScope& scope,
                                    const PackageSearch& search) {
  PackageNames found;
  const std::string ending = "/" + search.code;
  const auto look = [&](const ItemVersion& version) {
    const std::string& name = version.package;
    if (!search.code.empty() && name != search.code && !name.ends_with(ending)) {
      return Visit::kNextPackage;
    }
    const auto has = [&search](const std::string& text) {
      return ContainsInAnyCase(ReadableText(text), search.text);
    };
    if (has(name) || (version.item == kTitleItem && has(version.title)) ||
        (version.item == kUnitItem && has(version.unit))) {
      found.insert(name);
      return Visit::kNextPackage;
    }
    return version.item.starts_with(kStatement) ? Visit::kNextItem : Visit::kNextPackage;
  };
  ItemRange range{.as_of = scope.as_of,
                  .statements = scope.with_gone || !search.text.empty(),
                  .living = true,
                  .all_statements = scope.with_gone};
  if (search.names.empty()) RETURN_IF_ERROR(store.VisitItems(scope.log, range, look));
  for (const std::string& name : search.names) {
    range.package = name;
    if (!name.empty()) RETURN_IF_ERROR(store.VisitItems(scope.log, range, look));
  }
  found.erase(kNoPackage);
  return found;
}

Result<std::vector<const TenderInfo*>> TendersWithKey(const LogSight& sight,
                                                      std::vector<const TenderInfo*> among,
                                                      const std::string& key,
                                                      const std::function<bool()>& go_on) {
  if (key.size() < kRowKeyBytesMin || key.find(' ') != std::string::npos) {
    return std::vector<const TenderInfo*>();
  }
  std::set<std::string> packages;
  const std::string encoded = PercentEncode(key, {});
  const ItemRange range{.item_prefix = kRowPrefix, .as_of = sight.scope.as_of, .brief = true};
  RETURN_IF_ERROR(sight.store->VisitItems(sight.scope.log, range, [&](const ItemVersion& row) {
    if (row.package == kNoPackage) return Visit::kNextPackage;
    if (row.item.ends_with(encoded) && ParseItem(row.item).key == encoded) {
      packages.insert(row.package);
    }
    return go_on() ? Visit::kNextItem : Visit::kStop;
  }));
  std::erase_if(among, [&](const TenderInfo* one) { return !packages.contains(one->package); });
  return among;
}

Result<FoundTenders> FindTenders(const LogSight& sight, const std::vector<const TenderInfo*>& among,
                                 const std::string& typed, const std::function<bool()>& go_on) {
  std::vector<std::string> words;
  std::istringstream stream(typed);
  for (std::string word; stream >> word;) words.push_back(ReadableText(word));
  FoundTenders found{.tenders = among};
  if (words.empty()) return found;
  std::erase_if(found.tenders, [&words](const TenderInfo* one) {
    std::string text = one->package + " " + one->title + " " + one->unit;
    for (const std::string& code : one->codes) text += " " + code;
    for (const std::string& code : one->former_codes) text += " " + code;
    text = ReadableText(text);
    return !std::ranges::all_of(
        words, [&text](const std::string& word) { return ContainsInAnyCase(text, word); });
  });
  if (!found.tenders.empty() || words.size() > 1) return found;
  ASSIGN_OR_RETURN(found.tenders, TendersWithKey(sight, among, words.front(), go_on));
  found.by_key = !found.tenders.empty();
  return found;
}

Result<PackageNames> FindAmongAllTenders(const LogSight& sight, const std::string& typed,
                                         const std::function<bool()>& go_on) {
  std::vector<TenderInfo> all;
  const auto take = [&all](const ItemVersion& version) {
    if (version.package == kNoPackage) return Visit::kNextPackage;
    if (all.empty() || all.back().package != version.package) {
      all.emplace_back().package = version.package;
    }
    if (version.item == kTitleItem) all.back().title = version.title;
    if (version.item == kUnitItem) all.back().unit = version.unit;
    return version.item.starts_with(kStatement) ? Visit::kNextItem : Visit::kNextPackage;
  };
  const ItemRange range{
      .as_of = sight.scope.as_of, .statements = true, .living = true, .all_statements = true};
  RETURN_IF_ERROR(sight.store->VisitItems(sight.scope.log, range, take));
  std::ranges::sort(all, {}, &TenderInfo::package);
  ASSIGN_OR_RETURN(const PageSettings settings, ReadPageSettings(sight));
  RETURN_IF_ERROR(TenderReader(sight, settings, {}, &all).ReadAllCodes());
  std::vector<const TenderInfo*> among;
  among.reserve(all.size());
  for (const TenderInfo& one : all) among.push_back(&one);
  ASSIGN_OR_RETURN(const FoundTenders found, FindTenders(sight, among, typed, go_on));
  PackageNames names;
  for (const TenderInfo* one : found.tenders) names.insert(one->package);
  return names;
}

std::vector<std::string> SitesOfDocument(const LogSight& sight, const NeededDocument& document) {
  std::vector<std::string> names;
  if (document.flaw != Flaw::kNotWhole && IsWholeHere(sight, document.index)) {
    names.push_back(sight.node);
  }
  AddOtherSites(sight, document.index, {document.index}, &names);
  return names;
}

std::vector<std::string> SitesOfPackage(const LogSight& sight, const PackageInfo& package) {
  std::vector<std::string> names;
  const auto whole = [&sight](uint64_t record) { return IsWholeHere(sight, record); };
  if (std::ranges::all_of(package.needed.records, whole)) names.push_back(sight.node);
  AddOtherSites(sight, package.last_index, package.needed.records, &names);
  return names;
}

void Stake::Add(const PackageInfo& package) {
  ++packages;
  if (IsDecimal(package.value)) value = AddDecimals(value, package.value);
  if (!IsKnownValue(package.value)) ++without_value;
}

bool IsKnownValue(const std::string& value) {
  return IsDecimal(value) && CompareDecimals(value, "0") != 0;
}

}  // namespace kembar
