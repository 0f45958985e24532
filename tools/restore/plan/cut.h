// SPDX-License-Identifier: Apache-2.0
// cut.h — finds recovery points at which a captured database and its documents are consistent
// (docs/internals/capture.md, "Cuts"). `source` names the database; empty: the only one.
//
// Each boundary between two transactions is a cut. A cut is whole if the node has every document
// that the rows refer to. This is checked when the cut is used, because a node may gain or lose
// chunks.
//
// Thread-safety: none.
#pragma once

#include <string>
#include <vector>

#include "tools/common/client/log_handle.h"
#include "tools/common/history/captured.h"

namespace kembar::restore {

struct Cut {
  history::TransactionBoundary boundary;
  uint64_t missing_documents = 0;
  Msg example = {};  // "PACKAGE: what is missing"; empty: nothing is missing
};
// Searches for the newest whole cut. Returns all cuts that it checked, newest first. None is whole
// if documents are missing since the first boundary.
Result<std::vector<Cut>> FindCuts(const client::LogHandle& handle, const std::string& source);
// Checks the newest `count` cuts, and returns them, newest first. None if nothing is captured.
Result<std::vector<Cut>> NewestCuts(const client::LogHandle& handle, const std::string& source,
                                    uint64_t count);

}  // namespace kembar::restore
