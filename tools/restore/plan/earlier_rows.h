// SPDX-License-Identifier: Apache-2.0
// earlier_rows.h — asks a node for the state in which a package still had its files.
//
// Thread-safety: none.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "replicator/plan/shortfall.h"
#include "tools/common/client/log_handle.h"

namespace kembar::restore {

// The state of a package before its rows came to lead to files that the log lacks.
struct EarlierRows {
  Spoiled spoiled;
  int64_t time_us = 0;
  std::string command;  // as it is typed on this server
};
// Nothing: the missing files have taken the place of nothing.
Result<std::optional<EarlierRows>> FindEarlierRows(const client::LogHandle& handle,
                                                   const std::string& package,
                                                   const v1::AsOf& as_of);

}  // namespace kembar::restore
