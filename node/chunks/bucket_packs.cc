// SPDX-License-Identifier: Apache-2.0
#include "node/chunks/bucket_packs.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "node/chunks/pack_format.h"
#include "node/service/clock.h"
#include "node/service/log.h"
#include "node/service/random.h"
#include "replicator/base/bytes.h"
#include "replicator/base/config_text.h"
#include "replicator/base/escape.h"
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

// Lists each version, so that a removed log is gone from a bucket with versions too. A bucket
// without versions needs no such listing, and many servers or keys refuse it there.
Result<std::vector<ObjectInfo>> ListToErase(ObjectStore* bucket, const std::string& prefix,
                                            bool keeps_versions) {
  std::vector<ObjectInfo> found;
  const auto take = [&](const ObjectInfo& one) {
    if (one.name.key.starts_with(prefix)) found.push_back(one);
    return Status();
  };
  const Status listed = bucket->ListVersions(prefix, take);
  if (listed.ok()) return found;
  if (keeps_versions) return listed.Prepend(Msg("the bucket keeps versions"));
  found.clear();
  RETURN_IF_ERROR(bucket->List(prefix, take));
  return found;
}

// True: the version stays, and is only hidden. That is all that can be done with a locked one.
Result<bool> EraseOrHide(ObjectStore* bucket, const ObjectName& name) {
  const Status deleted = bucket->Delete(name);
  if (deleted.ok()) return false;
  if (deleted.code() != Code::kDenied || name.version.empty()) return deleted;
  RETURN_IF_ERROR(bucket->Delete({name.key}));
  return name.version != "null";  // this is the id in a bucket without versions
}

// `version` is set when the object is in the bucket.
Status TryToStore(ObjectStore* bucket, const std::string& prefix, const std::string& key,
                  std::optional<std::string>* version) {
  const std::string bytes = RandomBytes(64);
  ASSIGN_OR_RETURN(*version, bucket->Put(key, bytes, 0));
  ASSIGN_OR_RETURN(const std::string part, bucket->Get({key}, {.offset = 8, .size = 16}));
  if (part != bytes.substr(8, 16)) {
    return {Code::kCorrupt, Msg("{} gives other bytes than it has got", {bucket->where()})};
  }
  bool listed = false;
  RETURN_IF_ERROR(bucket->List(prefix, [&](const ObjectInfo& one) {
    listed = listed || one.name.key == key;
    return Status();
  }));
  if (listed) return {};
  return {Code::kCorrupt, Msg("{} does not list the object {}", {bucket->where(), Quoted(key)})};
}

Status TryToRemove(ObjectStore* bucket, const std::string& key, bool keeps_versions) {
  ASSIGN_OR_RETURN(const auto versions, ListToErase(bucket, key, keeps_versions));
  bool stays = false;
  for (const ObjectInfo& version : versions) {
    ASSIGN_OR_RETURN(const bool hidden, EraseOrHide(bucket, version.name));
    stays = stays || hidden;
  }
  const Status read = bucket->Get({key}, {}).status();
  if (read.code() != Code::kNotFound) RETURN_IF_ERROR(read);
  if (!stays && !read.ok()) return {};
  return {Code::kPrecondition, Msg("{} keeps what is erased", {bucket->where()}),
          Msg("use a bucket without versions and without object lock")};
}

}  // namespace

// A key may have its rights for only one of the two folders.
Status TryBucket(ObjectStore* bucket) {
  const std::string name = "check" + ToHex(RandomBytes(8));
  const std::string log = "packs/" + name + "/" + KeyOfLog(name);
  for (const auto& [prefix, key] : {std::pair(log, "packs/" + name + "/" + KeyOfPack({name, 1})),
                                    std::pair(std::string(kOwners), kOwners + name)}) {
    std::optional<std::string> version;
    Status tried = TryToStore(bucket, prefix, key, &version);
    if (tried.ok()) tried = TryToRemove(bucket, key, !version->empty());
    if (tried.ok()) continue;
    if (version) bucket->Delete({key, *version}).IgnoreError();  // the first error is told
    return tried;
  }
  return {};
}

