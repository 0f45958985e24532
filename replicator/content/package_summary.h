// SPDX-License-Identifier: Apache-2.0
// package_summary.h — what the records of a log say about one package.
//
// A summary depends only on the records. It says nothing about which sites hold them, or whether
// this node has the contents of its documents: PackageJudge (inventory.h) adds that. So a summary
// can be stored, and stays right until a record touches the package (PackageChanges).
//
// Thread-safety: values, and pure functions over a Store, which may be read from any thread.
#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <unordered_set>
#include <vector>

#include "replicator/base/status.h"
#include "replicator/content/initial_syncs.h"
#include "replicator/log/store.h"
#include "replicator/schema/attachment.h"
#include "replicator/schema/needed.h"

namespace kembar {

using PackageNames = std::set<std::string, std::less<>>;

// A needed document about which the records themselves show a flaw.
struct FlawedNeed {
  Flaw flaw = Flaw::kNone;
  uint64_t record = 0;      // 0: the log does not have the document
  NameId document = 0;      // the id of its item; 0: no row names one
  uint64_t attachment = 0;  // the record of the row that names it; 0: there is none
  NameId mark = 0;          // see PackageInfo::lacks
};

// What the state of a package is judged from. The fields without a comment are those of
// PackageInfo.
struct PackageContents {
  uint64_t items = 0;
  uint64_t last_index = 0;
  int64_t last_time_us = 0;
  bool gone = true, deleted = false, regrouped = false;
  bool captured = false;             // it has rows of a database
  bool refers = false;               // some of those rows lead to documents
  bool predates_loss = false;        // see MayHaveLostFiles
  std::vector<uint64_t> sound = {};  // the records of the needed documents without a flaw; sorted
  std::vector<FlawedNeed> flawed = {};
  uint64_t attachments_to = 0;
  std::vector<std::string> unassigned_documents = {};
  // The holders, documents and folders that were looked up for it; sorted.
  std::vector<NameId> names = {};
};

struct PackageSummary : PackageContents {
  std::string package;
  std::string title = {}, value = {};
  std::vector<std::string> units = {};  // sorted
};

// What holds for all packages of a log.
struct PackageRules {
  Assignment assignment = Assignment::kNotNeeded;  // see AssignmentOfLog
  bool doubtful_files = false;                     // see HasDoubtfulFiles
  InitialSyncs unfinished = {};
  bool operator==(const PackageRules&) const = default;
};
Result<PackageRules> ReadPackageRules(const Store& store, const std::string& log, uint64_t as_of);

// Tells which summaries a range of records may change.
class PackageChanges {
 public:
  // The range begins after the record `after`, and is empty so far.
  explicit PackageChanges(uint64_t after = 0) : after_(after) {}

  void Add(const RecordView& record);
  void TouchAll();

  uint64_t after() const { return after_; }
  bool touches_all() const { return all_; }
  // The packages that have records in the range. Some of them may have no summary yet.
  const PackageNames& packages() const { return packages_; }
  // Whether the summary of `package` may differ between the two ends of the range. `summary` may be
  // from either end.
  bool Touches(const std::string& package, const PackageContents& summary) const;
  // The same, but the package's own records do not count.
  bool TouchesFromOutside(const PackageContents& summary) const;

 private:
  uint64_t after_;
  bool has_records_ = false;
  bool all_ = false;
  bool tables_ = false;  // a table was described or dropped
  PackageNames packages_;
  std::unordered_set<NameId> names_;
};

// Whether this item of "-" is a row or a file that the agent writes to prove that it works.
bool IsCanaryOfAgent(std::string_view item);

// Whether it is cheaper to read the whole index once than to read so many packages one by one.
bool IsWorthOnePass(size_t wanted, size_t all);

}  // namespace kembar
