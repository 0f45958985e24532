// SPDX-License-Identifier: Apache-2.0
#include "node/chunks/bucket_claim.h"

#include <unistd.h>

#include <algorithm>
#include <sstream>

#include "node/service/random.h"
#include "node/store/small_file.h"
#include "replicator/base/bytes.h"
#include "replicator/base/escape.h"

namespace kembar {
namespace {

constexpr char kBucketFileFormat[] = "kembar-bucket-1";
constexpr char kNoToken[] = "-";
constexpr ObjectRange kTokenRange{.size = 256};

std::string NewBucketToken() { return ToHex(RandomBytes(16)); }

std::string TakeBucketCommand(const std::string& folder) {
  return "kembard --config FILE --take-bucket " + folder;
}

// The error names the folders that the bucket has.
Status CheckFolderExists(const std::string& folder, ObjectStore* bucket) {
  std::set<std::string> folders;
  RETURN_IF_ERROR(bucket->List(kOwners, [&folders](const ObjectInfo& owner) {
    folders.insert(owner.name.key.substr(owner.name.key.find('/') + 1));
    return Status();
  }));
  if (folders.contains(folder) && CheckObjectKey(folder).ok()) return {};
  std::string names;
  for (const std::string& name : folders) names += " " + name;
  return {Code::kNotFound, Msg("{} has no folder {}", {bucket->where(), PlainLine(folder)}),
          names.empty() ? Msg("no node has used this bucket")
                        : Msg("it has these:{}", {PlainLine(names)})};
}

}  // namespace

std::string KeyOfLog(const std::string& log) {
  std::string key;
  for (const char c : log) {
    const bool plain = (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9');
    plain ? key.push_back(c) : AppendPercent(c, &key);
  }
  std::ranges::replace(key, '%', '_');
  return key + "/";
}

std::string KeyOfPack(const PackId& pack) {
  std::string number;
  AppendBigEndian64(&number, pack.number);
  return KeyOfLog(pack.log) + ToHex(number) + ".pack";
}

Result<PackId> PackOfKey(const std::string& key) {
  const size_t slash = key.find('/');
  const std::string number = FromHex(key.substr(slash + 1, 2 * sizeof(uint64_t))).value_or("");
  if (number.size() == sizeof(uint64_t)) {
    std::string log = key.substr(0, slash);
    std::ranges::replace(log, '_', '%');
    PackId pack{PercentToBytes(log), ReadBigEndian64(number)};
    if (!log.empty() && pack.number != 0 && KeyOfPack(pack) == key) return pack;
  }
  return Status(Code::kInvalid, Msg("{} is not the key of a pack", {PlainLine(key)}));
}

Status CheckNoBucket(const std::string& data) {
  if (::access((data + kBucketFile).c_str(), F_OK) != 0) return {};
  return {Code::kPrecondition, Msg("documents of {} are in a bucket", {data}),
          Msg("keep store = \"s3\" in [blobs], or fetch them first: kembard --config FILE "
              "--leave-bucket")};
}

Result<std::string> FindFolderOfNode(const std::string& node, ObjectStore* bucket) {
  std::pair<int64_t, std::string> newest = {INT64_MIN, ""};
  RETURN_IF_ERROR(bucket->List(kOwners, [&](const ObjectInfo& token) {
    const std::string folder = token.name.key.substr(token.name.key.find('/') + 1);
    if (token.newest && folder.substr(folder.find('-') + 1) == node && CheckObjectKey(folder).ok())
      newest = std::max(newest, std::pair(token.modified_us, folder));
    return Status();
  }));
  return newest.second;
}

Result<std::unique_ptr<BucketClaim>> BucketClaim::Open(const std::string& data,
                                                       const std::string& node,
                                                       ObjectStore* bucket) {
  const Result<std::string> text = LoadSmallFile(data + kBucketFile);
  if (text.status().code() == Code::kNotFound) {
    const std::string folder = ToHex(RandomBytes(8)) + "-" + node;
    return std::unique_ptr<BucketClaim>(new BucketClaim(data, folder, bucket));
  }
  std::istringstream in(text.ok() ? *text : "");
  std::string format, folder;
  State state;
  if (!(in >> format >> folder >> state.before >> state.token)) {
    return Status(Code::kCorrupt, Msg("{}{} is damaged, or cannot be read", {data, kBucketFile}),
                  Msg("write it again; a wrong FOLDER lists the right ones: {}",
                      {TakeBucketCommand("FOLDER")}));
  }
  if (format != kBucketFileFormat) {
    return Status(Code::kInvalid,
                  Msg("{}{} has a format that this program lacks", {data, kBucketFile}),
                  Msg("another version of kembard wrote it: install that one again"));
  }
  if (state.before == kNoToken) state.before.clear();
  for (std::string key; in >> key;) state.pending_erasures.insert(key);
  std::unique_ptr<BucketClaim> claim(new BucketClaim(data, folder, bucket));
  {
    const MutexLock lock(&claim->mutex_);
    claim->state_ = std::move(state);
  }
  return claim;
}

// Fencing: whoever has used the folder does not know the new token, and fails its next Check.
Status BucketClaim::Take(const std::string& data, const std::string& folder, ObjectStore* bucket) {
  const Result<std::unique_ptr<BucketClaim>> known = Open(data, {}, bucket);
  if (known.status().code() != Code::kCorrupt) RETURN_IF_ERROR(known.status());
  State state;
  if (!known.ok() || !(*known)->made()) {
    RETURN_IF_ERROR(CheckFolderExists(folder, bucket));
  } else if ((*known)->folder_ == folder) {
    state.pending_erasures = (*known)->PendingErasures();
  } else {
    return {Code::kPrecondition,
            Msg("the packs of this node are in the folder {}", {(*known)->folder_}),
            Msg("only a node with an empty data directory can take another folder")};
  }
  state.before = state.token = NewBucketToken();
  RETURN_IF_ERROR(bucket->Put(kOwners + folder, state.token, 0).status());
  BucketClaim taken(data, folder, bucket);
  const MutexLock lock(&taken.mutex_);
  return taken.Save(std::move(state));
}

Status BucketClaim::Save(State state) {
  std::string text = std::string(kBucketFileFormat) + "\n" + folder_ + "\n" +
                     (state.before.empty() ? kNoToken : state.before) + "\n" + state.token + "\n";
  for (const std::string& key : state.pending_erasures) text += key + "\n";
  RETURN_IF_ERROR(SaveSmallFile(data_ + kBucketFile, text));
  state_ = std::move(state);
  return {};
}

bool BucketClaim::made() const {
  const MutexLock lock(&mutex_);
  return !state_.token.empty();
}

// Renew may change the tokens while the object is read, so those before and after both count.
Result<std::string> BucketClaim::ReadOwnToken() const {
  MutexLock lock(&mutex_);
  std::set<std::string> own = {state_.before, state_.token};
  lock.Unlock();
  const Result<std::string> read = bucket_->Get({kOwners + folder_}, kTokenRange);
  if (read.status().code() != Code::kNotFound) RETURN_IF_ERROR(read.status());
  lock.Lock();
  own.insert({state_.before, state_.token});
  std::string token = read.ok() ? *read : "";
  if (own.contains(token)) return token;
  if (!read.ok()) {
    return Status(
        Code::kPrecondition,
        Msg("{} lacks the folder of this node, so it is another bucket, or it was emptied",
            {bucket_->where()}),
        Msg("correct [blobs]. Only if the packs are lost for good, stop kembard and type: {}",
            {TakeBucketCommand(folder_)}));
  }
  return Status(Code::kPrecondition,
                Msg("another copy of this data directory has used {} since", {bucket_->where()}),
                Msg("only if that copy never runs again, stop kembard and type: {}",
                    {TakeBucketCommand(folder_)}));
}

Status BucketClaim::Check() const { return ReadOwnToken().status(); }

// The file names the new token before the object does, so a crash never shuts this node out.
Status BucketClaim::Renew() {
  ASSIGN_OR_RETURN(const std::string held, ReadOwnToken());
  MutexLock lock(&mutex_);
  // If the object has the older token, the last Put has not arrived, and is repeated.
  if (held == state_.token)
    RETURN_IF_ERROR(Save({held, NewBucketToken(), state_.pending_erasures}));
  const std::string token = state_.token;
  lock.Unlock();
  ASSIGN_OR_RETURN(std::string version, bucket_->Put(kOwners + folder_, token, 0));
  // A bucket with versions would keep each token. One that stays only takes a little space.
  std::swap(version, version_);
  if (!version.empty()) bucket_->Delete({kOwners + folder_, version}).IgnoreError();
  lock.Lock();
  // The object exists from here on. An empty `before` would let a bucket without it pass Check.
  return state_.before.empty() ? Save({token, token, state_.pending_erasures}) : Status();
}

Status BucketClaim::MarkForErasure(const std::string& key) {
  const MutexLock lock(&mutex_);
  State next = state_;
  // Without a token, nothing of this node is in the bucket.
  return next.token.empty() || !next.pending_erasures.insert(key).second ? Status() : Save(next);
}

Status BucketClaim::Narrow(const std::string& key, const std::set<std::string>& rest) {
  const MutexLock lock(&mutex_);
  State next = state_;
  next.pending_erasures.erase(key);
  next.pending_erasures.insert(rest.begin(), rest.end());
  return Save(std::move(next));
}

std::set<std::string> BucketClaim::PendingErasures() const {
  const MutexLock lock(&mutex_);
  return state_.pending_erasures;
}

bool BucketClaim::IsMarkedForErasure(const PackId& pack) const {
  const MutexLock lock(&mutex_);
  return state_.pending_erasures.contains(KeyOfLog(pack.log)) ||
         state_.pending_erasures.contains(KeyOfPack(pack));
}

}  // namespace kembar
