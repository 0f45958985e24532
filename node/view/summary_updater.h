// SPDX-License-Identifier: Apache-2.0
// summary_updater.h — keeps the package summaries of one log up to date, in memory and in their
// table (summary_table.h).
//
// It patches the summaries in which only plain rows have changed (row_patches.h), and summarizes
// the other packages that new records touch. After a start, it loads the stored summaries and
// continues from their record. Without them, or when many packages must be summarized, it makes one
// pass over the log's index.
//
// Memory: about 280 bytes for each package and 24 for each document that it needs.
//
// Thread-safety: none.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "node/view/row_patches.h"
#include "node/view/summary_table.h"
#include "replicator/content/inventory.h"
#include "replicator/log/fold.h"

namespace kembar {

// What the records of a log have changed since its summaries were updated.
struct SummaryChanges {
  Applied applied;  // the last of these records
  // Where the summaries come from before `touched` is applied to them.
  enum class Base : uint8_t { kNothing, kStored, kMemory } base = Base::kNothing;
  PackageChanges touched = PackageChanges(applied.index);
  RowPatches patches = {};
  bool settings = false;  // the page's settings
  bool documents = false;
  bool loose_rows = false;  // rows that belong to no package

  void Add(const RecordView& record);
};

class SummaryUpdater {
 public:
  struct Package {
    PackageContents summary;
    uint64_t checksum = 0;  // of the stored summary
  };

  // The stores must outlive this object. For `certified`, see LogReadContext. When `go_on` returns
  // false, the running call ends with kCancelled.
  SummaryUpdater(const Store* store, SummaryStore* summaries, const std::string& log,
                 bool certified, std::function<bool()> go_on)
      : store_(store),
        summaries_(summaries),
        log_(log),
        certified_(certified),
        go_on_(std::move(go_on)) {}

  // False if a reader has discarded the table since the last Commit, or the index was rebuilt.
  Result<bool> IsTableIntact() const;
  // Applies the changes, and returns whether a summary has changed. After any failure of this
  // object, the next changes must have the base kNothing.
  Result<bool> Update(const SummaryChanges& changes, const InventoryScope& scope,
                      const PackageRules& rules);

  // Rows and documents that belong to no package are called loose. There may be many, so each
  // count of them is followed by a pause of `pause_factor` times its duration. `rows` and
  // `documents` are the totals of all packages. For `arriving_after`, see InventoryScope.
  bool IsLooseCountDue(int64_t pause_factor) const;
  Status CountLoose(uint64_t rows, uint64_t documents, uint64_t arriving_after);

  // Makes the results of Update and CountLoose visible to readers of the table.
  Status Commit();

  const std::map<std::string, Package>& packages() const { return state_.packages; }
  const LooseCounts& loose() const { return state_.header.loose; }
  // See PackageCounts::loose_lacks.
  const auto& loose_lacks() const { return state_.loose_lacks; }
  uint64_t needs_to() const { return state_.needs_to; }  // no package needs a later record

 private:
  // A rebuild resets all of this.
  struct State {
    std::map<std::string, Package> packages;
    uint64_t needs_to = 0;
    SummaryHeader header;                     // describes `packages`
    std::optional<SummaryHeader> stored;      // what the table has; nothing: Commit must write
    uint64_t synced = 0;                      // the table is durable up to this record
    std::optional<int64_t> loose_counted_us;  // monotonic
    bool loose_rows_exact = false;            // all were counted, and none has changed since
    std::shared_ptr<const std::vector<std::string>> loose_lacks;  // not stored
  };

  // Returns false if the table is not usable.
  Result<bool> Load(uint64_t as_of);
  // Patches what it can, and returns the packages that must be summarized. Nothing: all of them.
  Result<std::optional<PackageNames>> Patch(const SummaryChanges& changes, bool loaded,
                                            const SummarizerOptions& options);
  // Returns whether it differs from the one before.
  Result<bool> Replace(TenderSummary summary);
  void Take(TenderSummary summary, uint64_t checksum);
  Status FindLooseLacks(uint64_t arriving_after);
  Result<uint64_t> CountLooseItems(const char* prefix, uint64_t most,
                                   const std::function<bool(const ItemVersion&)>& counts) const;

  const Store* const store_;
  SummaryStore* const summaries_;
  const std::string log_;
  const bool certified_;
  const std::function<bool()> go_on_;
  SummaryTable table_{summaries_, log_};  // holds what Update has put, until Commit
  PageSettings settings_;
  std::shared_ptr<const std::set<std::string>> damaged_;  // see DocumentsHere
  State state_;
};

}  // namespace kembar
