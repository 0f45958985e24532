// SPDX-License-Identifier: Apache-2.0
#include "tools/common/client/lost_site_watch.h"

#include <ctime>
#include <future>
#include <list>
#include <utility>

namespace kembar::client {
namespace {

// Unlike the steady clock, this one goes on while the machine is suspended. So SilenceProof sees
// that time as a pause in the attempts.
int64_t MsSinceBoot() {
  timespec now{};
  ::clock_gettime(CLOCK_BOOTTIME, &now);
  return now.tv_sec * 1'000 + now.tv_nsec / 1'000'000;
}

}  // namespace

LostSiteWatch::LostSiteWatch(std::string address, Millis patience, Ask ask)
    : address_(std::move(address)),
      patience_(patience),
      ask_(std::move(ask)),
      proof_(patience.count(), MsSinceBoot()),
      thread_([this](const std::stop_token& stop) { BeginAttempts(stop); }) {}

void LostSiteWatch::Demand() {
  const std::lock_guard lock(mutex_);
  proof_.Demand(MsSinceBoot());
  changed_.notify_all();
}

SilenceProof::Verdict LostSiteWatch::Judge() const {
  const std::lock_guard lock(mutex_);
  return proof_.Judge(MsSinceBoot());
}

void LostSiteWatch::BeginAttempts(const std::stop_token& stop) {
  std::list<std::future<void>> attempts;  // it waits for them after the lock is released
  std::unique_lock lock(mutex_);
  while (!stop.stop_requested() && proof_.Judge(MsSinceBoot()) != SilenceProof::Verdict::kAnswers) {
    const int64_t due_ms = proof_.NextAttemptMs();
    if (const int64_t now_ms = MsSinceBoot(); now_ms < due_ms) {
      changed_.wait_for(lock, stop, Millis(due_ms - now_ms),
                        [&] { return proof_.NextAttemptMs() != due_ms; });
      continue;
    }
    attempts.remove_if(
        [](auto& one) { return one.wait_for(Millis(0)) == std::future_status::ready; });
    attempts.push_back(std::async(std::launch::async, &LostSiteWatch::Attempt, this,
                                  proof_.Begin(MsSinceBoot()), stop));
  }
}

// gRPC does not tell how far a connection has come. A probe beside the call does, and so its own
// result does not count.
void LostSiteWatch::Attempt(uint64_t number, const std::stop_token& stop) {
  const auto notice = [this, number](SignOfLife sign) {
    const std::lock_guard lock(mutex_);
    proof_.Notice(number, sign, MsSinceBoot());
    changed_.notify_all();
  };
  const std::jthread probe([&](const std::stop_token& call_has_ended) {
    ProbeAddress(address_, patience_, call_has_ended, notice).IgnoreError();
  });
  const bool answered = ask_(stop);
  const std::lock_guard lock(mutex_);
  proof_.End(number, answered, MsSinceBoot());
}

}  // namespace kembar::client
