// SPDX-License-Identifier: Apache-2.0
#include "tools/office/drills/drill.h"

#include <absl/strings/str_join.h>
#include <fmt/core.h>

#include <algorithm>
#include <cmath>
#include <cstdlib>
#include <filesystem>
#include <optional>
#include <random>

#include "node/service/clock.h"
#include "node/service/language.h"
#include "replicator/base/utf8.h"
#include "replicator/log/record.h"
#include "tools/common/postgres/scratch_server.h"
#include "tools/common/settings/drill_file.h"
#include "tools/common/settings/saved_sites.h"
#include "tools/common/settings/takeover_file.h"
#include "tools/common/status/log_view.h"
#include "tools/common/target/folder.h"
#include "tools/office/drills/drill_limits.h"
#include "tools/office/leftovers/drill_records.h"
#include "tools/office/rebuild/database_builder.h"
#include "tools/office/rebuild/directory_builder.h"
#include "tools/office/rebuild/restored_office.h"
#include "tools/restore/plan/complete_recovery_point.h"
#include "tools/restore/plan/remote_plan.h"

namespace kembar::office {
namespace {

namespace fs = std::filesystem;

constexpr size_t kTroublesMax = 20;
constexpr size_t kTroubleBytesMax = 2'000;  // a function of the log can raise any text

// Whether the error leaves it unknown if the log can be restored.
bool IsInconclusive(const Status& status) {
  const Code code = status.code();
  return code == Code::kUnavailable || code == Code::kTimeout || code == Code::kFull ||
         code == Code::kIo || code == Code::kCancelled;
}

std::string ShortTrouble(const std::string& text) {
  return text.size() <= kTroubleBytesMax ? text
                                         : ReadableText(text.substr(0, kTroubleBytesMax)) + "…";
}

// Formats the rows as psql -At prints them.
std::string TextOf(const postgres::Rows& rows) {
  return absl::StrJoin(rows, "\n", [](std::string* text, const auto& row) {
    for (const postgres::Value& value : row) {
      *text += (&value == &row.front() ? "" : "|") + postgres::Text(value);
    }
  });
}

// Restores the copy of the site that --at names into a temporary database and directory, compares
// them with the log, and deletes them. It restores with the code of a takeover.
class DrillRun {
 public:
  DrillRun(const client::LogHandle& handle, const DrillOptions& options)
      : handle_(handle), options_(options) {}

  // It fails only for a wrong folder. Any other error becomes a part of the result.
  Result<Drill> Run() {
    Status status = Prepare();
    if (wrong_folder_) return status;
    const bool prepared = status.ok();
    if (prepared && plan_.database)
      status = RestoreRows().Prepend(Msg::Plain(plan_.database->source()));
    if (status.ok()) status = RestoreFiles().Prepend(Msg("documents"));
    drill_.seconds = SecondsSince(start_ns_);
    const Status stopped = watch_ ? watch_->reason() : Status();
    watch_.reset();
    if (!stopped.ok()) status = stopped;
    if (prepared) CheckLimits(/*with_time=*/stopped.ok());
    if (!prepared) drill_.as_of = 0;  // nothing was restored
    if (status.ok()) return drill_;
    // kFailed says that the copy is bad or too slow to restore. kImpossible says only that the
    // drill could not run. The watchdog gives kTimeout for the time limit.
    const bool failed = drill_.result == DrillResult::kFailed || stopped.code() == Code::kTimeout ||
                        (prepared && !IsInconclusive(status));
    drill_.result = failed ? DrillResult::kFailed : DrillResult::kImpossible;
    drill_.troubles.insert(drill_.troubles.begin(), ShortTrouble(status.ToString()));
    return drill_;
  }

  const restore::Losses& losses() const { return plan_.losses; }

