// SPDX-License-Identifier: Apache-2.0
// find_account.h — computes the RecoveryAccount of one state of a log. Nodes and tools both ask
// here, so they give the same account.
//
// A file is lost in this disaster unless its gap was accepted, or it was missing at the recovery
// point already. An overwritten file counts whatever its age, because that may be the disaster.
//
// The cost follows the records after the recovery point, and the packages that lack a file.
//
// Pure.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "replicator/health/conditions/gaps.h"
#include "replicator/health/evidence/proof.h"
#include "replicator/health/recovery/recovery_account.h"
#include "replicator/plan/shortfall.h"

namespace kembar {

struct AccountScope {
  uint64_t as_of = 0;  // the state that is restored
  uint64_t last = 0;   // the last record of the log
  int64_t safe_until_us = 0;
  // As the site reports them now. Their times are corrected for wrong clocks.
  std::vector<PartProof> captures = {};
  int64_t restored_us = 0;      // the last commit of a point-in-time restore; 0: it is none
  bool has_unassigned = false;  // rows lead to files that no rule of the mapping assigns
};

// Searches those `packages` that may lack something. Each is true if the inventory at `scope.as_of`
// misses one of its documents. `captures` are those of the scope, if the caller has them.
Result<Shortfall> SearchPackages(LogHistory* log, ShortfallScope scope,
                                 const std::map<std::string, bool>& packages,
                                 std::optional<CapturesAsOf> captures);

// The gaps of this kind that a person has accepted up to the record `last`. All sites count,
// because the office's own site may be lost.
Result<AcceptedGaps> ReadAcceptedGaps(LogHistory* log, Condition condition, uint64_t last);

// `shortfall` is that of the same state.
Result<RecoveryAccount> FindRecoveryAccount(LogHistory* log, const AccountScope& scope,
                                            const Shortfall& shortfall);

struct AccountInTime {
  RecoveryAccount account;
  bool late = false;  // it has only recovery points, and neither names nor proves a file
};
using AccountSearch = std::function<Result<RecoveryAccount>(const CapturesAsOf&)>;
// For `status` and the page. `log` reads by these `rules`, and so does `find`, which computes the
// whole account. The recovery point of the rows is cheap, so it is found first.
Result<AccountInTime> FindAccountInTime(LogHistory* log, const ReadRules& rules,
                                        const AccountScope& scope, const AccountSearch& find);

}  // namespace kembar
