// SPDX-License-Identifier: Apache-2.0
#include "tools/restore/plan/asked_account.h"

#include <algorithm>
#include <functional>
#include <utility>

#include "replicator/plan/find_account.h"
#include "tools/common/status/log_view.h"
#include "tools/restore/plan/ask.h"
#include "tools/restore/plan/asked_past.h"

namespace kembar::admin {
namespace {

using ShortfallSearch =
    std::function<Shortfall(LogPast*, const ShortfallScope&, const PastCaptures&)>;

Result<RecoveryAccount> AskForAccount(const client::LogHandle& handle, AccountScope scope,
                                      const ShortfallSearch& find) {
  ASSIGN_OR_RETURN(const auto node, handle.Reader());
  AskedPast past(handle, node);
  scope.captures = MakeLogView(handle.cluster()->nodes(), handle.log()).captures;
  ShortfallScope search{scope.as_of, scope.last, scope.safe_until_us};
  ASSIGN_OR_RETURN(const std::optional<uint64_t> cut, EndBeforeCut(&past, scope.as_of));
  ASSIGN_OR_RETURN(const auto packages, past.items()->Packages(restore::AtIndex(scope.as_of)));
  for (const v1::Package& one : packages) {
    // Half of a transaction can make a package look complete.
    if (one.missing_documents() > 0 || cut) search.lacking.push_back(one.package());
    if (!one.unassigned_documents().empty()) scope.has_unassigned = true;
  }
  ASSIGN_OR_RETURN(const PastCaptures captures, FindPastCaptures(&past, scope.as_of, scope.last));
  return FindRecoveryAccount(&past, scope, find(&past, search, captures));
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
  for (const LossKind kind : {kGap, kAwaitsCopy, kUnknownValues, kFilesLeftOut, kFilesSetBack,
                              kUnprovenFiles, kUncheckedRows, kNotKnown, kEmptiedValues,
                              kRefusedRows, kDamagedRecords, kRowsDiffer, kFilesDiffer}) {
    if (FindLoss(losses, kind) != nullptr) account.proof = FileProof::kNone;
  }
  return account;
}

}  // namespace kembar::admin
