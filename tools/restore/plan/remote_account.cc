// SPDX-License-Identifier: Apache-2.0
#include "tools/restore/plan/remote_account.h"

#include <algorithm>
#include <map>
#include <utility>
#include <vector>

#include "tools/common/history/log_reader.h"
#include "tools/common/status/log_view.h"
#include "tools/restore/plan/remote_plan.h"

namespace kembar::restore {
namespace {

// `known` is the shortfall of the same state, or null.
Result<RecoveryAccount> AskForAccount(history::LogReader* log, AccountScope scope,
                                      const Shortfall* known,
                                      std::optional<CapturesAsOf> captures = {}) {
  ASSIGN_OR_RETURN(const auto listed, log->Packages(history::AtIndex(scope.as_of)));
  std::map<std::string, bool> packages;
  for (const v1::Package& one : listed) {
    packages[one.package()] = one.missing_documents() > 0;
    if (!one.unassigned_documents().empty()) scope.has_unassigned = true;
  }
  if (known != nullptr) return FindRecoveryAccount(log, scope, *known);
  const ShortfallScope search{.as_of = scope.as_of,
                              .last = scope.last,
                              .safe_until_us = scope.safe_until_us,
                              .offers = false};
  ASSIGN_OR_RETURN(const Shortfall shortfall,
                   SearchPackages(log, search, packages, std::move(captures)));
  return FindRecoveryAccount(log, scope, shortfall);
}

std::vector<PartProof> ReportedCaptures(const client::LogHandle& handle) {
  return common::MakeLogView(handle.cluster()->nodes(), handle.log()).captures;
}

RecoveryAccount UnknownAccount(const client::LogHandle& handle, const Status& why,
                               int64_t safe_until_us) {
  handle.audience()->Note(Msg("It is not known which packages lack files: {}", {why.what()}));
  return {.safe_until_us = safe_until_us};
}

}  // namespace

RecoveryAccount AccountOfPlan(const client::LogHandle& handle, const PlanRequest& request,
                              const RestorePlan& plan) {
  if (!plan.database) return {.safe_until_us = plan.safe_until_us};
  const auto ask = [&]() -> Result<RecoveryAccount> {
    ASSIGN_OR_RETURN(const auto log, history::OpenLog(handle, SkippingDamage()));
    if (!request.scope.holder.empty()) log->CountOnOtherSites();
    AccountScope scope{plan.index, std::max(request.last, plan.index), plan.safe_until_us,
                       ReportedCaptures(handle)};
    if (request.as_of.has_index()) scope.restored_us = plan.database->captured.boundary.time_us;
    return AskForAccount(log.get(), scope, request.seeks_repairs ? &plan.shortfall : nullptr);
  };
  const Result<RecoveryAccount> found = ask();
  return found.ok() ? *found : UnknownAccount(handle, found.status(), plan.safe_until_us);
}

AccountInTime AccountAtSite(const client::LogHandle& handle, int64_t safe_until_us,
                            const client::Deadline& deadline) {
  bool skipped = false;  // a damaged record may be about any file
  ReadRules rules = history::ReadUntil(deadline);
  rules.skipped = [&skipped](const SkippedRecords& /*which*/) { skipped = true; };
  const auto ask = [&]() -> Result<AccountInTime> {
    ASSIGN_OR_RETURN(const PlanRequest site, RequestAtSite(handle, {}));
    ASSIGN_OR_RETURN(const auto log, history::OpenLog(handle, rules));
    const AccountScope scope{site.last, site.last, safe_until_us, ReportedCaptures(handle)};
    return FindAccountInTime(log.get(), rules, scope, [&](const CapturesAsOf& captures) {
      return AskForAccount(log.get(), scope, nullptr, captures);
    });
  };
  Result<AccountInTime> found = ask();
  if (found.ok() && skipped) found->account.proof = FileProof::kNone;
  return found.ok() ? *found : AccountInTime{UnknownAccount(handle, found.status(), safe_until_us)};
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
