// SPDX-License-Identifier: Apache-2.0
// remote_account.h — computes a RecoveryAccount by querying a node of any release.
//
// Thread-safety: none.
#pragma once

#include "replicator/health/recovery/recovery_account.h"
#include "replicator/plan/find_account.h"
#include "tools/restore/plan/restore_plan.h"

namespace kembar::restore {

// Neither fails, because a takeover and `status` must work on a damaged log. They warn instead, and
// the account then claims nothing beyond the recovery point of everything.
RecoveryAccount AccountOfPlan(const client::LogHandle& handle, const PlanRequest& request,
                              const RestorePlan& plan);
// For the newest state at the site from which `handle` reads, whose recovery point is given.
AccountInTime AccountAtSite(const client::LogHandle& handle, int64_t safe_until_us,
                            const client::Deadline& deadline);

// Withdraws the claim that the rest is complete, if one of these losses contradicts it. Pure.
RecoveryAccount AccountWithLosses(RecoveryAccount account, const Losses& losses);

}  // namespace kembar::restore
