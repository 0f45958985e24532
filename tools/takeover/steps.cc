// SPDX-License-Identifier: Apache-2.0
#include "tools/takeover/steps.h"

#include <algorithm>
#include <filesystem>
#include <functional>

#include "node/service/clock.h"
#include "replicator/base/escape.h"
#include "replicator/base/join.h"
#include "replicator/log/record.h"
#include "tools/plan/incidents.h"
#include "tools/plan/outcome.h"
#include "tools/site/first_copy.h"
#include "tools/site/this_server.h"
#include "tools/switching/handover.h"
#include "tools/takeover/directory_builder.h"
#include "tools/takeover/old_places.h"
#include "tools/takeover/warm_files.h"
#include "tools/target/uploads_mark.h"
#include "tools/write_files/directory_sink.h"
#include "tools/write_rows/left_out.h"

namespace kembar::admin {
namespace {

constexpr size_t kRemarksMax = 50;

std::string AsideSuffix(const char* format) { return FormatTime(WallUs(), format); }

}  // namespace

Status TakeoverSteps::Begin() {
  if (log_) return {};
  ASSIGN_OR_RETURN(log_, restore::OpenLog(handle_));
  return journal_->results.contains(kSourcesStep) ? Status() : LookAtOldPlaces();
}

Status TakeoverSteps::Run(const std::string& step) {
  RETURN_IF_ERROR(Begin());
  if (step == kDatabaseStep) return MakeDatabase();
  if (step == kFilesStep) return MakeFiles();
  if (step == kCompareStep) return Compare();
  if (step == kConfigurationStep) return Configure();
  return step == kSourcesStep ? MoveSources() : StartAgent();
}

void TakeoverSteps::Remark(Msg text) {
  std::vector<Msg>& remarks = journal_->remarks;
  if (remarks.size() < kRemarksMax && std::ranges::count(remarks, text) == 0) {
    remarks.push_back(std::move(text));
  }
}

// The new agent makes the log equal to what it finds. So a loss must be accepted before it starts.
// The option accepts only a loss that the operator has seen: in the plan, or in an earlier run.
Status TakeoverSteps::Accept(const Losses& found) {
  Losses unseen, others;
  for (const Loss& loss : found) {
    const bool seen = IsCovered(loss, journal_->stopped_at) ||
                      IsForeseen(loss, journal_->losses, !journal_->left_out.empty());
    (seen ? others : unseen).push_back(loss);
  }
  const bool accepts = setting_.options.accept_loss;
  const std::vector<Check> stops = Obstacles(accepts ? unseen : found, Restoring::kTakeover, false);
  if (stops.empty()) {
    for (const Loss& loss : others) {
      if (!IsCovered(loss, journal_->losses)) journal_->losses.push_back(loss);
    }
    return {};
  }
  journal_->stopped_at.insert(journal_->stopped_at.end(), unseen.begin(), unseen.end());
  RETURN_IF_ERROR(Save());
  if (found.size() > 1) handle_.audience()->Note(LossesText(found));
  Msg what = stops[0].result.what();
  if (found[0].kind == LossKind::kRowsDiffer && !journal_->left_out.empty())
    what += "; " + Msg::Plain(journal_->left_out);
  return {Code::kDiverged, what,
          accepts
              ? Msg("the plan has not shown this loss; to accept it too, type the command again")
              : stops[0].result.advice()};
}

// The database shows what the probes could only foresee. More lost rows than were accepted are
// left to the comparison.
Status TakeoverSteps::NoteBuilt() {
  ASSIGN_OR_RETURN(survey_->target.locale,
                   postgres::ReadLocale(survey_->server->admin(), journal_->built));
  const auto is_shown = [](const Loss& one) {
    return one.kind >= LossKind::kEmptiedValues && one.kind <= LossKind::kLocale;
  };
  Losses shown = survey_->AllLosses();
  std::erase_if(shown, [&](const Loss& one) {
    return !is_shown(one) ||
           (one.kind == LossKind::kRefusedRows && !IsCovered(one, journal_->losses));
  });
  std::erase_if(journal_->losses, is_shown);
  journal_->losses.insert(journal_->losses.end(), shown.begin(), shown.end());
  return KeepRefused();
}

Status TakeoverSteps::EndIncidents() {
  for (const Incident& one : std::exchange(*open_, {}))
    RETURN_IF_ERROR(EndIncident(handle_, one, setting_.Reason()));
  return {};
}

Status TakeoverSteps::StopAgent() const {
  return setting_.starts_agent ? RunToEnd({"systemctl", "stop", "kembar-agent"}) : Status();
}

// ---- The database -------------------------------------------------------------------------------

Result<DatabaseBuilder*> TakeoverSteps::Builder() {
  if (builder_) return &*builder_;
  const auto on_refused = [this](const restore::RefusedPart& part) {
    refused_.push_back(part);
    return Status::Ok();
  };
  builder_.emplace(&*survey_->server, log_.get(), &*survey_->plan.database, WorkName(handle_.log()),
                   setting_.options.trust_schema, on_refused);
  RETURN_IF_ERROR(builder_->Begin());
  journal_->logins.assign(builder_->roles().logins.begin(), builder_->roles().logins.end());
  return &*builder_;
}

Status TakeoverSteps::KeepRefused() {
  restore::LeftOutFile file(setting_.options.config_dir + "/" + restore::kLeftOutFile,
                            {.plain_role = !setting_.options.trust_schema, .continues = true});
  for (const restore::RefusedPart& part : std::exchange(refused_, {})) {
    if (part.not_valid) {
      Remark(Msg("Rows violate {}, so it is NOT VALID.", {part.object.name}));
      continue;
    }
    file.Add(part);
    if (journal_->left_out.empty()) journal_->left_out = part.What() + ": " + part.reason;
  }
  return file.Finish();
}

// False: there is no standby at the right moment, so the database must be restored.
Result<bool> TakeoverSteps::PromoteStandby(DatabaseBuilder* builder) {
  const TargetServer& server = *survey_->server;
  const DatabaseCopy& copy = *survey_->plan.database;
  const uint64_t wanted = copy.captured.boundary.index;
  ASSIGN_OR_RETURN(auto standby, server.FindStandby(log_.get(), copy.source()));
  // An earlier run has promoted it, and was killed before it could note that.
  if (!standby) return journal_->warm_database ? server.Has(journal_->built) : Result<bool>(false);
  if (survey_->facts.database->standby.empty()) return false;
  ProgressFn progress = handle_.audience()->Progress(Msg("The warm copy catches up"));
  client::Deadline patience = handle_.deadline();
  client::Backoff backoff(client::Millis(200), client::Millis(1'000));
  while (standby && standby->index < wanted && backoff.Wait(patience)) {
    const uint64_t before = standby->index;
    progress(before, wanted);
    ASSIGN_OR_RETURN(standby, server.FindStandby(log_.get(), copy.source()));
    if (standby && standby->index > before) patience = handle_.deadline();
  }
  progress = nullptr;  // this removes its line
  RETURN_IF_ERROR(StopAgent());
  ASSIGN_OR_RETURN(standby, server.FindStandby(log_.get(), copy.source()));
  if (!standby || standby->index != wanted) {
    handle_.audience()->Note(
        Msg("The warm copy is not at that moment, so the database is restored from the log."));
    return false;
  }
  journal_->warm_database = true;
  journal_->built = standby->database;
  RETURN_IF_ERROR(Save());
  RETURN_IF_ERROR(builder->Promote(*standby));
  return true;
}

Status TakeoverSteps::MakeDatabase() {
  if (survey_->server->local())
    RETURN_IF_ERROR(survey_->server->PrepareSettings(handle_.audience()));
  // During an incident the warm copies stand still.
  if (journal_->newest) {
    RETURN_IF_ERROR(EndIncidents());
  }
  ASSIGN_OR_RETURN(DatabaseBuilder* const builder, Builder());
  ASSIGN_OR_RETURN(journal_->warm_database, PromoteStandby(builder));
  if (journal_->warm_database) return NoteBuilt();
  journal_->built = WorkName(handle_.log());
  // Not earlier, because this stops the agent that fills the warm copies.
  if (!journal_->dir.empty() && !journal_->results.contains(kFilesStep))
    RETURN_IF_ERROR(BeginFiles());
  RETURN_IF_ERROR(Save());
  ASSIGN_OR_RETURN(restore::Restored restored,
                   builder->Create(setting_.options.extensions,
                                   handle_.audience()->Progress(Msg("Database, in records"))));
  survey_->target.values = std::move(restored.values);
  return NoteBuilt();
}

// ---- The files ----------------------------------------------------------------------------------

// The sink need not have caught up, because each file is checked and completed afterwards.
Status TakeoverSteps::TakeWarmDirectory() {
  const client::Deadline deadline = handle_.deadline();
  client::Backoff backoff;
  Status taken;
  do {
    taken = documents::TakeOver(journal_->dir, 0, client::Millis(0), true).status();
  } while (taken.code() == Code::kPrecondition && backoff.Wait(deadline));
  return taken.code() == Code::kNotFound ? Status() : taken;
}

Status TakeoverSteps::BeginFiles() {
  const FilesCopy& files = survey_->plan.files;
  const std::string& dir = journal_->dir;
  if (const std::string& user = survey_->facts.directory->missing_user; !user.empty()) {
    RETURN_IF_ERROR(RunToEnd({"useradd", "--system", "--user-group", "--no-create-home", "--shell",
                              "/bin/false", "--", user}));
    Remark(Msg("The user {} was added. Let SPSE run as this user.", {user}));
  }
  RETURN_IF_ERROR(StopAgent());
  RETURN_IF_ERROR(TakeWarmDirectory());
  ASSIGN_OR_RETURN(trust_, FindTrustedFiles(handle_, files, *journal_));
  const documents::Arrangement arrangement = ArrangementHere(setting_, files, dir);
  ASSIGN_OR_RETURN(const DirectoryState state,
                   LookAtDirectory(files, arrangement, dir, survey_->target.keeps));
  std::string& suffix = journal_->aside_suffix;
  if (suffix.empty()) suffix = AsideSuffix(".before-%Y-%m-%d");
  RETURN_IF_ERROR(Save());
  RETURN_IF_ERROR(NoteSetAside(handle_, files.sources.front(), dir, dir + suffix, &late_));
  ASSIGN_OR_RETURN(const std::vector<std::string> asides, SetFilesAside(state, dir, suffix));
  for (const std::string& aside : asides)
    Remark(Msg("Files that the log does not have are in {}.", {aside}));
  if (!asides.empty())
    RETURN_IF_ERROR(
        NoteSetAside(handle_, files.sources.front(), dir + suffix, Join(asides, ", "), &late_));
  fill_.emplace(handle_, files, arrangement, dir,
                std::bind_front(&documents::FileTrust::Trusts, trust_.get()));
  return {};
}

Status TakeoverSteps::MakeFiles() {
  const FilesCopy& files = survey_->plan.files;
  if (!fill_) RETURN_IF_ERROR(BeginFiles());
  ASSIGN_OR_RETURN(const std::vector<documents::Trouble> troubles,
                   fill_->Finish(handle_.audience()));
  ASSIGN_OR_RETURN(const documents::Tree tree, documents::Tree::Open(journal_->dir));
  RETURN_IF_ERROR(trust_->NoteRestored(tree, files.found.documents, troubles));
  return Accept(UnplannedFiles(troubles, files));
}

// ---- The comparison -----------------------------------------------------------------------------

Result<Losses> TakeoverSteps::CompareRows() {
  ASSIGN_OR_RETURN(DatabaseBuilder* const builder, Builder());
  const Result<restore::CompareReport> report =
      builder->Compare(journal_->built, handle_.audience()->Progress(Msg("Comparison, in rows")));
  if (report.status().code() == Code::kInvalid) {
    return Losses{{LossKind::kRowsDiffer,
                   report.status().what(),
                   {},
                   {.rows = kUncounted},
                   Msg("remove the cause, and type the command again")}};
  }
  RETURN_IF_ERROR(report.status());
  Losses differing = UnplannedRows(*report, *survey_->plan.database, journal_->losses);
  if (!differing.empty()) return differing;
  const Status tried = builder->TryAsApplication(journal_->built);
  if (tried.code() == Code::kUnavailable) return tried;
  if (!tried.ok()) {
    Remark(Msg("The role {} cannot use the database: {}",
               {builder->roles().application, tried.what()}));
  }
  return differing;
}

// The step before has checked the hash of each file that it has not trusted.
Result<Losses> TakeoverSteps::CompareFiles() {
  const FilesCopy& files = survey_->plan.files;
  const std::string& dir = journal_->dir;
  const documents::Arrangement arrangement = ArrangementHere(setting_, files, dir);
  ASSIGN_OR_RETURN(const DirectoryState state,
                   LookAtDirectory(files, arrangement, dir, survey_->target.keeps));
  if (!state.wrong_owner.empty()) {
    Remark(Msg("The owner or the mode of {} could not be set.", {JsonPath(state.wrong_owner)}));
  }
  if (const Status tried = TryFilesAsApplication(files, arrangement, dir); !tried.ok()) {
    Remark(Msg("SPSE's user cannot use the files: {}", {tried.what()}));
  }
  if (arrangement.others && !CanReach(*arrangement.others, dir)) {
    Remark(Msg("{} may not enter a directory above {}.", {arrangement.others->Text(), dir}));
  }
  return UnplannedFiles(TroublesOf(state), files);
}

// What differs in a warm standby is no loss, because the log has it.
Status TakeoverSteps::ReplaceStandby(const Msg& difference) {
  Remark(Msg("The warm copy {} was not used: {}.", {journal_->built, difference}));
  handle_.audience()->Note(
      Msg("The warm copy differs from the log, so the database is restored from the log."));
  journal_->results.erase(kDatabaseStep);
  journal_->warm_database = false;
  journal_->left_out.clear();
  RETURN_IF_ERROR(Save());
  RETURN_IF_ERROR(MakeDatabase());
  journal_->results[kDatabaseStep] = kStepDone;
  return Save();
}

Status TakeoverSteps::Compare() {
  Losses rows, files;
  if (survey_->plan.database && !rows_rechecked_) {
    ASSIGN_OR_RETURN(rows, CompareRows());
  }
  if (!rows.empty() && journal_->warm_database) {
    RETURN_IF_ERROR(ReplaceStandby(rows[0].what));
    ASSIGN_OR_RETURN(rows, CompareRows());
  }
  if (!journal_->dir.empty()) {
    ASSIGN_OR_RETURN(files, CompareFiles());
  }
  const Status of_rows = Accept(rows);
  // The next run makes it anew, because the cause may be gone by then.
  if (!of_rows.ok()) {
    journal_->results.erase(kDatabaseStep);
    journal_->left_out.clear();
  }
  Status of_files = of_rows.ok() ? Accept(files) : of_rows;
  if (!of_files.ok() && !files.empty()) journal_->results.erase(kFilesStep);
  RETURN_IF_ERROR(Save());
  return of_files;
}

// ---- The agent ----------------------------------------------------------------------------------

Status TakeoverSteps::Configure() {
  RETURN_IF_ERROR(StopAgent());
  if (setting_.starts_agent && !journal_->dir.empty()) {
    if (Status marked = MarkUploads(journal_->dir, handle_.log()); !marked.ok())
      handle_.audience()->Warn(marked);
  }
  if (!survey_->plan.database) return WriteAgent();
  const TargetServer& server = *survey_->server;
  ASSIGN_OR_RETURN(const bool unnamed, server.Has(journal_->built));
  if (unnamed) {
    ASSIGN_OR_RETURN(DatabaseBuilder* const builder, Builder());
    RETURN_IF_ERROR(builder->Finish(journal_->built));
    RETURN_IF_ERROR(KeepRefused());
  }
  if (unnamed && journal_->built != journal_->database) {
    constexpr size_t kNameBytes = 40;  // the suffix must fit, too
    const std::string stem = journal_->database.size() > kNameBytes ? "spse" : journal_->database;
    // The name is kept, so that the log is right about it after an interruption.
    std::string& aside = journal_->aside;
    ASSIGN_OR_RETURN(const bool used, server.Has(aside));
    if (aside.empty() || used) aside = stem + AsideSuffix("_before_%Y%m%d_%H%M%S");
    RETURN_IF_ERROR(Save());
    RETURN_IF_ERROR(
        NoteSetAside(handle_, survey_->plan.database->source(), journal_->database, aside, &late_));
    ASSIGN_OR_RETURN(const bool moved, server.Rename(journal_->built, journal_->database, aside));
    if (moved) Remark(Msg("The old database of this server is now called {}.", {aside}));
    RETURN_IF_ERROR(Save());
  }
  RETURN_IF_ERROR(server.AdmitAgent(journal_->database, handle_.audience()));
  return WriteAgent();
}

Status TakeoverSteps::WriteAgent() {
  const std::string& config_dir = setting_.options.config_dir;
  const LocalAgent& before = setting_.local;
  NewAgent agent;
  agent.name = before.name.empty() ? "spse" : before.name;
  agent.log = handle_.log();
  agent.http = before.http.empty() && config_dir == kConfigDir ? kUsualAgentHttp : before.http;
  for (const client::NodeView& node : handle_.cluster()->nodes()) {
    agent.nodes.insert(node.name == journal_->site ? agent.nodes.begin() : agent.nodes.end(),
                       node.address);
  }
  const Result<TlsFiles> tls =
      FindAgentCertificate(config_dir, setting_.local, setting_.options.tls, /*make=*/true);
  if (!tls.ok() && !setting_.options.no_start) return tls.status();
  agent.tls = tls.ok() ? *tls : TlsFiles{"agent-spse.pem", "", setting_.options.tls.authorities};
  if (const std::optional<DatabaseCopy>& database = survey_->plan.database) {
    capture::CarriedKeys keys = database->office.keys;
    if (database->office.version == 0) keys["set_replica_identity"] = "true";
    ASSIGN_OR_RETURN(const TargetServer::AgentLogin login,
                     survey_->server->LogInAgent(journal_->database, before.dsn));
    if (!login.remark.empty()) Remark(login.remark);
    agent.sources.push_back({database->source(), login.dsn,
                             capture::Mapping::FromStored(database->captured.mapping),
                             std::move(keys)});
  }
  if (const FilesCopy& files = survey_->plan.files; !journal_->dir.empty()) {
    agent.sources.push_back(
        {files.sources.front(), journal_->dir, files.office.mapping, files.office.keys});
  }
  const std::string file = config_dir + "/agent.toml", earlier = ContentOrNothing(file);
  ASSIGN_OR_RETURN(std::vector<Msg> remarks, WriteAgentFiles(config_dir, std::move(agent)));
  if (!earlier.empty() && earlier != ContentOrNothing(file))
    handle_.audience()->Note(
        Msg("A file was in the way, and is kept as {}.", {file + kKeptSuffix}));
  for (Msg& remark : remarks) Remark(std::move(remark));
  return {};
}

Status TakeoverSteps::MoveSources() {
  RETURN_IF_ERROR(EndIncidents());
  for (const std::string& standby : journal_->standbys) {
    ASSIGN_OR_RETURN(const auto reported, log_->Get(kNoPackage, standby, {}));
    if (!reported) continue;
    RETURN_IF_ERROR(handle_.Put(kNoPackage, kRetiredPrefix + standby, "").status());
  }
  RETURN_IF_ERROR(ForgetRefusals(handle_));  // the old agent of this server was refused until now
  TakeoverNote note{journal_->site};
  if (journal_->site_lost || !journal_->newest ||
      !Obstacles(journal_->losses, Restoring::kTakeover, /*accept_loss=*/false).empty()) {
    note.until_us = journal_->safe_until_us;
  }
  RETURN_IF_ERROR(RecordTakeover(note.until_us));
  const auto lacks = [this](std::string_view sources) {
    return std::ranges::any_of(
        survey_->plan.shortfall.unfinished,
        [sources](const std::string& one) { return one.starts_with(sources); });
  };
  if (const std::optional<DatabaseCopy>& database = survey_->plan.database) {
    RETURN_IF_ERROR(
        MoveSource(handle_, database->source(), client::HostName(), lacks(kDatabaseSources), note));
  }
  if (journal_->dir.empty()) return {};
  return MoveSource(handle_, survey_->plan.files.sources.front(), client::HostName(),
                    lacks(kDocumentsSources), note);
}

Status TakeoverSteps::StartAgent() {
  RETURN_IF_ERROR(RunToEnd({"systemctl", "enable", "kembar-agent"}));
  // A server that had only kept copies may have switched these off.
  for (const char* timer : {"kembar-guard.timer", "kembar-notify.timer"}) {
    const Status started = RunToEnd({"systemctl", "enable", "--now", timer});
    if (!started.ok()) Remark(Msg("{} could not be started: {}", {timer, started.what()}));
  }
  // A restart would interrupt a copy that is running.
  RETURN_IF_ERROR(
      RunToEnd({"systemctl", "start", "kembar-agent"}).WithHint(Msg("kembarctl doctor")));
  handle_.audience()->Note(
      Msg("The agent compares the log with this server. SPSE may be started meanwhile."));
  CopyAmount amount{.in_log = true};
  if (survey_->facts.directory) amount.files = survey_->facts.directory->files;
  ASSIGN_OR_RETURN(const AgentFile file,
                   ReadAgentFile(setting_.options.config_dir + "/agent.toml"));
  return WatchFirstCopy(file.http, amount, handle_.audience()).status();
}

}  // namespace kembar::admin
