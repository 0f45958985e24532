// SPDX-License-Identifier: Apache-2.0
// own_office.h — whether SPSE can work on this server as it is. It asks the look of
// tools/common/target about the database and the folder.
//
// Thread-safety: none. RunsHere is pure.
#pragma once

#include <optional>

#include "tools/office/rebuild/survey.h"

namespace kembar::admin {

// An unset look means that the log has no such source. An agent on another machine may record the
// files of a database that is recorded here.
bool RunsHere(const std::optional<StandingLook>& rows, const std::optional<StandingLook>& files);

// Sets `runs_here`, and the looks at the targets. `in_journal`: as in StandingQuestion.
Status LookForOwnOffice(const TakeoverSetting& setting, bool in_journal, Survey* survey);
// The same when the takeover has marked its result. Only the targets count then.
Status LookAtResult(const TakeoverSetting& setting, Survey* survey);

// Whether this server has the result of a takeover, and no agent has taken it yet.
bool AwaitsItsAgent(const Survey& survey);
// Fails if SPSE can work here, but --dir or --database names another place than the one it has.
// What takeover.toml remembers does not count, because it was chosen for a restore.
Status RefuseOtherPlace(const TakeoverSetting& setting, const Survey& survey);
// Says why nothing has to be restored.
Msg RunsHereMsg(const Survey& survey);

}  // namespace kembar::admin
