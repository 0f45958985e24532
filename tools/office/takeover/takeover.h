// SPDX-License-Identifier: Apache-2.0
// takeover.h — moves SPSE's data and the primary role to this site (docs/internals/recovery.md).
//
//   course.*     decides what comes next (pure)   takeover.*  the loop that follows it
//   attempt*     plans, asks, and fails over      journal.*   how far it has come
//   steps*       restores, compares, configures   old_*       the old agents, and what is set aside
//   readiness.*  the dry run                      repair_commands.*  what people type later
//   old_files.*  which files may follow later     fill.*      brings them while SPSE runs
//   preview_text.*, final_report.*  what people read before the question, and at the end
//
// tools/office/rebuild looks at this server (preflight.*, agenda.*), builds (*_builder.*) and
// checks the result (restored_office.*). Drills and rehearsals (tools/office/drills) use it too.
//
// Thread-safety: none.
#pragma once

#include "tools/common/json/json.h"
#include "tools/office/rebuild/preflight.h"

namespace kembar::office {

struct TakeoverResult {
  common::Json json;
  Msg text;             // what was done, and what only people can do
  Status trouble = {};  // all else is done, but parts of the database were refused
};
// Lets only one command at a time replace or retire the agent whose configuration is in `dir`.
Result<Fd> LockTakeover(const std::string& dir);
// Shows its plan and what can be lost, and asks once. After an interruption, the same call
// continues.
Result<TakeoverResult> TakeOverOffice(const client::LogHandle& handle,
                                      const common::TakeoverOptions& options);

}  // namespace kembar::office