 private:
  // Prepares everything that the drill needs. A failure here says nothing about the log.
  Status Prepare() {
    ASSIGN_OR_RETURN(config_, common::ReadDrillConfig(options_.config));
    const std::string config_dir =
        options_.config.empty() ? common::kConfigDir : fs::absolute(options_.config).parent_path();
    ASSIGN_OR_RETURN(const common::TakeoverConfig takeover, common::ReadTakeoverConfig(config_dir));
    extensions_ = takeover.options.extensions;
    RETURN_IF_ERROR(handle_.Open());
    const std::string& name = handle_.log();
    const client::NodeView* const node = handle_.cluster()->Find(drill_.site);
    const v1::LogStatus* const status = node == nullptr ? nullptr : node->Log(name);
    if (status == nullptr) {
      return {Code::kUnavailable,
              Msg("{} is not responding, or does not hold {}", {drill_.site, name})};
    }
    const DrillSpace reserve =
        DrillReserve(config_.reserve_bytes, node->status.room_needed_bytes());
    const common::LogView view = common::MakeLogView(handle_.cluster()->nodes(), name);
    ASSIGN_OR_RETURN(log_, history::OpenLog(handle_));
    const Status unused = common::CheckFolderIsUnused(log_.get(), options_.directory);
    wrong_folder_ = unused.code() == Code::kPrecondition;
    RETURN_IF_ERROR(unused);
    RETURN_IF_ERROR(Plan(*status, view.verdict.safe_until_us));
    drill_.as_of = plan_.index;
    drill_.age_seconds = AgeOfPlan(plan_, status->begun_us(), drill_.time_us);
    RETURN_IF_ERROR(TakeSample());
    const DrillSpace needed = SpaceOfRestored(plan_);
    ASSIGN_OR_RETURN(const DrillSpace free, MeasureDrillSpace(options_.directory));
    RETURN_IF_ERROR(CheckDrillSpace(options_.directory, free, needed, reserve));
    std::string programs = plan_.database ? options_.programs : "";
    if (plan_.database && programs.empty()) {
      ASSIGN_OR_RETURN(programs, postgres::FindServerPrograms());
    }
    ASSIGN_OR_RETURN(scratch_, postgres::ScratchServer::Make(options_.directory, programs));
    Watch(reserve, DrillSeconds(config_.seconds_max, needed));
    return {};
  }

  // Leaves only a sample of the files in the copy, if the site has chosen that.
  Status TakeSample() {
    std::vector<files::PlacedDocument>& files = plan_.files.found.documents;
    const auto is_own = [](const auto& one) { return files::IsOwnFile(one.document.path); };
    const int64_t count = std::ssize(files) - std::ranges::count_if(files, is_own);
    if (config_.sample_files == 0 || count <= config_.sample_files) return {};
    ASSIGN_OR_RETURN(const DrillRecords drill_records, ReadDrillRecords(handle_));
    if (HasFailedDrill(drill_records)) {
      handle_.audience()->Note(
          Msg("This drill restores all files, because an earlier one has failed."));
      return {};
    }
    std::erase_if(files, is_own);
    std::vector<files::PlacedDocument> sample(static_cast<size_t>(config_.sample_files));
    std::sample(files.begin(), files.end(), sample.begin(), sample.size(),
                std::mt19937(std::random_device()()));
    files = std::move(sample);
    drill_.kind = DrillKind::kSample;
    return {};
  }

  // No setting of the server could end what a function of the log does, so the server is stopped.
  void Watch(const DrillSpace& reserve, int64_t seconds) {
    const client::Millis allowed = std::chrono::seconds(std::min<int64_t>(seconds, INT32_MAX));
    const client::Millis spent((MonoNs() - start_ns_) / kMsNs);
    watch_.emplace(DrillWatchdog::Limits{options_.directory, reserve, seconds,
                                         client::Deadline::After(allowed - spent)},
                   [this] { scratch_->StopServer(); });
  }

  void CheckLimits(bool with_time) {
    const auto beyond = [](double value, int64_t allowed) {
      return allowed != 0 && value > static_cast<double>(allowed);
    };
    if (with_time && beyond(drill_.seconds, config_.seconds_max))
      AddTrouble(Msg("restoring took {} s, and {} are allowed",
                     {static_cast<int64_t>(drill_.seconds), config_.seconds_max}));
    if (beyond(drill_.age_seconds, config_.age_seconds_max))
      AddTrouble(Msg("the age of the recovery point was {} s, and {} are allowed",
                     {static_cast<int64_t>(drill_.age_seconds), config_.age_seconds_max}));
    if (troubles_ <= kTroublesMax) return;
    drill_.troubles.push_back(Msg("and {} more", {troubles_ - kTroublesMax}).English());
  }

