// SPDX-License-Identifier: Apache-2.0
// inventory.h — shows a log as tender packages: what each contains, since when, and whether other
// sites hold it too. It judges the summaries of packages (package_summary.h). The functions here
// compute those from the item index; node/view/summary_table.h keeps them.
//
// A package's title and value are the latest that any of its records stated up to the index that
// is asked for. So is its work unit, unless its rows name several (PackageSummarizer::FindUnits).
// Its items are those whose latest version is not a deletion. If all items are deleted,
// ForEachPackage omits the package. FindPackage still shows it, with 0 items, because its history
// remains. Records of "-" belong to no package.
//
// Documents are counted separately (docs/internals/operating-rules.md). A package needs its own
// documents, those that its rows name, and those that the numbers in its rows lead to
// (docs/reference/mapping.md). If the package does not have such a document, the newest one of that
// name in any package counts. A package is at risk while this node has not checked one of these
// documents, or while too few other sites are known to hold it whole.
//
// Visitors are called while the store's iterator is open, so they should not take long.
//
// Thread-safety: pure functions over a Store, which may be read from any thread.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "replicator/base/status.h"
#include "replicator/content/ledger.h"
#include "replicator/content/package_summary.h"
#include "replicator/core/replica.h"
#include "replicator/log/store.h"
#include "replicator/schema/attachment.h"
#include "replicator/schema/needed.h"

namespace kembar {

// The documents that a package needs, its own and those of other packages that its rows refer to.
struct NeededDocuments {
  std::vector<uint64_t> records;  // 0: the log does not have it, or no row names it
  uint64_t attachments_to = 0;    // the newest attachment that leads to them
  bool flawed = false;            // one of them has a flaw that makes the package incomplete
  bool unproven = false;          // see PackageState::kUnproven
  bool arriving = false;          // some files are on their way; they are not among `records`
  bool deleted = false;           // see PackageInfo::deleted
  uint64_t unassigned = 0;        // the size of PackageInfo::unassigned_documents
};

struct PackageInfo {
  std::string package;
  std::string title;
  std::string value;
  std::vector<std::string> units;  // sorted
  uint64_t items = 0;              // without documents
  uint64_t documents = 0;          // needed documents that the log has
  uint64_t missing_documents = 0;  // needed documents that are missing or not whole here
  uint64_t last_index = 0;
  int64_t last_time_us = 0;
  PackageState state = PackageState::kAtRisk;
  bool gone = true;  // all its items are deleted
  // It is gone, or all its rows are deleted, or its own row is. An application may leave files and
  // other rows behind.
  bool deleted = false;
  bool regrouped = false;   // it is deleted only in the log: the mapping has put its rows elsewhere
  bool whole_here = false;  // it would be complete if enough other sites held it too
  NeededDocuments needed;
  Assignment assignment = Assignment::kNotNeeded;
  uint64_t unchecked_documents = 0;  // needed documents with Flaw::kUnchecked
  uint64_t arriving_documents = 0;   // they do not count as missing
  // With InventoryScope::mark_lacks: a number for each document that the log lacks, or that
  // differs. It is the same at all sites, and changes if the file comes back and is lost again.
  std::vector<NameId> lacks = {};
  bool awaits_initial_sync = false;  // it may get more than its records tell; see initial_syncs.h
  // The items of files that its rows lead to, although no rule assigns them to it.
  std::vector<std::string> unassigned_documents = {};
};

// The latest version of one item, and how many there are.
struct ItemInfo {
  ItemVersion latest;
  uint64_t versions = 0;
  // The documents that it is or leads to, and that make its package incomplete. Each is named only
  // once. A number that leads to no document is named `attachment/TABLE/NUMBER`.
  std::vector<std::string> missing;
};

// What this node knows about another site.
struct SiteHolds {
  uint64_t records_to = 0;  // the site holds the log durably up to this index
  SharedHolding documents;  // null: nothing is known about its documents
  bool operator==(const SiteHolds&) const = default;
};
struct OtherSites {
  std::vector<SiteHolds> sites;
  size_t needed = 1;  // how many sites must hold a package whole, so that it is complete
  bool operator==(const OtherSites&) const = default;
};

// The part of a log that is examined.
struct InventoryScope {
  std::string log;
  uint64_t as_of = 0;       // records up to this index; at most the commit index
  OtherSites others;        // default: none is known
  DocumentsHere documents;  // from the ledger; default: none is checked
  bool with_gone = false;   // ForEachPackage also visits the packages whose items are all deleted
  // A file that a package has needed only since a later record than this one is not missing, but
  // arriving. Default: nothing is arriving.
  uint64_t arriving_after = UINT64_MAX;
  bool mark_lacks = false;
  // The packages with a record that has waited too long for its commit. "": any may have one.
  PackageNames waiting = {};
  // The packages that have files of new bids, whose rows seem to be in another database.
  PackageNames without_rows = {};
  // These two are about contents that this node lacks, and another site holds. Up to this record
  // they are arriving (FileFill).
  uint64_t filled_to = 0;
  bool counts_on_others = false;  // they count as being here
  bool operator==(const InventoryScope&) const = default;
};

// The primary counts its mirrors. It needs as many as a write should reach, but at least one. What
// a mirror acknowledged, and what `told` says, stays valid while the mirror is not connected, until
// a failover leaves it out. A mirror counts the primary. If a quorum includes a mirror, all that is
// committed is durable at the primary. Otherwise the primary counts only while it is in contact.
OtherSites OtherSitesOf(const ReplicaStatus& status, const PeerHoldings& holdings);

// Judges a package whose newest record is `last_index`. This depends only on the scope's sites and
// documents, so a package need not be read again when only these have changed.
PackageState Judge(const InventoryScope& scope, uint64_t last_index, const NeededDocuments& needed);
// A package of which this node cannot read a record is incomplete here. If the packages of lost
// records are not known, each package is at risk.
PackageState WithDamage(const InventoryScope& scope, const std::string& package,
                        PackageState state);
// A package with a waiting record is at risk, unless it is incomplete or deleted. One without the
// rows of its new bids is incomplete.
PackageState WithWaiting(const InventoryScope& scope, const std::string& package,
                         PackageState state);

class PackageSummarizer;

// Gives summaries as of `scope.as_of` their states. It reads the store only for a package that
// lacks a file and has changed after `scope.arriving_after`. Not thread-safe.
class PackageJudge {
 public:
  // `store` and `scope` must outlive the object.
  PackageJudge(const Store& store, const InventoryScope& scope, const PackageRules& rules);
  ~PackageJudge();

