// SPDX-License-Identifier: Apache-2.0
// doubt_evidence.h — what a person must see before answering the alarm `source-in-doubt`: the files
// that have no rows, and the local databases or folders that the application may be using instead.
//
// The agent decides which files those are (replicator/health/evidence/cross_check.h). Its report
// has only their record numbers, so that no alarm or mail can show the name of a sealed file.
//
// Thread-safety: none. The process briefly runs as the user postgres.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "tools/common/client/log_handle.h"
#include "tools/common/settings/agent_config.h"
#include "tools/common/status/log_view.h"
#include "tools/office/move/folder_search.h"
#include "tools/office/site/postgres_plan.h"

namespace kembar::office {

struct DatabaseInUse {
  FoundDatabase database;
  uint64_t sessions = 0;   // without those of Kembar
  std::string roles = {};  // of these sessions
  bool is_recorded = false;
  bool fits = false;     // it has most of the recorded tables, and the source could move there
  bool is_ours = false;  // it has a sign of this office, such as a canary
};

struct DoubtEvidence {
  std::string source;                      // the one in doubt
  uint64_t unmatched = 0;                  // as in Doubt; 0: the agent does not report it
  std::vector<std::string> files = {};     // the first of them, percent-encoded
  std::vector<std::string> listings = {};  // commands whose output includes the other files
  bool whole_bids_again = false;
  std::vector<DatabaseInUse> databases = {};
  size_t files_sought = 0;  // missing files that were looked for in other folders
  std::vector<FolderWithFiles> folders = {};
  std::vector<Msg> unknown = {};  // why a part of the evidence could not be read
};

// One entry for each source in doubt. `own` configures this server's agent. If it is null, no
// database or folder is examined.
std::vector<DoubtEvidence> GatherDoubtEvidence(const client::LogHandle& handle,
                                               const common::LogView& view,
                                               const common::AgentConfig* own);

// ---- Pure

// A command for each of the databases or folders that the application most likely uses now. Only
// its configuration proves that, so each step has a condition.
std::vector<NextStep> StepsToLikelyPlaces(const DoubtEvidence& evidence);
// Inserts those steps before the general one that has a placeholder, if `steps` have it.
void AddLikelyPlaces(const DoubtEvidence& evidence, std::vector<NextStep>* steps);
Msg DoubtEvidenceText(const DoubtEvidence& evidence);
common::Json DoubtEvidenceJson(const DoubtEvidence& evidence);

}  // namespace kembar::office
