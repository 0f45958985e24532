// SPDX-License-Identifier: Apache-2.0
#include "tools/office/drills/rehearsal.h"

#include <sys/stat.h>

#include <filesystem>
#include <set>

#include "node/service/clock.h"
#include "node/service/disk.h"
#include "node/service/language.h"
#include "node/service/random.h"
#include "node/service/users.h"
#include "replicator/base/bytes.h"
#include "replicator/base/time.h"
#include "replicator/base/utf8.h"
#include "replicator/log/record.h"
#include "tools/common/postgres/server_state.h"
#include "tools/common/target/folder.h"
#include "tools/office/drills/drill_limits.h"
#include "tools/office/drills/rehearsal_plan.h"
#include "tools/office/leftovers/rehearsal_database.h"
#include "tools/office/leftovers/rehearsal_end.h"
#include "tools/office/leftovers/rehearsal_folder.h"
#include "tools/office/rebuild/database_builder.h"
#include "tools/office/rebuild/directory_builder.h"
#include "tools/office/rebuild/restored_office.h"
#include "tools/office/takeover/login.h"
#include "tools/office/takeover/readiness.h"

namespace kembar::office {
namespace {

class RehearsalRun {
 public:
  RehearsalRun(const TakeoverSetting& setting, RehearsalPlan plan)
      : handle_(setting.handle), setting_(setting), plan_(std::move(plan)) {}

  Result<RehearsalOutcome> Run(const AskPeople& ask) {
    const Status restored = Restore();
    drill_.seconds = SecondsSince(start_ns_);
    if (restored.ok()) handle_.audience()->Note(RehearsalTasks(handle_, plan_, password_tasks_));
    plan_.preflight.server.reset();  // people may restart PostgreSQL
    plan_.preflight.plan = {};
    if (restored.ok()) return Conclude(ask());
    if (const Status ended = EndAndReport(setting_, /*killed=*/false); !ended.ok())
      handle_.audience()->Warn(ended);
    return restored;
  }

  static Status EndAndReport(const TakeoverSetting& setting, bool killed) {
    ASSIGN_OR_RETURN(const std::vector<Msg> notes, EndRehearsal(setting, killed));
    for (const Msg& note : notes) setting.handle.audience()->Note(Msg("Note: {}", {note}));
    return {};
  }

 private:
  const restore::RestorePlan& copy() const { return plan_.preflight.plan; }
  const TakeoverFacts& facts() const { return plan_.preflight.facts; }
  const TargetServer& server() const { return *plan_.preflight.server; }
  Status Save() const { return WriteRehearsalState(setting_.options.config_dir, state_); }

  // People can still try SPSE, but the rehearsal has failed.
  void AddTrouble(const Msg& text) {
    constexpr size_t kMost = 19, kBytesMost = 2'000;
    drill_.result = DrillResult::kFailed;
    if (drill_.troubles.size() >= kMost) return;
    drill_.troubles.push_back(ReadableText(text.English().substr(0, kBytesMost)));
    handle_.audience()->Note(Msg("Warning: {}", {text}));
  }

  Status Examine(const RestoredOffice& office) {
    ASSIGN_OR_RETURN(const RestoredOfficeReport found,
                     ExamineRestored(copy(), plan_.losses, office, handle_.audience()));
    drill_.rows += found.rows;
    drill_.files += found.files;
    plan_.losses.insert(plan_.losses.end(), found.losses.begin(), found.losses.end());
    for (const CheckResult& stop : restore::BlockingLosses(
             found.losses, restore::RestoreKind::kRehearsal, facts().accept_loss))
      AddTrouble(stop.result.what());
    for (const restore::Loss& loss : restore::NonBlockingLosses(
             found.losses, restore::RestoreKind::kRehearsal, facts().accept_loss))
      handle_.audience()->Note(
          Msg("Warning: {}", {restore::LossText(restore::WithDisplayNames(loss))}));
    return {};
  }

  // The database gets its name last, so SPSE cannot begin with half of the data.
  Status Restore() {
    RETURN_IF_ERROR(Begin());
    if (facts().database) RETURN_IF_ERROR(RestoreRows());
    if (facts().directory) RETURN_IF_ERROR(RestoreFiles());
    return facts().database ? BorrowDatabaseName(server(), state_) : Status();
  }

