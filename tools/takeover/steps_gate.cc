// SPDX-License-Identifier: Apache-2.0
// steps_gate.cc — see steps.h: what is looked at before anything is given up.
#include <algorithm>
#include <utility>

#include "replicator/log/record.h"
#include "tools/plan/log_losses.h"
#include "tools/plan/outcome.h"
#include "tools/postgres/local_login.h"
#include "tools/takeover/directory_builder.h"
#include "tools/takeover/old_places.h"
#include "tools/takeover/steps.h"
#include "tools/target/folder.h"

namespace kembar::admin {

// ---- What this server had before ----------------------------------------------------------------

// The agent's role may read all tables, but may have no way in any more.
Result<std::unique_ptr<postgres::Connection>> TakeoverSteps::ConnectToOldDatabase() {
  auto connection = postgres::OpenForOperator(survey_->server->AgentDsn(journal_->database));
  if (connection.ok()) return connection;
  ASSIGN_OR_RETURN(DatabaseBuilder* const builder, Builder());
  ASSIGN_OR_RETURN(const std::string dsn, builder->WorkerDsn(journal_->database));
  return postgres::Connection::Open({dsn});
}

Status TakeoverSteps::LookAtOldPlaces() {
  OldPlaces places{.site = journal_->site, .is_replaced = true};
  if (const std::optional<DatabaseCopy>& copy = survey_->plan.database) {
    const TargetServer& server = *survey_->server;
    ASSIGN_OR_RETURN(const bool exists, server.Has(journal_->database));
    TargetLook look;
    if (exists && journal_->built != journal_->database) {
      ASSIGN_OR_RETURN(look, server.LookAt(log_.get(), journal_->database));
    }
    if (look.whose == Whose::kThisOffice && !look.warm) places.rows_source = copy->source();
    places.dsn = server.AgentDsn(journal_->database);
    places.connect = [this] { return ConnectToOldDatabase(); };
  }
  if (FilesCopy& files = survey_->plan.files; !journal_->dir.empty() && !journal_->warm_dir) {
    places.dir = journal_->dir;
    places.staying = files.staying = FindNeededFiles(files, places.dir);
    ASSIGN_OR_RETURN(const TargetLook look, LookAtFolder(log_.get(), places.dir));
    if (look.whose == Whose::kThisOffice) places.files_source = files.sources.front();
    ForgetStayingFiles(files, &journal_->losses);
    if (!files.staying.empty()) {
      Remark(Msg("These files were only on this server. They fit their rows, so they stay: {}.",
                 {FirstNames(files.staying)}));
    }
  }
  ASSIGN_OR_RETURN(late_, ExamineOldPlaces(handle_, places));
  return {};
}

// ---- What an earlier run has restored -----------------------------------------------------------

// SPSE can have entered the database only under the office's name.
Status TakeoverSteps::RecheckRows(TargetWork* work) {
  const TargetServer& server = *survey_->server;
  ASSIGN_OR_RETURN(const bool unnamed, server.Has(journal_->built));
  ASSIGN_OR_RETURN(const bool named, server.Has(journal_->database));
  // Before the rename, the database of that name is the old one. An older journal does not tell.
  const bool renamed = named && journal_->results.contains(kCompareStep) &&
                       (!journal_->aside.empty() || journal_->stopped_index == 0);
  rows_rechecked_ = unnamed ? journal_->built == journal_->database : renamed;
  if (!rows_rechecked_) {
    if (!unnamed) journal_->results.erase(kDatabaseStep);
    journal_->results.erase(kCompareStep);
    journal_->results.erase(kConfigurationStep);
    return {};
  }
  const std::vector<std::string> logins = journal_->logins;
  ASSIGN_OR_RETURN(DatabaseBuilder* const builder, Builder());
  journal_->logins = logins;
  const Result<restore::CompareReport> report = builder->Compare(
      journal_->database, handle_.audience()->Progress(Msg("Comparison, in rows")));
  RETURN_IF_ERROR(builder->Finish(journal_->database));
  builder_.reset();
  if (report.status().code() == Code::kInvalid) {
    work->replaced.insert(journal_->database);
    work->cost.rows = kUncounted;
    return {};
  }
  RETURN_IF_ERROR(report.status());
  for (const Loss& loss : UnplannedRows(*report, *survey_->plan.database, journal_->losses)) {
    if (IsCovered(loss, journal_->losses)) continue;
    const std::string& name = *loss.subjects.begin();
    restore::TableFinding table = *std::ranges::find(
        report->tables, name, [](const restore::TableFinding& one) { return one.name.Display(); });
    table.extra = 0;
    if (!table.Equal()) work->replaced.insert(name);
    *work->cost.rows += loss.cost.rows.value_or(0);
    work->cost.packages.insert(loss.cost.packages.begin(), loss.cost.packages.end());
  }
  return {};
}

Status TakeoverSteps::RecheckFiles(TargetWork* work) {
  const FilesCopy& files = survey_->plan.files;
  const std::string& dir = journal_->dir;
  const documents::Arrangement arrangement = ArrangementHere(setting_, files, dir);
  ASSIGN_OR_RETURN(const DirectoryState state,
                   LookAtDirectory(files, arrangement, dir, survey_->target.keeps));
  const std::set<std::string> other(state.other.begin(), state.other.end());
  work->cost.files = other.size();
  FilesCopy gone;
  for (const documents::PlacedDocument* placed : state.lacking) {
    if (other.contains(placed->document.path)) {
      work->replaced.insert(JsonPath(placed->document.path));
      work->cost.AddPackage(placed->package);
    } else {
      gone.found.documents.push_back(*placed);
    }
  }
  if (gone.found.documents.empty()) return {};
  documents::Fetcher fetcher(handle_.log(), NodesOf(handle_, files.found));
  ASSIGN_OR_RETURN(
      const std::vector<documents::Trouble> troubles,
      FillDirectory(&fetcher, gone, arrangement, dir, /*sync=*/true, handle_.audience()));
  if (const size_t back = gone.found.documents.size() - troubles.size(); back > 0)
    Remark(Msg("{} restored {file was|files were} gone, and came back again.", {CountMsg(back)}));
  Losses lost = UnplannedFiles(troubles, files);
  std::erase_if(lost, [this](const Loss& one) { return IsCovered(one, journal_->losses); });
  return Accept(lost);
}

Result<bool> TakeoverSteps::RecheckTarget() {
  RETURN_IF_ERROR(Begin());
  TargetWork work;
  if (survey_->plan.database && journal_->results.contains(kDatabaseStep))
    RETURN_IF_ERROR(RecheckRows(&work));
  if (!journal_->dir.empty() && journal_->results.contains(kFilesStep))
    RETURN_IF_ERROR(RecheckFiles(&work));
  if (!work.replaced.empty()) {
    RETURN_IF_ERROR(Accept(
        {{LossKind::kChangedTarget,
          Msg("restored data was changed on this server meanwhile: {}",
              {FirstNames(work.replaced)}),
          work.replaced, work.cost,
          Msg("to set these changes aside and restore again, delete {}, and type the command again",
              {setting_.options.config_dir + "/takeover.state"})}}));
  }
  const Msg cost = CostMsg(work.cost);
  if (!cost.empty()) Remark(Msg("SPSE has worked on this server already. That stays: {}.", {cost}));
  return !cost.empty() || !work.replaced.empty();
}

// ---- The record ---------------------------------------------------------------------------------

Status TakeoverSteps::RecordTakeover(const std::optional<int64_t>& until_us) const {
  const TakeoverRecord record{std::max(journal_->stopped_index, journal_->index),
                              journal_->site,
                              journal_->from,
                              journal_->index,
                              until_us,
                              LossesToRecord(journal_->losses, client::Actor())};
  return handle_.Put(kNoPackage, record.Item(), record.Encode()).status();
}

}  // namespace kembar::admin
