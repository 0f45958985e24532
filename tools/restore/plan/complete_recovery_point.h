// SPDX-License-Identifier: Apache-2.0
// complete_recovery_point.h — the last recovery point before a partly captured migration.
//
// Pure, apart from what the log answers.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>

#include "tools/restore/plan/restore_plan.h"

namespace kembar::restore {

// A table that has awaited its copy for longer is a fault, and no migration that is under way.
inline constexpr int64_t kRereadingMaxUs = int64_t{3'600} * 1'000'000;

enum class RequiredCompleteness : uint8_t {
  kValues,  // all values are known
  kTables,  // no table awaits its copy either. It looks back for kRereadingMaxUs only
};
// The tables named in `gaps` are not waited for. The result has no cost yet. Nothing: `now` is
// whole, or no earlier record is.
Result<std::optional<AlternativeRecoveryPoint>> FindCompleteRecoveryPoint(
    history::LogReader* log, const DatabaseCopy& now, RequiredCompleteness need,
    const std::set<std::string>& gaps);

}  // namespace kembar::restore
