// SPDX-License-Identifier: Apache-2.0
// dial_back.h — the answer to Admin.DialBack.
//
// Thread-safety: may be called from any thread. It blocks for some seconds.
#pragma once

#include <string>

#include "kembar/v1/admin.pb.h"
#include "node/rpc/links.h"

namespace kembar {

// `institution` is that of a foreign caller, who may ask only about his own nodes. Only an address
// of this node's configuration is dialled, so no caller can aim the node at another machine.
Status DialPeerBack(const PeerViews& peers, const std::string& name, const std::string& institution,
                    v1::DialBackResponse* response);

}  // namespace kembar
