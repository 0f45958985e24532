// SPDX-License-Identifier: Apache-2.0
// needs.h — finds the rows and documents that packages refer to, besides their own. Restores,
// comparisons and drills all ask here, so they follow the same references as a node that calls a
// package complete (docs/reference/mapping.md). A node of any release can be asked.
//
// Thread-safety: may be called from many threads.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "kembar/v1/tender.pb.h"
#include "replicator/base/status.h"
#include "replicator/plan/log_history.h"
#include "replicator/schema/attachment.h"
#include "replicator/schema/needed.h"

namespace kembar::client {

struct DocumentNeed {
  std::string package;  // the first package that needs it
  // What the rows that name it state. An entry is empty if the mapping names no size and no hash.
  std::vector<StatedFile> stated = {};
};
struct LostNumber {
  std::string package;
  // With Flaw::kNoRow; kNoFile if the number's row leads to no file; kNotWhole if its attachment
  // cannot be read.
  NeededDocument what;
};

struct Needs {
  // The rows that numbers lead to, such as those of the table of files. Each item has the package
  // in which the log holds it, mostly "-".
  std::map<std::string, std::string> rows;
  // The documents that rows name, by item. The log may lack them, or hold them in any package.
  std::map<std::string, DocumentNeed> documents;
  std::vector<LostNumber> lost;
  // The packages that need each of these rows and documents, by the id of its item.
  std::unordered_map<NameId, std::vector<std::string>> packages;

  // Empty if no package needs the item by a reference.
  const std::vector<std::string>& PackagesOf(std::string_view item) const;
};

// As `packages`: all packages, and every row of a table of files that no package leads to, such as
// that of a vendor's licence. The document of such a row is needed by kNoPackage. The row is never
// listed in `lost`.
inline std::vector<std::string> AllRows() { return {""}; }

// If `packages` is empty, all packages count, and `rows` stays empty. Two threads read `log`.
Result<Needs> FindNeeds(LogHistory* log, uint64_t as_of, const std::vector<std::string>& packages);
// The same for AllRows(), but every version of a row up to the record `as_of` counts.
Result<Needs> FindNeedsOfAllVersions(LogHistory* log, uint64_t as_of);

// Converts what ShowPackage answers, for the texts of replicator/text/package_texts.h.
NeededDocument NeededFrom(const v1::NeededDocument& in);
Assignment AssignmentOf(const v1::Package& package);
// A state that this release does not know counts as kAtRisk.
PackageState StateOfPackage(const v1::Package& package);
// The documents that the node which answered does not store whole. One that only differs from its
// row is stored.
std::vector<std::string> NotStored(const v1::ShowPackageResponse& shown);

}  // namespace kembar::client
