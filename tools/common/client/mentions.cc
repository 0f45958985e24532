// SPDX-License-Identifier: Apache-2.0
#include "tools/common/client/mentions.h"

#include <algorithm>
#include <iterator>

namespace kembar::client {

std::vector<Mention> MentionsIn(const v1::LogStatus& log) {
  std::vector<Mention> mentions;
  const auto add = [&mentions](const auto& nodes) {
    for (const auto& node : nodes) mentions.push_back({node.name(), node.address()});
  };
  add(log.control().config().members());
  add(log.control().config().left_out());
  add(log.peers());
  mentions.push_back({log.primary(), log.primary_address()});
  return mentions;
}

std::vector<Mention> MentionsOf(const std::vector<NodeView>& views, const std::string& only) {
  std::vector<Mention> mentions;
  for (const NodeView& view : views) {
    for (const v1::LogStatus& log : view.status.logs()) {
      if (only.empty() || IsSame(log.log(), only))
        std::ranges::move(MentionsIn(log), std::back_inserter(mentions));
    }
  }
  return mentions;
}

bool IsMentioned(const NodeView& view, const std::vector<Mention>& mentions) {
  return std::ranges::any_of(mentions, [&view](const Mention& mention) {
    const bool named = !view.name.empty() && mention.name == view.name;
    return named || (!view.address.empty() && mention.address == view.address);
  });
}

}  // namespace kembar::client
