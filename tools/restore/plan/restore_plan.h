// SPDX-License-Identifier: Apache-2.0
// restore_plan.h — what a restore takes from a log: the boundary, the recovery point, the tables,
// one version of each file, and the losses. Rows stay a stream. Every command that restores makes
// this plan, and carries it out (docs/internals/architecture.md, "The way of a restore").
//
// Pure, apart from what the log answers.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "replicator/plan/shortfall.h"
#include "tools/common/mapping/office.h"
#include "tools/restore/plan/document_snapshot.h"
#include "tools/restore/plan/loss.h"
#include "tools/restore/rows/migration.h"

namespace kembar::restore {

class LogSums;

struct DatabaseCopy {
  history::CapturedDatabase captured;
  // The rest is only for a whole database. A repair fits its rows to the tables that it finds.
  Migration migration = {};
  UnknownValues unknowns = {};
  mapping::DatabaseOffice office = {};
  int oldest_version = 0;  // of all servers that it has had, also later ones; 0: not known
  std::set<std::string> zones = {};  // of all machines on which it was recorded
  // The log's side of the comparison, if a command has begun it early. A later plan keeps it with
  // all the above: only in the same history, and at the same boundary.
  std::shared_ptr<LogSums> sums = {};

  const std::string& source() const { return captured.boundary.source; }
};

// A file that may have been damaged before the estimated start of an incident (suspect_files.h).
struct SuspectFile {
  std::string path;
  // The first and the last record at which it had its earlier content.
  uint64_t index = 0, until = 0;
};

struct FilesCopy {
  DocumentSnapshot found = {};
  files::Places places = {};
  uint64_t newer = 0;  // how many files of the log are too new for the plan's record
  std::vector<SuspectFile> suspects = {};
  std::vector<std::string> suspect_copies = {};  // paths; the likeliest come first
  // The rest is only for a whole office.
  // The captured directories that are not retired. The one with the most files is the first.
  std::vector<std::string> sources = {};
  mapping::DocumentsOffice office = {};  // of the first source
  std::string usual_owner = {};  // he has the most files, apart from root; empty: none is known
  std::set<std::string> staying = {};  // needed files that the log lacks, and the target has
  std::vector<files::PlacedDocument> later = {};  // a fill brings these; they are not in `found`
  bool is_remote = false;                         // the contents may have to cross a slow link
};

struct RestorePlan {
  uint64_t index = 0;  // the last record that counts
  // All that SPSE had accepted at this time comes back. 0: that is not known, or only a part of the
  // office is restored.
  int64_t safe_until_us = 0;
  std::optional<DatabaseCopy> database = {};
  FilesCopy files = {};
  Losses losses = {};
  std::vector<Msg> notes = {};  // what else a person must know of the result
  Shortfall shortfall = {};     // it has the commands that make up for kSpoiled
  Transit transit = {};
  // The epoch and the time of record `index`, which tell two histories apart. Unset: not known.
  std::optional<std::pair<uint64_t, int64_t>> stamp = {};
};

struct RestoreScope {
  bool rows = true, files = true;
  std::vector<std::string> packages = {};
  std::set<TableName> tables = {};
  std::string source = {};  // of the rows; empty: the newest one
  // Lists the files of some paths, or those that a package has lost. The plan has its rows then.
  std::function<Result<DocumentSnapshot>(const RestorePlan&)> pick = {};
  bool to_run = false;  // SPSE will run on it: it needs a schema, and no attachments of imports
  std::string holder = {};  // a site that stays, and has the contents that this one lacks

  bool IsPart() const { return !packages.empty() || !tables.empty() || pick; }
  bool IsOffice() const { return rows && files && !IsPart(); }
};

struct PlanRequest {
  v1::AsOf as_of = {};  // an index; unset: the newest state
  RestoreScope scope = {};
  bool later_is_suspect = false;  // an incident may have spoiled the files after that record
  bool seeks_repairs = false;     // no further row or file will come, so `shortfall` is judged
  uint64_t good_files = 0;    // damaged files go back to this record (good_files.h); 0: none does
  bool is_last_good = false;  // `as_of` is the last good record of an incident
  int64_t target_us = 0;      // the time that `as_of` stands for; 0: the target is no time
  // What the site reports about itself.
  uint64_t last = 0;
  int64_t safe_until_us = 0;
  bool lacks_contents = false;
  std::map<std::string, bool> sources = {};  // true: it is retired
  std::set<std::string> doubted = {};        // the sources with the alarm `source-in-doubt`
};

// As client::ErasedRecords.
using FindErasedRecords = std::function<std::map<uint64_t, std::string>()>;

// `earlier` is a plan of the same request at an earlier record. What no record has changed since is
// not read again. A damaged record that only concerns a loss gives kNotKnown, and no error.
// `history` should skip damage (SkippingDamage).
Result<RestorePlan> PlanRestore(history::LogReader* history, const PlanRequest& request,
                                RestorePlan earlier = {}, const FindErasedRecords& erased = {});

// The notes and the losses, for people. Each line ends with a line break.
Msg PlanText(const std::vector<Msg>& notes, const Losses& losses);
// The keys "unknown_values", "whole_as_of" and "fitted_by_name".
common::Json UnknownsJson(const RestorePlan& plan);

}  // namespace kembar::restore
