// SPDX-License-Identifier: Apache-2.0
#include "tools/archive/locks.h"

#include <functional>
#include <string>
#include <vector>

#include "node/service/random.h"
#include "replicator/base/bytes.h"
#include "replicator/base/time.h"
#include "tools/archive/in_order.h"

namespace kembar::archive {
namespace {

constexpr int64_t kProofLockUs = kDayUs / 24;
constexpr size_t kLockRequestsAtOnce = 8;

std::string ProofFolder() { return std::string(kTopFolder) + "lock_proofs/"; }

// An access key may lack the right to delete. The objects then stay, and do no harm.
void DeleteOldProofs(ObjectStore* store, int64_t now_us) {
  constexpr size_t kProofsMax = 32;
  std::vector<ObjectName> old;
  const auto take = [&](const ObjectInfo& one) {
    if (one.modified_us < now_us - 2 * kProofLockUs) old.push_back(one.name);
    return old.size() < kProofsMax ? Status() : Status(Code::kCancelled, Msg("enough"));
  };
  store->ListVersions(ProofFolder(), take).IgnoreError();
  for (const ObjectName& name : old) store->Delete(name).IgnoreError();
}

bool HoldsUntil(const ObjectLock& lock, int64_t until_us) {
  return lock.compliance && lock.until_us >= until_us;
}

// Ends at the first error, and sets `failed` to the number of that step.
Status ForEachStepAtOnce(std::span<const StepName> steps, uint64_t* failed,
                         const std::function<Status(const StepName&)>& job) {
  InOrder<Status> jobs;
  size_t started = 0;
  for (const StepName& step : steps) {
    for (; started < steps.size() && jobs.size() < kLockRequestsAtOnce; ++started) {
      jobs.Start([&job, next = &steps[started]] { return job(*next); });
    }
    const Status done = jobs.Next();
    if (done.ok()) continue;
    *failed = step.number;
    return AtStep(step.number, done);
  }
  return {};
}

Status RenewVersion(ObjectStore* store, const ObjectName& version, int64_t until_us) {
  Status extended = store->ExtendLock(version, until_us);
  if (extended.code() == Code::kNotFound) return {};
  if (extended.code() != Code::kDenied) return extended;
  ASSIGN_OR_RETURN(const ObjectLock lock, store->LockOf(version));
  return HoldsUntil(lock, until_us) ? Status() : extended;
}

}  // namespace

Status ProveLock(ObjectStore* store, int64_t now_us) {
  const auto failed = [](const Msg& what) {
    return Status(
        Code::kCorrupt, what,
        Msg("use a bucket that was created with object lock, on a server that enforces it"));
  };
  const std::string content = RandomBytes(32);
  const int64_t until_us = now_us + kProofLockUs;
  ObjectName proof{ProofFolder() + ToHex(RandomBytes(16))};
  ASSIGN_OR_RETURN(proof.version, store->Put(proof.key, content, until_us));
  if (proof.version.empty()) return failed(Msg("the bucket keeps no versions"));
  Status shortened = store->ExtendLock(proof, until_us - kProofLockUs / 2);
  if (shortened.code() == Code::kUnavailable) return shortened;
  Status deleted = store->Delete(proof);
  if (deleted.ok()) return failed(Msg("the server does not refuse to delete a locked object"));
  if (deleted.code() != Code::kDenied) return deleted;
  const Result<std::string> read = store->Get(proof, {});
  if (read.status().code() != Code::kNotFound) RETURN_IF_ERROR(read.status());
  if (!read.ok() || *read != content) return failed(Msg("the server has lost a locked object"));
  // The refusal may have come from the rights of the access key, and not from the lock.
  ASSIGN_OR_RETURN(const ObjectLock lock, store->LockOf(proof));
  if (!HoldsUntil(lock, until_us))
    return failed(Msg("the server does not keep a lock as it was set"));
  DeleteOldProofs(store, now_us);
  return {};
}

Status CheckLocks(const Shelf& shelf, std::span<const StepName> steps, int64_t until_us,
                  uint64_t* failed) {
  return ForEachStepAtOnce(steps, failed, [&](const StepName& step) -> Status {
    ASSIGN_OR_RETURN(const auto objects, shelf.OwnVersions(step));
    for (const std::vector<ObjectName>& versions : objects) {
      bool locked = versions.empty();
      for (size_t i = 0; i < versions.size() && !locked; ++i) {
        ASSIGN_OR_RETURN(const ObjectLock lock, shelf.store()->LockOf(versions[i]));
        locked = HoldsUntil(lock, until_us);
      }
      if (locked) continue;
      return {Code::kCorrupt, Msg("it is not locked until {}", {FormatTime(until_us, "%Y-%m-%d")}),
              Msg("kembarctl archive run renews the locks")};
    }
    return {};
  });
}

Status RenewLocks(const Shelf& shelf, int64_t until_us) {
  std::vector<StepName> steps;
  steps.reserve(shelf.tree().by_id().size());
  for (const auto& entry : shelf.tree().by_id()) steps.push_back(entry.second);
  const auto renew = [&](const StepName& step) -> Status {
    ASSIGN_OR_RETURN(const auto objects, shelf.OwnVersions(step));
    for (const std::vector<ObjectName>& versions : objects) {
      for (const ObjectName& version : versions) {
        RETURN_IF_ERROR(RenewVersion(shelf.store(), version, until_us));
      }
    }
    return {};
  };
  uint64_t failed = 0;
  return ForEachStepAtOnce(steps, &failed, renew).Prepend(Msg("renew the locks"));
}

}  // namespace kembar::archive
