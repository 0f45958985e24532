// SPDX-License-Identifier: Apache-2.0
#include "tools/office/drills/rehearsal.h"

#include <sys/stat.h>

#include <algorithm>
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
#include "tools/common/target/folder.h"
#include "tools/office/drills/drill_limits.h"
#include "tools/office/drills/rehearsal_plan.h"
#include "tools/office/leftovers/past_drills.h"
#include "tools/office/leftovers/rehearsal_database.h"
#include "tools/office/leftovers/rehearsal_end.h"
#include "tools/office/leftovers/rehearsal_folder.h"
#include "tools/office/rebuild/database_builder.h"
#include "tools/office/rebuild/directory_builder.h"
#include "tools/office/rebuild/restored_office.h"
#include "tools/office/takeover/login.h"
#include "tools/office/takeover/readiness.h"

namespace kembar::admin {
namespace {

class RehearsalRun {
 public:
  RehearsalRun(const TakeoverSetting& setting, RehearsalPlan plan)
      : handle_(setting.handle), setting_(setting), plan_(std::move(plan)) {}

  Result<Rehearsed> Run(const AskPeople& ask) {
    const Status restored = Restore();
    drill_.seconds = SecondsSince(start_ns_);
    if (restored.ok()) handle_.audience()->Note(RehearsalTasks(handle_, plan_, password_tasks_));
    plan_.preflight.server.reset();  // people may restart PostgreSQL
    plan_.preflight.plan = {};
    if (restored.ok()) return Conclude(ask());
    if (const Status ended = EndAndTell(setting_, /*killed=*/false); !ended.ok())
      handle_.audience()->Warn(ended);
    return restored;
  }

  static Status EndAndTell(const TakeoverSetting& setting, bool killed) {
    ASSIGN_OR_RETURN(const std::vector<Msg> notes, EndRehearsal(setting, killed));
    for (const Msg& note : notes) setting.handle.audience()->Note(Msg("Note: {}", {note}));
    return {};
  }

 private:
  const RestorePlan& copy() const { return plan_.preflight.plan; }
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
    ASSIGN_OR_RETURN(const Examined found,
                     ExamineRestored(copy(), plan_.losses, office, handle_.audience()));
    drill_.rows += found.rows;
    drill_.files += found.files;
    plan_.losses.insert(plan_.losses.end(), found.losses.begin(), found.losses.end());
    for (const Check& stop : Obstacles(found.losses, Restoring::kRehearsal, facts().accept_loss))
      AddTrouble(stop.result.what());
    for (const Loss& loss : Noted(found.losses, Restoring::kRehearsal, facts().accept_loss))
      handle_.audience()->Note(Msg("Warning: {}", {LossText(ForPeople(loss))}));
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
    const DrillRoom room = RoomOfRestored(copy());
    state_.bytes = room.bytes;
    state_.files = room.files;
    if (facts().database) {
      state_.database = facts().database->name;
      ASSIGN_OR_RETURN(state_.system, SystemIdentifierOf(server()));
      ASSIGN_OR_RETURN(state_.earlier_oid, OidOfDatabase(server(), state_.database));
      state_.earlier_needs_consent = setting_.options.set_aside == state_.database;
    }
    if (facts().directory) {
      state_.dir = facts().directory->dir;
      state_.dir_is_default = setting_.options.dir.empty() && plan_.warm_dir.empty();
    }
    const LogView view = MakeLogView(handle_.cluster()->nodes(), handle_.log());
    drill_.age_seconds = AgeOfPlan(copy(), view.drills.log_begun_us, drill_.time_us);
    return Save();
  }

  // The node must go on taking the office's documents.
  Status CheckRoom(const std::string& dir, const DrillRoom& needed) const {
    ASSIGN_OR_RETURN(const DiskRoom disk, MeasureDisk(dir));
    ASSIGN_OR_RETURN(const client::NodeView* const node, handle_.Site(drill_.site));
    const std::string& of_node = node->status.disk().id();
    const bool shared = of_node.empty() || disk.id.empty() || of_node == disk.id;
    return CheckDrillRoom(dir, {disk.free_bytes, disk.free_inodes}, needed,
                          shared ? DrillReserve(0, node->status.room_needed_bytes()) : DrillRoom());
  }

