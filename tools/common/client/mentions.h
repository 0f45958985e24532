// SPDX-License-Identifier: Apache-2.0
// mentions.h — the nodes that the status answers of other nodes name.
//
// Pure.
#pragma once

#include <string>
#include <vector>

#include "tools/common/client/cluster.h"

namespace kembar::client {

// A name or an address that is not known is empty.
struct Mention {
  std::string name;
  std::string address;
};

// The members, the peers and the primary in one answer about a log.
std::vector<Mention> MentionsIn(const v1::LogStatus& log);
// The same for all answers about the log `only` (empty: about any log).
std::vector<Mention> MentionsOf(const std::vector<NodeView>& views, const std::string& only = "");
// By its name or by its address.
bool IsMentioned(const NodeView& view, const std::vector<Mention>& mentions);

}  // namespace kembar::client
