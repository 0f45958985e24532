// SPDX-License-Identifier: Apache-2.0
// directory_builder.h — builds the directory of an office from its log, for a takeover or a drill.
//
// Each function may be called again after the program was killed. None of them deletes a file.
//
// Thread-safety: none. The calling thread briefly runs as the application's user.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "tools/common/client/audience.h"
#include "tools/office/rebuild/agenda.h"
#include "tools/restore/files/restore.h"
#include "tools/restore/files/trusted_files.h"
#include "tools/restore/plan/restore_plan.h"

namespace kembar::office {

// Decides who gets the files. `given` gets all of them. Otherwise the log decides, and what it
// gives to root or to an unknown user goes to the usual owner, or else to `fallback`.
files::OwnershipPlan ArrangementOf(const restore::FilesCopy& copy,
                                   const std::optional<files::Owner>& given,
                                   const std::optional<files::Owner>& fallback);

// How a directory compares with the log. No content is read.
struct DirectoryState {
  uint64_t equal = 0;              // files with the size, mode and time that the log has
  std::vector<std::string> other;  // all other files there
  std::vector<const files::PlacedDocument*> lacking;
  uint64_t lacking_bytes = 0;
  std::vector<std::string> surplus;  // directories that the log does not have, the deepest first
  std::string wrong_owner;           // a path that has another owner or mode; empty: none
  // The mount points in it, and "" for itself. Each has the files and bytes that it lacks.
  std::map<std::string, std::pair<uint64_t, uint64_t>> mounts = {{"", {}}};
  std::string in_the_way;  // as in DirectoryFacts
};
// The files that it lacks.
std::vector<files::DocumentTrouble> TroublesOf(const DirectoryState& state);
// A directory that does not exist counts as empty.
Result<DirectoryState> InspectDirectory(const restore::FilesCopy& copy,
                                        const files::OwnershipPlan& arrangement,
                                        const std::string& dir,
                                        const restore::PreservedAttributes& keeps = {});

// Tries each mount that a takeover would change, and says what each
// disk must take. If `dir` does not exist, the nearest directory above it is tried.
Result<std::vector<DiskFacts>> ProbeMounts(const DirectoryState& state,
                                           const files::OwnershipPlan& arrangement,
                                           const std::string& dir);

// Moves the files that the log does not have into a directory whose name ends with `suffix`. It is
// beside `dir`. A file of another mount is copied there. If space is short, it moves into a
// directory inside its own mount. Returns these directories.
Result<std::vector<std::string>> SetFilesAside(const DirectoryState& state, const std::string& dir,
                                               const std::string& suffix);

// Writes the files, and reads and checks those that are there already, unless `trust` knows them.
// Returns what is missing. Without `sync`, any file may be damaged after a power cut.
Result<std::vector<files::DocumentTrouble>> FillDirectory(client::Fetcher* fetcher,
                                                          const restore::FilesCopy& copy,
                                                          const files::OwnershipPlan& arrangement,
                                                          const std::string& dir, bool sync,
                                                          const restore::OnBytes& progress,
                                                          restore::FileTrust* trust);
// The same, while the audience sees the progress.
Result<std::vector<files::DocumentTrouble>> FillDirectory(client::Fetcher* fetcher,
                                                          const restore::FilesCopy& copy,
                                                          const files::OwnershipPlan& arrangement,
                                                          const std::string& dir, bool sync,
                                                          client::Audience* audience,
                                                          restore::FileTrust* trust = nullptr);
restore::OnBytes ShowFilling(client::Audience* audience);

// Reads a file and writes one beside it, as the application's user.
Status TryFilesAsApplication(const restore::FilesCopy& copy,
                             const files::OwnershipPlan& arrangement, const std::string& dir);
// Whether that user may enter all directories above `dir`.
bool CanReach(const files::Owner& user, const std::string& dir);

}  // namespace kembar::office
