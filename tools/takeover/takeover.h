// SPDX-License-Identifier: Apache-2.0
// takeover.h — makes this site run the office (docs/more/takeover.md).
//
//   survey.*     looks at the log and at this server       plan.*     judges that (pure)
//   takeover.*   asks, fails over, and runs the steps      journal.*  how far it has come
//   steps.*      the steps, on database_builder.* and directory_builder.*
//   readiness.*  the dry run, and what a site prepares before the day
//   not_brought.*  what will be missing afterwards, and the commands that bring it back
//   drill.*      a trial with office_copy.* and the two builders
//   rehearsal*   a trial in which people start SPSE
//
// Thread-safety: none.
#pragma once

#include "tools/json/json.h"
#include "tools/takeover/survey.h"

namespace kembar::admin {

struct TakenOver {
  Json json;
  Msg text;             // what was done, and what only people can do
  Status trouble = {};  // all else is done, but parts of the database were refused
};
// Shows its plan and what can be lost, and asks once. After an interruption, the same call
// continues.
Result<TakenOver> TakeOverOffice(const client::LogHandle& handle, const TakeoverOptions& options);

}  // namespace kembar::admin
