// SPDX-License-Identifier: Apache-2.0
#include "tools/office/move/plan.h"

#include <algorithm>
#include <filesystem>
#include <utility>

#include "node/service/clock.h"
#include "tools/common/settings/site_edits.h"
#include "tools/common/settings/writer_instance.h"
#include "tools/common/status/log_view.h"
#include "tools/common/target/database.h"
#include "tools/common/target/evidence.h"
#include "tools/common/target/folder.h"
#include "tools/common/target/handover.h"
#include "tools/common/target/target_state_report.h"
#include "tools/office/move/plan_text.h"
#include "tools/office/move/revert_takeover.h"
#include "tools/office/rebuild/local_files.h"
#include "tools/office/site/local_postgres.h"
#include "tools/office/site/this_server.h"
#include "tools/office/switching/late_data.h"
#include "tools/office/switching/split_brain.h"
#include "tools/office/takeover/leave.h"
#include "tools/restore/plan/incidents.h"
#include "tools/restore/plan/remote_plan.h"

namespace kembar::office {
namespace {

Result<common::AgentFile> ReadOwnAgentFile() {
  std::error_code error;
  if (std::filesystem::exists(common::AgentFilePath(), error))
    return common::ReadAgentFile(common::AgentFilePath());
  const std::string retired = std::string(common::kConfigDir) + "/" + kRetiredAgentFile;
  return Status(Code::kNotFound, Msg("this server has no agent, so it has no source to move"),
                std::filesystem::exists(retired, error)
                    ? Msg("if SPSE still works here: mv {} {}", {retired, common::AgentFilePath()})
                    : Msg("type the command on SPSE's server"));
}

// Gathers the MoveFacts of each source: who its writer is, and how the named database or folder
// differs from the log. JudgeMove decides from them. A source "returns" if a takeover has moved it
// away from this server, and the move takes that back.
class MovePlanner {
 public:
  MovePlanner(const NamedPlaces& named, MovePlan* plan)
      : named_(named), plan_(*plan), handle_(plan->handle), config_(plan->file.config) {}

  Status Run() {
    RETURN_IF_ERROR(CheckOptions());
    RETURN_IF_ERROR(handle_.Open());
    view_ = common::MakeLogView(handle_.cluster()->nodes(), handle_.log());
    RETURN_IF_ERROR(CheckOnePrimary());
    plan_.diverged = DivergedSite(handle_);
    if (!plan_.diverged.empty() && plan_.diverged != plan_.site)
      handle_ = handle_.At(plan_.diverged);
    ASSIGN_OR_RETURN(log_, history::OpenLog(handle_));
    ASSIGN_OR_RETURN(open_, restore::OpenIncidents(handle_));
    plan_.doubts = GatherDoubtEvidence(handle_, view_, &config_);
    handle_.audience()->Note(DoubtsText(plan_));
    RETURN_IF_ERROR(ChooseSources());
    RETURN_IF_ERROR(AwaitOtherSite());
    for (PlannedSource& one : plan_.sources)
      RETURN_IF_ERROR(one.is_database() ? ExamineDatabase(&one) : ExamineFolder(&one));
    RETURN_IF_ERROR(Judge());
    RETURN_IF_ERROR(CheckSynchronousCommit());
    return EditAgentFile();
  }

 private:
  Status CheckOptions() const {
    const bool lacks_database = !named_.database.empty() && !config_.postgres;
    if (lacks_database || (!named_.folder.empty() && !config_.documents) ||
        (!config_.postgres && !config_.documents)) {
      return {Code::kInvalid,
              Msg("{} has no section {}, so there is no such source to move",
                  {common::AgentFilePath(), lacks_database ? "[postgres]" : "[documents]"})};
    }
    if (!named_.folder.empty() && !named_.folder.starts_with('/'))
      return {Code::kInvalid, Msg("{} does not begin with /", {named_.folder})};
    return {};
  }

