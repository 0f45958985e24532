// SPDX-License-Identifier: Apache-2.0
#include "node/view/tender_list.h"

#include <algorithm>
#include <map>
#include <utility>

#include "node/service/log.h"
#include "node/view/summary_table.h"
#include "replicator/base/any_case.h"
#include "replicator/base/bytes.h"
#include "replicator/base/decimal.h"
#include "replicator/base/utf8.h"
#include "replicator/log/items.h"
#include "replicator/schema/percent.h"

namespace kembar {
namespace {

// How much of the log a list reads to find out which stored summaries are out of date.
constexpr uint64_t kRecordsBetweenMax = 50'000;
constexpr size_t kBytesBetweenMax = size_t{16} << 20;
// A shorter key would be that of too many rows.
constexpr size_t kRowKeyBytesMin = 4;

// What the records between two indices touch. Too many records, or damaged ones, touch everything.
Result<PackageChanges> ChangesBetween(const LogReadContext& context, uint64_t one, uint64_t other) {
  const auto [after, last] = std::minmax(one, other);
  PackageChanges changes(after);
  if (after == last) return changes;
  if (last - after <= kRecordsBetweenMax) {
    const auto batch = context.store->Read(context.scope.log, after + 1, last, kBytesBetweenMax);
    if (batch.status().code() != Code::kCorrupt) RETURN_IF_ERROR(batch.status());
    if (batch.ok() && batch->last_index() == last) {
      ASSIGN_OR_RETURN(const std::vector<RecordView> records, ViewRecords(*batch));
      for (const RecordView& record : records) changes.Add(record);
      return changes;
    }
  }
  changes.TouchAll();
  return changes;
}

// Makes a list of summaries.
class TenderLister {
 public:
  TenderLister(const LogReadContext& context, const PageSettings& settings,
               const PackageRules& rules)
      : context_(context),
        settings_(settings),
        rules_(rules),
        judge_(*context.store, context.scope, rules) {}

  Status Add(TenderSummary summary) {
    ASSIGN_OR_RETURN(PackageInfo package, judge_.Of(summary));
    if (!keeps_needed) package.needed = NeededDocuments();
    tenders_.push_back({std::move(package), std::move(summary.codes), std::move(summary.stages),
                        std::move(summary.former_codes)});
    return {};
  }

  // Nothing in `names`: all packages.
  Status Summarize(const std::optional<PackageNames>& names, const std::function<bool()>& go_on) {
    const InventoryScope& scope = context_.scope;
    const SummarizerOptions options{scope.log, scope.as_of, rules_.unfinished, scope.mark_lacks};
    ASSIGN_OR_RETURN(std::vector<TenderSummary> summaries,
                     SummarizeTenders(*context_.store, options, settings_, names, go_on));
    for (TenderSummary& summary : summaries) RETURN_IF_ERROR(Add(std::move(summary)));
    return {};
  }

  Result<std::vector<TenderInfo>> Finish() {
    if (!std::ranges::is_sorted(tenders_, {}, &TenderInfo::package)) {
      std::ranges::sort(tenders_, {}, &TenderInfo::package);
    }
    if (std::ranges::any_of(tenders_, [](const TenderInfo& one) { return !one.stages.empty(); })) {
      RETURN_IF_ERROR(NameStages());
    }
    return std::move(tenders_);
  }

  bool keeps_needed = false;

 private:
  Status NameStages() {
    std::map<std::string, std::string> names;  // by their keys
    if (!settings_.stages.empty()) {
      const size_t colon = settings_.stages.find(':');
      ASSIGN_OR_RETURN(const TableName table, ParseTableName(settings_.stages.substr(0, colon)));
      const std::string prefix = RowPrefix(table), column = settings_.stages.substr(colon + 1);
      const ItemQuery rows{.package = kNoPackage,
                           .item_prefix = prefix,
                           .as_of = context_.scope.as_of,
                           .living = true};
      const Status read =
          ForEachRecord(*context_.store, context_.scope.log, rows, [&](const Record& row) {
            names[PercentToBytes(row.item.substr(prefix.size()))] =
                ColumnOfRow(row.payload, column);
            return true;
          });
      // A damaged record has an alarm of its own, and must not take the list of packages away.
      if (read.code() != Code::kCorrupt) RETURN_IF_ERROR(read);
    }
    for (TenderInfo& tender : tenders_) {
      for (TenderStage& stage : tender.stages) {
        if (const auto named = names.find(stage.name); named != names.end()) {
          stage.name = named->second;
        } else if (IsDigits(stage.name)) {
          stage.name.clear();  // a key says nothing to the reader
        }
      }
    }
    return {};
  }

