// SPDX-License-Identifier: Apache-2.0
// own_people.h — restricts a call to people of the node's own institution, whatever others may do.
//
// Thread-safety: any thread.
#pragma once

#include "node/connection/credentials.h"
#include "node/rpc/gate.h"

namespace kembar {

// `act` completes the sentence "only people of … may ACT this node".
inline Status CheckOwnPerson(const grpc::ServerContextBase& call, const Msg& act) {
  if (OwnIdentity() == nullptr) return {};  // without certificates, nobody is known
  const Result<Identity> caller = CertifiedPeer(*call.auth_context());
  const bool is_person = caller.ok() && caller->kind == Identity::Kind::kPerson;
  if (is_person && ForeignInstitution(call).empty()) return {};
  return {Code::kDenied,
          Msg("only people of {} may {} this node", {OwnIdentity()->institution, act}),
          Msg("somebody of that site types this command")};
}

}  // namespace kembar
