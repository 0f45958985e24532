// SPDX-License-Identifier: Apache-2.0
// package_history.h — all records of one package, also those that are ignored because their source
// may not write their item (tools/client/ignored.h).
//
// Thread-safety: none.
#pragma once

#include <string>
#include <vector>

#include "tools/client/log_handle.h"

namespace kembar::admin {

struct RecordOfHistory {
  v1::Record record;  // with its payload
  bool ignored = false;
};
// The oldest comes first. `typed` is the package's name or its code. kNotFound: it has no record.
Result<std::vector<RecordOfHistory>> ReadPackageHistory(const client::LogHandle& handle,
                                                        const std::string& typed,
                                                        const v1::AsOf& as_of);

}  // namespace kembar::admin