  Status CheckOnePrimary() const {
    const auto primaries = std::ranges::count_if(handle_.cluster()->nodes(), [&](const auto& node) {
      const v1::LogStatus* const log = node.Log(handle_.log());
      return log != nullptr && log->role() == v1::ROLE_PRIMARY;
    });
    if (primaries == 1) return {};
    return {Code::kUnavailable,
            primaries == 0 ? Msg("log {} has no reachable primary", {handle_.log()})
                           : Msg("log {} has two primary sites", {handle_.log()}),
            Msg::Plain("kembarctl status")};
  }

  // A takeover is taken back as a whole. Otherwise the options say which sources are meant.
  Status ChooseSources() {
    if (config_.postgres) plan_.sources.push_back({config_.postgres->Source()});
    if (config_.documents) plan_.sources.push_back({config_.documents->options.Source()});
    for (PlannedSource& one : plan_.sources) RETURN_IF_ERROR(FindWriter(&one));
    ASSIGN_OR_RETURN(const TakeoverHistory history, ReadTakeoverHistory(handle_));
    const bool returns = std::ranges::any_of(plan_.sources, &PlannedSource::returns);
    if (!returns && !plan_.diverged.empty()) {
      return {Code::kPrecondition,
              Msg("the sites of log {} contradict each other, and no takeover explains that",
                  {handle_.log()}),
              Msg::Plain("kembarctl status")};
    }
    // The oldest first. A later takeover by this site ends that of the other one, unless a source
    // has still to return, as after an interrupted run (RecordReturn writes such a takeover).
    for (const auto& [stopped_at, takeover] : history.takeovers) {
      if (takeover.site != plan_.site && !plan_.site.empty()) {
        plan_.other_site = takeover.site;
      } else if (!returns) {
        plan_.other_site.clear();
      }
    }
    if (returns || (named_.database.empty() && named_.folder.empty())) return {};
    plan_.other_site.clear();
    std::erase_if(plan_.sources, [this](const PlannedSource& one) {
      return one.is_database() ? named_.database.empty() : named_.folder.empty();
    });
    return {};
  }

  // A copy of this machine has its identity. But then the agent of the original answers.
  Result<bool> IsOwnWriter(PlannedSource* one) const {
    const auto runs_here = [one] {
      return common::IsInstanceOfProcess(one->items.claim.value_or(WriterClaim()).instance,
                                         DaemonProcess("kembar-agent", common::AgentFilePath()));
    };
    if (!one->items.claim || runs_here()) return true;
    const WriterInstance self = common::InstanceOfThisProcess(),
                         writer = one->items.claim->instance;
    if (writer.machine != self.machine) return false;
    if (common::HasEnded(writer, self) || !plan_.diverged.empty()) return true;
    ASSIGN_OR_RETURN(const bool answers, common::WriterAnswers(handle_, one->source));
    ASSIGN_OR_RETURN(one->items, common::ReadWriterItems(log_.get(), one->source));
    return !answers || runs_here();
  }

  Status FindWriter(PlannedSource* one) {
    MoveFacts& facts = one->facts;
    ASSIGN_OR_RETURN(one->items, common::ReadWriterItems(log_.get(), one->source));
    ASSIGN_OR_RETURN(const bool is_own, IsOwnWriter(one));
    facts.stopped = one->items.IsStopped();
    // `permitted`: a person has typed `source move` without a host. The orders of this command name
    // a host, and must not lift a refusal of its next run.
    facts.permitted = one->items.IsMoving(WallUs()) && one->items.move->host.empty();
    facts.in_doubt = std::ranges::count(plan_.doubts, one->source, &DoubtEvidence::source) > 0;
    for (const Incident& incident : open_) {
      if (incident.source != one->source || std::exchange(facts.open_incident, true)) continue;
      one->compared_at = incident.last_good_index;
    }
    if (is_own) return {};
    ASSIGN_OR_RETURN(const auto takeover, FindTakeoverFromHere(handle_, one->source, plan_.site));
    facts.writer =
        takeover && !plan_.site.empty() ? WriterSite::kTakenOver : WriterSite::kOtherServer;
    if (!takeover) return {};
    // This server can only have what the log had at the takeover. Later work counts as displaced.
    one->compared_at = takeover->as_of;
    ASSIGN_OR_RETURN(const std::vector<Incident> incidents, restore::AllIncidents(handle_));
    facts.went_back = MayFollowBreakIn(*takeover, incidents);
    return {};
  }

