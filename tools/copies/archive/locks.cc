// SPDX-License-Identifier: Apache-2.0
#include "tools/copies/archive/locks.h"

#include <algorithm>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "node/service/random.h"
#include "replicator/base/bytes.h"
#include "replicator/base/time.h"
#include "tools/copies/archive/in_order.h"

namespace kembar::archive {
namespace {

constexpr int64_t kProofLockUs = kDayUs / 24;
constexpr size_t kLockRequestsAtOnce = 8;

std::string ProofFolder() { return TopFolder() + "proof_"; }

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
  // A server refuses to shorten a lock, so a refusal is fine if the lock already lasts long enough.
  if (extended.code() != Code::kDenied) return extended;
  ASSIGN_OR_RETURN(const ObjectLock lock, store->LockOf(version));
  return HoldsUntil(lock, until_us) ? Status() : extended;
}

// Tries all its objects, and returns the first error.
Status RenewStep(const ArchiveReader& archive_reader, const StepName& step, int64_t until_us) {
  ASSIGN_OR_RETURN(const auto objects, archive_reader.OwnVersions(step));
  Status first;
  for (const std::vector<ObjectName>& versions : objects) {
    for (const ObjectName& version : versions) {
      const Status renewed = RenewVersion(archive_reader.store(), version, until_us);
      if (first.ok()) first = renewed;
    }
  }
  return first;
}

// Tells a bad object from a server that is away.
Status AnswersAtAll(ObjectStore* store) {
  const Status listed = store->ListVersions(
      ProofFolder(), [](const ObjectInfo&) { return Status(Code::kExists, Msg("found")); });
  return listed.code() == Code::kExists ? Status() : listed;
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
  // Whether this has shortened the lock shows below, where the lock is read back.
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

Result<bool> HidesFolders(ObjectStore* store) {
  const ObjectName over{ProofFolder() + ToHex(RandomBytes(16))};
  ObjectName under{over.key + "/proof"};
  ASSIGN_OR_RETURN(under.version, store->Put(under.key, "1", 0));
  const Result<std::string> added = store->Put(over.key, "1", 0);
  bool hidden = true;
  const Status listed = store->ListVersions(over.key + "/", [&](const ObjectInfo& one) {
    hidden = hidden && one.name.key != under.key;
    return Status();
  });
  // What stays is deleted with the old proofs.
  if (added.ok()) store->Delete({over.key, *added}).IgnoreError();
  store->Delete(under).IgnoreError();
  RETURN_IF_ERROR(listed);
  // A server that refuses the object is safe from it.
  if (added.status().code() == Code::kUnavailable) return added.status();
  return hidden;
}

Status CheckLocks(const ArchiveReader& archive_reader, std::span<const StepName> steps,
                  int64_t until_us, uint64_t* failed) {
  return ForEachStepAtOnce(steps, failed, [&](const StepName& step) -> Status {
    ASSIGN_OR_RETURN(const auto objects, archive_reader.OwnVersions(step));
    for (const std::vector<ObjectName>& versions : objects) {
      bool locked = versions.empty();
      for (size_t i = 0; i < versions.size() && !locked; ++i) {
        ASSIGN_OR_RETURN(const ObjectLock lock, archive_reader.store()->LockOf(versions[i]));
        locked = HoldsUntil(lock, until_us);
      }
      if (locked) continue;
      return {Code::kCorrupt, Msg("it is not locked until {}", {FormatTime(until_us, "%Y-%m-%d")}),
              Msg("kembarctl archive run renews the locks")};
    }
    return {};
  });
}

LockRenewalResult RenewLocks(const ArchiveReader& archive_reader, const StepChain* needed,
                             LockRenewal* renewal,
                             const std::function<bool(const LockRenewalResult&)>& go_on) {
  // The queue holds step numbers, and each history may have a step with that number.
  std::map<uint64_t, std::vector<const StepName*>> by_number;
  for (const auto& entry : archive_reader.tree().by_id()) {
    by_number[entry.second.number].push_back(&entry.second);
  }
  const auto is_needed = [needed](const StepName& step) {
    return needed == nullptr || std::ranges::count(needed->steps, step.id, &StepName::id) != 0;
  };
  const int64_t until_us = renewal->until_us();
  LockRenewalResult result;
  // A failed step goes back into the queue. Counting first keeps this loop from retrying for ever.
  for (uint64_t untried = renewal->waiting(); untried > 0;) {
    const std::vector<uint64_t> numbers =
        renewal->Take(std::min<uint64_t>(untried, kLockRequestsAtOnce));
    untried -= numbers.size();
    std::vector<const StepName*> steps;
    for (const uint64_t number : numbers) {
      steps.insert(steps.end(), by_number[number].begin(), by_number[number].end());
    }
    std::vector<std::pair<const StepName*, Status>> failed;
    InOrder<Status> jobs;
    size_t started = 0;
    for (const StepName* const step : steps) {
      for (; started < steps.size() && jobs.size() < kLockRequestsAtOnce; ++started) {
        jobs.Start(
            [&, next = steps[started]] { return RenewStep(archive_reader, *next, until_us); });
      }
      if (const Status done = jobs.Next(); !done.ok()) failed.emplace_back(step, done);
    }
    // If the whole server is away, a failure says nothing about its step, and all are put back.
    const Status answers = failed.empty() ? Status() : AnswersAtAll(archive_reader.store());
    for (const auto& [step, error] : failed) {
      if (answers.ok() && !is_needed(*step)) {
        ++result.failed_left;
        continue;
      }
      renewal->PutBack(step->number);
      if (result.failed_steps++ != 0) continue;
      result.failure = AtStep(step->number, error);
      if (!answers.ok() || error.code() == Code::kDenied) continue;
      result.failure = WithNextHint(result.failure,
                                    Msg("if the server has lost this object: kembarctl archive run "
                                        "--from-step {} --past-damage",
                                        {step->number}));
    }
    if (!answers.ok() || (untried > 0 && !go_on(result))) break;
  }
  if (result.failed_steps > 0) {
    result.failure =
        result.failure.Prepend(Msg("renew the locks of {} {step|steps}", {result.failed_steps}));
  }
  return result;
}

}  // namespace kembar::archive
