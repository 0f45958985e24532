// SPDX-License-Identifier: Apache-2.0
#include "tools/office/drills/rehearsal_plan.h"

#include <algorithm>

#include "node/service/language.h"
#include "replicator/log/record.h"
#include "replicator/schema/percent.h"
#include "replicator/text/file_names.h"
#include "replicator/text/paragraphs.h"
#include "tools/common/client/package_labels.h"
#include "tools/office/leftovers/rehearsal_database.h"
#include "tools/office/leftovers/rehearsal_folder.h"
#include "tools/office/rebuild/database_builder.h"
#include "tools/office/takeover/journal.h"
#include "tools/office/takeover/login.h"
#include "tools/office/takeover/readiness.h"
#include "tools/restore/plan/incidents.h"

namespace kembar::office {
namespace {

// Another name or another folder does not help, because the SPSE of this server is the real one.
Result<bool> IsRecordedHere(const TakeoverSetting& setting, const Preflight& preflight) {
  if (preflight.runs_here) return true;
  if (!preflight.facts.database) return false;
  const std::string& chosen = preflight.facts.database->name;
  ASSIGN_OR_RETURN(const auto log, history::OpenLog(setting.handle));
  // `place.second` is the name under which the database was last recorded.
  for (const std::string& name : std::set{chosen, preflight.place.second}) {
    ASSIGN_OR_RETURN(const common::TargetInspection inspection,
                     preflight.server->Inspect(log.get(), name));
    if (inspection.occupant == common::Occupant::kInUse && !inspection.warm &&
        (name == chosen || inspection.target_office == common::TargetOffice::kThisOffice))
      return true;
  }
  return false;
}

Status RefuseOwnServer() {
  return {Code::kPrecondition, Msg("SPSE is recorded on this server, so no rehearsal may run here"),
          Msg("rehearse at the other site; if the office has left this server: kembarctl source "
              "leave")};
}

Status CheckServerIsFree(const TakeoverSetting& setting, const Preflight& preflight) {
  const TakeoverFacts& facts = preflight.facts;
  if (facts.database) RETURN_IF_ERROR(facts.database->trouble);
  ASSIGN_OR_RETURN(const auto writers, ReadWriters(setting.handle));
  ASSIGN_OR_RETURN(const bool recorded, IsRecordedHere(setting, preflight));
  if (recorded) return RefuseOwnServer();
  ASSIGN_OR_RETURN(const TakeoverJournal journal, ReadJournal(setting.options.config_dir));
  if (!journal.log.empty() && journal.progress.phase != TakeoverPhase::kFinished &&
      IsCurrent(journal, writers) && !IsTaken(journal, writers)) {
    return {Code::kPrecondition,
            Msg("a takeover has begun on this server, so no rehearsal may run here")};
  }
  if (facts.database || facts.directory) return {};
  return {Code::kPrecondition, Msg("the log holds no database and no directory yet")};
}

Status AvoidWarmStandbys(TakeoverSetting setting, RehearsalPlan* plan) {
  const TakeoverFacts& facts = plan->preflight.facts;
  if (facts.database) {
    const std::string& name = facts.database->name;
    ASSIGN_OR_RETURN(const bool warm, IsWarmDatabase(*plan->preflight.server, name));
    // An agent that has not begun may be about to fill this database.
    const bool may_be_warm = facts.database->standby.empty() &&
                             facts.database->occupant != common::Occupant::kNone &&
                             setting.local.KeepsWarmDatabase();
    if (warm || may_be_warm) {
      plan->warm_database = name;
      setting.options.database = NameWithSuffix(name, "_rehearsal");
    }
  }
  if (facts.directory &&
      (facts.directory->warm || DirectoriesOverlap(facts.directory->dir, setting.local.warm_dir))) {
    plan->warm_dir = facts.directory->dir;
    setting.options.dir = plan->warm_dir + ".rehearsal";
    if (DirectoriesOverlap(setting.options.dir, setting.local.warm_dir)) {
      return {Code::kPrecondition,
              Msg("a rehearsal in {} would touch a warm standby", {plan->warm_dir}),
              Msg("--dir names another directory")};
    }
  }
  if (plan->warm_database.empty() && plan->warm_dir.empty()) return {};
  ASSIGN_OR_RETURN(plan->preflight,
                   RunPreflight(setting, std::move(plan->preflight.plan), /*resumed=*/false));
  return CheckServerIsFree(setting, plan->preflight);
}

// A rehearsal uses no warm standby, starts and stops no agent, and adds no user.
TakeoverAgenda JudgeForRehearsal(TakeoverFacts facts, const restore::Losses& losses) {
  facts.no_start = true;
  if (facts.database) facts.database->standby.clear();
  if (facts.directory) facts.directory->can_add_user = false;
  if (facts.directory && facts.directory->shared)
    facts.directory->occupant = common::Occupant::kInUse;
  return MakeAgenda(facts, losses, restore::RestoreKind::kRehearsal);
}

// Names the oldest file of a package, because a new one may be a sealed bid.
Msg OpeningTask(const client::LogHandle& handle, const restore::RestorePlan& copy) {
  const restore::DocumentSnapshot& found = copy.files.found;
  const Document* oldest = nullptr;
  std::string package;
  const auto item_of = [](const Document& one) { return DocumentItem(EncodePath(one.path)); };
  for (const files::PlacedDocument& placed : found.documents) {
    const Document& document = placed.document;
    if (document.size == 0 || (oldest != nullptr && document.mtime_ns >= oldest->mtime_ns))
      continue;
    const auto needing = found.referenced.packages.find(IdOfName(item_of(document)));
    const bool by_rows = needing != found.referenced.packages.end() && !needing->second.empty();
    const std::string& holder = by_rows ? needing->second.front() : placed.package;
    if (holder == kNoPackage) continue;
    oldest = &document;
    package = holder;
  }
  if (oldest == nullptr)
    return Msg(
        "Open an old tender, and one of its documents. The mapping gives no tender a file, so "
        "Kembar cannot name one.");
  auto request = client::RequestFor<v1::ShowPackageRequest>(handle.log());
  request.set_package(package);
  *request.mutable_as_of() = found.as_of;
  request.set_living(true);
  const auto shown = client::ReadWhole(found.node->tender, &v1::Tender::Stub::ShowPackage, request);
  std::string name = ShownPath(common::JsonPath(files::FileName(oldest->path)));
  if (shown.ok()) {
    for (const v1::NeededDocument& one : shown->documents()) {
      if (one.item() == item_of(*oldest) && !one.name().empty()) name = one.name();
    }
  } else {
    handle.audience()->Warn(shown.status());
  }
  return Msg("Open the tender {}, and its document {} ({}).",
             {TenderWithKeyMsg(client::LabelOrKey(handle, package)), name, BytesMsg(oldest->size)});
}

Msg PointingTask(const std::string& from, const std::string& to) {
  return Msg("In SPSE's configuration on this server, replace {} with {}.", {from, to});
}

}  // namespace

Result<RehearsalPlan> PlanRehearsal(TakeoverSetting* asked) {
  const TakeoverSetting& setting = *asked;
  // The preflight would ask the writers of these sources, which appends to the log.
  if (!setting.local.sources.empty()) return RefuseOwnServer();
  const client::LogHandle& handle = setting.handle;
  ASSIGN_OR_RETURN(const std::vector<Incident> open, restore::OpenIncidents(handle));
  ASSIGN_OR_RETURN(const restore::PlanRequest request, RequestOfTakeover(setting, open));
  ASSIGN_OR_RETURN(restore::RestorePlan restored, restore::MakePlan(handle, request));
  RehearsalPlan plan;
  ASSIGN_OR_RETURN(plan.preflight, RunPreflight(setting, std::move(restored), /*resumed=*/false));
  RETURN_IF_ERROR(CheckServerIsFree(setting, plan.preflight));
  if (!setting.options.for_program) RETURN_IF_ERROR(AskAboutPlaces(asked, &plan.preflight));
  RETURN_IF_ERROR(AvoidWarmStandbys(setting, &plan));
  if (plan.preflight.server) {  // the builder would drop it
    const std::string work = WorkName(handle.log());
    ASSIGN_OR_RETURN(const bool begun, plan.preflight.server->Has(work));
    if (begun) {
      return Status(Code::kPrecondition,
                    Msg("a takeover has begun on this server, so no rehearsal may run here"),
                    Msg("if it was given up, drop the database {}", {work}));
    }
  }
  plan.preflight.target.locale.reset();  // that of a warm standby
  plan.losses = plan.preflight.AllLosses();
  const TakeoverAgenda judged = JudgeForRehearsal(plan.preflight.facts, plan.losses);
  const auto blocking = std::ranges::find_if(judged.lacks, &CheckResult::blocks);
  // A single lack that blocks is not printed here, because it becomes the error.
  if (blocking == judged.lacks.end() || judged.lacks.size() > 1)
    handle.audience()->Note(LacksText(judged.lacks));
  if (blocking != judged.lacks.end())
    return blocking->result.Prepend(Msg("the rehearsal cannot begin"));
  for (const Msg& warning : judged.warnings) handle.audience()->Note(Msg("Note: {}", {warning}));
  handle.audience()->Note(restore::PlanText(plan.preflight.plan.notes, plan.losses));
  return plan;
}

Msg RehearsalTasks(const client::LogHandle& handle, const RehearsalPlan& plan,
                   const std::vector<Msg>& password_tasks) {
  const TakeoverFacts& facts = plan.preflight.facts;
  Msg text = Msg("The data is ready for the rehearsal.") + "\n";
  if (facts.database) text += Msg("SPSE's database: {}", {facts.database->name}) + "\n";
  if (facts.directory) text += Msg("SPSE's uploads: {}", {facts.directory->dir}) + "\n";
  for (const Msg& warning : LoginWarnings(plan.preflight))
    text += Msg("Note: {}", {warning}) + "\n";
  std::vector<Msg> tasks;
  const auto add = [&tasks](const Msg& task) { tasks.push_back(task); };
  add(
      Msg("First cut SPSE on this server off from the outside. It must send no mail, and reach "
          "neither another system nor the office's database. No bidder may reach it. Kembar's port "
          "stays open."));
  for (const Msg& task : password_tasks) add(task);
  const Msg why = Msg("SPSE must not touch the warm standby.") + " ";
  if (!plan.warm_database.empty())
    add(why + PointingTask(plan.warm_database, facts.database->name));
  if (!plan.warm_dir.empty()) add(why + PointingTask(plan.warm_dir, facts.directory->dir));
  add(Msg("Start SPSE on this server, and log in."));
  add(OpeningTask(handle, plan.preflight.plan) + " " + Msg("Open no bid that is still sealed."));
  add(Msg("Upload a file. Kembar records nothing that you do here."));
  add(Msg("Stop SPSE on this server. Then answer here, and the rehearsal's data is removed."));
  return Paragraphs({text, Msg("Leave this terminal open, and do this in another one:") + "\n" +
                               NumberedList(tasks)});
}

Msg TasksAfterRehearsal(const RehearsalPlan& plan) {
  const TakeoverFacts& facts = plan.preflight.facts;
  const Msg back = Msg("Point SPSE back.") + " ";
  Msg text;
  if (!plan.warm_database.empty())
    text += back + PointingTask(facts.database->name, plan.warm_database) + "\n";
  if (!plan.warm_dir.empty())
    text += back + PointingTask(facts.directory->dir, plan.warm_dir) + "\n";
  return text + Msg("Keep SPSE stopped on this server, and open its way to the outside again.") +
         "\n";
}

}  // namespace kembar::office
