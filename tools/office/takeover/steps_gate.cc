// SPDX-License-Identifier: Apache-2.0
// steps_gate.cc — see steps.h: the checks before anything is given up.
#include <algorithm>

#include "node/service/clock.h"
#include "replicator/base/time.h"
#include "replicator/log/record.h"
#include "tools/common/postgres/local_login.h"
#include "tools/office/rebuild/directory_builder.h"
#include "tools/office/takeover/old_places.h"
#include "tools/office/takeover/steps.h"
#include "tools/restore/plan/result_losses.h"
#include "tools/restore/plan/target_probes.h"

namespace kembar::office {

// ---- What this server had before ----------------------------------------------------------------

// Whether the database with the office's name is the restored one, and not the old one. A kill can
// come between the rename and the saving of the journal, so this asks the server. The rename
// follows the comparison: if the working name is gone after that, the rename has happened.
Result<bool> TakeoverSteps::HasOfficeName() const {
  ASSIGN_OR_RETURN(const bool unnamed, preflight_->server->Has(journal_->built));
  if (unnamed) return journal_->built == journal_->database;
  ASSIGN_OR_RETURN(const bool named, preflight_->server->Has(journal_->database));
  // An older journal has no name for the old one.
  return named && journal_->progress.phase >= TakeoverPhase::kCompared &&
         (!journal_->aside.empty() || journal_->stopped_index == 0);
}

// A fingerprint from PostgreSQL's statistics, which changes when rows are inserted or updated.
Result<std::string> TakeoverSteps::WritesInOldDatabase() const {
  ASSIGN_OR_RETURN(const postgres::Value writes,
                   preflight_->server->admin()->QueryValue(
                       "SELECT concat_ws(' ', datid, tup_inserted, "
                       "tup_updated) FROM pg_stat_database WHERE datname = $1",
                       {journal_->database}));
  return postgres::Text(writes);
}

// Describes the database that the takeover will replace, if it may hold late data. The result names
// none if it is absent, empty, a warm standby, the restored one, or another office's.
Result<OldPlaces> TakeoverSteps::OldDatabase() {
  OldPlaces places{.site = journal_->site, .is_replaced = true};
  if (!preflight_->plan.database) return places;
  const TargetServer& server = *preflight_->server;
  ASSIGN_OR_RETURN(const bool is_result, HasOfficeName());
  if (is_result) return places;
  ASSIGN_OR_RETURN(const common::TargetInspection inspection,
                   server.Inspect(log_.get(), journal_->database));
  // An old dump may lack every sign of the office. But SPSE has used the agent's database.
  const bool may_be_ours = inspection.target_office == common::TargetOffice::kThisOffice ||
                           (inspection.target_office == common::TargetOffice::kUnknown &&
                            preflight_->facts.database->state_report.has_agent);
  if (!may_be_ours || inspection.warm || inspection.occupant == common::Occupant::kNone)
    return places;
  ASSIGN_OR_RETURN(writes_examined_, WritesInOldDatabase());
  ASSIGN_OR_RETURN(const bool is_used, server.Has(journal_->aside));
  const std::string dsn = server.AgentDsn(journal_->database);
  places.database = {preflight_->plan.database->source(), dsn,
                     preflight_->facts.database->state_report.is_writer,
                     is_used ? "" : journal_->aside};
  // The agent's role may read all tables, but may be unable to log in.
  places.connects = {[dsn] { return postgres::OpenForOperator(dsn); },
                     [this]() -> Result<std::unique_ptr<postgres::Connection>> {
                       ASSIGN_OR_RETURN(DatabaseBuilder* const builder, Builder());
                       ASSIGN_OR_RETURN(const std::string worker,
                                        builder->WorkerDsn(journal_->database));
                       return postgres::Connection::Open({worker});
                     }};
  return places;
}

// Records the late data of the old database and folder in the log, before either is set aside. A
// file that a restored row needs, and that only this server has, stays and is no loss.
Status TakeoverSteps::ExamineOld() {
  ASSIGN_OR_RETURN(OldPlaces places, OldDatabase());
  std::string& suffix = journal_->aside_suffix;
  if (restore::FilesCopy& files = preflight_->plan.files;
      !journal_->dir.empty() && !journal_->warm_dir) {
    const DirectoryFacts& folder = *preflight_->facts.directory;
    places.staying = files.staying = restore::FindNeededFiles(files, folder.dir);
    // The files that a resumed run finds beside the restored ones stay with SPSE.
    if (!journal_->progress.has_files && files::Tree::Open(folder.dir).ok() &&
        (folder.target_office == common::TargetOffice::kThisOffice ||
         folder.state_report.has_agent))
      places.folder = {files.sources.front(), folder.dir, folder.state_report.is_writer,
                       suffix.empty() ? "" : folder.dir + suffix};
    restore::ForgetStayingFiles(files, &journal_->losses);
    for (const std::string& path : files.staying)
      journal_->recovery.RemoveMissing(common::JsonPath(path));
    if (!files.staying.empty()) {
      Remark(Msg("These files were only on this server. They fit their rows, so they stay: {}.",
                 {restore::AbbreviatedList(files.staying)}));
    }
  }
  ASSIGN_OR_RETURN(late_, ExamineOldPlaces(handle_, places));
  if (suffix.empty()) suffix = FormatTime(WallUs(), ".before-%Y-%m-%d");
  return {};
}

// The name is kept, so that the log is right about it after an interruption.
Status TakeoverSteps::ChooseSetAsideName() {
  if (has_office_name_ || journal_->built == journal_->database) return {};
  // SPSE or one of its jobs may have used the old database during the restore.
  ASSIGN_OR_RETURN(const std::string writes, WritesInOldDatabase());
  if (writes_examined_ && writes != writes_examined_) {
    ASSIGN_OR_RETURN(const OldPlaces places, OldDatabase());
    ASSIGN_OR_RETURN(late_, ExamineOldPlaces(handle_, places));
  }
  constexpr size_t kNameBytes = 40;  // the suffix must fit, too
  const std::string stem = journal_->database.size() > kNameBytes ? "spse" : journal_->database;
  ASSIGN_OR_RETURN(const bool used, preflight_->server->Has(journal_->aside));
  if (journal_->aside.empty() || used)
    journal_->aside = stem + FormatTime(WallUs(), "_before_%Y%m%d_%H%M%S");
  return {};
}

// ---- What an earlier run has restored -----------------------------------------------------------

// SPSE can have entered the database only under the office's name.
Status TakeoverSteps::RecheckRows(TakeoverOutcome* outcome) {
  ASSIGN_OR_RETURN(has_office_name_, HasOfficeName());
  if (has_office_name_) {
    RETURN_IF_ERROR(FindWorkInRows());
    return journal_->progress.has_files ? Status() : AcceptWork(outcome);  // one question for both
  }
  // A command with another --config-dir may have begun it again. No comparison sees a missing
  // index.
  ASSIGN_OR_RETURN(const bool half_built, IsHalfBuilt(*preflight_->server, journal_->built));
  ASSIGN_OR_RETURN(const bool there, preflight_->server->Has(journal_->built));
  outcome->unchecked = there && !half_built;
  outcome->rows_gone = !outcome->unchecked;
  return {};
}

// The restored database was equal to the log, apart from the journal's losses. So each further
// difference is SPSE's work. kInvalid: it cannot be compared any more, and all counts as changed.
Status TakeoverSteps::FindWorkInRows() {
  ASSIGN_OR_RETURN(DatabaseBuilder* const builder, Builder());
  const Result<restore::CompareReport> report = builder->Compare(
      journal_->database, handle_.audience()->Progress(Msg("Comparison, in rows")));
  RETURN_IF_ERROR(builder->Finish(journal_->database));
  builder_.reset();
  if (report.status().code() == Code::kInvalid) {
    replaced_.insert(journal_->database);
    work_.rows = restore::kUncounted;
    return {};
  }
  RETURN_IF_ERROR(report.status());
  for (const restore::Loss& loss :
       restore::UnplannedRows(*report, *preflight_->plan.database, journal_->losses)) {
    if (restore::IsCovered(loss, journal_->losses)) continue;
    const std::string& name = *loss.subjects.begin();
    restore::TableFinding table = *std::ranges::find(
        report->tables, name, [](const restore::TableFinding& one) { return one.name.Display(); });
    // Added rows destroy nothing. Only a changed or deleted row has replaced restored data.
    table.extra = 0;
    if (!table.Equal()) replaced_.insert(name);
    *work_.rows += loss.cost.rows.value_or(0);
    work_.packages.insert(loss.cost.packages.begin(), loss.cost.packages.end());
  }
  return {};
}

// A file that differs from the log is both in `other` and in `lacking`: SPSE has replaced it. One
// that is only in `other` is a new upload. One only in `lacking` is gone, and is fetched again.
Status TakeoverSteps::RecheckFiles(TakeoverOutcome* outcome) {
  const restore::FilesCopy& files = preflight_->plan.files;
  const std::string& dir = journal_->dir;
  const files::OwnershipPlan arrangement = ArrangementHere(setting_, files, dir);
  ASSIGN_OR_RETURN(const DirectoryState state,
                   InspectDirectory(files, arrangement, dir, preflight_->target.keeps));
  const std::set<std::string> other(state.other.begin(), state.other.end());
  work_.files = other.size();
  restore::FilesCopy gone;
  for (const files::PlacedDocument* placed : state.lacking) {
    if (other.contains(placed->document.path)) {
      replaced_.insert(common::JsonPath(placed->document.path));
      work_.AddPackage(placed->package);
    } else {
      gone.found.documents.push_back(*placed);
    }
  }
  if (gone.found.documents.empty()) return AcceptWork(outcome);
  client::Fetcher fetcher(handle_.log(), restore::NodesOf(handle_, files.found));
  ASSIGN_OR_RETURN(
      const std::vector<files::DocumentTrouble> failures,
      FillDirectory(&fetcher, gone, arrangement, dir, /*sync=*/true, handle_.audience()));
  if (const size_t back = gone.found.documents.size() - failures.size(); back > 0)
    Remark(Msg("{} restored {file was|files were} gone, and came back again.", {CountMsg(back)}));
  restore::Losses lost = restore::UnplannedFiles(failures, files);
  std::erase_if(
      lost, [this](const restore::Loss& one) { return restore::IsCovered(one, journal_->losses); });
  RETURN_IF_ERROR(Accept(lost));
  return AcceptWork(outcome);
}

// SPSE's work always stays. But if it has replaced restored data, the new agent would record that
// over the log's version, so the operator must accept it as a loss.
Status TakeoverSteps::AcceptWork(TakeoverOutcome* outcome) {
  if (!replaced_.empty()) {
    RETURN_IF_ERROR(Accept(
        {{restore::LossKind::kChangedTarget,
          Msg("restored data was changed on this server meanwhile: {}",
              {restore::AbbreviatedList(replaced_)}),
          replaced_, work_,
          Msg("to set these changes aside and restore again, delete {}, and type the command again",
              {setting_.options.config_dir + "/takeover.state"})}}));
  }
  const Msg cost = restore::CostMsg(work_);
  if (!cost.empty()) Remark(Msg("SPSE has worked on this server already. That stays: {}.", {cost}));
  outcome->has_work = !cost.empty() || !replaced_.empty();
  return {};
}

// ---- The record ---------------------------------------------------------------------------------

Status TakeoverSteps::RecordTakeover(const std::optional<int64_t>& until_us) const {
  TakeoverRecord record{std::max(journal_->stopped_index, journal_->index),
                        journal_->site,
                        journal_->from,
                        journal_->index,
                        until_us,
                        restore::LossesToRecord(journal_->losses, client::Actor())};
  record.good_files = journal_->good_files;
  record.target_us = journal_->target_us;
  record.all_rows = record.good_files != 0;
  if (until_us) record.recovery = journal_->Account();
  return handle_.Put(kNoPackage, record.Item(), record.Encode()).status();
}

}  // namespace kembar::office
