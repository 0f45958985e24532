// SPDX-License-Identifier: Apache-2.0
#include "node/view/tenders.h"

#include <algorithm>
#include <map>
#include <nlohmann/json.hpp>
#include <utility>

#include "replicator/base/any_case.h"
#include "replicator/base/bytes.h"
#include "replicator/base/decimal.h"
#include "replicator/base/json.h"
#include "replicator/base/time.h"
#include "replicator/base/utf8.h"
#include "replicator/log/items.h"
#include "replicator/schema/percent.h"

namespace kembar {
namespace {

// The stages of tenders as `kembarctl import isb` stores them.
constexpr char kImportedStages[] = "jadwal/";
constexpr size_t kStageRowBytesMax = size_t{64} << 10;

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

  Status Read() {
    for (const std::string& name : settings_.tenders) {
      ASSIGN_OR_RETURN(const TableName table, ParseTableName(name));
      RETURN_IF_ERROR(ReadCodes(RowPrefix(table)));
    }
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

  // A package that was deleted keeps its codes, so that it can be found.
  Status ReadCodes(const std::string& prefix) {
    const auto each = [&](const ItemVersion& row) {
      TenderInfo* const tender = Find(row.package);
      if (tender != nullptr && (row.kind == RecordKind::kPut || tender->deleted)) {
        tender->codes.push_back(PercentToBytes(row.item.substr(prefix.size())));
      }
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

Result<std::set<std::string>> PackagesWithKey(const LogSight& sight, const std::string& key,
                                              const std::function<bool()>& go_on) {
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
  return packages;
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
