// SPDX-License-Identifier: Apache-2.0
// own_office.h — whether SPSE can work on this server as it is. It inspects the database and the
// folder with tools/common/target.
//
// Thread-safety: none. RunsHere is pure.
#pragma once

#include <optional>

#include "tools/office/rebuild/preflight.h"

namespace kembar::office {

// An unset report means that the log has no such source. An agent on another machine may record the
// files of a database that is recorded here.
bool RunsHere(const std::optional<common::TargetStateReport>& rows,
              const std::optional<common::TargetStateReport>& files);

// Sets `runs_here`, and the targets' state reports. `in_journal`: as in TargetStateQuery.
Status DetectOwnOffice(const TakeoverSetting& setting, bool in_journal, Preflight* preflight);
// The same when the takeover has marked its result. Only the targets count then.
Status InspectTakeoverResult(const TakeoverSetting& setting, Preflight* preflight);

// Whether this server has the result of a takeover, and no agent has taken it yet.
bool AwaitsItsAgent(const Preflight& preflight);
// Fails if SPSE can work here, but --dir or --database names another place than the one it has.
// What takeover.toml remembers does not count, because it was chosen for a restore.
Status RefuseOtherPlace(const TakeoverSetting& setting, const Preflight& preflight);
// Says why nothing has to be restored.
Msg RunsHereMsg(const Preflight& preflight);

}  // namespace kembar::office
