// SPDX-License-Identifier: Apache-2.0
#include "tools/office/site/node_answers.h"

#include "node/service/awaiting.h"

namespace kembar::office {

NodeAnswers::Answer NodeAnswers::Of(const std::string& address) {
  const Awaiting awaiting(Awaited::kNode, address);
  return CallTo(address).get();
}

std::shared_future<NodeAnswers::Answer> NodeAnswers::CallTo(const std::string& address) {
  const MutexLock lock(&mutex_);
  std::shared_future<Answer>& call = calls_[address];
  if (!call.valid()) call = std::async(std::launch::async, ask_, address);
  return call;
}

}  // namespace kembar::office
