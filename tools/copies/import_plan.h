// SPDX-License-Identifier: Apache-2.0
// import_plan.h — the sources under which imports append, and which records of an exported copy a
// log lacks. tools/copies/import/plan.h does the same for the rows of files.
//
// Pure.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>

#include "replicator/base/digest.h"
#include "replicator/log/record.h"
#include "tools/common/target/signs.h"
#include "tools/copies/import/import.h"

namespace kembar::copies {

// The source under which an import appends the records that `source` wrote. People may append only
// in their own name, so the import renames the sources of people.
std::string SourceOfImported(const std::string& source);

// Finds the records of an exported copy (node/copy/log_copy.h) that a log lacks. Give it frames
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
  // Whose the copy is, by the captured rows of packages and the files that both have. It counts as
  // this office's if one of the two has none.
  common::TargetOffice OfficeOfCopy() const;

 private:
  struct Newest {
    Digest identity{};
    int64_t time_us = 0;
    uint64_t known_to = 0;  // the log lacks the item's versions after this index of the copy
    bool copied = false;
    std::optional<Digest> content = {};  // only for captured data
    bool met = false, alike = false;     // the copy has this item; it has had this content
  };
  std::map<std::pair<std::string, std::string>, Newest> items_;
  bool copy_is_captured_ = false;
};

// Returns "import/FORMAT/HASH", so that the same file is always imported as the same source.
std::string ImportSource(const std::string& format, const import::ImportFile& file);

}  // namespace kembar::copies
