// SPDX-License-Identifier: Apache-2.0
#include "node/chunks/bucket_packs.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "node/service/clock.h"
#include "node/service/log.h"
#include "replicator/base/config_text.h"
#include "replicator/base/msg.h"

namespace kembar {
namespace {

constexpr int64_t kCountBucketEveryMs = 86'400'000;

std::chrono::steady_clock::time_point SteadyAtMs(int64_t mono_ms) {
  return std::chrono::steady_clock::time_point(std::chrono::milliseconds(mono_ms));
}

// Whatever is wrong with a bucket, the owner of the packs must not take it for damage.
Status BucketNotNow(const Status& fault) {
  return {Code::kUnavailable, Msg("the bucket cannot be used: {}", {fault.what()}), fault.advice()};
}

}  // namespace

Result<std::vector<PackInfo>> ListBucketPacks(ObjectStore* bucket, const BucketClaim& claim) {
  std::vector<PackInfo> packs;
  const std::string prefix = claim.prefix();
  RETURN_IF_ERROR(bucket->List(prefix, [&](const ObjectInfo& object) {
    if (!object.name.key.starts_with(prefix)) return Status();
    const Result<PackId> pack = PackOfKey(object.name.key.substr(prefix.size()));
    if (pack.ok() && !claim.IsCondemned(*pack)) packs.push_back({*pack, object.size, true});
    return Status();
  }));
  return packs;
}

Result<std::unique_ptr<BucketPacks>> BucketPacks::Open(const BucketPacksOptions& options,
                                                       std::unique_ptr<PackStore> local,
                                                       std::unique_ptr<ObjectStore> bucket) {
  ASSIGN_OR_RETURN(auto claim, BucketClaim::Open(options.data, options.node, bucket.get()));
  return std::unique_ptr<BucketPacks>(
      new BucketPacks(options, std::move(local), std::move(bucket), std::move(claim)));
}

BucketPacks::BucketPacks(const BucketPacksOptions& options, std::unique_ptr<PackStore> local,
                         std::unique_ptr<ObjectStore> bucket, std::unique_ptr<BucketClaim> claim)
    : options_(options),
      local_(std::move(local)),
      bucket_(std::move(bucket)),
      claim_(std::move(claim)),
      room_(options.room, local_->ListLocal(), MonoMs()) {}

void BucketPacks::Start() {
  thread_.Run([this] { Work(); });
}

void BucketPacks::Stop() {
  {
    const MutexLock lock(&mutex_);
    stopping_ = true;
    work_.NotifyAll();
    freed_.NotifyAll();
  }
  bucket_->Stop();
  thread_.Stop();
}

void BucketPacks::SetRoom(RoomLimits room) {
  const MutexLock lock(&mutex_);
  if (room.bytes > room_.bytes()) refused_ = false;
  room_.SetLimits(room);
  freed_.NotifyAll();
}

Status BucketPacks::Fault() const {
  if (!away_.ok()) return away_;
  return !write_fault_.ok() || MonoMs() >= read_fault_ends_ms_ ? write_fault_ : read_fault_;
}

BucketFacts BucketPacks::Facts() const {
  const MutexLock lock(&mutex_);
  BucketFacts facts = counts_;
  if (const Status fault = Fault(); !fault.ok()) facts.fault = fault.ToString();
  facts.room_full = refused_ && !(away_.ok() && write_fault_.ok());
  facts.room_bytes = room_.bytes();
  facts.local_bytes = room_.used();
  return facts;
}

bool BucketPacks::IsAhead() const {
  const MutexLock lock(&mutex_);
  return Fault().ok() && room_.sealed_bytes() <= room_.bytes() / 8;
}

void BucketPacks::Wake() {
  has_work_ = true;
  work_.NotifyAll();
}

// ---- What the owner of the packs calls ---------------------------------------------------------

Status BucketPacks::TakeRoom(uint64_t bytes) {
  const auto until = SteadyAtMs(MonoMs() + options_.wait_ms);
  MutexLock lock(&mutex_);
  for (bool in_time = true; !room_.Fits(bytes); in_time = freed_.WaitUntil(&lock, until)) {
    const std::string full =
        Msg("the local room of {} is full", {SizeText(room_.bytes())}).English();
    if (const Status fault = away_.ok() ? write_fault_ : away_; !fault.ok()) {
      refused_ = true;
      return {Code::kFull, Msg("{}, and {}", {full, BucketNotNow(fault).what()}), fault.advice()};
    }
    // Without a sealed pack no room comes free, until the owner has sealed one.
    if (!in_time || stopping_ || room_.sealed_bytes() == 0) {
      return {Code::kUnavailable, Msg("{} until the bucket has taken more packs", {full}),
              Msg("if this lasts, raise blobs.local_room")};
    }
  }
  room_.Begin(bytes);
  return {};
}

Status BucketPacks::Append(const PackId& pack, uint64_t offset,
                           std::span<const std::string_view> parts) {
  uint64_t bytes = 0;
  for (const std::string_view part : parts) bytes += part.size();
  if (bytes == 0) return local_->Append(pack, offset, parts);
  RETURN_IF_ERROR(TakeRoom(bytes));
  Status appended = local_->Append(pack, offset, parts);
  const MutexLock lock(&mutex_);
  room_.End(bytes, appended.ok() ? &pack : nullptr, MonoMs());
  return appended;
}

Status BucketPacks::Seal(const PackId& pack) {
  const MutexLock changing(&changing_);
  RETURN_IF_ERROR(local_->Seal(pack));
  const MutexLock lock(&mutex_);
  room_.Seal(pack);
  Wake();
  return {};
}

std::vector<PackId> BucketPacks::WantedSealed() {
  const MutexLock lock(&mutex_);
  return room_.ToSeal(MonoMs());
}

// A pack is in the bucket before its local file goes, so one of the two reads finds it.
Result<std::string> BucketPacks::Read(const PackId& pack, uint64_t offset, size_t bytes,
                                      PackRead how) {
  Result<std::string> read = local_->Read(pack, offset, bytes, how);
  if (read.status().code() != Code::kNotFound || !claim_->made() || claim_->IsCondemned(pack)) {
    return read;
  }
  return ReadRemote(pack, {offset, bytes});
}

Result<std::string> BucketPacks::ReadRemote(const PackId& pack, ObjectRange range) {
  MutexLock lock(&mutex_);
  if (!away_.ok()) return BucketNotNow(away_);  // so that no reader waits for a time-out
  ++counts_.reads;
  lock.Unlock();
  Result<std::string> read = bucket_->Get({claim_->prefix() + KeyOfPack(pack)}, range);
  const Status fault = read.status().code() == Code::kNotFound ? claim_->Check() : read.status();
  if (fault.ok()) return read;
  lock.Lock();
  ++counts_.failures;
  read_fault_ = fault;
  read_fault_ends_ms_ = MonoMs() + options_.check_ms;
  check_at_ms_ = 0;
  Wake();
  return BucketNotNow(fault);
}

// A pack that is here may be in the bucket too, because a crash can come between the two steps.
Status BucketPacks::Delete(const PackId& pack) {
  const MutexLock changing(&changing_);
  RETURN_IF_ERROR(claim_->Condemn(KeyOfPack(pack)));
  RETURN_IF_ERROR(local_->Delete(pack));
  const MutexLock lock(&mutex_);
  room_.Remove(pack);
  refused_ = false;
  freed_.NotifyAll();
  Wake();
  return {};
}

Status BucketPacks::DeleteLog(const std::string& log) {
  if (log.empty()) return {};
  const MutexLock changing(&changing_);
  RETURN_IF_ERROR(claim_->Condemn(KeyOfLog(log)));
  RETURN_IF_ERROR(local_->DeleteLog(log));
  const MutexLock lock(&mutex_);
  room_.RemoveLog(log);
  refused_ = false;
  freed_.NotifyAll();
  Wake();
  return {};
}

// An empty list from a wrong bucket would make the owner give up its packs.
Result<std::vector<PackInfo>> BucketPacks::ListRemote() {
  if (!claim_->made()) return std::vector<PackInfo>();
  const std::set<std::string> condemned = claim_->Condemned();
  const Status checked = claim_->Check();
  Result<std::vector<PackInfo>> packs =
      checked.ok() ? ListBucketPacks(bucket_.get(), *claim_) : checked;
  if (!packs.ok()) return BucketNotNow(packs.status());
  // A page may name what was erased while it was read.
  if (!condemned.empty() && condemned != claim_->Condemned()) return ListRemote();
  return packs;
}

// ---- The thread that changes the bucket --------------------------------------------------------

void BucketPacks::Work() {
  int64_t pause_ms = 0;
  MutexLock lock(&mutex_);
  while (!stopping_) {
    has_work_ = false;
    const bool checks = MonoMs() >= check_at_ms_;
    if (checks) check_at_ms_ = MonoMs() + options_.check_ms;
    const bool has_failed = !write_fault_.ok();
    lock.Unlock();
    const Status checked = checks || has_failed ? CheckClaim() : Status();
    const Result<bool> stepped = checked.ok() ? Step() : checked;
    lock.Lock();
    if (stopping_) return;
    write_fault_ = stepped.status();
    if (const Status fault = Fault(); fault.ok() == told_fault_) {
      told_fault_ = !fault.ok();
      fault.ok() ? LogInfo("bucket_back") : LogError("bucket_away error=\"{}\"", fault.ToString());
    }
    // Asking whether the bucket is back costs little. Sending a pack again and again costs much.
    pause_ms = away_.ok() && !stepped.ok() ? std::min(2 * pause_ms, options_.check_ms) : 0;
    pause_ms = std::max(pause_ms, options_.retry_ms);
    if (stepped.ok() && *stepped) continue;
    if (!stepped.ok()) {
      ++counts_.failures;
      freed_.NotifyAll();
      check_at_ms_ = MonoMs() + pause_ms;
    }
    const auto until = SteadyAtMs(check_at_ms_);
    while (!stopping_ && !(has_work_ && stepped.ok()) && work_.WaitUntil(&lock, until)) {
    }
  }
}

// A bucket that is full, or a key that may only read, still serves the packs.
Status BucketPacks::CheckClaim() {
  Status checked = claim_->Check();
  const bool renews = checked.ok() && MonoMs() >= renew_at_ms_;
  {
    const MutexLock lock(&mutex_);
    if (checked.ok() && !away_.ok()) {
      read_fault_ends_ms_ = 0;
      write_fault_ = {};
    }
    away_ = checked;
  }
  if (!renews) return checked;
  const Status renewed = claim_->Renew();
  if (renewed.ok()) renew_at_ms_ = MonoMs() + options_.renew_ms;
  // Erasing may be what makes room in a full bucket.
  const bool may_erase = renewed.code() == Code::kFull && !claim_->Condemned().empty();
  return may_erase ? Status() : renewed;
}

// Erasing comes first. So the packs of a log that was removed and created again never meet.
Result<bool> BucketPacks::Step() {
  std::optional<PackId> pack;
  std::set<std::string> condemned;
  {
    const MutexLock changing(&changing_);
    condemned = claim_->Condemned();
    const MutexLock lock(&mutex_);
    pack = room_.SealedAfter(tried_);
    for (size_t i = 0; pack && unreadable_.contains(*pack); ++i) {
      pack = i < unreadable_.size() ? room_.SealedAfter(*pack) : std::nullopt;
    }
  }
  if (!condemned.empty()) {
    RETURN_IF_ERROR(Erase(*condemned.begin()));
  } else if (pack) {
    RETURN_IF_ERROR(Upload(tried_ = *pack));
  } else if (MonoMs() >= count_at_ms_) {
    unreadable_.clear();
    RETURN_IF_ERROR(Count());
  } else {
    return false;
  }
  return true;
}

// Each version goes, so that a removed log is gone from a bucket with versions too.
Status BucketPacks::Erase(const std::string& key) {
  RETURN_IF_ERROR(claim_->Check());
  const std::string prefix = claim_->prefix() + key;
  std::vector<ObjectInfo> versions;
  RETURN_IF_ERROR(bucket_->ListVersions(prefix, [&](const ObjectInfo& version) {
    if (version.name.key.starts_with(prefix)) versions.push_back(version);
    return Status();
  }));
  for (const ObjectInfo& version : versions) {
    Status deleted = bucket_->Delete(version.name);
    if (deleted.code() == Code::kDenied) {
      LogWarning("pack_not_erased error=\"{}\"", deleted.message());
      deleted = bucket_->Delete({version.name.key});  // a locked version can only be hidden
    }
    RETURN_IF_ERROR(deleted);
    const MutexLock lock(&mutex_);
    ++counts_.deletions;
    if (!version.newest) continue;
    counts_.packs -= std::min<uint64_t>(counts_.packs, 1);
    counts_.bytes -= std::min(counts_.bytes, version.size);
  }
  return claim_->Erased(key);
}

// If the pack is deleted meanwhile, it is condemned, and the next step erases it.
Status BucketPacks::Upload(const PackId& pack) {
  const Result<std::string> bytes = local_->Read(pack, 0, kObjectBytesMax + 1, PackRead::kCached);
  if (bytes.status().code() == Code::kUnavailable) return bytes.status();
  if (!bytes.ok() && bytes.status().code() != Code::kNotFound) {
    // The scrub finds this damage, and then the pack is written anew.
    LogError("pack_not_sent error=\"{}\"", bytes.status().ToString());
    unreadable_.insert(pack);
    return {};
  }
  if (bytes.ok()) {
    // A copy of this data directory may have another pack of the same name.
    RETURN_IF_ERROR(claim_->Check());
    RETURN_IF_ERROR(bucket_->Put(claim_->prefix() + KeyOfPack(pack), *bytes, 0).status());
    // The only other copy goes now, so the bucket must still be the right one.
    RETURN_IF_ERROR(claim_->Check());
  }
  const MutexLock changing(&changing_);
  RETURN_IF_ERROR(local_->Delete(pack));
  const MutexLock lock(&mutex_);
  room_.Remove(pack);
  refused_ = false;
  freed_.NotifyAll();
  if (!bytes.ok()) return {};
  ++counts_.writes;
  ++counts_.packs;
  counts_.bytes += bytes->size();
  return {};
}

Status BucketPacks::Count() {
  uint64_t packs = 0, bytes = 0;
  RETURN_IF_ERROR(bucket_->List(claim_->prefix(), [&](const ObjectInfo& object) {
    ++packs;
    bytes += object.size;
    return Status();
  }));
  count_at_ms_ = MonoMs() + kCountBucketEveryMs;
  const MutexLock lock(&mutex_);
  counts_.packs = packs;
  counts_.bytes = bytes;
  return {};
}

}  // namespace kembar
