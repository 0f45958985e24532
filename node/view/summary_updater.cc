// SPDX-License-Identifier: Apache-2.0
#include "node/view/summary_updater.h"

#include <algorithm>
#include <ranges>
#include <string_view>
#include <vector>

#include "node/service/clock.h"
#include "node/view/tenders.h"
#include "replicator/content/file_finder.h"
#include "replicator/health/conditions/gaps.h"
#include "replicator/log/items.h"
#include "replicator/schema/items.h"

namespace kembar {
namespace {

// While no summary changes, the header is written after so many records. Each list reads the
// records since then.
constexpr uint64_t kHeaderEveryRecords = 500;
// After a crash, so many records are quickly read again. More are worth a flush.
constexpr uint64_t kSyncEveryRecords = 100'000;
// Alarms report rows and documents that belong to no package. Counting them stops at this multiple
// of the others, because the exact number no longer matters.
constexpr uint64_t kLooseTimes = 20;

// Whether the item stands for a row of a table of files. It belongs to packages by its number.
bool IsNumberedAttachment(std::string_view item) {
  return ParseAttachmentItem(item).value_or(AttachmentName()).ByNumber();
}

}  // namespace

void SummaryChanges::Add(const RecordView& record) {
  touched.Add(record);
  patches.Add(record);
  if (record.index == 0) settings = documents = loose_rows = true;  // damaged: it may be anything
  if (!IsItem(record.kind)) return;
  const std::string_view item = record.item;
  const bool loose = record.package == kNoPackage;
  if (loose && IsCanaryOfAgent(item)) return;
  settings = settings || AffectsPageSettings(item);
  documents = documents || IsDocument(item);
  loose_rows =
      loose_rows || (loose && (item.starts_with(kRowPrefix) || IsNumberedAttachment(item)));
}

Result<bool> SummaryUpdater::IsTableIntact() const {
  ASSIGN_OR_RETURN(const auto stored, table_.Header());
  return stored == state_.stored;
}

Result<bool> SummaryUpdater::Update(const SummaryChanges& changes, const InventoryScope& scope,
                                    const PackageRules& rules) {
  using Base = SummaryChanges::Base;
  if (changes.base != Base::kMemory || changes.settings) {
    ASSIGN_OR_RETURN(
        settings_, SettingsOfSummaries({.store = store_, .scope = scope, .certified = certified_}));
  }
  bool loaded = false;
  if (changes.base == Base::kStored) {
    ASSIGN_OR_RETURN(loaded, Load(changes.touched.after()));
  }
  if (changes.base != Base::kMemory && !loaded) {
    state_ = {};
    RETURN_IF_ERROR(table_.Drop());
  }
  SummaryHeader& header = state_.header;
  const NameId basis = BasisOfSummaries(settings_, rules);
  const bool damaged = scope.documents.damaged != nullptr;
  // A record that has become unreadable, or readable again, may belong to any package.
  const bool same_damage =
      damaged == header.damaged && (!damaged || scope.documents.damaged == damaged_);
  const SummarizerOptions options{log_, scope.as_of, rules.unfinished, /*marks=*/true};
  const uint64_t checksum_before = header.checksum;
  std::optional<PackageNames> names;  // nothing: all
  if (header.basis == basis && same_damage && !changes.touched.touches_all()) {
    ASSIGN_OR_RETURN(names, Patch(changes, loaded, options));
  }
  const bool patched = header.checksum != checksum_before;
  // Even if no summary changes, the header must move past these records, or each reader would
  // repeat this work.
  if (!names || !names->empty()) state_.stored.reset();
  damaged_ = scope.documents.damaged;
  header.damaged = damaged;
  header.basis = basis;
  header.applied = changes.applied;
  ASSIGN_OR_RETURN(std::vector<TenderSummary> summaries,
                   SummarizeTenders(*store_, options, settings_, names, go_on_));
  bool changed = false;
  for (TenderSummary& summary : summaries) {
    ASSIGN_OR_RETURN(const bool differs, Replace(std::move(summary)));
    changed = changed || differs;
  }
  if (changes.loose_rows || !same_damage) state_.loose_rows_exact = false;
  // A patch changes no need for a document, but it may raise the limit of the count of rows.
  if (changes.loose_rows || changes.documents || changed || (patched && !state_.loose_rows_exact)) {
    header.loose.outdated = true;
  }
  return changed || patched;
}

Result<bool> SummaryUpdater::Load(uint64_t as_of) {
  state_ = {};
  const auto accept = [&](const SummaryHeader& header) {
    state_.stored = header;
    return header.applied.index == as_of;
  };
  const auto take = [this](TenderSummary summary, uint64_t checksum) {
    Take(std::move(summary), checksum);
    return Status();
  };
  ASSIGN_OR_RETURN(const bool read, table_.Read(accept, take));
  if (!read || !state_.stored) return false;
  state_.header = *state_.stored;
  state_.synced = as_of;
  state_.loose_counted_us = MonoUs();
  return true;
}

Result<std::optional<PackageNames>> SummaryUpdater::Patch(const SummaryChanges& changes,
                                                          bool loaded,
                                                          const SummarizerOptions& options) {
  const std::optional<PackageNames> all;
  PackageNames names = changes.touched.packages();
  std::vector<std::string> details, covered;
  if (!names.empty()) {
    ASSIGN_OR_RETURN(details, PrefixesOfDetailRows(*store_, options, settings_));
  }
  // A record that could not be read before the start may have been repaired.
  const auto unread = [](const FlawedNeed& need) { return need.flaw == Flaw::kNotWhole; };
  for (const auto& [name, known] : state_.packages) {
    if (changes.touched.TouchesFromOutside(known.summary) ||
        (loaded && std::ranges::any_of(known.summary.flawed, unread))) {
      names.insert(name);
    } else if (!state_.header.damaged && changes.patches.Covers(name, known.summary, details)) {
      covered.push_back(name);
      names.erase(name);
    }
  }
  for (const std::string& name : covered) {
    if (IsWorthOnePass(names.size(), state_.packages.size())) return all;
    if (!go_on_()) return Status(Code::kCancelled, Msg("the node is stopping"));
    ASSIGN_OR_RETURN(auto summary, table_.Get(name, state_.packages.at(name).checksum));
    ASSIGN_OR_RETURN(
        const bool applied,
        summary ? changes.patches.Apply(*store_, log_, changes.touched.after(), &*summary) : false);
    if (applied) {
      RETURN_IF_ERROR(Replace(*std::move(summary)).status());
    } else {
      names.insert(name);
    }
  }
  if (IsWorthOnePass(names.size(), state_.packages.size())) return all;
  return std::optional(std::move(names));
}

Result<bool> SummaryUpdater::Replace(TenderSummary summary) {
  const auto known = state_.packages.find(summary.package);
  const uint64_t before = known == state_.packages.end() ? 0 : known->second.checksum;
  uint64_t checksum = before;
  RETURN_IF_ERROR(table_.Put(summary, &checksum));
  if (checksum == before) return false;
  Take(std::move(summary), checksum);
  return true;
}

void SummaryUpdater::Take(TenderSummary summary, uint64_t checksum) {
  uint64_t& newest = state_.needs_to;
  newest = std::max({newest, summary.last_index, summary.attachments_to,
                     summary.sound.empty() ? 0 : summary.sound.back()});
  for (const FlawedNeed& need : summary.flawed) newest = std::max(newest, need.record);
  Package& known = state_.packages[summary.package];
  state_.header.packages = state_.packages.size();
  state_.header.checksum += checksum - std::exchange(known.checksum, checksum);
  known.summary = std::move(static_cast<PackageContents&>(summary));
}

bool SummaryUpdater::IsLooseCountDue(int64_t pause_factor) const {
  const std::optional<int64_t>& counted_us = state_.loose_counted_us;
  return loose().outdated &&
         (!counted_us || MonoUs() >= *counted_us + pause_factor * loose().took_us);
}

// Rows and documents that a package needs are not loose, although they are in "-".
Status SummaryUpdater::CountLoose(uint64_t rows, uint64_t documents, uint64_t arriving_after) {
  const int64_t begin_us = MonoUs();
  LooseCounts& counts = state_.header.loose;
  if (!state_.loose_rows_exact) {
    const auto numbered = [](const ItemVersion& one) { return IsNumberedAttachment(one.item); };
    ASSIGN_OR_RETURN(const uint64_t of_files,
                     CountLooseItems(kAttachmentPrefix, UINT64_MAX, numbered));
    const auto foreign = [](const ItemVersion& one) { return !IsCanaryOfAgent(one.item); };
    // `all` includes the rows of tables of files, which are not loose. So the limit allows for
    // them.
    const uint64_t most = kLooseTimes * (rows + of_files) + of_files;
    ASSIGN_OR_RETURN(const uint64_t all, CountLooseItems(kRowPrefix, most, foreign));
    counts.numbered_rows = std::min(of_files, all);
    counts.rows = all - counts.numbered_rows;
    state_.loose_rows_exact = all <= most;
  }
  std::vector<uint64_t> needed;
  for (const auto& [package, known] : state_.packages) {
    needed.insert(needed.end(), known.summary.sound.begin(), known.summary.sound.end());
    for (const FlawedNeed& need : known.summary.flawed) needed.push_back(need.record);
  }
  std::ranges::sort(needed);
  const std::string canary = DocumentItem(kCanaryFile);
  const auto unneeded = [&](const ItemVersion& one) {
    return one.item != canary && !std::ranges::binary_search(needed, one.index);
  };
  ASSIGN_OR_RETURN(counts.documents,
                   CountLooseItems(kDocumentPrefix, kLooseTimes * documents, unneeded));
  counts.outdated = false;
  RETURN_IF_ERROR(FindLooseLacks(arriving_after));
  counts.took_us = MonoUs() - begin_us;
  state_.loose_counted_us = MonoUs();
  return {};
}

// The other half of a newer row or deletion may still come, so that needs another count.
Status SummaryUpdater::FindLooseLacks(uint64_t arriving_after) {
  state_.loose_lacks = nullptr;
  if (loose().numbered_rows + loose().rows == 0) return {};
  std::set<NameId> told;
  for (const auto& [package, known] : state_.packages)
    told.insert_range(std::views::transform(known.summary.flawed, &FlawedNeed::document));
  FileFinder finder(*store_, log_, state_.header.applied.index);
  ASSIGN_OR_RETURN(const std::vector<AbsentFile> absent, finder.AbsentFiles());
  auto lacks = std::make_shared<std::vector<std::string>>();
  for (const AbsentFile& one : absent) {
    if (std::max(one.row, one.deletion) > arriving_after) {
      state_.header.loose.outdated = true;
    } else if (told.insert(IdOfName(one.item)).second) {
      // The deletion is the mark, so a file that comes back and is lost again is a new gap.
      lacks->push_back(SubjectOfLack(ParseItem(one.item).key, one.deletion));
    }
  }
  if (!lacks->empty()) state_.loose_lacks = lacks;
  return {};
}

// Stops after the first item beyond `most`.
Result<uint64_t> SummaryUpdater::CountLooseItems(
    const char* prefix, uint64_t most,
    const std::function<bool(const ItemVersion&)>& counts) const {
  uint64_t sum = 0;
  const ItemRange range{.package = kNoPackage,
                        .item_prefix = prefix,
                        .as_of = state_.header.applied.index,
                        .brief = true,
                        .living = true};
  RETURN_IF_ERROR(store_->VisitItems(log_, range, [&](const ItemVersion& item) {
    if (counts(item)) ++sum;
    return sum > most || !go_on_() ? Visit::kStop : Visit::kNextItem;
  }));
  if (!go_on_()) return Status(Code::kCancelled, Msg("the node is stopping"));
  return sum;
}

Status SummaryUpdater::Commit() {
  SummaryHeader header = state_.header;
  // The missing files are not stored, so a start must count again at once.
  if (state_.loose_lacks != nullptr) header.loose = {.took_us = 0, .outdated = true};
  if (state_.stored) {
    SummaryHeader moved = *state_.stored;
    const uint64_t behind =
        header.applied.index - std::exchange(moved.applied, header.applied).index;
    if (moved == header && behind < kHeaderEveryRecords) return {};
  }
  RETURN_IF_ERROR(table_.Commit(header));
  state_.stored = header;
  if (header.applied.index < state_.synced + kSyncEveryRecords) return {};
  state_.synced = header.applied.index;
  return summaries_->SyncSummaries();
}

}  // namespace kembar
