// SPDX-License-Identifier: Apache-2.0
// takeover.h — makes this site run the office (docs/more/takeover.md).
//
//   course.*     decides what comes next (pure)            takeover.*  the loop that follows it
//   attempt*     asks, fails over, and stops the agents    journal.*   how far it has come
//   survey.*     looks at this server                      agenda.*    judges that (pure)
//   steps*       carries out the plan of tools/restore/plan, on database_builder.* and
//   directory_builder.* restored_office.*  whether the result is good          old_places.*  what
//   is set aside readiness.*  the dry run, and what a site prepares before the day repairs.*    the
//   commands that people type afterwards drill.*      a trial with the same plan and the two
//   builders rehearsal*   a trial in which people start SPSE
//
// Thread-safety: none.
#pragma once

#include "tools/common/json/json.h"
#include "tools/office/rebuild/survey.h"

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
