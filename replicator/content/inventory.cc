// SPDX-License-Identifier: Apache-2.0
#include "replicator/content/inventory.h"

#include <algorithm>
#include <map>
#include <tuple>
#include <unordered_map>
#include <utility>

#include "replicator/content/summarizer.h"
#include "replicator/schema/items.h"

namespace kembar {
namespace {

bool HoldsContents(const SiteHolds& site, uint64_t record) {
  return site.documents != nullptr && site.documents->Holds(record);
}

bool IsOnlyElsewhere(const InventoryScope& scope, uint64_t record) {
  return scope.documents.missing != nullptr && scope.documents.missing->contains(record) &&
         std::ranges::any_of(scope.others.sites,
                             [record](const auto& site) { return HoldsContents(site, record); });
}

bool IsOfFill(const InventoryScope& scope, uint64_t record) {
  return record != 0 && record <= scope.filled_to && IsOnlyElsewhere(scope, record);
}

bool MissingHere(const InventoryScope& scope, uint64_t record) {
  if (record == 0) return true;
  if (scope.documents.missing == nullptr || !scope.documents.missing->contains(record))
    return false;
  return !(scope.counts_on_others || record <= scope.filled_to) || !IsOnlyElsewhere(scope, record);
}

// The id of the order by which this node has let the content of a put go; null: it has not.
const std::string* ErasureOfPut(const InventoryScope& scope, uint64_t record) {
  if (scope.documents.erased == nullptr) return nullptr;
  const auto found = scope.documents.erased->find(record);
  return found == scope.documents.erased->end() ? nullptr : &found->second;
}

bool HoldsWhole(const SiteHolds& site, uint64_t last_index, const NeededDocuments& needed) {
  return site.records_to >= std::max(last_index, needed.attachments_to) &&
         std::all_of(needed.records.begin(), needed.records.end(), [&site](uint64_t record) {
           return site.records_to >= record && HoldsContents(site, record);
         });
}

// The flaw of a needed document at this node.
Flaw FlawHere(const InventoryScope& scope, uint64_t record, Flaw in_log) {
  if (record != 0 && MissingHere(scope, record)) return Flaw::kNotWhole;
  return ErasureOfPut(scope, record) != nullptr ? Flaw::kErased : in_log;
}

// Judges the summaries that `summarize` computes.
using Summarize = std::function<Status(PackageSummarizer*, const SummaryVisitor&)>;
Status JudgeEach(const Store& store, const InventoryScope& scope, const PackageVisitor& each,
                 const Summarize& summarize) {
  ASSIGN_OR_RETURN(const PackageRules rules, ReadPackageRules(store, scope.log, scope.as_of));
  PackageSummarizer summarizer(store, {scope.log, scope.as_of, rules.unfinished, scope.mark_lacks});
  PackageJudge judge(store, scope, rules);
  Status failed;
  RETURN_IF_ERROR(summarize(&summarizer, [&](const PackageSummary& summary) {
    const Result<PackageInfo> package = judge.Of(summary);
    failed = package.status();
    return package.ok() && each(*package);
  }));
  return failed;
}

// `summary` is that of the package which `summarizer` has visited last.
Result<std::vector<NeededDocument>> DescribeNeeds(const Store& store, const InventoryScope& scope,
                                                  PackageSummarizer* summarizer,
                                                  const PackageSummary& summary) {
  ASSIGN_OR_RETURN(const std::vector<bool> arrivals,
                   PackageJudge(store, scope, {}).Arriving(summary.package, summary));
  RETURN_IF_ERROR(summarizer->ReadAttachmentsOfNeeds());
  std::vector<NeededDocument> documents;
  size_t flawed = 0;
  // `arrivals` has one entry for each flawed need, in the same order.
  for (PackageNeed need : summarizer->needs()) {
    const bool arriving = need.end.flaw != Flaw::kNone && arrivals.at(flawed++);
    if (!arriving) need.end.flaw = FlawHere(scope, need.end.index, need.end.flaw);
    ASSIGN_OR_RETURN(documents.emplace_back(), summarizer->Describe(need, /*first_receipt=*/true));
    documents.back().arriving = arriving || IsOfFill(scope, need.end.index);
    if (const std::string* id = ErasureOfPut(scope, need.end.index))
      documents.back().erasure_id = *id;
  }
  std::ranges::sort(documents, {}, [](const NeededDocument& one) {
    return std::tie(one.item, one.table, one.number);
  });
  return documents;
}

}  // namespace

PackageJudge::PackageJudge(const Store& store, const InventoryScope& scope,
                           const PackageRules& rules)
    : store_(store), scope_(scope), rules_(rules) {}

PackageJudge::~PackageJudge() = default;

// Compares the package with its state at the recovery point of the documents. So a change of
// another column does not make a file arrive that was missing before, or that was lost since.
Result<std::vector<bool>> PackageJudge::Arriving(const std::string& name,
                                                 const PackageContents& summary) {
  // Only a named file can arrive. kNotWhole is a lack of this node, which no upload ends.
  const auto may_come = [](const FlawedNeed& need) {
    return need.document != 0 && IsLack(need.flaw) && need.flaw != Flaw::kNotWhole;
  };
  std::vector<bool> arriving(summary.flawed.size());
  const uint64_t then = scope_.arriving_after;
  if (std::max(summary.last_index, summary.attachments_to) <= then) return arriving;
  if (std::ranges::none_of(summary.flawed, may_come)) return arriving;
  std::unordered_map<NameId, Flaw> before;
  if (then != 0) {
    if (earlier_ == nullptr) {
      earlier_ = std::make_unique<PackageSummarizer>(store_, SummarizerOptions{scope_.log, then});
    }
    RETURN_IF_ERROR(earlier_->Named({name}, [](const PackageSummary&) { return true; }));
    for (const PackageNeed& need : earlier_->needs()) before[need.end.document] = need.end.flaw;
  }
  for (size_t i = 0; i < arriving.size(); ++i) {
    const FlawedNeed& need = summary.flawed[i];
    if (!may_come(need)) continue;
    const auto was = before.find(need.document);
    // Arriving: the package did not need the file then. Or the file is there and was in order then,
    // but its row has since stated a new size or hash, and so waits for the new content.
    arriving[i] = was == before.end() ||
                  (need.flaw != Flaw::kNoFile && need.attachment > then && !IsLack(was->second));
  }
  return arriving;
}

void PackageJudge::AddDocument(uint64_t record, Flaw flaw, PackageInfo* package) const {
  NeededDocuments& needed = package->needed;
  needed.records.push_back(record);
  if (ErasureOfPut(scope_, record) != nullptr) flaw = Flaw::kErased;
  // Chunks come and go without a record, so Judge asks the ledger about them itself.
  needed.flawed = needed.flawed || IsLack(flaw);
  needed.unproven = needed.unproven || flaw == Flaw::kUnchecked;
  flaw = FlawHere(scope_, record, flaw);
  if (record != 0) ++package->documents;
  if (IsLack(flaw)) ++package->missing_documents;
  if (!IsLack(flaw) && IsOfFill(scope_, record)) ++package->arriving_documents;
  if (flaw == Flaw::kUnchecked) ++package->unchecked_documents;
}

Result<PackageInfo> PackageJudge::Of(const PackageSummary& summary) {
  ASSIGN_OR_RETURN(PackageInfo package, Of(summary.package, summary));
  package.title = summary.title;
  package.value = summary.value;
  package.units = summary.units;
  return package;
}

Result<PackageInfo> PackageJudge::Of(const std::string& name, const PackageContents& summary) {
  PackageInfo package{.package = name,
                      .items = summary.items,
                      .last_index = summary.last_index,
                      .last_time_us = summary.last_time_us,
                      .gone = summary.gone,
                      .deleted = summary.deleted,
                      .regrouped = summary.regrouped,
                      .unassigned_documents = summary.unassigned_documents};
  NeededDocuments& needed = package.needed;
  needed.attachments_to = summary.attachments_to;
  needed.deleted = summary.deleted;
  needed.unassigned = summary.unassigned_documents.size();
  needed.records.reserve(summary.sound.size() + summary.flawed.size());
  for (const uint64_t record : summary.sound) AddDocument(record, Flaw::kNone, &package);
  ASSIGN_OR_RETURN(const std::vector<bool> arriving, Arriving(name, summary));
  for (size_t i = 0; i < arriving.size(); ++i) {
    const FlawedNeed& need = summary.flawed[i];
    if (arriving[i]) {
      ++package.arriving_documents;
      continue;
    }
    if (scope_.mark_lacks && need.mark != 0) package.lacks.push_back(need.mark);
    AddDocument(need.record, need.flaw, &package);
  }
  needed.arriving = package.arriving_documents > 0;
  if (summary.captured) {
    // `captured`: the package has rows of a database. If some of them lead to files (`refers`),
    // rows assign its files whatever the log's mapping says: a new mapping is recorded only after
    // the rows that it has rewritten.
    package.assignment = summary.refers ? Assignment::kByRows : rules_.assignment;
    if (rules_.doubtful_files) package.assignment = Assignment::kNone;
  }
  // The records may not tell all that the package has, in three cases: it existed when a takeover
  // gave up an unfinished initial sync; a folder is still being copied, whose files may belong to
  // any package by their paths; or it has rows, and the database is still being copied.
  package.awaits_initial_sync = summary.predates_loss || rules_.unfinished.by_paths ||
                                (summary.captured && rules_.unfinished.of_rows);
  needed.unproven = needed.unproven || needed.unassigned > 0 ||
                    package.assignment == Assignment::kNone || package.awaits_initial_sync;
  package.state = WithDamage(scope_, package.package, Judge(scope_, package.last_index, needed));
  if (scope_.others.sites.empty() && package.state == PackageState::kAtRisk) {
    // The node has no other site. Judging again with none needed shows if that is all it lacks.
    const InventoryScope alone{.others = {.needed = 0}, .documents = scope_.documents};
    package.whole_here =
        WithDamage(alone, package.package, Judge(alone, 0, needed)) == PackageState::kComplete;
  }
  package.state = WithWaiting(scope_, package.package, package.state);
  return package;
}

OtherSites OtherSitesOf(const ReplicaStatus& status, const PeerHoldings& holdings) {
  const auto holding_of = [&holdings](const std::string& node) {
    const auto found = holdings.find(node);
    return found == holdings.end() ? nullptr : found->second;
  };
  const Config& config = status.control.config;
  if (status.role == Role::kMirror) {
    const bool in_contact =
        status.state != LogState::kNoPrimary && status.primary_contact_ms_ago >= 0;
    const uint64_t held = config.RequiredMirrors() > 0 || in_contact ? status.commit_index : 0;
    return {.sites = {{held, holding_of(status.primary)}}, .needed = 1};
  }
  OtherSites others{.needed = std::max(1U, config.MirrorsOfQuorum())};
  for (const PeerStatus& peer : status.peers) {
    if (peer.member) others.sites.push_back({peer.durable_index, holding_of(peer.name)});
  }
  return others;
}

PackageState Judge(const InventoryScope& scope, uint64_t last_index,
                   const NeededDocuments& needed) {
  if (needed.deleted) return PackageState::kDeleted;
  if (needed.flawed) return PackageState::kIncomplete;
  bool checked = true;
  for (const uint64_t record : needed.records) {
    if (MissingHere(scope, record)) return PackageState::kIncomplete;
    checked = checked && record <= scope.documents.checked_to;
  }
  if (needed.arriving) return PackageState::kArriving;
  const auto holds = [&](const SiteHolds& site) { return HoldsWhole(site, last_index, needed); };
  const auto holding = std::ranges::count_if(scope.others.sites, holds);
  const bool enough = std::cmp_greater_equal(holding, scope.others.needed);
  if (!checked || !enough) return PackageState::kAtRisk;
  return needed.unproven ? PackageState::kUnproven : PackageState::kComplete;
}

PackageState WithDamage(const InventoryScope& scope, const std::string& package,
                        PackageState state) {
  const auto& damaged = scope.documents.damaged;
  if (damaged == nullptr || state == PackageState::kIncomplete) return state;
  if (damaged->contains(package)) return PackageState::kIncomplete;
  return damaged->contains("") && state != PackageState::kDeleted ? PackageState::kAtRisk : state;
}

PackageState WithWaiting(const InventoryScope& scope, const std::string& package,
                         PackageState state) {
  if (state == PackageState::kIncomplete || state == PackageState::kDeleted) return state;
  if (scope.without_rows.contains(package)) return PackageState::kIncomplete;
  const bool waits = scope.waiting.contains(package) || scope.waiting.contains("");
  return waits ? PackageState::kAtRisk : state;
}

Status ForEachPackage(const Store& store, const InventoryScope& scope, const PackageVisitor& each) {
  return JudgeEach(store, scope, each, [&](PackageSummarizer* all, const SummaryVisitor& judge) {
    return all->All(scope.with_gone, judge);
  });
}

Status ForPackages(const Store& store, const InventoryScope& scope, const PackageNames& names,
                   const PackageVisitor& each) {
  return JudgeEach(store, scope, each, [&](PackageSummarizer* some, const SummaryVisitor& judge) {
    return some->Named(names, judge);
  });
}

Result<PackageInfo> FindPackage(const Store& store, const InventoryScope& scope,
                                const std::string& package) {
  std::optional<PackageInfo> found;
  RETURN_IF_ERROR(ForPackages(store, scope, {package}, [&found](const PackageInfo& info) {
    found = info;
    return true;
  }));
  if (found) return *std::move(found);
  return NoSuchPackageIn(scope, package);
}

Status NoSuchPackageIn(const InventoryScope& scope, const std::string& package) {
  return {Code::kNotFound,
          Msg("log {} has no package {} as of index {}", {scope.log, package, scope.as_of})};
}

Result<InspectedPackage> InspectPackage(const Store& store, const InventoryScope& scope,
                                        const std::string& package) {
  InspectedPackage found;
  Result<std::vector<NeededDocument>> documents = NoSuchPackageIn(scope, package);
  const auto take = [&found](const PackageInfo& info) {
    found.info = info;
    return true;
  };
  const auto summarize = [&](PackageSummarizer* one, const SummaryVisitor& judge) {
    return one->Named({package}, [&](PackageSummary summary) {
      documents = DescribeNeeds(store, scope, one, summary);
      return judge(std::move(summary));
    });
  };
  RETURN_IF_ERROR(JudgeEach(store, scope, take, summarize));
  ASSIGN_OR_RETURN(found.documents, std::move(documents));
  return found;
}

Status ForEachItem(const Store& store, const InventoryScope& scope, const InspectedPackage& package,
                   const std::function<bool(const ItemInfo&)>& each, bool living) {
  std::map<std::string, std::vector<std::string>> missing;  // by the item that leads to them
  for (const NeededDocument& one : package.documents) {
    if (!IsLack(one.flaw) || (one.arriving && !IsOfFill(scope, one.index))) continue;
    missing[one.row.empty() ? one.item : one.row].push_back(
        one.item.empty() ? kAttachmentPrefix + one.table + "/" + one.number : one.item);
  }
  ItemInfo item;
  bool going = true;
  // An item is passed on when the next one begins, because only then are its versions counted.
  const auto visit = [&](const ItemVersion& version) {
    if (item.versions > 0 && item.latest.item == version.item) {
      ++item.versions;
      return Visit::kNext;
    }
    going = item.versions == 0 || each(item);
    item = {version, 1, {}};
    if (auto found = missing.extract(version.item)) item.missing = std::move(found.mapped());
    if (!going) return Visit::kStop;
    return living ? Visit::kNextItem : Visit::kNext;
  };
  const ItemRange range{.package = package.info.package, .as_of = scope.as_of, .living = living};
  RETURN_IF_ERROR(store.VisitItems(scope.log, range, visit));
  if (going && item.versions > 0) each(item);
  return {};
}

Result<std::vector<NeededDocument>> DocumentsOfPackage(const Store& store,
                                                       const InventoryScope& scope,
                                                       const std::string& package) {
  PackageSummarizer summarizer(store, {scope.log, scope.as_of});
  PackageSummary summary;
  RETURN_IF_ERROR(summarizer.Named({package}, [&summary](PackageSummary found) {
    summary = std::move(found);
    return true;
  }));
  return DescribeNeeds(store, scope, &summarizer, summary);
}

}  // namespace kembar
