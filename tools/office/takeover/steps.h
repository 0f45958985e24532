// SPDX-License-Identifier: Apache-2.0
// steps.h — the actions of a takeover after its recovery point is chosen (course.h). Each may be
// run again if it was interrupted. They note their choices in the journal, and never save it.
//
// Thread-safety: none.
#pragma once

#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "tools/office/rebuild/background_fill.h"
#include "tools/office/rebuild/database_builder.h"
#include "tools/office/rebuild/preflight.h"
#include "tools/office/takeover/journal.h"
#include "tools/office/takeover/old_places.h"
#include "tools/restore/files/trusted_files.h"

namespace kembar::office {

// The database is restored under a working name, `journal_->built`, and compared with the log
// there. Only Configure gives it the office's name, `journal_->database`, and renames the old one
// to `journal_->aside`. So SPSE never finds a half-restored database. (A warm standby may have the
// office's name from the start.)
//
// Whatever must survive a kill is in the journal. The other members pass results between the
// actions of one attempt, in the order that course.cc ensures:
// - ExamineOld sets `late_` and `writes_examined_`, before anything is set aside.
// - RecheckRows and RecheckFiles set `has_office_name_`, `work_` and `replaced_`. They run only if
//   an earlier attempt has restored something.
// - ChooseDatabase sets `standby_`, and BuildDatabase promotes it.
// - BuildDatabase may start `fill_`, so that the files arrive meanwhile. FillFiles waits for it.
class TakeoverSteps {
 public:
  // All arguments must outlive this object. The preflight is that of the journal's recovery point.
  TakeoverSteps(const TakeoverSetting& setting, Preflight* preflight, TakeoverJournal* journal,
                std::vector<Incident>* open, std::unique_ptr<history::LogReader> log)
      : handle_(setting.handle),
        setting_(setting),
        preflight_(preflight),
        journal_(journal),
        open_(open),
        log_(std::move(log)) {}

  // steps_gate.cc
  Status ExamineOld();
  // A run that continues compares all rows again, but files only by their size, time and mode.
  Status RecheckRows(TakeoverOutcome* outcome);
  Status RecheckFiles(TakeoverOutcome* outcome);
  Status ChooseSetAsideName();

  Status ChooseDatabase();
  Status BuildDatabase();
  Status AddOwner();  // of the files, if this server lacks that user
  Status FillFiles();
  Status Compare(TakeoverOutcome* outcome);
  Status Configure(TakeoverOutcome* outcome);
  Status MoveSources();
  Status KeepSlotName(mapping::CarriedKeys* keys);
  Status WriteAgent();  // a part of Configure
  Status StartAgent();
  Status TrustSchema();

 private:
  // steps_gate.cc
  Result<bool> HasOfficeName() const;
  Result<OldPlaces> OldDatabase();
  Result<std::string> WritesInOldDatabase() const;
  Status FindWorkInRows();
  Status AcceptWork(TakeoverOutcome* outcome);
  Status RecordTakeover(const std::optional<int64_t>& until_us) const;

  Result<bool> AwaitStandby();
  Status BeginFiles();
  Status TakeWarmDirectory();
  Status NameDatabase();

  Result<DatabaseBuilder*> Builder();
  Status StopAgent() const;
  Status KeepRefused();
  Status Accept(const restore::Losses& found);
  Status NoteBuilt();
  Status EndIncidents();
  void Remark(Msg text);

  const client::LogHandle handle_;
  const TakeoverSetting& setting_;
  Preflight* const preflight_;
  TakeoverJournal* const journal_;
  std::vector<Incident>* const open_;  // the incidents that are still to be closed
  const std::unique_ptr<history::LogReader> log_;
  std::unique_ptr<restore::FileTrust> trust_;
  TakeoverHistory late_;  // what the old database and folder of this server hold beyond the log
  std::optional<std::string> writes_examined_;  // see WritesInOldDatabase
  bool has_office_name_ = false;                // an earlier run has given it to the database
  restore::LossCost work_;                      // of SPSE in what an earlier run has restored
  std::set<std::string> replaced_;  // the tables and files that have lost restored data by it
  std::optional<TargetServer::Standby> standby_;  // that is still to be promoted
  std::optional<DatabaseBuilder> builder_;
  std::optional<BackgroundFill> fill_;  // the last member, so that its thread ends first
};

}  // namespace kembar::office
