// SPDX-License-Identifier: Apache-2.0
// addresses.h — checks that the sites can dial each other, and that no file has an old address.
//
// Thread-safety: none.
#pragma once

#include <string>
#include <vector>

#include "kembar/v1/join.pb.h"
#include "node/service/check_result.h"
#include "tools/common/client/log_handle.h"

namespace kembar::office {

// The addresses of nodes in the text of kembarctl.toml, notify.toml or an agent's file. Pure.
std::vector<std::string> NodeAddressesIn(const std::string& text);

// Waits a while for the node of a site that has just joined, and dials it. `own` asks this site's
// node. The error says what fails without that direction, and what to do.
Status DialNewcomer(const client::LogHandle& own, const v1::Site& other);

// Adds the faults of the server that is set up in `dir` to the `checks` of its daemons. Where the
// node has only found that a peer does not answer, the real cause takes the place of that fault.
void AddAddressChecks(const std::string& dir, std::vector<CheckResult>* checks);

}  // namespace kembar::office
