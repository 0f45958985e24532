// SPDX-License-Identifier: Apache-2.0
#include "node/http/sessions.h"

#include <algorithm>

#include "node/service/random.h"
#include "replicator/base/bytes.h"

namespace kembar {
namespace {

constexpr int64_t kSessionIdleMs = 3'600'000;
constexpr int64_t kSessionLifeMs = 12 * kSessionIdleMs;
constexpr size_t kSessionsOfAccountMax = 20;
constexpr size_t kSessionSecretBytes = 32;
constexpr int kWrongOfAddressMax = 30;
constexpr int64_t kAttemptsWindowMs = 900'000;

}  // namespace

bool Sessions::Session::IsOver(int64_t now_ms) const {
  return now_ms - used_ms >= kSessionIdleMs || now_ms - opened_ms >= kSessionLifeMs;
}

std::string Sessions::Open(const Login& login, int64_t now_ms) {
  std::string secret = ToHex(RandomBytes(kSessionSecretBytes));
  const MutexLock lock(&mutex_);
  std::erase_if(open_, [now_ms](const auto& one) { return one.second.IsOver(now_ms); });
  std::multimap<int64_t, Digest> own;  // by their last use
  for (const auto& [hash, session] : open_) {
    const bool same = session.login.log == login.log && session.login.name == login.name;
    if (same) own.emplace(session.used_ms, hash);
  }
  if (own.size() >= kSessionsOfAccountMax) open_.erase(own.begin()->second);
  open_[Sha256({secret})] = {login, now_ms, now_ms};
  return secret;
}

std::optional<Login> Sessions::Find(const std::string& secret, int64_t now_ms) {
  const MutexLock lock(&mutex_);
  const auto found = open_.find(Sha256({secret}));
  if (found == open_.end() || found->second.IsOver(now_ms)) return std::nullopt;
  found->second.used_ms = now_ms;
  return found->second.login;
}

void Sessions::Close(const std::string& secret) {
  const MutexLock lock(&mutex_);
  open_.erase(Sha256({secret}));
}

// Each attempt that is counted waits for a hash, so there are never many counts.
int64_t LoginAttempts::Begin(const std::string& name, const std::string& address, int64_t now_ms) {
  const std::pair<Who, int> limits[] = {
      {{name, address}, 5}, {{"", address}, kWrongOfAddressMax}, {{name, ""}, 50}};
  const MutexLock lock(&mutex_);
  std::erase_if(counts_, [now_ms](const auto& one) { return one.second.until_ms <= now_ms; });
  int64_t wait_ms = 0;
  for (const auto& [who, most] : limits) {
    const auto count = counts_.find(who);
    if (count == counts_.end() || count->second.wrong < most) continue;
    wait_ms = std::max(wait_ms, count->second.until_ms - now_ms);
  }
  if (wait_ms > 0) return wait_ms;
  for (const auto& [who, most] : limits) {
    Count& count = counts_[who];
    if (count.wrong++ == 0) count.until_ms = now_ms + kAttemptsWindowMs;
  }
  return 0;
}

bool LoginAttempts::RefusesAll(const std::string& address, int64_t now_ms) {
  const MutexLock lock(&mutex_);
  const auto count = counts_.find({"", address});
  return count != counts_.end() && count->second.until_ms > now_ms &&
         count->second.wrong >= kWrongOfAddressMax;
}

void LoginAttempts::Succeed(const std::string& name, const std::string& address) {
  const MutexLock lock(&mutex_);
  counts_.erase({name, address});
  for (const Who& who : {Who("", address), Who(name, "")}) {
    const auto count = counts_.find(who);
    if (count != counts_.end() && --count->second.wrong <= 0) counts_.erase(count);
  }
}

}  // namespace kembar