  const LogReadContext& context_;
  const PageSettings& settings_;
  const PackageRules rules_;
  PackageJudge judge_;
  std::vector<TenderInfo> tenders_;
};

Result<PackageRules> RulesInContext(const LogReadContext& context) {
  return ReadPackageRules(*context.store, context.scope.log, context.scope.as_of);
}

// Whether the table was made from this log, and in the way in which it would be made now.
Result<bool> IsUsable(const SummaryHeader& header, const LogReadContext& context, NameId basis) {
  const bool damaged = context.scope.documents.damaged != nullptr;
  if (header.basis != basis || header.damaged != damaged) return false;
  return header.Matches(*context.store, context.scope.log);
}

// The first package whose stored summary is not that of a full pass; empty: there is none.
std::string FirstDifference(const std::vector<TenderSummary>& full,
                            std::map<std::string, uint64_t> checksums,
                            const std::map<std::string, uint64_t>& row_keys) {
  for (const TenderSummary& summary : full) {
    const auto stored = checksums.extract(summary.package);
    const auto keys = row_keys.find(summary.package);
    const bool same_keys = keys != row_keys.end() && keys->second == ChecksumOfRowKeys(summary);
    if (!stored || stored.mapped() != ChecksumOf(summary) || !same_keys) return summary.package;
  }
  return checksums.empty() ? std::string() : checksums.begin()->first;
}

bool HasCodeOf(const PackageSearch& search, const std::string& name) {
  return search.code.empty() || name == search.code || name.ends_with("/" + search.code);
}

bool HasTextOf(const PackageSearch& search, const std::string& text) {
  return ContainsInAnyCase(ReadableText(text), search.text);
}

}  // namespace

// The stored summaries may be behind the log. Those that no later record touches are taken as they
// are, and the others are made again. Nothing: the table is unusable, or a full pass is cheaper.
Result<std::optional<std::vector<TenderInfo>>> StoredTenders(const LogReadContext& context,
                                                             const PageSettings& settings,
                                                             const std::function<bool()>& go_on) {
  const std::optional<std::vector<TenderInfo>> none;
  if (context.summaries == nullptr) return none;
  ASSIGN_OR_RETURN(const PackageRules rules, RulesInContext(context));
  TenderLister lister(context, settings, rules);
  PackageChanges changes;
  PackageNames touched;
  uint64_t all = 0;
  const auto accept = [&](const SummaryHeader& header) -> Result<bool> {
    ASSIGN_OR_RETURN(const bool usable,
                     IsUsable(header, context, BasisOfSummaries(settings, rules)));
    if (!usable) return false;
    ASSIGN_OR_RETURN(changes, ChangesBetween(context, header.applied.index, context.scope.as_of));
    touched = changes.packages();
    all = header.packages;
    return !changes.touches_all() && !IsWorthOnePass(touched.size(), all);
  };
  const auto take = [&](TenderSummary summary, uint64_t /*checksum*/) {
    if (!changes.Touches(summary.package, summary)) return lister.Add(std::move(summary));
    touched.insert(summary.package);
    return Status();
  };
  ASSIGN_OR_RETURN(const bool read,
                   SummaryTable(context.summaries, context.scope.log).Read(accept, take));
  if (!read || IsWorthOnePass(touched.size(), all)) return none;
  RETURN_IF_ERROR(lister.Summarize(touched, go_on));
  ASSIGN_OR_RETURN(std::vector<TenderInfo> tenders, lister.Finish());
  return std::optional(std::move(tenders));
}

Result<std::vector<TenderInfo>> ReadTenders(const LogReadContext& context,
                                            const PageSettings& settings,
                                            const std::function<bool()>& go_on,
                                            const std::optional<PackageNames>& names) {
  ASSIGN_OR_RETURN(const PackageRules rules, RulesInContext(context));
  TenderLister lister(context, settings, rules);
  RETURN_IF_ERROR(lister.Summarize(names, go_on));
  return lister.Finish();
}

Result<TenderInfo> ReadTender(const LogReadContext& context, const std::string& package) {
  ASSIGN_OR_RETURN(const PackageRules rules, RulesInContext(context));
  ASSIGN_OR_RETURN(const PageSettings settings, ReadPageSettings(context));
  TenderLister lister(context, settings, rules);
  lister.keeps_needed = true;
  RETURN_IF_ERROR(lister.Summarize(PackageNames{package}, [] { return true; }));
  ASSIGN_OR_RETURN(std::vector<TenderInfo> found, lister.Finish());
  if (found.empty()) return NoSuchPackageIn(context.scope, package);
  return std::move(found.front());
}

Status VerifySummaries(const LogReadContext& context, const std::function<bool()>& go_on) {
  if (context.summaries == nullptr) return {};
  const std::string& log = context.scope.log;
  SummaryTable table(context.summaries, log);
  LogReadContext then = context;
  SummaryHeader stored;
  PackageRules rules;
  PageSettings settings;
  // Both come from one snapshot, because the table may be rebuilt during the full pass.
  std::map<std::string, uint64_t> checksums, row_keys;
  const auto accept = [&](const SummaryHeader& header) -> Result<bool> {
    stored = header;
    then.scope.as_of = header.applied.index;
    ASSIGN_OR_RETURN(rules, RulesInContext(then));
    ASSIGN_OR_RETURN(settings, SettingsOfSummaries(then));
    return IsUsable(header, then, BasisOfSummaries(settings, rules));
  };
  const auto take = [&](const TenderSummary& one, uint64_t sum) {
    checksums[one.package] = sum;
    return Status();
  };
  const auto take_keys = [&](std::string_view name, uint64_t sum) { row_keys.emplace(name, sum); };
  ASSIGN_OR_RETURN(const bool read, table.Read(accept, take, take_keys));
  if (!read) return {};  // no reader uses them either
  const SummarizerOptions options{log, then.scope.as_of, rules.unfinished, /*marks=*/true};
  ASSIGN_OR_RETURN(const std::vector<TenderSummary> full,
                   SummarizeTenders(*context.store, options, settings, std::nullopt, go_on));
  const std::string differs = FirstDifference(full, std::move(checksums), row_keys);
  if (differs.empty()) return {};
  // A truncation or a rebuild meanwhile explains the difference.
  ASSIGN_OR_RETURN(const bool same_log, stored.Matches(*context.store, log));
  ASSIGN_OR_RETURN(const auto now, table.Header());
  if (!same_log || !now) return {};
  LogWarning("summaries_discarded log={} reason=verify", log);
  RETURN_IF_ERROR(table.Discard());
  return {Code::kCorrupt,
          Msg("log {}: the stored summary of package {} differed from its records", {log, differs}),
          Msg("the records are intact, and the node is rebuilding the summaries; verify again")};
}

bool PackageSearch::Selects(const PackageInfo& package) const {
  if (!names.empty() && !names.contains(package.package)) return false;
  return HasCodeOf(*this, package.package) &&
         (text.empty() || HasTextOf(*this, package.package) || HasTextOf(*this, package.title) ||
          HasTextOf(*this, UnitsText(package)));
}

Result<PackageNames> SearchPackages(const Store& store, const InventoryScope& scope,
                                    const PackageSearch& search) {
  PackageNames found;
  const auto check_version = [&](const ItemVersion& version) {
    const std::string& name = version.package;
    if (!HasCodeOf(search, name)) return Visit::kNextPackage;
    if (HasTextOf(search, name) ||
        (version.item == kTitleItem && HasTextOf(search, version.title)) ||
        (version.item == kUnitItem && HasTextOf(search, version.unit))) {
      found.insert(name);
      return Visit::kNextPackage;
    }
    if (version.item == kUnitItem) return Visit::kNext;  // an older statement may still hold
    // The index lists a package's title and unit before its items, so the first item ends the
    // search.
    return version.item.starts_with(kAttributeMark) ? Visit::kNextItem : Visit::kNextPackage;
  };
  ItemRange range{.as_of = scope.as_of,
                  .attributes = scope.with_gone || !search.text.empty(),
                  .living = true,
                  .all_attributes = scope.with_gone};
  if (search.names.empty()) RETURN_IF_ERROR(store.VisitItems(scope.log, range, check_version));
  for (const std::string& name : search.names) {
    range.package = name;
    if (!name.empty()) RETURN_IF_ERROR(store.VisitItems(scope.log, range, check_version));
  }
  if (!search.text.empty()) {
    const ItemRange units{
        .item_prefix = std::string(kUnitItem), .as_of = scope.as_of, .attributes = true};
    RETURN_IF_ERROR(store.VisitItems(scope.log, units, check_version));
  }
  found.erase(kNoPackage);
  return found;
}

Result<std::vector<const TenderInfo*>> TendersWithKey(const LogReadContext& context,
                                                      std::vector<const TenderInfo*> among,
                                                      const std::string& key,
                                                      const std::function<bool()>& go_on) {
  if (key.size() < kRowKeyBytesMin || key.find(' ') != std::string::npos) {
    return std::vector<const TenderInfo*>();
  }
  const std::string encoded = PercentEncode(key, {});
  std::map<std::string_view, uint64_t> candidates;  // each with its last index
  for (const TenderInfo* one : among) candidates[one->package] = one->last_index;
  if (context.summaries != nullptr) {
    // A stored summary rules its package out only if the package has had no record since.
    const auto rule_out = [&candidates](std::string_view package, uint64_t last_index) {
      const auto at = candidates.find(package);
      if (at != candidates.end() && at->second == last_index) candidates.erase(at);
    };
    RETURN_IF_ERROR(SummaryTable(context.summaries, context.scope.log)
                        .VisitWithoutRowKey(HashOfRowKey(encoded), rule_out));
  }
  PackageNames packages;
  const auto check_version = [&](const ItemVersion& row) {
    if (!go_on()) return Visit::kStop;
    if (!candidates.contains(row.package)) return Visit::kNextPackage;
    if (!row.item.ends_with(encoded) || ParseItem(row.item).key != encoded) return Visit::kNextItem;
    packages.insert(row.package);
    return Visit::kNextPackage;
  };
  ItemRange range{.item_prefix = kRowPrefix, .as_of = context.scope.as_of, .brief = true};
  if (IsWorthOnePass(candidates.size(), among.size())) {
    RETURN_IF_ERROR(context.store->VisitItems(context.scope.log, range, check_version));
  } else {
    for (const auto& [package, last_index] : candidates) {
      range.package = package;
      RETURN_IF_ERROR(context.store->VisitItems(context.scope.log, range, check_version));
    }
  }
  std::erase_if(among, [&](const TenderInfo* one) { return !packages.contains(one->package); });
  return among;
}

Result<FoundTenders> FindTenders(const LogReadContext& context,
                                 const std::vector<const TenderInfo*>& among,
                                 const std::string& typed, const std::function<bool()>& go_on) {
  const std::vector<std::string> words = SearchWords(ReadableText(typed));
  FoundTenders found{.tenders = among};
  if (words.empty()) return found;
  std::erase_if(found.tenders, [&words](const TenderInfo* one) {
    std::string text = one->package + " " + one->title + " " + UnitsText(*one);
    for (const std::string& code : one->codes) text += " " + code;
    for (const std::string& code : one->former_codes) text += " " + code;
    return !HasAllWords(ReadableText(text), words);
  });
  if (!found.tenders.empty() || words.size() > 1) return found;
  ASSIGN_OR_RETURN(found.tenders, TendersWithKey(context, among, words.front(), go_on));
  found.by_key = !found.tenders.empty();
  return found;
}

}  // namespace kembar
