// SPDX-License-Identifier: Apache-2.0
#include "tools/restore/plan/remote_account.h"

#include <algorithm>
#include <map>
#include <utility>

#include "replicator/plan/find_account.h"
#include "tools/common/history/log_reader.h"
#include "tools/common/status/log_view.h"
#include "tools/restore/plan/remote_plan.h"

namespace kembar::restore {
namespace {

Result<RecoveryAccount> AskForAccount(const client::LogHandle& handle, AccountScope scope,
                                      const ShortfallSearch& find) {
  ASSIGN_OR_RETURN(const auto node, handle.Reader());
  history::LogReader history(node, handle.log(), SkippingDamage());
  scope.captures = common::MakeLogView(handle.cluster()->nodes(), handle.log()).captures;
  ASSIGN_OR_RETURN(const auto listed, history.Packages(history::AtIndex(scope.as_of)));
  std::map<std::string, bool> packages;
  for (const v1::Package& one : listed) {
    packages[one.package()] = one.missing_documents() > 0;
    if (!one.unassigned_documents().empty()) scope.has_unassigned = true;
  }
  const ShortfallScope search{scope.as_of, scope.last, scope.safe_until_us};
  ASSIGN_OR_RETURN(const Shortfall shortfall, SearchPackages(&history, search, packages, find));
  return FindRecoveryAccount(&history, scope, shortfall);
}

RecoveryAccount AccountOrWarning(const client::LogHandle& handle, Result<RecoveryAccount> found,
                                 int64_t safe_until_us) {
  if (found.ok()) return *std::move(found);
  handle.audience()->Note(
      Msg("It is not known which packages lack files: {}", {found.status().what()}));
  return {.safe_until_us = safe_until_us};
}

}  // namespace

RecoveryAccount AccountOfPlan(const client::LogHandle& handle, const PlanRequest& request,
                              const RestorePlan& plan) {
  if (!plan.database) return {.safe_until_us = plan.safe_until_us};
  AccountScope scope{plan.index, std::max(request.last, plan.index), plan.safe_until_us};
  if (request.as_of.has_index()) scope.restored_us = plan.database->captured.boundary.time_us;
  ShortfallSearch find = FindShortfall;
  if (request.seeks_repairs) find = [&plan](const auto&...) { return plan.shortfall; };
  return AccountOrWarning(handle, AskForAccount(handle, scope, find), plan.safe_until_us);
}

RecoveryAccount AccountAtSite(const client::LogHandle& handle, int64_t safe_until_us) {
  const auto ask = [&]() -> Result<RecoveryAccount> {
    ASSIGN_OR_RETURN(const PlanRequest site, RequestAtSite(handle, {}));
    return AskForAccount(handle, {site.last, site.last, safe_until_us}, FindShortfallIfQuick);
  };
  return AccountOrWarning(handle, ask(), safe_until_us);
}

RecoveryAccount AccountWithLosses(RecoveryAccount account, const Losses& losses) {
  using enum LossKind;
  for (const LossKind kind :
       {kGap, kAwaitsCopy, kUnknownValues, kFilesLeftOut, kFilesSetBack, kUnprovenFiles,
        kUncheckedRows, kSuspectFiles, kNotKnown, kEmptiedValues, kRefusedRows, kDamagedRecords,
        kRowsDiffer, kFilesDiffer}) {
    if (FindLoss(losses, kind) != nullptr) account.proof = FileProof::kNone;
  }
  return account;
}

}  // namespace kembar::restore