  // The list of displaced bids must be complete, so the other agents catch up first.
  Status AwaitOtherSite() {
    for (PlannedSource& one : plan_.sources) {
      if (one.facts.writer == WriterSite::kThisServer) continue;
      // These refusals need no comparison.
      RETURN_IF_ERROR(RefusalOfMove(plan_, one, JudgeMove(one.facts)));
      const bool was_stopped_by_us = one.items.IsStopped() && one.items.IsMoving(WallUs()) &&
                                     one.items.move->host == client::HostName();
      if (!was_stopped_by_us) plan_.to_stop.insert(one.source);
    }
    if (plan_.to_stop.empty() || !plan_.diverged.empty()) return {};
    RETURN_IF_ERROR(AwaitOtherAgents(handle_, plan_.to_stop));
    ASSIGN_OR_RETURN(const restore::PlanRequest now, restore::RequestAtSite(handle_, {}));
    plan_.seen_to = now.last;
    plan_.seen_ms = MonoMs();
    return {};
  }

  Status ExamineDatabase(PlannedSource* one) {
    ASSIGN_OR_RETURN(NamedDatabase named, FindNamedDatabase(config_, named_.database));
    ASSIGN_OR_RETURN(const DatabaseIdentity identity,
                     IdentifyDatabase(log_.get(), *config_.postgres, named.connection.get()));
    if (identity.is_replaced && !one->returns()) RETURN_IF_ERROR(PrepareReplacement(&named));
    postgres::Connection* const connection = named.connection.get();
    resynchronises_ = identity.is_replaced || !identity.has_slot || one->returns();
    ASSIGN_OR_RETURN(plan_.unblock_commits, CommandToUnblockCommits(*config_.postgres, connection));
    one->setting = named.dsn;
    one->place = connection->where();
    ASSIGN_OR_RETURN(const postgres::Value name,
                     connection->QueryValue("SELECT current_database()"));
    ASSIGN_OR_RETURN(const common::TargetInspection inspection,
                     common::InspectDatabase(log_.get(), connection, postgres::Text(name)));
    if (inspection.target_office == common::TargetOffice::kAnotherOffice)
      return common::DatabaseRefusal(inspection);
    if (inspection.warm) return RefusalOfWarmStandby(one->place);
    one->facts.is_ours = inspection.target_office == common::TargetOffice::kThisOffice;
    // A database that has only lost data is still the recorded one. The agent opens an incident.
    one->facts.is_recorded = !identity.is_replaced &&
                             one->items.claim.value_or(WriterClaim()).instance.place == one->place;
    const bool has_new_address = named.dsn != config_.postgres->dsn;
    if (has_new_address || identity.is_replaced) {
      ASSIGN_OR_RETURN(OldDatabase old, InspectOldDatabase(*config_.postgres, connection));
      one->facts.old_place_works = has_new_address && old.exists && !old.is_same;
      if (old.server || !one->facts.is_recorded) plan_.old_database = std::move(old);
    }
    ASSIGN_OR_RETURN(ComparedPlace compared,
                     CompareNamedDatabase(handle_, one->source, one->compared_at, connection));
    Take(std::move(compared), one);
    named.connection.reset();  // its snapshot would block a new replication slot
    plan_.database = std::move(named);
    return {};
  }

  Status ExamineFolder(PlannedSource* one) {
    files::SourceOptions folder = config_.documents->options;
    const std::string old = folder.dir;
    if (!named_.folder.empty() && !common::NameOnePlace(named_.folder, old, /*is_database=*/false))
      folder.dir = named_.folder;
    one->setting = one->place = folder.dir;
    ASSIGN_OR_RETURN(const files::Tree tree, files::Tree::Open(folder.dir));
    ASSIGN_OR_RETURN(const common::TargetInspection inspection,
                     common::InspectFolderToRepair(log_.get(), folder.dir));
    if (inspection.warm) return RefusalOfWarmStandby(folder.dir);
    const WriterInstance writer = one->items.claim.value_or(WriterClaim()).instance;
    one->facts.is_recorded =
        writer.place == folder.dir &&
        writer.object == std::to_string(tree.id().first) + ":" + std::to_string(tree.id().second);
    const Result<files::Tree> old_tree = files::Tree::Open(old);
    one->facts.old_place_works = old_tree.ok() && old_tree->id() != tree.id();
    ASSIGN_OR_RETURN(ComparedPlace compared, CompareNamedFolder(handle_, folder, one->compared_at));
    Take(std::move(compared), one);
    return {};
  }