  Status Begin() {
    state_.log = handle_.log();
    state_.begun_us = drill_.time_us;
    state_.token = FormatTime(state_.begun_us, "%Y%m%d_") + ToHex(RandomBytes(4));
    state_.index = drill_.as_of = copy().index;
    const DrillSpace space = SpaceOfRestored(copy());
    state_.bytes = space.bytes;
    state_.files = space.files;
    if (facts().database) {
      state_.database = facts().database->name;
      ASSIGN_OR_RETURN(state_.system, SystemIdentifierOf(server()));
      ASSIGN_OR_RETURN(state_.earlier_oid, OidOfDatabase(server(), state_.database));
      // This and `dir_is_default` allow no removal. They only let a dry run during the rehearsal
      // judge the server as a takeover would find it afterwards (PreflightBehindRehearsal).
      state_.earlier_needs_consent = setting_.options.set_aside == state_.database;
    }
    if (facts().directory) {
      state_.dir = facts().directory->dir;
      state_.dir_is_default = setting_.options.dir.empty() && plan_.warm_dir.empty();
    }
    const common::LogView view = common::MakeLogView(handle_.cluster()->nodes(), handle_.log());
    drill_.age_seconds = AgeOfPlan(copy(), view.drills.log_begun_us, drill_.time_us);
    return Save();
  }

  // The node must go on taking the office's documents.
  Status CheckFreeSpace(const std::string& dir, const DrillSpace& needed) const {
    ASSIGN_OR_RETURN(const FileSystemSpace disk, MeasureDisk(dir));
    ASSIGN_OR_RETURN(const client::NodeView* const node, handle_.Site(drill_.site));
    const std::string& of_node = node->status.disk().id();
    // The reserve is needed only on the node's disk. A disk without an id may be that one.
    const bool shared = of_node.empty() || disk.id.empty() || of_node == disk.id;
    return CheckDrillSpace(
        dir, {disk.free_bytes, disk.free_inodes}, needed,
        shared ? DrillReserve(0, node->status.room_needed_bytes()) : DrillSpace());
  }

  // It runs in the transaction that makes the roles.
  Status NoteNewRoles(const RolePlan& roles, const LocalRoles& before) {
    ASSIGN_OR_RETURN(const auto all, postgres::ReadRoles(server().admin()));
    for (const postgres::Role& role : all) {
      const bool planned = roles.usable.contains(role.name) || role.name == kServiceUserName;
      if (role.name == WorkName(state_.log) || (planned && !before.contains(role.name)))
        state_.roles.push_back(role.oid);
    }
    return Save();
  }

  Status RestoreRows() {
    client::Audience* const audience = handle_.audience();
    if (facts().database->free_bytes) {
      ASSIGN_OR_RETURN(const auto data, postgres::ShowSetting(server().admin(), "data_directory"));
      RETURN_IF_ERROR(CheckFreeSpace(data, {.bytes = facts().database->bytes})
                          .WithHint(Msg("enlarge that disk")));
    }
    audience->Note(Msg("The rehearsal restores the database {}.", {state_.database}));
    ASSIGN_OR_RETURN(const auto log, history::OpenLog(handle_));
    DatabaseBuilder builder(&server(), log.get(), &*copy().database, WorkName(state_.log),
                            setting_.options.trust_schema);
    ASSIGN_OR_RETURN(const LocalRoles before, server().Roles());
    RETURN_IF_ERROR(builder.Begin([&] { return NoteNewRoles(builder.roles(), before); }));
    const std::set<std::string>& logins = builder.roles().logins;
    ASSIGN_OR_RETURN(const auto with_password, RolesWithPassword(server().admin(), logins));
    password_tasks_ =
        PasswordTasks(server().admin()->where(), {logins.begin(), logins.end()}, with_password);
    const std::string name = NameWhileBuilt(state_);
    RETURN_IF_ERROR(builder
                        .Create(setting_.options.extensions,
                                audience->Progress(Msg("Database, in records")), name)
                        .status());
    RETURN_IF_ERROR(Examine({&builder, name, builder.TakeRefused()}));
    RETURN_IF_ERROR(builder.Finish(name));
    RETURN_IF_ERROR(Examine({.refused = builder.TakeRefused()}));
    ASSIGN_OR_RETURN(state_.oid, OidOfDatabase(server(), name));
    return Save();
  }

  // Restores only from this site, because the other one is lost on the day.
  Status RestoreFiles() {
    const restore::FilesCopy& files = copy().files;
    const std::string& dir = state_.dir;
    handle_.audience()->Note(Msg("The rehearsal restores the files into {}.", {dir}));
    const files::OwnershipPlan arrangement = ArrangementHere(setting_, files, dir);
    // The database may have taken long, and somebody may have mounted the uploads meanwhile.
    ASSIGN_OR_RETURN(const auto log, history::OpenLog(handle_));
    ASSIGN_OR_RETURN(const common::TargetInspection inspection,
                     common::InspectFolderTree(log.get(), dir, files.found.documents));
    if (inspection.occupant == common::Occupant::kInUse)
      return common::FolderRefusal(inspection, dir);
    RETURN_IF_ERROR(BorrowFolder(&state_, [this] { return Save(); }));
    ASSIGN_OR_RETURN(const DirectoryState empty, InspectDirectory(files, arrangement, dir));
    ASSIGN_OR_RETURN(const std::vector<DiskFacts> disks, ProbeMounts(empty, arrangement, dir));
    for (const DiskFacts& disk : disks)
      RETURN_IF_ERROR(CheckFreeSpace(disk.dir, {disk.bytes, disk.files}));
    client::Fetcher fetcher(handle_.log(), {files.found.node});
    ASSIGN_OR_RETURN(const auto troubles, FillDirectory(&fetcher, files, arrangement, dir,
                                                        /*sync=*/true, handle_.audience()));
    // The cleanup deletes a restored file unread if its ctime is before `filled_us`, and otherwise
    // only if its hash is unchanged. The margin keeps a later edit from getting such a ctime.
    constexpr int64_t kCoarsestTimeUs = 2'000'000;  // of a file system
    state_.filled_us = WallUs() - kCoarsestTimeUs;
    RETURN_IF_ERROR(Examine({.dir = dir,
                             .arrangement = arrangement,
                             .keeps = plan_.preflight.target.keeps,
                             .unwritten = troubles}));
    return Save();
  }

