// SPDX-License-Identifier: Apache-2.0
// join.h — joins a second site to a first one, with a code that a person reads out.
//
// The sites exchange their names, addresses and certificate authorities. These are not secret, so
// the connection is not encrypted. The code has 60 random bits. With it, each side proves that it
// knows the code and that nobody changed the messages. A code is valid for one exchange.
//
// Thread-safety: none.
#pragma once

#include <string>

#include "kembar/v1/join.grpc.pb.h"
#include "replicator/base/status.h"
#include "tools/client/deadline.h"

namespace kembar::ctl {

// Returns a random code such as "7KQP-2MXD-9RTE".
std::string NewJoinCode();
// Brings a typed code into the form above. kInvalid: it is not a code.
Result<std::string> ParseJoinCode(std::string_view typed);

// Listens on HOST:PORT until a site has joined with this code. kTimeout: none did.
Result<v1::Site> WaitForSite(const std::string& listen, const std::string& code,
                             const v1::Site& self, const std::string& log, client::Millis wait);
// Joins the site that waits at `address`, and returns its answer.
Result<v1::JoinResponse> JoinSite(const std::string& address, const std::string& code,
                                  const v1::Site& self);

}  // namespace kembar::ctl
