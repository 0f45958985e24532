// SPDX-License-Identifier: Apache-2.0
// incident_reader.h — reads from one node what detects a mass deletion or overwrite, and its
// packages.
//
// Thread-safety: an IncidentReader may be used by many threads, a LossAppraiser by one.
#pragma once

#include <map>
#include <memory>
#include <set>
#include <stop_token>
#include <string>
#include <unordered_map>
#include <vector>

#include "replicator/base/status.h"
#include "tools/common/client/channel.h"
#include "tools/common/incidents/incident_detector.h"

namespace kembar::incidents {

// Whether this record can be part of a mass loss: a deletion, or a file that may replace another.
bool MayLose(const v1::Record& record);
// With fewer of those records at the end of the log, nobody searches for an unwritten incident.
uint64_t WorthSearching(const IncidentRules& rules);

struct IncidentReader {
  std::shared_ptr<client::NodeStubs> node;
  std::string log;

  Result<v1::Record> RecordAt(uint64_t index) const;
  // Returns a detector that stands one day before the source's last sign of life, or at the last
  // good recovery point of its incident if that is earlier. `registry` and `newest` show the end of
  // the log. This object must outlive the detector.
  Result<std::unique_ptr<IncidentDetector>> Prepare(const std::string& source,
                                                    const WatchNote& note,
                                                    const IncidentRegistry& registry,
                                                    const LogPoint& newest,
                                                    const std::stop_token& stop) const;
  // Returns the incidents that the records up to `newest` show, and that the agent has not written.
  // It needs some seconds for that, and its site may be lost before. The log is only examined if
  // its last records may have lost much. With `after_judged`, those that the agent has judged do
  // not count for that.
  Result<std::vector<Incident>> FindUnwritten(const IncidentRegistry& registry, uint64_t newest,
                                              bool after_judged) const;
};

// The folders in which most of these files were, so that fewer than `min` were elsewhere. Each is
// as deep as possible, and ends with '/'. There are none if that takes too many, or the top folder.
std::vector<std::string> FoldersOfLoss(const std::vector<std::string>& paths, uint64_t min);

// Says what packages were worth at a last good recovery point. It reads them once for each such
// point.
class LossAppraiser {
 public:
  // Sets `packages`, `value`, `examples` and `folders` of the incident. The packages whose rows
  // name a lost file count too.
  Status Describe(const IncidentReader& incident_reader, const Loss& loss,
                  const IncidentRules& rules, Incident* incident);

 private:
  uint64_t index_ = 0;
  std::map<std::string, std::string> values_;        // by package
  std::unordered_map<uint64_t, std::string> needs_;  // a package for the LossId of each named file
};

}  // namespace kembar::incidents