  Result<PackageInfo> Of(const PackageSummary& summary);
  // The same without a title, a value and units.
  Result<PackageInfo> Of(const std::string& name, const PackageContents& summary);
  // For each of `summary.flawed`, whether the file is still on its way.
  Result<std::vector<bool>> Arriving(const std::string& name, const PackageContents& summary);

 private:
  void AddDocument(uint64_t record, Flaw flaw, PackageInfo* package) const;

  const Store& store_;
  const InventoryScope& scope_;
  const PackageRules rules_;
  std::unique_ptr<PackageSummarizer> earlier_;  // as of scope_.arriving_after; made when needed
};

// Visits the packages in the order of their names. `each` returns false to stop.
using PackageVisitor = std::function<bool(const PackageInfo&)>;
Status ForEachPackage(const Store& store, const InventoryScope& scope, const PackageVisitor& each);
// Visits the named packages, even if all their items are deleted. Skips "-" and unknown names.
Status ForPackages(const Store& store, const InventoryScope& scope, const PackageNames& names,
                   const PackageVisitor& each);

Status NoSuchPackageIn(const InventoryScope& scope, const std::string& package);
// kNotFound: the package has no record up to `scope.as_of`, or it is "-".
Result<PackageInfo> FindPackage(const Store& store, const InventoryScope& scope,
                                const std::string& package);

// What FindPackage and DocumentsOfPackage return, at the cost of one of them.
struct InspectedPackage {
  PackageInfo info;
  std::vector<NeededDocument> documents;
};
Result<InspectedPackage> InspectPackage(const Store& store, const InventoryScope& scope,
                                        const std::string& package);

// Visits the latest version of every item of `package`, in order, also of deleted ones. `each`
// returns false to stop. `living`: deleted items are left out, and older versions are not counted.
Status ForEachItem(const Store& store, const InventoryScope& scope, const InspectedPackage& package,
                   const std::function<bool(const ItemInfo&)>& each, bool living = false);

// Returns the documents that `package` needs, each once, with what is wrong with them.
Result<std::vector<NeededDocument>> DocumentsOfPackage(const Store& store,
                                                       const InventoryScope& scope,
                                                       const std::string& package);

}  // namespace kembar