  void Take(ComparedPlace compared, PlannedSource* one) const {
    one->facts.difference = std::move(compared.difference);
    if (!one->returns()) return;
    const WriterInstance other = one->items.claim.value_or(WriterClaim()).instance;
    const std::string name =
        one->is_database() ? postgres::KeywordsOf(other.place)["dbname"] : other.place;
    one->displaced = {.source = one->source,
                      .site = plan_.site,
                      .where = other.host + ":" + name,
                      .given_up = true,
                      .packages = std::move(compared.displaced.packages)};
  }

  Status Judge() {
    // JudgeMove refuses a return that displaces work of the other site, but brings none of its own.
    // A source that does not return counts as work of its own.
    const bool has_new_work = std::ranges::any_of(plan_.sources, [](const PlannedSource& one) {
      return one.facts.difference.added > 0 || !one.returns();
    });
    const bool displaces_work = !plan_.Displaced().Late().empty();
    Status refusal;
    for (PlannedSource& one : plan_.sources) {
      one.facts.has_new_work = has_new_work;
      one.facts.displaces_work = displaces_work;
      one.verdict = JudgeMove(one.facts);
      if (refusal.ok()) refusal = RefusalOfMove(plan_, one, one.verdict);
    }
    if (!refusal.ok()) handle_.audience()->Note(DifferencesText(plan_));
    return refusal;
  }

  // A new slot waits for the running commits, and those would wait for the agent.
  Status CheckSynchronousCommit() {
    if (resynchronises_ && !plan_.unblock_commits.empty()) return RefusalOfSynchronousCommit(plan_);
    if (plan_.database || !config_.postgres) return {};
    // The move of a folder restarts the agent too. It is allowed while PostgreSQL is down.
    const auto server = LogInAsService(config_.postgres->dsn);
    if (!server.ok()) return {};
    ASSIGN_OR_RETURN(plan_.unblock_commits,
                     CommandToUnblockCommits(*config_.postgres, server->get()));
    return {};
  }

  Status EditAgentFile() {
    plan_.new_text = plan_.file.text;
    for (const PlannedSource& one : plan_.sources) {
      const std::string& present = one.is_database() ? plan_.file.dsn : plan_.file.documents;
      if (one.setting.empty() || one.setting == present) continue;
      ASSIGN_OR_RETURN(plan_.new_text,
                       common::WithSourcePlace(plan_.new_text, one.is_database(), one.setting)
                           .Prepend(Msg::Plain(common::AgentFilePath())));
    }
    // The agent is restarted, and would not start with a mistake in any other key.
    return common::ParseConfig(plan_.new_text, common::AgentFilePath()).status();
  }

  const NamedPlaces& named_;
  MovePlan& plan_;
  client::LogHandle handle_;  // it reads the log that has the takeover
  const common::AgentConfig& config_;
  common::LogView view_;
  std::unique_ptr<history::LogReader> log_;
  std::vector<Incident> open_;
  bool resynchronises_ = false;  // the agent cannot simply continue the stream of the database
};

}  // namespace

TakeoverHistory MovePlan::Displaced() const {
  TakeoverHistory history;
  for (const PlannedSource& one : sources) {
    if (one.returns()) history.finds[one.source] = one.displaced;
  }
  return history;
}

Result<MovePlan> PlanMove(const client::LogHandle& handle, const NamedPlaces& named) {
  ASSIGN_OR_RETURN(common::AgentFile file, ReadOwnAgentFile());
  MovePlan plan{HandleOfAgent(handle, file), named.site, std::move(file)};
  RETURN_IF_ERROR(MovePlanner(named, &plan).Run());
  return plan;
}

}  // namespace kembar::office
