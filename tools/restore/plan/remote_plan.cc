// SPDX-License-Identifier: Apache-2.0
#include "tools/restore/plan/remote_plan.h"

#include <algorithm>
#include <utility>

#include "node/service/clock.h"
#include "replicator/log/record.h"
#include "replicator/text/package_texts.h"
#include "tools/common/client/erased_contents.h"
#include "tools/common/history/log_reader.h"
#include "tools/common/status/log_view.h"
#include "tools/restore/plan/good_files.h"
#include "tools/restore/plan/incidents.h"

namespace kembar::restore {
namespace {

// The mapping may assign no files to a package. Then nobody must think that they are back.
Status WarnOfUnassigned(client::NodeStubs* node, const std::string& log, const v1::AsOf& as_of,
                        const std::vector<std::string>& packages, client::Audience* audience) {
  for (const std::string& name : packages) {
    if (name == kNoPackage) continue;
    auto request = client::RequestFor<v1::ShowPackageRequest>(log);
    request.set_package(name);
    request.set_living(true);
    *request.mutable_as_of() = as_of;
    v1::Package package;
    RETURN_IF_ERROR(client::ReadStream(node->tender, &v1::Tender::Stub::ShowPackage, request,
                                       [&package](const v1::ShowPackageResponse& first) {
                                         package = first.package();
                                         return false;
                                       }));
    if (package.awaits_first_copy()) {
      audience->Note(Msg("Unproven: {}", {CaveatMsg(client::AssignmentOf(package), 0, true)}));
    }
    if (package.assignment() != v1::ASSIGNMENT_NONE) continue;
    audience->Note(Msg("Unproven: {}", {CaveatMsg(Assignment::kNone, 0, false)}));
    audience->Note(Msg("Without --package, all files count."));
    break;
  }
  return {};
}

// A time is refused if the log had nothing of the office then.
Status CheckOfficeExisted(const client::LogHandle& handle, const v1::AsOf& as_of) {
  ASSIGN_OR_RETURN(const auto log, history::OpenLog(handle));
  Status rows = history::FindBoundary(log.get(), as_of, "").status();
  if (rows.code() != Code::kNotFound) return rows;
  ASSIGN_OR_RETURN(const auto documents, files::ListDocuments(log.get(), as_of, {}));
  return documents.empty() ? rows : Status();
}

}  // namespace

Result<PlanRequest> RequestAtSite(const client::LogHandle& handle, PlanRequest request) {
  ASSIGN_OR_RETURN(const client::NodeView* const site,
                   handle.at().empty() ? handle.BestNode() : handle.Site(handle.at()));
  const v1::LogStatus* const held = site->Log(handle.log());
  request.last = held == nullptr ? 0 : client::ReadableIndex(*held);
  if (request.last == 0 && request.scope.to_run) {
    return Status(Code::kUnavailable, Msg("{} does not hold this log yet", {SiteName(site->name)}),
                  Msg("kembarctl status"));
  }
  const common::LogView view = common::MakeLogView(handle.cluster()->nodes(), handle.log());
  request.safe_until_us = view.verdict.UntilAt(site->name);
  const auto is_here = [&request](const auto& one) { return one.last_index() <= request.last; };
  if (!request.scope.holder.empty() && std::ranges::all_of(view.sources, is_here)) {
    request.safe_until_us =
        std::max(request.safe_until_us, view.verdict.UntilAt(request.scope.holder));
  }
  for (const SiteProof& one : view.verdict.sites) {
    if (one.name == site->name) request.lacks_contents = one.missing_documents > 0;
  }
  for (const v1::SourceStatus& one : view.sources) request.sources[one.source()] = one.retired();
  for (const common::AlarmRow& row : view.alarms) {
    if (row.alarm && row.alarm->condition == Condition::kSourceInDoubt)
      request.doubted.insert(row.alarm->source);
  }
  return request;
}

Result<PlanRequest> RequestOf(const client::LogHandle& handle, const RestoreTarget& target,
                              const std::vector<Incident>& open, RestoreScope scope) {
  if (target.IsLastGoodFiles()) {
    ASSIGN_OR_RETURN(const uint64_t last_good, FindLastGoodFiles(handle));
    return RequestAtSite(
        handle, {.scope = std::move(scope), .later_is_suspect = true, .good_files = last_good});
  }
  ASSIGN_OR_RETURN(const Msg zone, CheckAsOf(target, WallUs()));
  handle.audience()->Note(zone);
  ASSIGN_OR_RETURN(const v1::AsOf resolved, ResolveRestoreTarget(handle, target, scope.source));
  if (scope.IsOffice() && target.kind == RestoreTarget::Kind::kTime)
    RETURN_IF_ERROR(CheckOfficeExisted(handle, resolved));
  const bool is_last_good =
      target.IsLastGood() ||
      std::ranges::count(open, resolved.index(), &Incident::last_good_index) > 0;
  return RequestAtSite(handle, {.as_of = resolved,
                                .scope = std::move(scope),
                                .later_is_suspect = target.IsLastGood() || !open.empty(),
                                .is_last_good = is_last_good,
                                .target_us = target.point.time_us()});
}

Result<RestorePlan> MakePlan(const client::LogHandle& handle, const PlanRequest& request,
                             RestorePlan earlier) {
  ASSIGN_OR_RETURN(const auto node, handle.Reader());
  history::LogReader history(node, handle.log(), SkippingDamage());
  if (!request.scope.holder.empty()) history.CountOnOtherSites();
  const auto erased = [&] { return client::ErasedRecords(handle, node); };
  ASSIGN_OR_RETURN(RestorePlan plan, PlanRestore(&history, request, std::move(earlier), erased));
  plan.files.found.node = node;
  const RestoreScope& scope = request.scope;
  if (scope.files && (!scope.pick || plan.files.found.documents.empty()))
    RETURN_IF_ERROR(WarnOfUnassigned(node.get(), handle.log(), request.as_of, scope.packages,
                                     handle.audience()));
  return plan;
}

Result<DocumentSnapshot> ListFilesOfPlan(const client::LogHandle& handle, const v1::AsOf& as_of,
                                         const std::vector<std::string>& packages,
                                         bool later_is_suspect, uint64_t good_files,
                                         int64_t target_us) {
  ASSIGN_OR_RETURN(const auto node, handle.Reader());
  history::LogReader history(node, handle.log(), SkippingDamage());
  ASSIGN_OR_RETURN(const Transit transit,
                   FindTransit(&history, RecordOf(as_of), later_is_suspect, target_us));
  ASSIGN_OR_RETURN(DocumentSnapshot found,
                   ListDocumentSnapshot(&history, packages, as_of, transit));
  if (good_files != 0) RETURN_IF_ERROR(TakeGoodFiles(&history, packages, good_files, &found));
  RETURN_IF_ERROR(TakeSoundVersions(&history, packages, &found));
  RETURN_IF_ERROR(WarnOfUnassigned(node.get(), handle.log(), as_of, packages, handle.audience()));
  return found;
}

}  // namespace kembar::restore
