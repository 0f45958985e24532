// SPDX-License-Identifier: Apache-2.0
// english.h — messages as the texts that a matcher can look at.
#pragma once

#include <string>
#include <vector>

#include "replicator/base/msg.h"

namespace kembar {

inline std::vector<std::string> English(const std::vector<Msg>& messages) {
  std::vector<std::string> texts;
  texts.reserve(messages.size());
  for (const Msg& message : messages) texts.push_back(message.English());
  return texts;
}

}  // namespace kembar
