// SPDX-License-Identifier: Apache-2.0
// blocking_settings.h — finds the PostgreSQL settings that would block all writes of SPSE. Kembar's
// own sessions do without them, so a restore would not show them.
#pragma once

#include <vector>

#include "tools/common/postgres/connection.h"

namespace kembar::restore {

// Returns a warning for each, with the statement that ends it.
Result<std::vector<Msg>> FindBlockingSettings(postgres::Connection* connection);

}  // namespace kembar::restore
