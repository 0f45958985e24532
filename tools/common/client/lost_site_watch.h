// SPDX-License-Identifier: Apache-2.0
// lost_site_watch.h — asks one address of a lost site in the background, as silence_proof.h says.
// It ends when the site has answered.
//
// Thread-safety: any thread.
#pragma once

#include <condition_variable>
#include <functional>
#include <mutex>
#include <string>
#include <thread>

#include "tools/common/client/deadline.h"
#include "tools/common/client/silence_proof.h"

namespace kembar::client {

class LostSiteWatch {
 public:
  // One attempt on a new connection. True: a node has answered. Many run at the same time.
  using Ask = std::function<bool(const std::stop_token&)>;
  LostSiteWatch(std::string address, Millis patience, Ask ask);

  void Demand();
  SilenceProof::Verdict Judge() const;

 private:
  void BeginAttempts(const std::stop_token& stop);
  void Attempt(uint64_t number, const std::stop_token& stop);

  const std::string address_;
  const Millis patience_;
  const Ask ask_;
  mutable std::mutex mutex_;
  std::condition_variable_any changed_;
  SilenceProof proof_;   // guarded by mutex_
  std::jthread thread_;  // the last member, so that it ends first
};

}  // namespace kembar::client
