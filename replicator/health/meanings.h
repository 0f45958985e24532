// SPDX-License-Identifier: Apache-2.0
// meanings.h — what each condition means for the office's data. The sentence of an alarm says what
// is wrong, and its advice what to do (conditions.h). A mail, the node's page of an alarm and
// docs/reference/alarms.md add these words.
//
// Pure.
#pragma once

#include "replicator/health/conditions.h"

namespace kembar {

// Full sentences, without values. A test makes sure that each condition has some.
Words MeaningOf(Condition condition);
// The alarm's sentence with "…" in the place of each value.
Msg SentenceWithoutValues(const ConditionInfo& info);

}  // namespace kembar
