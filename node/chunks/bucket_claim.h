// SPDX-License-Identifier: Apache-2.0
// bucket_claim.h — a node's folder in a bucket, and the proof that it belongs to this node.
//
// The packs are the objects packs/FOLDER/LOG/NUMBER.pack. FOLDER is RANDOM-NODE, so nodes sharing a
// bucket never meet. The object owners/FOLDER holds a token, which the node replaces regularly and
// notes in the file DATA/bucket. That uncovers two mistakes. A bucket that is not the one with the
// packs has no such object. A copy of the data directory has an old token.
//
// The same file lists what must still be erased from the bucket. docs/internals/formats.md has the
// layout.
//
// Thread-safety: Renew by one thread at a time; every other method from any thread.
#pragma once

#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "node/chunks/pack_store.h"
#include "node/objects/objects.h"
#include "node/service/mutex.h"

namespace kembar {

inline constexpr char kOwners[] = "owners/";
inline constexpr char kBucketFile[] = "/bucket";  // in the data directory

// The key of a pack's table of contents is that of the pack with this ending. So whatever erases
// the keys that begin like the pack's also erases its table.
inline constexpr std::string_view kTableEnding = ".toc";

// What the keys of a node's packs begin with.
inline std::string PrefixOfFolder(const std::string& folder) { return "packs/" + folder + "/"; }
// The key of a pack inside the folder: "LOG/NUMBER.pack". LOG has "_XX" for each byte that is
// neither a letter nor a digit.
std::string KeyOfPack(const PackId& pack);
// What the keys of all packs of a log begin with.
std::string KeyOfLog(const std::string& log);
// The reverse of KeyOfPack. kInvalid: this is the key of no pack.
Result<PackId> PackOfKey(const std::string& key);

// kPrecondition: packs of this data directory are in a bucket, so it cannot do without one.
Status CheckNoBucket(const std::string& data);

// The folder that a node of this name has used last. Empty: the bucket has none.
Result<std::string> FindFolderOfNode(const std::string& node, ObjectStore* bucket);

class BucketClaim {
 public:
  // Sends no request. `bucket` must outlive the result. kCorrupt: DATA/bucket is damaged.
  static Result<std::unique_ptr<BucketClaim>> Open(const std::string& data, const std::string& node,
                                                   ObjectStore* bucket);
  // Makes `folder` that of this data directory, and shuts out whoever has used it until now. The
  // bucket must have the folder, unless DATA/bucket names it.
  static Status Take(const std::string& data, const std::string& folder, ObjectStore* bucket);

  // False: the node has never reached its bucket, so nothing of it is there.
  bool made() const;
  // What the keys of its packs begin with: "packs/FOLDER/".
  std::string prefix() const { return PrefixOfFolder(folder_); }

  // Whether the bucket gave a version to the last token. Only for the thread of Renew.
  bool keeps_versions() const { return !version_.empty(); }

  // OK: the bucket answers, and the folder belongs to this data directory.
  Status Check() const;
  // The same, and it replaces the token. The first call creates the folder.
  Status Renew();

  // Notes durably that all keys in the folder which begin with `key` must be erased.
  Status MarkForErasure(const std::string& key);
  // Notes that they are erased.
  Status Erased(const std::string& key) { return Narrow(key, {}); }
  // Notes that of all these keys only `rest` must still be erased.
  Status Narrow(const std::string& key, const std::set<std::string>& rest);
  std::set<std::string> PendingErasures() const;
  bool IsMarkedForErasure(const PackId& pack) const;

 private:
  struct State {
    // The object holds one of the two. Both are empty before the first Renew. If only `before` is
    // empty, the object may not exist yet.
    std::string before, token;
    std::set<std::string> pending_erasures;
  };
  BucketClaim(std::string data, std::string folder, ObjectStore* bucket)
      : data_(std::move(data)), folder_(std::move(folder)), bucket_(bucket) {}

  // Returns the token in the bucket, if it is this node's.
  Result<std::string> ReadOwnToken() const;
  Status Save(State state) REQUIRES(mutex_);

  const std::string data_, folder_;
  ObjectStore* const bucket_;
  std::string version_;  // of the object that Renew wrote last
  mutable Mutex mutex_;
  State state_ GUARDED_BY(mutex_);
};

}  // namespace kembar
