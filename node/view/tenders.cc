// SPDX-License-Identifier: Apache-2.0
#include "node/view/tenders.h"

#include <algorithm>
#include <utility>

#include "replicator/base/bytes.h"
#include "replicator/base/decimal.h"
#include "replicator/log/items.h"

namespace kembar {
namespace {

// The payload of the newest version that a person has appended. Nothing: none, or a deletion.
Result<std::optional<std::string>> PersonsPayload(const LogReadContext& context,
                                                  const std::string& item) {
  const ItemQuery query{.package = kNoPackage,
                        .item_prefix = item,
                        .as_of = context.scope.as_of,
                        .versions_max = UINT64_MAX,
                        .brief = true};
  std::vector<uint64_t> versions;
  RETURN_IF_ERROR(
      ForEachVersion(*context.store, context.scope.log, query, [&](const ItemVersion& one) {
        if (one.item == item) versions.push_back(one.index);
        return true;
      }));
  for (const uint64_t index : versions) {
    ASSIGN_OR_RETURN(Record record, ReadRecord(*context.store, context.scope.log, index));
    if (!IsFromPerson(record.source, context.certified)) continue;
    if (record.kind != RecordKind::kPut) break;
    return std::optional(std::move(record.payload));
  }
  return std::optional<std::string>();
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

Result<PageSettings> ReadPageSettings(const LogReadContext& context) {
  ASSIGN_OR_RETURN(const auto payload, PersonsPayload(context, kPageSettingsItem));
  if (!payload) return PageSettings();
  return DecodePageSettings(*payload);
}

Result<PageSettings> SettingsOfSummaries(const LogReadContext& context) {
  Result<PageSettings> settings = ReadPageSettings(context);
  const Code code = settings.status().code();
  return code == Code::kCorrupt || code == Code::kInvalid ? PageSettings() : std::move(settings);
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

bool IsKnownValue(const std::string& value) {
  return IsDecimal(value) && CompareDecimals(value, "0") != 0;
}

}  // namespace kembar