Result<std::vector<PackInfo>> ListBucketPacks(ObjectStore* bucket, const BucketClaim& claim) {
  std::vector<PackInfo> packs;
  const std::string prefix = claim.prefix();
  RETURN_IF_ERROR(bucket->List(prefix, [&](const ObjectInfo& object) {
    if (!object.name.key.starts_with(prefix)) return Status();
    const Result<PackId> pack = PackOfKey(object.name.key.substr(prefix.size()));
    if (pack.ok() && !claim.IsMarkedForErasure(*pack)) packs.push_back({*pack, object.size, true});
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
      space_(options.space, local_->ListLocal(), MonoMs()) {}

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

void BucketPacks::SetSpaceLimits(PackSpaceLimits space) {
  const MutexLock lock(&mutex_);
  if (space.bytes > space_.bytes()) refused_ = false;
  space_.SetLimits(space);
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
  // While the bucket takes packs, full local space is freed by itself.
  facts.local_full = refused_ && !(away_.ok() && write_fault_.ok());
  facts.local_limit_bytes = space_.bytes();
  facts.local_bytes = space_.used();
  return facts;
}

void BucketPacks::Wake() {
  has_work_ = true;
  work_.NotifyAll();
}

// ---- What the owner of the packs calls ---------------------------------------------------------

Status BucketPacks::ReserveSpace(uint64_t bytes) {
  const auto until = SteadyAtMs(MonoMs() + options_.wait_ms);
  MutexLock lock(&mutex_);
  for (bool in_time = true; !space_.Fits(bytes); in_time = freed_.WaitUntil(&lock, until)) {
    const std::string full =
        Msg("the local storage of {} is full", {SizeText(space_.bytes())}).English();
    if (const Status fault = away_.ok() ? write_fault_ : away_; !fault.ok()) {
      refused_ = true;
      return {Code::kFull, Msg("{}, and {}", {full, BucketNotNow(fault).what()}), fault.advice()};
    }
    // Without a sealed pack no space is freed, until the owner has sealed one.
    if (!in_time || stopping_ || space_.sealed_bytes() == 0) {
      return {Code::kUnavailable, Msg("{} until the bucket has taken more packs", {full}),
              Msg("if this lasts, raise blobs.local_room")};
    }
  }
  space_.Begin(bytes);
  return {};
}

Status BucketPacks::Append(const PackId& pack, uint64_t offset,
                           std::span<const std::string_view> parts) {
  uint64_t bytes = 0;
  for (const std::string_view part : parts) bytes += part.size();
  if (bytes == 0) return local_->Append(pack, offset, parts);
  RETURN_IF_ERROR(ReserveSpace(bytes));
  Status appended = local_->Append(pack, offset, parts);
  const MutexLock lock(&mutex_);
  space_.End(bytes, appended.ok() ? &pack : nullptr, MonoMs());
  return appended;
}

Status BucketPacks::Seal(const PackId& pack) {
  const MutexLock changing(&changing_);
  RETURN_IF_ERROR(local_->Seal(pack));
  const MutexLock lock(&mutex_);
  space_.Seal(pack);
  Wake();
  return {};
}

std::vector<PackId> BucketPacks::WantedSealed() {
  const MutexLock lock(&mutex_);
  return space_.ToSeal(MonoMs());
}

// A pack is in the bucket before its local file goes, so one of the two reads finds it.
Result<std::string> BucketPacks::Read(const PackId& pack, uint64_t offset, size_t bytes,
                                      PackRead how) {
  Result<std::string> read = local_->Read(pack, offset, bytes, how);
  if (read.status().code() != Code::kNotFound || !claim_->made() ||
      claim_->IsMarkedForErasure(pack)) {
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
  // "Not found" means a lost pack only if this is the right bucket.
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

// Nothing depends on a table, so its errors raise no alarm.
Result<std::string> BucketPacks::ReadTable(const PackId& pack, uint64_t pack_bytes) {
  const bool is_local =
      local_->Read(pack, 0, 1, PackRead::kCached).status().code() != Code::kNotFound;
  if (is_local || !claim_->made() || claim_->IsMarkedForErasure(pack)) return NeedsNoTable();
  if (const MutexLock lock(&mutex_); !away_.ok()) return BucketNotNow(away_);
  return bucket_->Get({claim_->prefix() + KeyOfPack(pack).append(kTableEnding)},
                      {0, pack::TableBytesMax(pack_bytes)});
}

Status BucketPacks::WriteTable(const PackId& pack, std::string_view table) {
  RETURN_IF_ERROR(claim_->Check());
  return PutTable(pack, table);
}

Status BucketPacks::PutTable(const PackId& pack, std::string_view table) {
  Status put =
      bucket_->Put(claim_->prefix() + KeyOfPack(pack).append(kTableEnding), table, 0).status();
  const MutexLock lock(&mutex_);
  if (!put.ok()) ++counts_.failures;
  return put;
}

// A pack that is here may be in the bucket too, because a crash can come between the two steps.
Status BucketPacks::Delete(const PackId& pack) {
  const MutexLock changing(&changing_);
  RETURN_IF_ERROR(claim_->MarkForErasure(KeyOfPack(pack)));
  RETURN_IF_ERROR(local_->Delete(pack));
  const MutexLock lock(&mutex_);
  space_.Remove(pack);
  refused_ = false;
  freed_.NotifyAll();
  Wake();
  return {};
}

Status BucketPacks::DeleteLog(const std::string& log) {
  if (log.empty()) return {};
  const MutexLock changing(&changing_);
  RETURN_IF_ERROR(claim_->MarkForErasure(KeyOfLog(log)));
  RETURN_IF_ERROR(local_->DeleteLog(log));
  const MutexLock lock(&mutex_);
  space_.RemoveLog(log);
  refused_ = false;
  freed_.NotifyAll();
  Wake();
  return {};
}

// An empty list from a wrong bucket would make the owner give up its packs.
Result<std::vector<PackInfo>> BucketPacks::ListRemote() {
  if (!claim_->made()) return std::vector<PackInfo>();
  const std::set<std::string> pending_erasures = claim_->PendingErasures();
  const Status checked = claim_->Check();
  Result<std::vector<PackInfo>> packs =
      checked.ok() ? ListBucketPacks(bucket_.get(), *claim_) : checked;
  if (!packs.ok()) return BucketNotNow(packs.status());
  // A page may name what was erased while it was read.
  if (!pending_erasures.empty() && pending_erasures != claim_->PendingErasures())
    return ListRemote();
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
    if (const Status fault = Fault(); fault.ok() == logged_fault_) {
      logged_fault_ = !fault.ok();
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
    // After a failure, new work does not shorten the pause.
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
  // Erasing may be what frees space in a full bucket.
  const bool may_erase = renewed.code() == Code::kFull && !claim_->PendingErasures().empty();
  return may_erase ? Status() : renewed;
}

// Erasing comes first, unless it has just failed. A pack whose key is marked for erasure waits, so
// the packs of a log that was removed and created again never meet.
Result<bool> BucketPacks::Step() {
  std::optional<PackId> pack;
  std::set<std::string> pending_erasures;
  {
    const MutexLock changing(&changing_);
    pending_erasures = claim_->PendingErasures();
    const auto waits = [&](const PackId& one) {
      return unreadable_.contains(one) || pending_erasures.contains(KeyOfLog(one.log));
    };
    const MutexLock lock(&mutex_);
    const std::optional<PackId> first = pack = space_.SealedAfter(tried_);
    while (pack && waits(*pack)) {
      pack = space_.SealedAfter(*pack);
      if (pack == first) pack.reset();
    }
  }
  if (!pending_erasures.empty() && MonoMs() >= erase_at_ms_) {
    RETURN_IF_ERROR(claim_->Check());
    const auto next = pending_erasures.upper_bound(erasing_);
    TryToErase(erasing_ = next == pending_erasures.end() ? *pending_erasures.begin() : *next);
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

// Erase failures share one exponential backoff. The key stays in the claim's durable list until its
// erasure succeeds, so `not_erased_` only remembers the errors for the status.
void BucketPacks::TryToErase(const std::string& key) {
  const Status erased = Erase(key);
  if (erased.code() == Code::kCancelled) return;
  if (erased.ok()) {
    erase_pause_ms_ = 0;
    if (not_erased_.erase(key) != 0) LogInfo("packs_erased key={}", key);
  } else {
    ++failed_erasures_;
    if (not_erased_.insert_or_assign(key, erased).second) {
      LogWarning("pack_not_erased error=\"{}\"", erased.ToString());
    }
    if (const Status made = MakeWayForSuccessor(key); !made.ok()) not_erased_[key] = made;
    erase_pause_ms_ =
        std::min(std::max(2 * erase_pause_ms_, options_.retry_ms), 3 * options_.check_ms);
    erase_at_ms_ = MonoMs() + erase_pause_ms_;
  }
  const std::set<std::string> pending_erasures = claim_->PendingErasures();
  std::erase_if(not_erased_,
                [&](const auto& one) { return !pending_erasures.contains(one.first); });
  const MutexLock lock(&mutex_);
  counts_.not_erased = not_erased_.empty() ? "" : not_erased_.begin()->second.ToString();
  if (erased.ok()) return;
  ++counts_.failures;
  check_at_ms_ = std::min(check_at_ms_, erase_at_ms_);
}

Status BucketPacks::Erase(const std::string& key) {
  ASSIGN_OR_RETURN(const std::vector<ObjectInfo> versions,
                   ListToErase(bucket_.get(), claim_->prefix() + key, claim_->keeps_versions()));
  for (size_t i = 0; i < versions.size(); ++i) {
    // Each attempt begins at another object, so that a bad one does not protect the others.
    const ObjectInfo& version = versions[(i + failed_erasures_) % versions.size()];
    ASSIGN_OR_RETURN(const bool hidden, EraseOrHide(bucket_.get(), version.name));
    if (hidden) LogWarning("pack_only_hidden key={}", PlainLine(version.name.key));
    if (version.name.key.ends_with(kTableEnding)) continue;
    const MutexLock lock(&mutex_);
    ++counts_.deletions;
    if (!version.newest) continue;
    counts_.packs -= std::min<uint64_t>(counts_.packs, 1);
    counts_.bytes -= std::min(counts_.bytes, version.size);
  }
  return claim_->Erased(key);
}

// If a log that cannot be erased has come back, its old packs are marked for erasure one by one.
// None of its new packs was sent yet, and no number of a pack is used twice.
Status BucketPacks::MakeWayForSuccessor(const std::string& key) {
  const auto is_successor = [&key](const PackInfo& pack) { return KeyOfLog(pack.id.log) == key; };
  if (std::ranges::none_of(local_->ListLocal(), is_successor)) return {};
  const std::string prefix = claim_->prefix();
  std::set<std::string> old;
  RETURN_IF_ERROR(bucket_->List(prefix + key, [&](const ObjectInfo& one) {
    if (!one.name.key.starts_with(prefix + key)) return Status();
    const std::string name = one.name.key.substr(prefix.size());
    if (PackOfKey(name).ok()) old.insert(name);
    return Status();
  }));
  RETURN_IF_ERROR(claim_->Narrow(key, old));
  if (!old.empty()) not_erased_[*old.begin()] = not_erased_[key];
  return {};
}

// If the pack is deleted meanwhile, it is marked for erasure, and the next step erases it.
Status BucketPacks::Upload(const PackId& pack) {
  const Result<std::string> bytes = local_->Read(pack, 0, kObjectBytesMax + 1, PackRead::kCached);
  if (bytes.status().code() == Code::kUnavailable) return bytes.status();
  if (!bytes.ok() && bytes.status().code() != Code::kNotFound) {
    // The scrub finds this damage, and then the pack is rewritten.
    LogError("pack_not_sent error=\"{}\"", bytes.status().ToString());
    unreadable_.insert(pack);
    return {};
  }
  if (bytes.ok()) {
    // A copy of this data directory may have another pack of the same name.
    RETURN_IF_ERROR(claim_->Check());
    RETURN_IF_ERROR(bucket_->Put(claim_->prefix() + KeyOfPack(pack), *bytes, 0).status());
    // A pack with a flaw gets no table, so that whoever needs its contents finds that flaw.
    const pack::Piece all = pack::Parse(pack, 0, *bytes, /*last=*/true);
    const Status put = all.flawed ? Status() : PutTable(pack, pack::EncodeTable(pack, all.entries));
    if (!put.ok()) LogWarning("table_not_stored error=\"{}\"", put.ToString());
    // The only other copy goes now, so the bucket must still be the right one.
    RETURN_IF_ERROR(claim_->Check());
  }
  const MutexLock changing(&changing_);
  RETURN_IF_ERROR(local_->Delete(pack));
  const MutexLock lock(&mutex_);
  space_.Remove(pack);
  refused_ = false;
  freed_.NotifyAll();
  if (!bytes.ok()) return {};
  ++counts_.writes;
  ++counts_.packs;
  counts_.bytes += bytes->size();
  return {};
}

// A table outlives its pack if the hub was lost between the two erasures. It goes now.
Status BucketPacks::Count() {
  const std::string prefix = claim_->prefix();
  std::map<PackId, uint64_t> packs;
  std::vector<PackId> tables;
  RETURN_IF_ERROR(bucket_->List(prefix, [&](const ObjectInfo& object) {
    if (!object.name.key.starts_with(prefix)) return Status();
    std::string key = object.name.key.substr(prefix.size());
    const bool is_table = key.ends_with(kTableEnding);
    if (is_table) key.resize(key.size() - kTableEnding.size());
    const Result<PackId> pack = PackOfKey(key);
    if (pack.ok() && is_table) tables.push_back(*pack);
    if (pack.ok() && !is_table) packs[*pack] = object.size;
    return Status();
  }));
  for (const PackId& pack : tables) {
    if (!packs.contains(pack))
      RETURN_IF_ERROR(claim_->MarkForErasure(KeyOfPack(pack).append(kTableEnding)));
  }
  uint64_t bytes = 0;
  for (const auto& [pack, size] : packs) bytes += size;
  count_at_ms_ = MonoMs() + kCountBucketEveryMs;
  const MutexLock lock(&mutex_);
  counts_.packs = packs.size();
  counts_.bytes = bytes;
  return {};
}

}  // namespace kembar
