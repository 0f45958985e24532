// SPDX-License-Identifier: Apache-2.0
// summarizer.h — computes the summaries of packages from the item index. It is the only code that
// derives a package from its rows.
//
// Memory: one package, and what file_finder.h says if rows lead to documents outside their package.
// Visitors are called while the store's iterator is open, so they should not take long.
//
// Thread-safety: none; an object serves one call.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <unordered_map>
#include <vector>

#include "replicator/content/file_finder.h"
#include "replicator/content/package_summary.h"
#include "replicator/content/rewrites.h"

namespace kembar {

// A document that a package needs.
struct PackageNeed {
  FileEnd end;
  // Both are empty if a number leads to it. Then the attachments of `end` have them.
  std::string item = {}, row = {};
  bool named = false;  // a row of the package has its path
};

struct SummarizerOptions {
  std::string log;
  uint64_t as_of = 0;
  InitialSyncs unfinished = {};  // for PackageContents::predates_loss
  bool marks = false;            // fill in FlawedNeed::mark
};

// Each visitor returns false to stop.
using SummaryVisitor = std::function<bool(PackageSummary)>;

class PackageSummarizer {
 public:
  // `store` must outlive the object.
  PackageSummarizer(const Store& store, SummarizerOptions options);

  // Visits all packages in one pass, in the order of their names. `with_gone`: also those whose
  // items are all deleted.
  Status All(bool with_gone, const SummaryVisitor& each);
  // Visits the named packages, even if they are gone. Skips "-" and unknown names.
  Status Named(const PackageNames& names, const SummaryVisitor& each);

  // The needs of the package that was visited last.
  const std::vector<PackageNeed>& needs() const { return state_.needs; }
  // Makes Describe cheaper for all of them: neighbouring records are decompressed together.
  Status ReadAttachmentsOfNeeds();
  // `first_receipt`: `received_us` is the time of the first version with the same content.
  Result<NeededDocument> Describe(const PackageNeed& need, bool first_receipt = false) const;

 private:
  // What is known about the current package beside its summary.
  struct State {
    std::vector<PackageNeed> needs;
    std::unordered_map<NameId, size_t> places;  // where each document is in `needs`
    bool had_rows = false;                      // it has had a row that was deleted
    bool had_namesake = false;                  // and the key of such a row ends its name
    uint64_t titled_by = 0;                     // the record that has stated its title
    std::map<std::string, uint64_t, std::less<>> deletions;  // the newest of each kind
    uint64_t unit_stated_by = 0;  // the last record that has stated a work unit
    std::set<std::string> units;  // that its living items name
    std::unordered_map<uint64_t, Attachment> attachments;  // those that were read ahead, by record
  };

  Result<bool> Walk(const std::string& only, bool with_gone, const SummaryVisitor& each);
  void Add(const ItemVersion& version, PackageSummary* summary);
  void Need(PackageNeed need);
  Status Finish(PackageSummary* summary);
  Result<bool> IsDeleted(const PackageSummary& summary) const;
  Result<bool> IsRegrouped(const std::string& package);
  Status FindUnits(PackageSummary* summary);
  Status FindNamed(PackageSummary* summary);
  Status FollowRows(PackageSummary* summary);
  Result<NameId> MarkOfLack(const std::string& package, const PackageNeed& need);
  Status FindFirstReceipt(const Record& newest, NeededDocument* document) const;
  Result<Attachment> AttachmentAt(uint64_t index) const;

  const Store& store_;
  const SummarizerOptions options_;
  FileFinder finder_;
  Rewrites rewrites_;
  State state_;
};

}  // namespace kembar
