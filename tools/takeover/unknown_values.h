// SPDX-License-Identifier: Apache-2.0
// unknown_values.h — what a takeover does about values that the log does not know, because the site
// was lost in the middle of a migration.
//
// Pure.
#pragma once

#include "tools/takeover/agenda.h"
#include "tools/write_rows/compare.h"

namespace kembar::admin {

// Check::what of this lack. It ends by itself while the office lives, so it raises no alarm.
inline constexpr char kMigrationLack[] = "migration";

Msg UnknownValuesText(const restore::ColumnsByTable& values);
void JudgeUnknownValues(const restore::Unknowns& unknowns, bool accept_loss, TakeoverPlan* plan);
// Whether the plan has named all in which this table differs from the log.
bool IsExcused(const restore::TableFinding& table, const DatabaseFacts& planned);

}  // namespace kembar::admin
