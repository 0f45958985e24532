// SPDX-License-Identifier: Apache-2.0
// objects.h — a store of named objects, each of which is written and read as one piece. There are
// two kinds: a bucket of an S3 server (bucket.h), and a directory on a disk (directory.h).
//
// A key is a path such as "tebo/packs/0001". Its parts have only letters, digits, '-', '_' and '.',
// and do not begin with '.'. Others may have written objects with other keys. A listing may show
// these, or leave them out. If there are some, it may also show an entry twice.
//
// Versions: a bucket with object lock keeps each version of an object. A lock protects a version,
// not a key: a Put or a Delete without a version hides the locked version, but does not remove it.
// A directory has one version of each object, whose id is empty, and it has no locks.
//
// Errors of all methods:
//   kNotFound       the store was reached, and has no such object or version
//   kUnavailable    the store cannot be used now, although the request was repeated
//   kDenied         the access key or its secret is wrong, it lacks the right, or a lock forbids it
//   kPrecondition   the bucket or the directory is missing, it has no object lock, the clocks
//                   differ, or the server's certificate is not trusted
//   kFull           the store has no space
//   kInvalid        the request is wrong
//   kUnimplemented  the server does not know the request, such as a listing of versions
//   kCancelled      Stop was called
//   kIo             the disk has failed
// Only kNotFound says anything about an object.
//
// Crash contract: when Put returns OK, the object is durable. It is never seen in part.
//
// Thread-safety: every method from any thread, also at the same time.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

#include "replicator/base/status.h"

namespace kembar {

// No larger object is written, and no more is read at once.
inline constexpr uint64_t kObjectBytesMax = uint64_t{256} << 20;

struct ObjectName {
  std::string key;
  std::string version = {};  // empty: the newest one
};

// An entry of a listing.
struct ObjectInfo {
  ObjectName name;
  uint64_t size = 0;
  int64_t modified_us = 0;  // by the clock of the store
  bool newest = true;       // no later version and no deletion hides it
};

struct ObjectRange {
  uint64_t offset = 0;
  uint64_t size = UINT64_MAX;  // at most this many bytes
};

struct ObjectLock {
  int64_t until_us = 0;     // 0: the version has no lock
  bool compliance = false;  // nobody can lift it; otherwise the server's administrator can
};

class ObjectStore {
 public:
  // Gets each entry of a listing. An error ends the listing, which then returns that error.
  using Visit = std::function<Status(const ObjectInfo&)>;

  virtual ~ObjectStore() = default;

  // Writes an object, and returns the id of its version; empty: the store keeps no versions. With
  // `lock_until_us`, the version is locked in COMPLIANCE mode until then, rounded up to a second. A
  // request that had to be repeated may leave two equal versions.
  virtual Result<std::string> Put(const std::string& key, std::string_view bytes,
                                  int64_t lock_until_us) = 0;
  // Returns fewer bytes than the range has, or none, if the object ends earlier. kInvalid: the
  // result would be larger than kObjectBytesMax.
  virtual Result<std::string> Get(const ObjectName& name, ObjectRange range) = 0;
  // Deleting what does not exist is no error. kDenied: the version is locked.
  virtual Status Delete(const ObjectName& name) = 0;

  // Lists the objects whose keys begin with `prefix`, without versions, in any order.
  // SeaweedFS may leave objects out of a long listing, unless the prefix ends with '/' and the
  // names behind it have neither '-' nor '.'. Only the name of a file may have them, and only if no
  // folder beside it has the name that comes before them.
  virtual Status List(const std::string& prefix, const Visit& visit) = 0;
  // Lists all their versions, also those that a deletion hides. The deletions are not listed.
  virtual Status ListVersions(const std::string& prefix, const Visit& visit) = 0;

  // These two, and a Put with a lock, return kPrecondition if the store has no object lock.
  virtual Result<ObjectLock> LockOf(const ObjectName& name) = 0;
  // Locks the version in COMPLIANCE mode. kDenied: it is locked for longer already.
  virtual Status ExtendLock(const ObjectName& name, int64_t until_us) = 0;

  // Ends the calls that are under way with kCancelled, and all later ones.
  virtual void Stop() = 0;
  // For messages: "https://s3.example/arsip", or the directory.
  virtual std::string where() const = 0;
};

// kInvalid: Put does not take this key.
Status CheckObjectKey(std::string_view key);
// The error for more than kObjectBytesMax.
Status ObjectTooLarge(const std::string& key);

}  // namespace kembar
