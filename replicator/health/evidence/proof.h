// SPDX-License-Identifier: Apache-2.0
// proof.h — the evidence from which a log's verdict follows (verdict.h). A node finds them in the
// log, and sends them with its status. Times are microseconds since 1970 UTC; 0: not known.
//
// Pure.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "replicator/health/conditions/conditions.h"
#include "replicator/health/evidence/doubt.h"
#include "replicator/health/evidence/upload_backlog.h"

namespace kembar {

// A capture that is not retired, or a warm standby.
struct PartProof {
  std::string name;  // "postgres/epns", "documents/file_prod", "standby/jambi/database"
  // The log has all that a capture's source accepted before this time. For a standby: the time of
  // its last report.
  int64_t time_us = 0;
  bool fresh = false;    // that time is as recent as it is when all works
  uint64_t copied = 0;   // rows or files of the initial sync that are done
  uint64_t to_copy = 0;  // how many there are; 0: not known
  // What a standby has reported. A status has these among the node's alarms instead.
  std::vector<Alarm> alarms = {};
  // The file that holds a capture's time back. A status has it among the node's notes instead.
  std::string waits_for = {};
  UploadBacklog backlog = {};  // of a folder, as far as its last report still proves it
  bool stalled = false;  // a folder's uploads are not being copied, so SPSE may have a missing file
  LastWrite wrote = {};
  // What a capture says about the other sources. A status has it among its alarms or notes instead.
  SourceDoubt doubt = {};
};

// The backlog of all folders together. It has a cause only if that explains each old recovery
// point.
UploadBacklog BacklogOf(const std::vector<PartProof>& captures);

// In daily work, a site may briefly lack so many documents.
inline constexpr uint64_t kDocumentsUnderWayMax = 16;

// The documents of a log that one site lacks.
struct Filling {
  uint64_t documents = 0;
  uint64_t bytes = 0;   // at most so much must still come; 0: not known
  bool coming = false;  // a linked site holds some of them, and this site has disk space
  int64_t left_s = 0;   // how long they need at the recent pace; 0: not known
};

struct SiteProof {
  std::string name;
  int64_t until_us = 0;  // all that the sources accepted before this time can be restored there
  uint64_t missing_documents = 0;
  bool fresh = false;  // it has lacked no record and no document for long
};

struct LogProof {
  std::vector<PartProof> captures = {};
  std::vector<PartProof> standbys = {};
  std::vector<SiteProof> sites = {};
  int64_t last_record_us = 0;  // of the newest record with data; 0: the log has none
};

}  // namespace kembar
