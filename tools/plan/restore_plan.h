// SPDX-License-Identifier: Apache-2.0
// office_copy.h — reads everything that a log holds of an office at one moment. A takeover and a
// drill rebuild the office from this.
//
// Thread-safety: none.
#pragma once

#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "tools/mapping/office.h"
#include "tools/plan/moment_documents.h"
#include "tools/target/evidence.h"

namespace kembar::admin {

struct DatabaseCopy {
  restore::Captured captured;
  capture::DatabaseOffice office = {};  // its name is always set
  // These two cover the whole log, also after the moment.
  DatabasePlace place = {};  // where it was recorded last
  int oldest_version = 0;    // of all servers that it has had; 0: not known

  const std::string& source() const { return captured.boundary.source; }
};

struct FilesCopy {
  DocumentsOfMoment found = {};
  // The captured directories that are not retired. The one with the most files is the first.
  std::vector<std::string> sources = {};
  capture::DocumentsOffice office = {};  // of the first source
  documents::Places places = {};
  std::string usual_owner = {};  // he has the most files, apart from root; empty: none is known
};

struct OfficeCopy {
  uint64_t index = 0;                         // the moment
  std::optional<DatabaseCopy> database = {};  // unset: none is captured, or it is retired
  FilesCopy files = {};
  // The epoch and the time of record `index`, which tell two histories apart. Unset: it is damaged.
  std::optional<std::pair<uint64_t, int64_t>> stamp = {};
};

// Returns the record that --as-of means; 0: the newest state.
Result<uint64_t> ChosenMoment(const client::LogHandle& handle, const std::string& text);

Result<OfficeCopy> ReadOfficeCopy(const client::LogHandle& handle, uint64_t index);
// The same. It takes the list of files from the copy of an earlier moment, if no record since then
// has changed it.
Result<OfficeCopy> ReadOfficeCopy(const client::LogHandle& handle, uint64_t index,
                                  OfficeCopy earlier);

// After a migration the agent reads the changed tables again. Until then they are incomplete. If
// that is the case in `captured`, this returns the newest earlier moment with complete tables.
// nullopt: there is no such moment, or a table has been incomplete for long.
Result<std::optional<restore::Boundary>> MomentBeforeMigration(restore::LogReader* log,
                                                               restore::Captured captured);

}  // namespace kembar::admin
