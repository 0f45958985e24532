// SPDX-License-Identifier: Apache-2.0
// node_answers.h — asks each address for the status of its node once, however many checks need the
// answer. So a silent address costs its time only once.
//
// Thread-safety: any thread.
#pragma once

#include <functional>
#include <future>
#include <map>
#include <string>
#include <utility>

#include "kembar/v1/admin.pb.h"
#include "node/service/mutex.h"
#include "replicator/base/status.h"

namespace kembar::office {

// Its destructor waits for the calls that it has begun.
class NodeAnswers {
 public:
  using Answer = Result<v1::StatusResponse>;
  using Ask = std::function<Answer(const std::string& address)>;
  explicit NodeAnswers(Ask ask) : ask_(std::move(ask)) {}

  // Asks in the background, unless this address has been asked.
  void Begin(const std::string& address) { CallTo(address); }
  // The same, but it waits for the answer.
  Answer Of(const std::string& address);

 private:
  std::shared_future<Answer> CallTo(const std::string& address);

  const Ask ask_;
  Mutex mutex_;
  std::map<std::string, std::shared_future<Answer>> calls_ GUARDED_BY(mutex_);
};

}  // namespace kembar::office
