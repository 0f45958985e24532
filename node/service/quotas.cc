// SPDX-License-Identifier: Apache-2.0
#include "node/service/quotas.h"

#include <algorithm>
#include <utility>

namespace kembar {

Status QuotaIsMeasured(const std::string& log) {
  return {Code::kUnavailable,
          Msg("log {} may have reached its quota, and is being measured", {log}),
          Msg("try again in a moment")};
}

bool Quotas::IsOver(const std::string& log, uint64_t bytes) const {
  const auto own = quotas_.find(log);
  const uint64_t quota = own == quotas_.end() ? others_ : own->second;
  return quota != 0 && bytes > quota;
}

bool Quotas::Take(const std::string& log, uint64_t bytes) {
  const MutexLock lock(&mutex_);
  Use& use = use_[log];
  if (IsOver(log, use.measured + use.taken)) return false;
  use.taken += bytes;
  return true;
}

Quotas::Bytes Quotas::Taken() const {
  const MutexLock lock(&mutex_);
  Bytes taken;
  for (const auto& [log, use] : use_) taken[log] = use.taken;
  return taken;
}

void Quotas::SetQuotas(Bytes quotas, uint64_t others) {
  const MutexLock lock(&mutex_);
  quotas_ = std::move(quotas);
  others_ = others;
}

void Quotas::SetSizes(const Bytes& sizes, const Bytes& included) {
  const MutexLock lock(&mutex_);
  for (const auto& [log, bytes] : included) use_[log].taken -= std::min(bytes, use_[log].taken);
  for (auto& [log, use] : use_) use.measured = 0;
  for (const auto& [log, bytes] : sizes) use_[log].measured = bytes;
}

std::vector<std::string> Quotas::Full() const {
  const MutexLock lock(&mutex_);
  std::vector<std::string> full;
  for (const auto& [log, use] : use_) {
    if (IsOver(log, use.measured + use.taken)) full.push_back(log);
  }
  return full;
}

}  // namespace kembar
