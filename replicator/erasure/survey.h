// SPDX-License-Identifier: Apache-2.0
// survey.h — finds in a node's own records what an erasure concerns, and who still needs it.
// Nothing here believes the order, except for its list of puts.
//
// A record that cannot be read is an error, because it may be the one that needs the content.
//
// Thread-safety: pure functions over a Store, which may be read from any thread.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <span>
#include <string>
#include <vector>

#include "replicator/content/outside_ledger.h"
#include "replicator/schema/document.h"

namespace kembar {

struct VersionsOfPath {
  struct Put {
    uint64_t index = 0;
    uint64_t superseded_at = 0;  // the record that has replaced or deleted it
  };
  std::vector<Put> superseded;   // ascending
  std::vector<uint64_t> living;  // the newest puts of the files that are still there
  bool is_folder = false;
};
// `path` names a file, or else a folder. kInvalid: it is no plain path.
Result<VersionsOfPath> FindVersionsOfPath(const LogAsOf& log, std::string path);

// Visits these records in order. kPrecondition: one of them is no document.
using DocumentVisitor = std::function<Status(const RecordView&, Document)>;
Status ForEachDocumentOf(const LogAsOf& log, std::span<const uint64_t> puts,
                         const DocumentVisitor& each);

struct ErasureSurvey {
  struct File {
    std::string path;
    uint64_t versions = 0, bytes = 0;
  };
  std::map<std::string, File> files;  // by item
  std::set<std::string> packages;     // those of the records themselves
  std::map<Digest, uint64_t> chunks;  // with their sizes
  uint64_t last_superseded_at = 0;    // the newest record that has replaced or deleted one of them
};
// kPrecondition: one of the puts is no document, or is still the newest version of its file.
Result<ErasureSurvey> SurveyErasure(const LogAsOf& log, std::span<const uint64_t> puts);

// kPrecondition names the living row or the quarantined record that needs one of the contents. It
// reads all living items. A living file with the same content is no obstacle, because its chunks
// stay (docs/more/release.md).
Status CheckNobodyNeeds(const LogAsOf& log, const ErasureSurvey& survey, const std::string& id);
// The chunks of the survey that no record after `log.index` names, and none in quarantine.
Result<std::vector<Digest>> ChunksUnneededOutsideLedger(const LogAsOf& log,
                                                        const ErasureSurvey& survey);

// kPrecondition: an incident is open.
Status CheckNoIncident(const LogAsOf& log);
// kPrecondition: an archive that is still written does not hold the record `order_index`.
Status CheckArchivesHold(const LogAsOf& log, uint64_t order_index);

struct ConcernedPackage {
  std::string package, title;
  int64_t last_time_us = 0;
};
// The packages that have or had one of these files, also through rows that are deleted by now. It
// reads the whole index.
Result<std::vector<ConcernedPackage>> PackagesOfErasure(const LogAsOf& log,
                                                        const ErasureSurvey& survey);

}  // namespace kembar
