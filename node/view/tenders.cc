// SPDX-License-Identifier: Apache-2.0
#include "node/view/tenders.h"

#include <algorithm>
#include <functional>
#include <nlohmann/json.hpp>
#include <set>
#include <utility>

#include "replicator/base/bytes.h"
#include "replicator/base/decimal.h"
#include "replicator/base/join.h"
#include "replicator/base/json.h"
#include "replicator/log/items.h"
#include "replicator/schema/items.h"
#include "replicator/schema/office_zone.h"

namespace kembar {
namespace {

// The payload of the newest version that a person has appended. Nothing: none, or a deletion.
Result<std::optional<std::string>> PersonsPayload(const LogReadContext& context,
                                                  const std::string& item) {
  for (uint64_t as_of = context.scope.as_of; as_of > 0;) {
    ASSIGN_OR_RETURN(const uint64_t index,
                     context.store->NewestIndexOf(context.scope.log, kNoPackage, item, as_of));
    if (index == 0) break;
    as_of = index - 1;
    ASSIGN_OR_RETURN(Record record, ReadRecord(*context.store, context.scope.log, index));
    if (!IsFromPerson(record.source, context.certified)) continue;
    if (record.kind != RecordKind::kPut) break;
    return std::optional(std::move(record.payload));
  }
  return std::optional<std::string>();
}

bool IsOfficeOfDatabase(std::string_view item) {
  if (!item.starts_with(kOfficePrefix)) return false;
  const std::string_view source = item.substr(sizeof kOfficePrefix - 1);
  return source.starts_with(kDatabaseSources) &&
         source.find('/', kDatabaseSources.size()) == source.npos;
}

// The zone of Indonesia that a database's office item names, or else nothing. The database's own
// setting counts only if the agent is older, or has never run on a machine in such a zone.
std::string ZoneOfOffice(std::string_view payload) {
  const nlohmann::json office = ParseJson(payload);
  const auto text_at = [&office](const char* path) {
    const nlohmann::json::json_pointer at(path);
    return office.contains(at) && office.at(at).is_string() ? office.at(at).get<std::string>() : "";
  };
  const std::string machine = text_at("/zone");
  return IsIndonesianZone(machine) ? machine : ZoneOfTimezone(text_at("/settings/timezone"));
}

Result<std::string> RecordedZone(const LogReadContext& context, uint64_t as_of) {
  const ItemRange range{.package = kNoPackage,
                        .item_prefix = kOfficePrefix + std::string(kDatabaseSources),
                        .as_of = as_of,
                        .brief = true,
                        .living = true};
  std::set<uint64_t, std::greater<>> newest_first;
  RETURN_IF_ERROR(context.store->VisitItems(context.scope.log, range, [&](const ItemVersion& one) {
    if (IsOfficeOfDatabase(one.item)) newest_first.insert(one.index);
    return Visit::kNextItem;
  }));
  for (const uint64_t index : newest_first) {
    const Result<Record> record = ReadRecord(*context.store, context.scope.log, index);
    if (record.status().code() == Code::kCorrupt) continue;  // an alarm reports that
    RETURN_IF_ERROR(record.status());
    if (std::string zone = ZoneOfOffice(record->payload); !zone.empty()) return zone;
  }
  return std::string();
}

// The other sites that hold the log up to `last_index`, and these documents.
void AddOtherSites(const LogReadContext& context, uint64_t last_index,
                   const std::vector<uint64_t>& records, std::vector<std::string>* names) {
  for (size_t i = 0; i < context.others.size(); ++i) {
    const SiteHolds& site = context.scope.others.sites.at(i);
    const auto holds = [&site](uint64_t record) {
      return record != 0 && site.records_to >= record && site.documents != nullptr &&
             site.documents->Holds(record);
    };
    if (site.records_to >= last_index && std::ranges::all_of(records, holds)) {
      names->push_back(context.others[i]);
    }
  }
}

bool IsWholeHere(const LogReadContext& context, uint64_t record) {
  const DocumentsHere& here = context.scope.documents;
  return record != 0 && record <= here.checked_to &&
         (here.missing == nullptr || !here.missing->contains(record));
}

}  // namespace

Result<std::optional<Account>> ReadAccount(const LogReadContext& context, const std::string& name) {
  ASSIGN_OR_RETURN(const auto payload, PersonsPayload(context, kAccountPrefix + name));
  if (!payload) return std::optional<Account>();
  ASSIGN_OR_RETURN(Account account, DecodeAccount(name, *payload));
  return std::optional(std::move(account));
}

Result<PageSettings> ReadPageSettings(const LogReadContext& context, uint64_t earlier) {
  ASSIGN_OR_RETURN(const auto payload, PersonsPayload(context, kPageSettingsItem));
  PageSettings settings;
  if (payload) {
    ASSIGN_OR_RETURN(settings, DecodePageSettings(*payload));
  }
  if (settings.zone.empty() && earlier != 0 && earlier < context.scope.as_of) {
    ASSIGN_OR_RETURN(settings.zone, RecordedZone(context, earlier));
  }
  if (settings.zone.empty()) {
    ASSIGN_OR_RETURN(settings.zone, RecordedZone(context, context.scope.as_of));
  }
  return settings;
}

bool AffectsPageSettings(std::string_view item) {
  return item == kPageSettingsItem || IsOfficeOfDatabase(item);
}

Result<PageSettings> SettingsOfSummaries(const LogReadContext& context) {
  Result<PageSettings> settings = ReadPageSettings(context);
  const Code code = settings.status().code();
  return code == Code::kCorrupt || code == Code::kInvalid ? PageSettings() : std::move(settings);
}

PackageLabel TenderInfo::Label(int64_t time_us) const {
  const TenderStage* const stage = deleted ? nullptr : StageAt(time_us);
  return {package,          codes.empty() ? "" : codes.back(),     title,
          UnitsText(*this), stage == nullptr ? 0 : stage->ends_us, value};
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

std::vector<std::string> SitesOfDocument(const LogReadContext& context,
                                         const NeededDocument& document) {
  std::vector<std::string> names;
  if (document.flaw != Flaw::kNotWhole && IsWholeHere(context, document.index)) {
    names.push_back(context.node);
  }
  AddOtherSites(context, document.index, {document.index}, &names);
  return names;
}

std::vector<std::string> SitesOfPackage(const LogReadContext& context, const PackageInfo& package) {
  std::vector<std::string> names;
  const auto whole = [&context](uint64_t record) { return IsWholeHere(context, record); };
  if (std::ranges::all_of(package.needed.records, whole)) names.push_back(context.node);
  AddOtherSites(context, package.last_index, package.needed.records, &names);
  return names;
}

void CountAndValue::Add(const PackageInfo& package) {
  ++packages;
  if (IsDecimal(package.value)) value = AddDecimals(value, package.value);
  if (!IsKnownValue(package.value)) ++without_value;
}

std::string UnitsText(const PackageInfo& package) { return Join(package.units, "; "); }

bool IsKnownValue(const std::string& value) {
  return IsDecimal(value) && CompareDecimals(value, "0") != 0;
}

}  // namespace kembar
