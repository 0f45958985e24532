// SPDX-License-Identifier: Apache-2.0
// steps.h — the steps of a takeover after the failover. Each writes its end into the journal, and
// may be run again if it was interrupted before that.
//
// Thread-safety: none.
#pragma once

#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "tools/takeover/background_fill.h"
#include "tools/takeover/database_builder.h"
#include "tools/takeover/journal.h"
#include "tools/takeover/survey.h"
#include "tools/write_files/trusted_files.h"

namespace kembar::admin {

class TakeoverSteps {
 public:
  // All arguments must outlive this object. The survey is that of the journal's moment.
  TakeoverSteps(const TakeoverSetting& setting, Survey* survey, TakeoverJournal* journal,
                std::vector<Incident>* open)
      : handle_(setting.handle),
        setting_(setting),
        survey_(survey),
        journal_(journal),
        open_(open) {}

  // Runs the step of this name (agenda.h). The restore of the database also begins that of the
  // files.
  Status Run(const std::string& step);
  // For a run that continues: looks whether the results of the ended steps are still there. What is
  // gone is restored again. True: the application has worked on them, and that work stays.
  Result<bool> RecheckTarget();

 private:
  // steps_gate.cc
  struct TargetWork {
    Cost cost;
    std::set<std::string> replaced;  // the tables and files that have lost restored data by it
  };
  Status LookAtOldPlaces();
  Result<std::unique_ptr<postgres::Connection>> ConnectToOldDatabase();
  Status RecheckRows(TargetWork* work);
  Status RecheckFiles(TargetWork* work);
  Status RecordTakeover(const std::optional<int64_t>& until_us) const;

  Status Begin();
  Status MakeDatabase();
  Result<bool> PromoteStandby(DatabaseBuilder* builder);
  Status BeginFiles();
  Status MakeFiles();
  Status TakeWarmDirectory();
  Status Compare();
  Status ReplaceStandby(const Msg& difference);
  Result<Losses> CompareRows();
  Result<Losses> CompareFiles();
  Status Configure();
  Status WriteAgent();
  Status MoveSources();
  Status StartAgent();

  Result<DatabaseBuilder*> Builder();
  Status StopAgent() const;
  Status KeepRefused();
  Status Accept(const Losses& found);
  Status NoteBuilt();
  Status EndIncidents();
  void Remark(Msg text);
  Status Save() const { return WriteJournal(setting_.options.config_dir, *journal_); }

  const client::LogHandle handle_;
  const TakeoverSetting& setting_;
  Survey* const survey_;
  TakeoverJournal* const journal_;
  std::vector<Incident>* const open_;  // the incidents that are still to be closed
  std::unique_ptr<restore::LogReader> log_;
  std::unique_ptr<documents::FileTrust> trust_;
  TakeoverBook late_;  // what the old database and folder of this server hold beyond the log
  bool rows_rechecked_ = false;
  std::optional<DatabaseBuilder> builder_;
  std::vector<restore::RefusedPart> refused_;  // not yet written to the file
  std::optional<BackgroundFill> fill_;         // the last member, so that its thread ends first
};

}  // namespace kembar::admin
