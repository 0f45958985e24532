// SPDX-License-Identifier: Apache-2.0
// work_units.h — the tables that may hold the work units, and the rules that name one of them.
//
// An account sees the packages of its work units, so only a person may choose that table.
//
// Thread-safety: the functions use the Survey they are given.
#pragma once

#include <string>
#include <vector>

#include "tools/common/mapping/mapping.h"
#include "tools/office/propose/survey.h"

namespace kembar::propose {

struct UnitCandidate {
  mapping::UnitTable units;
  std::string column;  // it holds the key of a unit
  // The tables with that column. No two of them lead to the same table of packages.
  std::vector<TableName> holders = {};
  std::vector<std::string> names = {};  // of some units
};

// None, if the mapping says anything about work units already.
Result<std::vector<UnitCandidate>> FindUnitCandidates(Survey* survey,
                                                      const mapping::Mapping& mapping);
// The text of the mapping with these work units. kInvalid: a rule that needs the key `unit` is not
// written as Kembar writes it.
Result<std::string> WithUnits(const mapping::Mapping& mapping, const UnitCandidate& chosen);

}  // namespace kembar::propose
