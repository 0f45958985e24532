// SPDX-License-Identifier: Apache-2.0
// restored_office.h — whether a restored office is good. The drill, the rehearsal and the takeover
// all ask here. The table in tools/restore/plan/loss.cc says what each of them does about a loss.
//
// Thread-safety: none.
#pragma once

#include <stop_token>
#include <string>
#include <vector>

#include "tools/office/rebuild/database_builder.h"
#include "tools/office/rebuild/directory_builder.h"

namespace kembar::office {

struct RestoredOffice {
  DatabaseBuilder* builder = nullptr;  // null: no database is examined
  std::string database = {};
  std::vector<restore::RefusedPart> refused = {};

  std::string dir = {};  // empty: no folder is examined
  files::OwnershipPlan arrangement = {};
  restore::PreservedAttributes keeps = {};
  std::vector<files::DocumentTrouble> unwritten = {};  // the files that the restore has named
  // That of a drill. Each file is read again, and SPSE need not reach it. Elsewhere, the restore
  // has checked the hash of each file that it has not trusted.
  bool is_scratch = false;
  std::stop_token stop = {};
};

struct RestoredOfficeReport {
  restore::Losses losses = {};  // beyond those that were shown
  uint64_t rows = 0, files = 0;
};
// Compares it with the plan, and tries it as the application's role and user.
Result<RestoredOfficeReport> ExamineRestored(const restore::RestorePlan& plan,
                                             const restore::Losses& shown,
                                             const RestoredOffice& office,
                                             client::Audience* audience);

}  // namespace kembar::office