  // Plans the restore. After a migration, the log has only a part of a table until the agent has
  // read it again. `half` is that loss, and `instead` an earlier recovery point without it. Unknown
  // values older than kRereadingMaxUs are a fault and no migration, so the drill does not step back
  // for them. Nor does it if there is a gap.
  Status Plan(const v1::LogStatus& here, int64_t mirrored_until_us) {
    ASSIGN_OR_RETURN(restore::PlanRequest request, restore::RequestAtSite(handle_, {}));
    // The own recovery point of a primary that runs ahead rests on records that no drill reads.
    const auto is_unread = [&request](const auto& one) { return one.last_index() > request.last; };
    if (here.role() == v1::ROLE_PRIMARY && std::ranges::any_of(here.sources(), is_unread))
      request.safe_until_us = std::min(request.safe_until_us, mirrored_until_us);
    ASSIGN_OR_RETURN(plan_, restore::MakePlan(handle_, request));
    const restore::Loss* half = restore::FindLoss(plan_.losses, restore::LossKind::kAwaitsCopy);
    if (half == nullptr) half = restore::FindLoss(plan_.losses, restore::LossKind::kUnknownValues);
    if (half != nullptr && half->instead &&
        restore::FindLoss(plan_.losses, restore::LossKind::kGap) == nullptr &&
        (half->kind == restore::LossKind::kAwaitsCopy ||
         half->instead->time_us >
             plan_.database->captured.boundary.time_us - restore::kRereadingMaxUs)) {
      handle_.audience()->Note(Msg(
          "SPSE has just changed a table, so the drill uses the recovery point before that, {}.",
          {TimestampMsg(half->instead->time_us)}));
      request.as_of = history::AtIndex(half->instead->as_of);
      plan_ = {};  // two lists of files would need twice the memory
      ASSIGN_OR_RETURN(plan_, restore::MakePlan(handle_, request));
    }
    handle_.audience()->Note(restore::PlanText(
        plan_.notes,
        restore::NonBlockingLosses(plan_.losses, restore::RestoreKind::kDrill, false)));
    // A loss with the policy kWait means that the drill cannot run. A gap still makes it fail.
    for (const restore::Loss& loss : plan_.losses) {
      if (restore::PolicyOf(loss.kind, restore::RestoreKind::kDrill) != restore::LossPolicy::kWait)
        continue;
      if (const restore::Loss* const gap = restore::FindLoss(plan_.losses, restore::LossKind::kGap))
        AddTrouble(gap->what);
      return {Code::kUnavailable, loss.what};
    }
    AddLosses(std::exchange(plan_.losses, {}));
    return {};
  }

  void AddLosses(const restore::Losses& found) {
    plan_.losses.insert(plan_.losses.end(), found.begin(), found.end());
    for (const CheckResult& stop :
         restore::BlockingLosses(found, restore::RestoreKind::kDrill, false))
      AddTrouble(stop.result.what());
  }

  Status Examine(const RestoredOffice& office) {
    ASSIGN_OR_RETURN(const RestoredOfficeReport found,
                     ExamineRestored(plan_, plan_.losses, office, handle_.audience()));
    drill_.rows += found.rows;
    drill_.files += found.files;
    AddLosses(found.losses);
    return {};
  }

  // The log keeps it in English. What fails after the drill was stopped says nothing about the log.
  void AddTrouble(const Msg& text) {
    if (watch_ && !watch_->reason().ok()) return;
    drill_.result = DrillResult::kFailed;
    if (++troubles_ <= kTroublesMax) drill_.troubles.push_back(ShortTrouble(text.English()));
  }

  // ---- Rows ----

  Status RestoreRows() {
    const restore::DatabaseCopy& copy = *plan_.database;
    ASSIGN_OR_RETURN(
        const TargetServer server,
        TargetServer::Open(scratch_->Dsn(postgres::ScratchServer::kSuperuser, "postgres"), ""));
    // Privileges may name this role, which every installed server has.
    RETURN_IF_ERROR(server.admin()->Execute("CREATE ROLE postgres SUPERUSER"));
    const std::string name = WorkName(handle_.log());
    DatabaseBuilder builder(&server, log_.get(), &copy, name, /*trust_schema=*/false);
    // A drill shares its machine with the node, and its server writes no WAL for one transaction.
    builder.UseOneConnection();
    RETURN_IF_ERROR(builder.Begin());
    RETURN_IF_ERROR(
        builder.Create(extensions_, handle_.audience()->Progress(Msg("Database, in records")))
            .status());
    RETURN_IF_ERROR(Examine({&builder, name, builder.TakeRefused()}));
    ASSIGN_OR_RETURN(const std::string dsn, builder.WorkerDsn(name));
    RETURN_IF_ERROR(RunChecks(dsn));
    RETURN_IF_ERROR(builder.Finish(name));
    return Examine({.refused = builder.TakeRefused()});
  }

