// SPDX-License-Identifier: Apache-2.0
// difference.h — compares a database or a folder with the log before a source moves there. It only
// reads.
//
// Thread-safety: none.
#pragma once

#include <cstdint>
#include <string>

#include "replicator/health/recovery/takeovers.h"
#include "tools/common/client/log_handle.h"
#include "tools/common/files/options.h"
#include "tools/common/postgres/connection.h"
#include "tools/office/move/rules.h"

namespace kembar::office {

struct ComparedPlace {
  PlaceDifference difference;
  // What the log has received after the compared record, and the place lacks or has with other
  // contents. Only its packages are set.
  LateFind displaced = {};
};

// `index` is the record with which the place is compared; 0: the newest one.
Result<ComparedPlace> CompareNamedDatabase(const client::LogHandle& handle,
                                           const std::string& source, uint64_t index,
                                           postgres::Connection* connection);
// It reads only those files whose size, time or mode is not that of the log.
Result<ComparedPlace> CompareNamedFolder(const client::LogHandle& handle,
                                         const files::SourceOptions& folder, uint64_t index);

}  // namespace kembar::office
