// SPDX-License-Identifier: Apache-2.0
// histories.h — the histories that the archive of a log holds.
//
// There is one, unless somebody with the archive's key has written records that contradict it: a
// run after a failover with loss, or an attacker who was root at a site. The archive cannot tell
// these two apart. So it never chooses between histories; a person does.
//
// Thread-safety: as the const methods of ArchiveReader.
#pragma once

#include <string>
#include <vector>

#include "tools/copies/archive/archive_reader.h"
#include "tools/copies/archive/plan.h"

namespace kembar::archive {

// kCorrupt: the head cannot be read.
Result<HistoryEnd> ReadEnd(const ArchiveReader& archive_reader, const StepName& name);

// An end is the last step of a history. It is "left" if a later run has abandoned it on purpose.
// "Best" is by SortBestFirst: no object missing, then the fewest lost records, then the most
// records.
struct HistoryEnds {
  // The best first. For a head that cannot be read, this has the newest one before it that can.
  std::vector<HistoryEnd> readable;
  std::vector<StepName> unreadable;  // without those that a later run has left
};
// `past_left`: it is no error if the server cannot give an end that another one has left. Only a
// run may say so, because it asks the log whether that other end is true.
Result<HistoryEnds> ReadEnds(const ArchiveReader& archive_reader, bool past_left = false);

struct ArchiveHistories {
  std::vector<HistoryEnd> ends;  // all that can be read
  std::vector<HistoryEnd> best;  // the best end of each history
  Status doubt;                  // kCorrupt: the archive has had more than these ends give
};
Result<ArchiveHistories> FindHistories(const ArchiveReader& archive_reader);

// The step whose id begins with these digits. kNotFound: there is not exactly one.
Result<HistoryEnd> FindEnd(const ArchiveReader& archive_reader, const std::string& id);

}  // namespace kembar::archive
