// SPDX-License-Identifier: Apache-2.0
// import_plan.h — finds what an import must append, because the log does not hold it yet.
//
// The rows of one item are its versions, in file order. The plan compares the first rows of the
// item with its last versions in the log. Rows that match them in order are unchanged; all later
// rows are appended. So importing the same file again appends nothing, even if its rows repeat an
// item. Within a file, a row that returns to an earlier content is a new version. An older file
// that is imported again never undoes what newer files have corrected.
//
// Pure.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "replicator/base/digest.h"
#include "replicator/log/record.h"
#include "tools/import/import.h"

namespace kembar::ctl {

// (package, item) -> the hashes of its versions, oldest first. A deletion has the hash zero.
using KnownVersions = std::map<std::pair<std::string, std::string>, std::vector<Digest>>;

// Returns the rows of `file` to append, as indices into its drafts, in file order. Skips rows up to
// `done_position`: an earlier run with the same file has dealt with them. Adds the planned rows to
// `known`, for the next file.
std::vector<size_t> PlanImport(const import::ImportFile& file, uint64_t done_position,
                               KnownVersions* known);

// Returns how many versions of each item the plan needs: as many as one item has rows in the file.
uint32_t VersionsNeeded(const import::ImportFile& file);

// The longest common prefix of all package names. It limits what we must ask the node for.
std::string CommonPackagePrefix(const std::vector<import::ImportFile>& files);

// The source under which an import appends the records that `source` wrote. People may append only
// in their own name, so the import renames the sources of people.
std::string SourceOfImported(const std::string& source);

// Finds the records of an exported copy (log_copy.h) that a log lacks. Give it frames
// (replicator/log/record.h): first the newest record of each item in the log, then the whole copy.
//
// If an item's newest record came from the copy, an earlier import was interrupted or the copy has
// grown. Then the log lacks the later records of the copy. Otherwise somebody else has changed the
// item, and the log lacks only records that are newer than this change.
class CopyPlan {
 public:
  Status AddNewest(std::string_view frame);
  Status AddCopied(std::string_view frame);
  bool Lacks(const RecordView& record) const;

 private:
  struct Newest {
    Digest identity{};
    int64_t time_us = 0;
    uint64_t known_to = 0;  // the log lacks the item's versions after this index of the copy
    bool copied = false;
  };
  std::map<std::pair<std::string, std::string>, Newest> items_;
};

// Returns "import/FORMAT/HASH", so that the same file is always imported as the same source.
std::string ImportSource(const std::string& format, const import::ImportFile& file);

}  // namespace kembar::ctl
