// SPDX-License-Identifier: Apache-2.0
#include "node/service/quotas.h"

#include <algorithm>
#include <utility>

#include "replicator/base/quota_allowance.h"

namespace kembar {

Status QuotaIsMeasured(const std::string& log) {
  return {Code::kUnavailable,
          Msg("log {} may have reached its quota, and is being measured", {log}),
          Msg("try again in a moment")};
}

bool Quotas::IsOver(const std::string& log, const Use& use, bool records) const {
  const auto own = quotas_.find(log);
  const uint64_t quota = own == quotas_.end() ? others_ : own->second;
  return quota != 0 && use.measured + use.taken > quota + (records ? QuotaAllowance(quota) : 0);
}

bool Quotas::Take(const std::string& log, uint64_t bytes) {
  return Count(log, bytes, /*records=*/false);
}

bool Quotas::TakeRecords(const std::string& log, uint64_t bytes) {
  return Count(log, bytes, /*records=*/true);
}

bool Quotas::Count(const std::string& log, uint64_t bytes, bool records) {
  const MutexLock lock(&mutex_);
  Use& use = use_[log];
  if (IsOver(log, use, records)) return false;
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

std::vector<std::string> Quotas::Full() const { return LogsOver(/*records=*/false); }
std::vector<std::string> Quotas::FullOfRecords() const { return LogsOver(/*records=*/true); }

std::vector<std::string> Quotas::LogsOver(bool records) const {
  const MutexLock lock(&mutex_);
  std::vector<std::string> full;
  for (const auto& [log, use] : use_) {
    if (IsOver(log, use, records)) full.push_back(log);
  }
  return full;
}

}  // namespace kembar
