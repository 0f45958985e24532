// SPDX-License-Identifier: Apache-2.0
// join.h — joins one site to another, with a code that a person reads out.
//
// The sites exchange their names, addresses and certificate authorities. These are not secret, so
// the connection is not encrypted. The code has 60 random bits. With it, each side proves that it
// knows the code and that nobody changed the messages. A code is valid for one site.
//
// That site first only asks what it would get. It joins with a second exchange, if it agrees to the
// answer. So neither side changes anything that the other one refuses.
//
// Thread-safety: none.
#pragma once

#include <functional>
#include <string>

#include "kembar/v1/join.grpc.pb.h"
#include "replicator/base/status.h"
#include "tools/common/client/deadline.h"

namespace kembar::office {

// Returns a random code such as "7KQP-2MXD-9RTE".
std::string NewJoinCode();
// Brings a typed code into the form above. kInvalid: it is not a code.
Result<std::string> ParseJoinCode(std::string_view typed);

// The site that waits.
struct JoinHost {
  v1::Site self;
  std::string code;
  std::function<void()> on_listening = [] {};
  // Is called for a site that knows the code, for one at a time. It returns the log that both will
  // hold. After an error, which the other site is told, the host goes on waiting. Unless
  // `binding` is set, that site only asks, and nothing may be changed.
  std::function<Result<std::string>(const v1::Site& other, const v1::Candidacy& candidacy,
                                    bool binding, v1::Welcome* welcome)>
      admit = {};
};
// Listens on HOST:PORT until a site has joined. kTimeout: none did.
Result<v1::Site> WaitForSite(const std::string& listen, const JoinHost& host, client::Millis wait);

struct JoinResult {
  v1::Site site;  // the site that has waited
  std::string log;
  v1::Welcome welcome;  // empty if that site has waited in `init`
};
// The site that comes.
struct JoinGuest {
  v1::Site self;
  std::string code;
  v1::Candidacy candidacy = {};
  // Is called for each answer. An error ends the joining. An older host gives only the binding one.
  std::function<Status(const JoinResult&)> agree = [](const JoinResult&) { return Status(); };
  bool may_be_trusted = false;  // JoinSite sets it if the host may have taken this site in
};
// Joins the site that waits at `address`. If nobody waits there, it also tries the next port,
// because an invitation waits beside the node's own port.
Result<JoinResult> JoinSite(const std::string& address, JoinGuest* guest);

}  // namespace kembar::office
