// SPDX-License-Identifier: Apache-2.0
#include "tools/office/takeover/steps.h"

#include <algorithm>

#include "replicator/base/config_text.h"
#include "replicator/base/join.h"
#include "replicator/log/record.h"
#include "tools/common/postgres/ownership.h"
#include "tools/common/target/database.h"
#include "tools/common/target/handover.h"
#include "tools/common/target/uploads_mark.h"
#include "tools/office/rebuild/directory_builder.h"
#include "tools/office/rebuild/restored_office.h"
#include "tools/office/site/initial_sync.h"
#include "tools/office/site/this_server.h"
#include "tools/office/takeover/fill.h"
#include "tools/office/takeover/final_report.h"
#include "tools/office/takeover/login.h"
#include "tools/office/takeover/repair_commands.h"
#include "tools/office/takeover/warm_files.h"
#include "tools/restore/plan/incidents.h"
#include "tools/restore/plan/result_losses.h"
#include "tools/restore/rows/left_out.h"
#include "tools/restore/warm/directory_standby.h"

namespace kembar::office {
namespace {

constexpr size_t kRemarksMax = 50;

bool IsAskedLoss(const restore::Loss& loss) {
  return restore::PolicyOf(loss.kind, restore::RestoreKind::kTakeover) == restore::LossPolicy::kAsk;
}

// A smaller office is compared in seconds, and then the last lines have the same tasks.
bool TakesLongToCompare(const TakeoverFacts& facts) {
  constexpr uint64_t kFewFiles = 1'000;
  return (facts.directory && facts.directory->files > kFewFiles) ||
         (facts.database && facts.database->bytes != 0);  // the agent states no size below 64 MB
}

void RenewLossesOfRefused(TakeoverJournal* journal) {
  std::erase_if(journal->losses, [](const restore::Loss& one) {
    return one.kind == restore::LossKind::kRefusedParts || one.kind == restore::LossKind::kNotValid;
  });
  journal->losses.append_range(restore::LossesOfRefused(journal->refused));
}

}  // namespace

void TakeoverSteps::Remark(Msg text) {
  std::vector<Msg>& remarks = journal_->remarks;
  if (remarks.size() < kRemarksMax && std::ranges::count(remarks, text) == 0) {
    remarks.push_back(std::move(text));
  }
}

// The new agent makes the log equal to what it finds. So a loss must be accepted before it starts.
// The option accepts only a loss that the operator has seen: in the plan, or in an earlier run.
Status TakeoverSteps::Accept(const restore::Losses& found) {
  const restore::Loss* const refused =
      restore::FindLoss(journal_->losses, restore::LossKind::kRefusedParts);
  restore::Losses unseen, others;
  for (const restore::Loss& loss : found) {
    const bool seen = restore::IsCovered(loss, journal_->stopped_at) ||
                      restore::IsForeseen(loss, journal_->losses, refused != nullptr);
    (seen ? others : unseen).push_back(loss);
  }
  const bool accepts = setting_.options.accept_loss;
  restore::Losses asked = accepts ? unseen : found;
  for (restore::Loss& loss : asked) loss = restore::WithDisplayNames(loss);
  const std::vector<CheckResult> stops =
      restore::BlockingLosses(asked, restore::RestoreKind::kTakeover, /*accept_loss=*/false);
  if (stops.empty()) {
    for (const restore::Loss& loss : others) {
      if (!restore::IsCovered(loss, journal_->losses)) journal_->losses.push_back(loss);
    }
    return {};
  }
  journal_->stopped_at.insert(journal_->stopped_at.end(), unseen.begin(), unseen.end());
  if (found.size() > 1) handle_.audience()->Note(restore::LossesText(found));
  Msg what = stops[0].result.what();
  if (found[0].kind == restore::LossKind::kRowsDiffer && refused != nullptr)
    what += "; " + refused->what;
  return {Code::kDiverged, what,
          accepts
              ? Msg("the plan has not shown this loss; to accept it too, type the command again")
              : stops[0].result.advice()};
}

// The database shows what the probes could only foresee. More lost rows than were accepted are
// left to the comparison.
Status TakeoverSteps::NoteBuilt() {
  ASSIGN_OR_RETURN(preflight_->target.locale,
                   postgres::ReadLocale(preflight_->server->admin(), journal_->built));
  preflight_->target.to_trust_schema.clear();
  const auto is_shown = [](const restore::Loss& one) {
    return restore::OriginOf(one.kind) == restore::LossOrigin::kBuilt;
  };
  restore::Losses shown = preflight_->AllLosses();
  std::erase_if(shown, [&](const restore::Loss& one) {
    return !is_shown(one) || (one.kind == restore::LossKind::kRefusedRows &&
                              !restore::IsCovered(one, journal_->losses));
  });
  std::erase_if(journal_->losses, is_shown);
  journal_->losses.insert(journal_->losses.end(), shown.begin(), shown.end());
  return KeepRefused();
}

Status TakeoverSteps::EndIncidents() {
  for (const Incident& one : std::exchange(*open_, {}))
    RETURN_IF_ERROR(restore::EndIncident(handle_, one, setting_.Reason()));
  return {};
}

Status TakeoverSteps::StopAgent() const {
  return setting_.starts_agent ? RunToEnd({"systemctl", "stop", "kembar-agent"}) : Status();
}

// ---- The database -------------------------------------------------------------------------------

Result<DatabaseBuilder*> TakeoverSteps::Builder() {
  if (builder_) return &*builder_;
  builder_.emplace(&*preflight_->server, log_.get(), &*preflight_->plan.database,
                   WorkName(handle_.log()), setting_.options.trust_schema);
  RETURN_IF_ERROR(builder_->Begin());
  return &*builder_;
}

Status TakeoverSteps::KeepRefused() {
  restore::LeftOutFile file(setting_.options.config_dir + "/" + restore::kLeftOutFile,
                            {.plain_role = !setting_.options.trust_schema, .continues = true});
  std::vector<restore::RefusedPart>& kept = journal_->refused;
  ASSIGN_OR_RETURN(DatabaseBuilder* const builder, Builder());
  for (restore::RefusedPart& part : builder->TakeRefused()) {
    if (!part.not_valid) file.Add(part);
    if (part.object.type == restore::kRowsType) part.object.sql.clear();
    if (std::ranges::count(kept, part.object, &restore::RefusedPart::object) == 0)
      kept.push_back(std::move(part));
  }
  RenewLossesOfRefused(journal_);
  return file.Finish();
}

// False: there is no standby at the right recovery point, so the database must be restored.
Result<bool> TakeoverSteps::AwaitStandby() {
  const TargetServer& server = *preflight_->server;
  const restore::DatabaseCopy& copy = *preflight_->plan.database;
  const uint64_t wanted = copy.captured.boundary.index;
  ASSIGN_OR_RETURN(auto standby, server.FindStandby(log_.get(), copy.source()));
  // An earlier run has promoted it, and was killed before it could note that.
  if (!standby) return journal_->warm_database ? server.Has(journal_->built) : Result<bool>(false);
  if (preflight_->facts.database->standby.empty()) return false;
  client::ProgressFn progress = handle_.audience()->Progress(Msg("The warm standby catches up"));
  // An idle timeout: it starts again whenever the standby makes progress.
  client::Deadline patience = handle_.deadline();
  client::Backoff backoff(client::Millis(200), client::Millis(1'000));
  while (standby && standby->index < wanted && backoff.Wait(patience)) {
    const uint64_t before = standby->index;
    progress(before, wanted);
    ASSIGN_OR_RETURN(standby, server.FindStandby(log_.get(), copy.source()));
    if (standby && standby->index > before) patience = handle_.deadline();
  }
  progress = nullptr;  // this removes its line
  // The agent advances the standby, so its position is final only after the agent has stopped.
  RETURN_IF_ERROR(StopAgent());
  ASSIGN_OR_RETURN(standby, server.FindStandby(log_.get(), copy.source()));
  if (!standby || standby->index != wanted) {
    handle_.audience()->Note(
        Msg("The warm standby is not at that recovery point, so the database is restored from the "
            "log."));
    return false;
  }
  standby_ = std::move(standby);
  return true;
}

Status TakeoverSteps::ChooseDatabase() {
  if (preflight_->server->local())
    // The plan has announced the restart.
    RETURN_IF_ERROR(preflight_->server->PrepareSettings(/*audience=*/nullptr));
  // During an incident the warm standbys are paused.
  if (journal_->IsAsLogged()) {
    RETURN_IF_ERROR(EndIncidents());
  }
  RETURN_IF_ERROR(Builder().status());  // it ends what the server still does for a killed run
  ASSIGN_OR_RETURN(journal_->warm_database, AwaitStandby());
  if (standby_) journal_->built = standby_->database;
  if (!journal_->warm_database) journal_->built = WorkName(handle_.log());
  journal_->refused.clear();
  return {};
}

Status TakeoverSteps::BuildDatabase() {
  ASSIGN_OR_RETURN(DatabaseBuilder* const builder, Builder());
  journal_->logins.assign(builder->roles().logins.begin(), builder->roles().logins.end());
  ASSIGN_OR_RETURN(journal_->logins_with_password,
                   RolesWithPassword(preflight_->server->admin(), builder->roles().logins));
  // A role that has outlived its database has the password that SPSE knows.
  if (journal_->rebuilds) {
    for (const std::string& role : journal_->logins_with_password)
      std::erase(journal_->logins, role);
  }
  journal_->place = preflight_->server->admin()->where();
  journal_->owner_dsn = preflight_->server->PasswordDsn(builder->roles().owner, journal_->database);
  if (const auto standby = std::exchange(standby_, std::nullopt))
    RETURN_IF_ERROR(builder->Promote(*standby));
  if (!journal_->warm_database) {
    // Not earlier, because this stops the agent that updates the warm standbys.
    if (!journal_->dir.empty() && !journal_->progress.has_files) RETURN_IF_ERROR(BeginFiles());
    ASSIGN_OR_RETURN(restore::RestoredDatabase restored,
                     builder->Create(setting_.options.extensions,
                                     handle_.audience()->Progress(Msg("Database, in records"))));
    preflight_->target.values = std::move(restored.values);
  }
  RETURN_IF_ERROR(builder->PrepareComparison(journal_->built));
  return NoteBuilt();
}

// ---- The files ----------------------------------------------------------------------------------

// The standby need not have caught up, because each file is checked and completed afterwards.
Status TakeoverSteps::TakeWarmDirectory() {
  const client::Deadline deadline = handle_.deadline();
  client::Backoff backoff;
  Status taken;
  do {
    taken = files::TakeOver(journal_->dir, /*newest=*/0, client::Millis(0), /*accept_behind=*/true)
                .status();
  } while (taken.code() == Code::kPrecondition && backoff.Wait(deadline));
  return taken.code() == Code::kNotFound ? Status() : taken;
}

Status TakeoverSteps::AddOwner() {
  if (const std::string& user = preflight_->facts.directory->missing_user; !user.empty()) {
    RETURN_IF_ERROR(RunToEnd({"useradd", "--system", "--user-group", "--no-create-home", "--shell",
                              "/bin/false", "--", user}));
    Remark(Msg("The user {} was added. Let SPSE run as this user.", {user}));
  }
  return {};
}

Status TakeoverSteps::BeginFiles() {
  const restore::FilesCopy& files = preflight_->plan.files;
  const std::string& dir = journal_->dir;
  RETURN_IF_ERROR(StopAgent());
  RETURN_IF_ERROR(StopFill(setting_, dir));
  RETURN_IF_ERROR(TakeWarmDirectory());
  ASSIGN_OR_RETURN(trust_, FindTrustedFiles(handle_, files, *journal_));
  const files::OwnershipPlan arrangement = ArrangementHere(setting_, files, dir);
  ASSIGN_OR_RETURN(const DirectoryState state,
                   InspectDirectory(files, arrangement, dir, preflight_->target.keeps));
  const std::string& suffix = journal_->aside_suffix;
  RETURN_IF_ERROR(NoteSetAside(handle_, files.sources.front(), dir + suffix, &late_));
  ASSIGN_OR_RETURN(const std::vector<std::string> asides, SetFilesAside(state, dir, suffix));
  for (const std::string& aside : asides)
    Remark(Msg("Files that the log does not have are in {}.", {aside}));
  if (!asides.empty())
    RETURN_IF_ERROR(NoteSetAside(handle_, files.sources.front(), Join(asides, ", "), &late_));
  fill_.emplace(handle_, files, arrangement, dir, trust_.get());
  return {};
}

Status TakeoverSteps::FillFiles() {
  const restore::FilesCopy& files = preflight_->plan.files;
  if (!fill_) RETURN_IF_ERROR(BeginFiles());
  ASSIGN_OR_RETURN(const std::vector<files::DocumentTrouble> failures,
                   fill_->Finish(handle_.audience()));
  ASSIGN_OR_RETURN(const files::Tree tree, files::Tree::Open(journal_->dir));
  RETURN_IF_ERROR(trust_->SaveRestored(tree));
  return Accept(restore::UnplannedFiles(failures, files));
}

// ---- The comparison -----------------------------------------------------------------------------

// Differences that need no consent go straight into the journal, and replace those of an earlier
// comparison. The others must pass Accept, or that part is restored again.
Status TakeoverSteps::Compare(TakeoverOutcome* outcome) {
  const restore::RestorePlan& plan = preflight_->plan;
  RestoredOffice office{.database = journal_->built,
                        .refused = journal_->refused,
                        .dir = journal_->dir,
                        .keeps = preflight_->target.keeps};
  if (plan.database && !has_office_name_) {
    ASSIGN_OR_RETURN(office.builder, Builder());
  }
  if (!office.dir.empty()) office.arrangement = ArrangementHere(setting_, plan.files, office.dir);
  ASSIGN_OR_RETURN(const RestoredOfficeReport found,
                   ExamineRestored(plan, journal_->losses, office, handle_.audience()));
  std::erase_if(journal_->losses, [](const restore::Loss& one) {
    return restore::OriginOf(one.kind) == restore::LossOrigin::kResult && !IsAskedLoss(one);
  });
  restore::Losses rows, files;
  for (const restore::Loss& loss : found.losses) {
    (!IsAskedLoss(loss)                            ? journal_->losses
     : loss.kind == restore::LossKind::kRowsDiffer ? rows
                                                   : files)
        .push_back(loss);
  }
  // What differs in a warm standby is no loss, because the log has it.
  if (!rows.empty() && std::exchange(journal_->warm_database, false)) {
    Remark(Msg("The warm standby {} was not used: {}.", {journal_->built, rows[0].what}));
    handle_.audience()->Note(
        Msg("The warm standby differs from the log, so the database is restored from the log."));
    outcome->rows_gone = true;
    return {};
  }
  // The next run recreates it, because the cause may be gone by then.
  Status accepted = Accept(rows);
  outcome->rows_gone = !accepted.ok();
  if (accepted.ok()) accepted = Accept(files);
  outcome->files_gone = !accepted.ok() && !files.empty();
  return accepted;
}

// The parts that need them were refused too, so all are tried in their order.
Status TakeoverSteps::TrustSchema() {
  std::vector<restore::RefusedPart> left;
  std::vector<restore::SchemaObject> objects;
  for (const restore::RefusedPart& part : journal_->refused) {
    if (part.not_valid || part.object.sql.empty()) {
      left.push_back(part);
    } else {
      objects.push_back(part.object);
    }
  }
  handle_.audience()->Note(
      Msg("A superuser creates the parts of {} that were refused.", {journal_->database}));
  RETURN_IF_ERROR(
      handle_.audience()->Confirm(Msg("Type {} to continue:", {journal_->site}), journal_->site));
  ASSIGN_OR_RETURN(const auto inside, preflight_->server->Connect(journal_->database));
  RETURN_IF_ERROR(restore::SetSearchPath(inside.get()));
  RETURN_IF_ERROR(inside->Execute("BEGIN; SET LOCAL check_function_bodies = off"));
  RETURN_IF_ERROR(
      restore::MakeObjects(inside.get(), objects, [&left](const restore::RefusedPart& part) {
        // A person or an interrupted run may have created it. These are PostgreSQL's codes for a
        // duplicate object, function and table.
        if (!sql::Contains({"42710", "42723", "42P07"}, part.sqlstate)) left.push_back(part);
        return Status();
      }));
  RETURN_IF_ERROR(inside->Execute("COMMIT"));
  journal_->refused = std::move(left);
  RenewLossesOfRefused(journal_);
  return {};
}

// ---- The agent ----------------------------------------------------------------------------------

Status TakeoverSteps::Configure(TakeoverOutcome* outcome) {
  RETURN_IF_ERROR(StopAgent());
  if (setting_.starts_agent && !journal_->dir.empty()) {
    if (Status marked = common::MarkUploads(journal_->dir, handle_.log()); !marked.ok())
      handle_.audience()->Warn(marked);
  }
  if (!preflight_->plan.database) return WriteAgent();
  const TargetServer& server = *preflight_->server;
  // `unnamed`: the restored database still has its working name.
  ASSIGN_OR_RETURN(const bool unnamed, server.Has(journal_->built));
  outcome->rows_gone = !unnamed && !has_office_name_;
  if (outcome->rows_gone)
    return {Code::kNotFound, Msg("the restored database {} is gone", {journal_->built})};
  if (unnamed) RETURN_IF_ERROR(NameDatabase());
  ASSIGN_OR_RETURN(const bool has_old, server.Has(journal_->aside));
  if (has_old) Remark(OldDatabaseRemark(*journal_));
  RETURN_IF_ERROR(server.AdmitAgent(journal_->database, handle_.audience()));
  return WriteAgent();
}

Status TakeoverSteps::NameDatabase() {
  ASSIGN_OR_RETURN(DatabaseBuilder* const builder, Builder());
  RETURN_IF_ERROR(builder->Finish(journal_->built));
  RETURN_IF_ERROR(KeepRefused());
  if (journal_->built == journal_->database) return {};
  RETURN_IF_ERROR(
      NoteSetAside(handle_, preflight_->plan.database->source(), journal_->aside, &late_));
  return preflight_->server->Rename(journal_->built, journal_->database, journal_->aside,
                                    setting_.local.config.postgres);
}

// Only agent.toml makes a slot of another name Kembar's, so that name stays in the file. If another
// database has the slot, the new agent could not create its own. If nobody reads it, it is named.
Status TakeoverSteps::KeepSlotName(mapping::CarriedKeys* keys) {
  const TargetServer& server = *preflight_->server;
  std::string lost_name;
  if (const auto& own = setting_.local.config.postgres;
      own && !postgres::HasKembarPrefix(own->slot)) {
    ASSIGN_OR_RETURN(const auto slot, postgres::FindSlot(server.admin(), own->slot));
    if (slot && slot->database != journal_->database) {
      lost_name = own->slot;
    } else {
      (*keys)["slot"] = Quoted(own->slot);
    }
  }
  ASSIGN_OR_RETURN(const std::vector<Msg> remarks,
                   server.RemarksOnSlots(journal_->aside, lost_name));
  for (const Msg& remark : remarks) Remark(remark);
  return {};
}

Status TakeoverSteps::WriteAgent() {
  const std::string& config_dir = setting_.options.config_dir;
  const LocalAgent& before = setting_.local;
  common::NewAgent agent;
  agent.name = before.name.empty() ? "spse" : before.name;
  agent.log = handle_.log();
  agent.http = before.http.empty() && config_dir == common::kConfigDir ? common::kUsualAgentHttp
                                                                       : before.http;
  for (const client::NodeView& node : handle_.cluster()->nodes()) {
    agent.nodes.insert(node.name == journal_->site ? agent.nodes.begin() : agent.nodes.end(),
                       node.address);
  }
  const Result<TlsFiles> tls =
      FindAgentCertificate(config_dir, setting_.local, setting_.options.tls, /*make=*/true);
  if (!tls.ok() && !setting_.options.no_start) return tls.status();
  agent.tls = tls.ok() ? *tls : TlsFiles{"agent-spse.pem", "", setting_.options.tls.authorities};
  if (const std::optional<restore::DatabaseCopy>& database = preflight_->plan.database) {
    mapping::CarriedKeys keys = database->office.keys;
    // 0: an older agent has written the log, and has not recorded its settings.
    if (database->office.version == 0) keys["set_replica_identity"] = "true";
    RETURN_IF_ERROR(KeepSlotName(&keys));
    ASSIGN_OR_RETURN(const TargetServer::AgentLogin login,
                     preflight_->server->LogInAgent(journal_->database, before.dsn));
    if (!login.remark.empty()) Remark(login.remark);
    agent.sources.push_back({database->source(), login.dsn,
                             TextOfMapping(database->captured.mapping), std::move(keys)});
  }
  if (const restore::FilesCopy& files = preflight_->plan.files; !journal_->dir.empty()) {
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

// The restored database and folder get a token, and then the log gets an order to move that names
// it. So an agent on the old data cannot use that order (fencing). The token depends only on the
// journal, so a repeated run writes the same one.
Status TakeoverSteps::MoveSources() {
  RETURN_IF_ERROR(WriteRepairs(journal_->repairs, setting_.options.config_dir));
  const restore::RestorePlan& plan = preflight_->plan;
  const std::string token = common::MarkOfResult(
      journal_->index,
      common::Dump(common::Json{journal_->log, journal_->stopped_index, journal_->writers}));
  std::vector<std::string> sources;
  if (plan.database) {
    RETURN_IF_ERROR(
        common::MarkRestoredDatabase(preflight_->server->admin(), journal_->database, token));
    sources.push_back(plan.database->source());
  }
  if (!journal_->dir.empty()) {
    RETURN_IF_ERROR(common::MarkRestoredFolder(journal_->dir, token));
    RETURN_IF_ERROR(BeginFill(setting_, plan, journal_->dir, token));
    sources.push_back(plan.files.sources.front());
  }
  RETURN_IF_ERROR(EndIncidents());
  for (const std::string& standby : journal_->standbys) {
    ASSIGN_OR_RETURN(const auto reported, log_->Get(kNoPackage, standby, {}));
    if (!reported) continue;
    RETURN_IF_ERROR(handle_.Put(kNoPackage, kRetiredPrefix + standby, "").status());
  }
  RETURN_IF_ERROR(
      common::ForgetRefusals(handle_));  // the old agent of this server was refused until now
  TakeoverNote note{journal_->site};
  if (journal_->StatesRecoveryPoint()) note.until_us = journal_->safe_until_us;
  note.retires = journal_->retires = journal_->retires && !note.until_us;
  RETURN_IF_ERROR(RecordTakeover(note.until_us));
  ASSIGN_OR_RETURN(const auto writers, ReadWriters(handle_));
  for (const std::string& source : sources) {
    if (writers.contains(source) && IsTaken(*journal_, source, writers.at(source))) continue;
    const bool lacks =
        std::ranges::any_of(plan.shortfall.unfinished, [&source](const std::string& one) {
          return one.starts_with(kDatabaseSources) == source.starts_with(kDatabaseSources);
        });
    RETURN_IF_ERROR(common::MoveSource(
        handle_, source,
        WriterOrder{.host = client::HostName(), .initial_sync_lost = lacks, .mark = token}, note));
  }
  return {};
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
  if (TakesLongToCompare(preflight_->facts)) {
    handle_.audience()->Note(
        WhileAgentCompares(*journal_, preflight_->plan.notes, preflight_->facts.real));
  }
  InitialSyncSize amount{.in_log = true};
  if (preflight_->facts.directory) amount.files = preflight_->facts.directory->files;
  ASSIGN_OR_RETURN(const common::AgentFile file,
                   common::ReadAgentFile(setting_.options.config_dir + "/agent.toml"));
  return WatchInitialSync(file.http, amount, handle_.audience()).status();
}

}  // namespace kembar::office
