// SPDX-License-Identifier: Apache-2.0
// cmd_compare.h — the answer of `compare postgres`, and the parts that other commands share with
// it.
#pragma once

#include <string>
#include <vector>

#include "tools/kembarctl/terminal/answer.h"
#include "tools/restore/rows/compare.h"
#include "tools/restore/rows/thresholds.h"

namespace kembar::ctl {

// Its text is for the Pokja (the tender committee): the packages with their titles and values, and
// which of them must be tendered again.
struct DatabaseComparison {
  restore::CompareReport report;
  restore::ValueByMethod missing_value;

  common::Json Json() const;
  std::string Text() const;
  int ExitCode() const;
};

// The line that names the tables which the log does not have, if there are any.
std::string NotInLogText(const std::vector<TableName>& tables);

// Returns "source", "as_of", "boundary_lsn" and "boundary_time", and then the fields of `more`.
common::Json WithBoundary(const history::TransactionBoundary& boundary, const common::Json& more);

}  // namespace kembar::ctl
