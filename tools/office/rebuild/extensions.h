// SPDX-License-Identifier: Apache-2.0
// extensions.h — the extensions of a rebuilt database.
//
// The log names them, so a plain role creates them. A superuser creates one only if the operator of
// this server has agreed to that name, and only while the database has no object of the log.
//
// Thread-safety: none.
#pragma once

#include <string>
#include <vector>

#include "tools/common/history/captured.h"
#include "tools/common/postgres/connection.h"
#include "tools/restore/plan/target_losses.h"

namespace kembar::office {

// Creates each extension of the schema under the role that will create it, and undoes that. With
// `trust_schema`, all are agreed.
Result<restore::ExtensionFacts> TryExtensions(postgres::Connection* admin,
                                              const history::CapturedDatabase& captured,
                                              const std::vector<std::string>& agreed,
                                              bool trust_schema);

// Whether the database has every extension of the schema.
Result<bool> HasExtensions(postgres::Connection* inside, const history::CapturedDatabase& captured);

// Creates the agreed extensions, and as `owner` those that come before them. `inside` is a
// superuser's connection to an empty database. What is refused is left to the restore, which tries
// it again and reports it.
Status MakeAgreedExtensions(postgres::Connection* inside, const history::CapturedDatabase& captured,
                            const std::vector<std::string>& agreed, const std::string& owner);

}  // namespace kembar::office