  Status RunChecks(const std::string& dsn) {
    ASSIGN_OR_RETURN(const auto connection, postgres::Connection::Open({.dsn = dsn}));
    RETURN_IF_ERROR(restore::SetSearchPath(connection.get()));
    for (const common::DrillCheck& check : config_.checks) {
      if (!check.log.empty() && check.log != handle_.log()) continue;
      const Result<postgres::Rows> rows = connection->Query(check.sql);
      const std::string answer = rows.ok() ? TextOf(*rows) : rows.status().message();
      if (rows.ok() && answer == check.expect) continue;
      AddTrouble(Msg("{} gives {}, not {}", {check.sql, answer, check.expect}));
    }
    return {};
  }

  // ---- Documents ----

  // Restores only from this site, because the other one may be lost.
  Status RestoreFiles() {
    const restore::DocumentSnapshot& found = plan_.files.found;
    client::Fetcher fetcher(handle_.log(), {found.node}, client::Fetcher::kSilence,
                            watch_->token());
    const std::string directory = scratch_->directory() + "/documents";
    // The readiness says whether this server has the application's user. Any user will do here.
    const files::OwnershipPlan arrangement =
        ArrangementOf(plan_.files, std::nullopt, files::LocalOwner("nobody"));
    const auto keeps = restore::ProbeDisk(directory, arrangement.others);
    if (!keeps.ok()) return {Code::kIo, keeps.status().what()};
    ASSIGN_OR_RETURN(auto troubles, FillDirectory(&fetcher, plan_.files, arrangement, directory,
                                                  /*sync=*/false, handle_.audience()));
    return Examine({.dir = directory,
                    .arrangement = arrangement,
                    .keeps = *keeps,
                    .unwritten = std::move(troubles),
                    .is_scratch = true,
                    .stop = watch_->token()});
  }

  const client::LogHandle handle_;
  const DrillOptions& options_;
  Drill drill_{.site = handle_.at(), .time_us = WallUs()};
  common::DrillConfig config_;
  bool wrong_folder_ = false;
  std::vector<std::string> extensions_;  // that the operator has agreed to
  std::unique_ptr<history::LogReader> log_;
  restore::RestorePlan plan_;
  std::unique_ptr<postgres::ScratchServer> scratch_;
  std::optional<DrillWatchdog> watch_;  // it uses scratch_
  const int64_t start_ns_ = MonoNs();
  uint64_t troubles_ = 0;  // counts all troubles, also those beyond kTroublesMax
};

// Chooses the mirror with the most records, because the primary serves SPSE; otherwise any node.
Result<std::string> SiteToTry(const client::LogHandle& handle) {
  if (!handle.at().empty()) return handle.at();
  RETURN_IF_ERROR(handle.Open());
  const common::LogView view = common::MakeLogView(handle.cluster()->nodes(), handle.log());
  if (const common::NodeRow* mirror = common::BestMirror(view)) return mirror->name;
  ASSIGN_OR_RETURN(const client::NodeView* best, handle.BestNode());
  return best->name;
}

}  // namespace

Result<DrillOutcome> DrillAndRecord(const client::LogHandle& handle, const DrillOptions& options) {
  ASSIGN_OR_RETURN(const std::string site, SiteToTry(handle));
  DrillOutcome done;
  {  // all that was restored is deleted before the record needs disk space
    DrillRun driller(handle.At(site), options);
    ASSIGN_OR_RETURN(done.drill, driller.Run());
    done.losses = driller.losses();
  }
  const Drill& drill = done.drill;
  const auto recorded = handle.Put(kNoPackage, kDrillPrefix + drill.site, EncodeDrill(drill));
  RETURN_IF_ERROR(recorded.status().Prepend(
      Msg("the drill {}, but cannot be recorded", {DrillResultMsg(drill)})));
  return done;
}

std::vector<std::string> LogsDueForDrill(const client::NodeView& node, int64_t every_days) {
  std::vector<std::string> due;
  for (const v1::LogStatus& log : node.status.logs()) {
    if (node.MakesAnIndex(log.log())) continue;  // its drill comes in the next night
    if (log.role() == v1::ROLE_MIRROR && IsDrillDue(common::DrillsOf(log), every_days, WallUs()))
      due.push_back(log.log());
  }
  std::ranges::shuffle(due, std::mt19937(std::random_device()()));
  std::stable_partition(due.begin(), due.end(), [&node](const std::string& log) {
    return common::DrillsOf(*node.Log(log)).last.result == DrillResult::kPassed;
  });
  return due;
}

}  // namespace kembar::office
