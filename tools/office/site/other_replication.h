// SPDX-License-Identifier: Apache-2.0
// other_replication.h — whether an agent would harm the replication that an office has already.
#pragma once

#include "tools/common/postgres/connection.h"

namespace kembar::office {

// Fails, with the remedy, if the canary would stop a subscriber of this database, or if PostgreSQL
// would take the agent for one of its synchronous standbys. It changes nothing.
Status CheckOtherReplication(postgres::Connection* connection);

}  // namespace kembar::office
