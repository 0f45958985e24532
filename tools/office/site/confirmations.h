// SPDX-License-Identifier: Apache-2.0
// confirmations.h — which members have not confirmed this site's revocations, and what helps there.
// A confirmation is what a member says to this site's node now. It is never stored.
//
// Pure.
#pragma once

#include <string>
#include <vector>

#include "kembar/v1/admin.pb.h"
#include "proto/wire/revocations.h"
#include "replicator/base/msg.h"

namespace kembar::office {

// Some revocations that some members have not confirmed, all for the same reason.
struct Unconfirmed {
  std::vector<std::string> members;
  std::vector<Revocation> revocations;
  std::string reason;  // for programs, such as "not-connected"
  Msg why;
  std::vector<std::string> commands = {};  // to run at those members; none: the link will do it

  // Whether the answer is only a matter of seconds.
  bool is_awaited() const { return reason == "no-answer"; }
  Msg What() const;
  Msg Advice() const;  // the commands follow it
};

// `file` is the CA file of a site of `institution`. `node` is what its node says; null: it could
// not be asked, or is too old.
std::vector<Unconfirmed> FindUnconfirmed(const Revocations& file, const std::string& institution,
                                         const std::vector<std::string>& members,
                                         const v1::RevocationStatus* node);

// The lines for people. Each ends with a line break.
Msg UnconfirmedText(const std::vector<Unconfirmed>& all);

}  // namespace kembar::office
