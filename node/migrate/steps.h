// SPDX-License-Identifier: Apache-2.0
// steps.h — migrates a database from one format to the next, in place. A node does this itself when
// it starts.
//
// Before a step begins, the format is stored as "5>6". Programs that know only format 5 then refuse
// the database, and this one repeats the step after a crash. "6" is stored when the step has ended.
//
// Thread-safety: none; nobody else may use the database meanwhile.
#pragma once

#include <cstdint>
#include <functional>
#include <span>
#include <string>
#include <string_view>

#include "node/store/rocks_database.h"

namespace kembar::migrate {

struct FormatStep {
  uint32_t from = 0;  // it leads to format `from` + 1
  // Writes through RocksDatabase::Write, in as many parts as it likes. It must give the right
  // result also when an earlier run has stopped after any of its writes.
  std::function<Status(RocksDatabase*)> run;
};

// The step that a database with this stored format needs next; null: there is none.
const FormatStep* NextStep(std::span<const FormatStep> steps, std::string_view format);

// Takes every step that the database needs. `key` in `family` holds its format. A format that no
// step knows stays as it is, for the store to accept or refuse.
Status TakeSteps(RocksDatabase* db, Family family, const std::string& key,
                 std::span<const FormatStep> steps);

}  // namespace kembar::migrate
