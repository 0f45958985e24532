// SPDX-License-Identifier: Apache-2.0
// identity.h — the item "source/SOURCE". It says which database the log holds, so that a replaced
// one is noticed.
//
// Thread-safety: pure functions.
#pragma once

#include <string>

#include "tools/common/postgres/replication.h"

namespace kembar::common {

std::string EncodeIdentity(const postgres::SystemIdentity& identity);
// Never fails: what cannot be read equals no server.
postgres::SystemIdentity DecodeIdentity(const std::string& payload);

// kInvalid: `server` is another database than `known`. kPrecondition: it is an older timeline.
Status CheckSameDatabase(const std::string& source, const postgres::SystemIdentity& known,
                         const postgres::SystemIdentity& server);

}  // namespace kembar::common
