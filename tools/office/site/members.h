// SPDX-License-Identifier: Apache-2.0
// members.h — makes nodes the members of a log.
//
// Thread-safety: none.
#pragma once

#include <string>
#include <string_view>

#include "replicator/log/control.h"
#include "tools/common/client/log_handle.h"

namespace kembar::office {

// Reads "tebo=10.0.0.1:7301". kInvalid: the text has another form.
Result<Member> ParseMember(std::string_view text);

// Asks the node for its own name and for the identity of its data directory. kExists: it has the
// log.
Status IdentifyMember(client::NodeStubs* node, const std::string& log, client::Millis timeout,
                      Member* member);

// The first member becomes the primary. The members get their names as they spell them.
// `primary_at` is where this program reaches the first member; empty: at its address.
Result<v1::OrderResponse> CreateLog(const client::LogHandle& handle, const std::string& log,
                                    const std::string& reason, Config* config,
                                    const std::string& primary_at = "");

}  // namespace kembar::office