  Status Record(bool has_worked) {
    if (!has_worked) {
      drill_.result = DrillResult::kFailed;
      drill_.troubles.insert(drill_.troubles.begin(),
                             Msg("SPSE did not work on the restored data").English());
    }
    return handle_.Put(kNoPackage, kDrillPrefix + drill_.site, EncodeDrill(drill_))
        .status()
        .Prepend(Msg("the answer cannot be recorded"));
  }

  RehearsalOutcome Conclude(std::optional<bool> answer) {
    Status trouble =
        answer ? Record(*answer)
               : Status(Code::kCancelled, Msg("nobody has answered, so nothing was recorded"));
    const Result<std::vector<Msg>> ended = EndRehearsal(setting_, /*killed=*/false);
    if (!ended.ok()) {
      if (!trouble.ok()) handle_.audience()->Warn(trouble);
      trouble = ended.status();
    }
    const std::vector<Msg> remarks = ended.ok() ? *ended : std::vector<Msg>();
    const bool passed = answer && drill_.result == DrillResult::kPassed;
    Msg text;
    if (answer)
      text = (passed ? Msg("The rehearsal has passed.") : Msg("The rehearsal has failed.")) + "\n";
    for (const std::string& one : drill_.troubles) text += "- " + Msg::Finished(one) + "\n";
    for (const Msg& remark : remarks) text += Msg("Note: {}", {remark}) + "\n";
    common::Json json = {{"database", common::OrNull(!state_.database.empty(), state_.database)},
                         {"dir", common::OrNull(!state_.dir.empty(), state_.dir)},
                         {"drill", common::OrNull(answer.has_value(), common::DrillJson(drill_))},
                         {"remarks", remarks},
                         {"losses", restore::LossesJson(plan_.losses)}};
    return {std::move(json), text + TasksAfterRehearsal(plan_), passed, trouble};
  }

  const client::LogHandle handle_;
  const TakeoverSetting& setting_;
  RehearsalPlan plan_;
  const int64_t start_ns_ = MonoNs();
  Drill drill_{.site = setting_.options.to, .time_us = WallUs(), .kind = DrillKind::kRehearsal};
  RehearsalState state_;
  std::vector<Msg> password_tasks_;
};

// An answer may have settled what the last dry run warns of at both sites.
void RenewReadiness(const client::LogHandle& handle, common::TakeoverOptions options) {
  options.rehearse = options.remember = false;
  options.dry_run = options.due = true;
  if (const Result<Readiness> found = CheckReadiness(handle, options); !found.ok())
    handle.audience()->Warn(found.status());
}

}  // namespace

Result<RehearsalOutcome> Rehearse(const client::LogHandle& handle,
                                  const common::TakeoverOptions& options, const AskPeople& ask) {
  // --due means: only if this site was set up to take over, which takeover.toml shows.
  if (std::error_code error;
      options.due &&
      !std::filesystem::exists(options.config_dir + "/" + common::kTakeoverFile, error))
    return RehearsalOutcome{};
  ASSIGN_OR_RETURN(TakeoverSetting setting, CompleteOptions(handle, options));
  ::umask(022);  // as in a takeover
  ASSIGN_OR_RETURN(const Fd lock, LockRehearsal(setting.options.config_dir));
  // With the lock held, any state that is left is that of a rehearsal that no longer runs.
  RETURN_IF_ERROR(RehearsalRun::EndAndReport(setting, /*killed=*/true));
  const std::string unasked = common::TakeoverCommand(setting.options);
  ASSIGN_OR_RETURN(RehearsalPlan plan, PlanRehearsal(&setting));
  if (options.remember) RETURN_IF_ERROR(RememberOptions(setting));
  if (common::TakeoverCommand(setting.options) != unasked) RenewReadiness(handle, options);
  return RehearsalRun(setting, std::move(plan)).Run(ask);
}

}  // namespace kembar::office