  // It runs in the transaction that makes the roles.
  Status NoteNewRoles(const RolePlan& roles, const LocalRoles& before) {
    ASSIGN_OR_RETURN(const postgres::Rows all,
                     server().admin()->Query("SELECT rolname, oid FROM pg_roles"));
    for (const auto& row : all) {
      const std::string& name = postgres::Text(row[0]);
      const bool planned = roles.usable.contains(name) || name == kServiceUserName;
      if (name == WorkName(state_.log) || (planned && !before.contains(name)))
        state_.roles.push_back(postgres::Number(row[1]));
    }
    return Save();
  }

  Status RestoreRows() {
    Audience* const audience = handle_.audience();
    if (facts().database->free_bytes) {
      ASSIGN_OR_RETURN(const postgres::Value data,
                       server().admin()->QueryValue("SHOW data_directory"));
      RETURN_IF_ERROR(CheckRoom(postgres::Text(data), {.bytes = facts().database->bytes})
                          .WithHint(Msg("enlarge that disk")));
    }
    audience->Note(Msg("The rehearsal restores the database {}.", {state_.database}));
    ASSIGN_OR_RETURN(const auto log, restore::OpenLog(handle_));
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
    const FilesCopy& files = copy().files;
    const std::string& dir = state_.dir;
    handle_.audience()->Note(Msg("The rehearsal restores the files into {}.", {dir}));
    const documents::Arrangement arrangement = ArrangementHere(setting_, files, dir);
    // The database may have taken long, and somebody may have mounted the uploads meanwhile.
    ASSIGN_OR_RETURN(const auto log, restore::OpenLog(handle_));
    ASSIGN_OR_RETURN(const TargetInspection look,
                     LookThroughFolder(log.get(), dir, files.found.documents));
    if (look.occupant == Occupant::kInUse) return FolderRefusal(look, dir);
    RETURN_IF_ERROR(BorrowFolder(&state_, [this] { return Save(); }));
    ASSIGN_OR_RETURN(const DirectoryState empty, LookAtDirectory(files, arrangement, dir));
    ASSIGN_OR_RETURN(const std::vector<DiskFacts> disks, TryMounts(empty, arrangement, dir));
    for (const DiskFacts& disk : disks)
      RETURN_IF_ERROR(CheckRoom(disk.dir, {disk.bytes, disk.files}));
    documents::Fetcher fetcher(handle_.log(), {files.found.node});
    ASSIGN_OR_RETURN(const auto troubles, FillDirectory(&fetcher, files, arrangement, dir,
                                                        /*sync=*/true, handle_.audience()));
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
    ASSIGN_OR_RETURN(const PastDrills past, ReadPastDrills(handle_));
    const LogView view = MakeLogView(handle_.cluster()->nodes(), handle_.log());
    if (WouldMisleadOlderSite(past, drill_, ReleasesOf(view))) {
      handle_.audience()->Note(
          Msg("The answer is not recorded, because an older site would end the alarm of the failed "
              "drill."));
      return {};
    }
    return handle_.Put(kNoPackage, kDrillPrefix + drill_.site, EncodeDrill(drill_))
        .status()
        .Prepend(Msg("the answer cannot be recorded"));
  }

  Rehearsed Conclude(std::optional<bool> answer) {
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
    Json json = {{"database", OrNull(!state_.database.empty(), state_.database)},
                 {"dir", OrNull(!state_.dir.empty(), state_.dir)},
                 {"drill", OrNull(answer.has_value(), DrillJson(drill_))},
                 {"remarks", remarks},
                 {"losses", LossesJson(plan_.losses)}};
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

}  // namespace

Result<Rehearsed> Rehearse(const client::LogHandle& handle, const TakeoverOptions& options,
                           const AskPeople& ask) {
  if (std::error_code error;
      options.due && !std::filesystem::exists(options.config_dir + "/" + kTakeoverFile, error))
    return Rehearsed{};
  ASSIGN_OR_RETURN(const TakeoverSetting setting, CompleteOptions(handle, options));
  ::umask(022);  // as in a takeover
  ASSIGN_OR_RETURN(const Fd lock, LockRehearsal(setting.options.config_dir));
  RETURN_IF_ERROR(RehearsalRun::EndAndTell(setting, /*killed=*/true));
  ASSIGN_OR_RETURN(RehearsalPlan plan, PlanRehearsal(setting));
  if (options.remember) RETURN_IF_ERROR(RememberOptions(setting));
  return RehearsalRun(setting, std::move(plan)).Run(ask);
}

}  // namespace kembar::admin
