// SPDX-License-Identifier: Apache-2.0
// leftover_access.h — notices access that has outlived its purpose, and names the command that ends
// it. Only a person ends any: a CA may also serve people of whom Kembar knows nothing.
//
// Thread-safety: none.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "node/service/check_result.h"
#include "replicator/base/msg.h"
#include "tools/office/site/addresses.h"

namespace kembar::office {

// For `doctor`: unused CAs, keys that belong elsewhere, revocations that a member has not
// confirmed, and sites that refuse kembarctl's own certificate. `nodes` are the addresses that
// kembarctl asks. `done` has the checks of the daemons.
std::vector<CheckResult> AccessChecks(const std::string& dir, const std::string& nodes,
                                      const std::vector<CheckResult>& done,
                                      const AnswersByAddress& answers);

// Offers a person to distrust the CA with this key ID. True: that is done.
using OfferCa = std::function<bool(const std::string& key_id)>;
// Lines to print after a server with the CAs `ca_bundle` has joined in the place of the site
// `name`, which belonged to `former_institution`. Each CA that no member uses is first offered.
std::vector<Msg> AdviceAfterReplacement(const std::string& dir, const std::string& name,
                                        const std::string& ca_bundle,
                                        const std::string& former_institution,
                                        const OfferCa& offer);
// Lines to print after the sites `names` have stopped sharing `log` with the node in `dir`.
std::vector<Msg> AdviceAfterRemoval(const std::string& dir, const std::string& log,
                                    const std::vector<std::string>& names);

}  // namespace kembar::office
