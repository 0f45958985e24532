// SPDX-License-Identifier: Apache-2.0
// archive_reader.h — reads the archive of one log from an object store.
//
// An archive is a tree of steps, each with a head (its description) and a pack (its data).
//
// Whoever has the store's own key can add objects, and can hide each object behind a newer version
// or a deletion. So this class lists versions, and takes the one that the archive's key opens.
//
// Errors: kCorrupt means that the archive is damaged. All others say nothing about the archive.
//
// Thread-safety: the const methods may be called from any thread.
#pragma once

#include <array>
#include <cstdint>
#include <functional>
#include <map>
#include <span>
#include <string>
#include <vector>

#include "node/objects/objects.h"
#include "replicator/base/status.h"
#include "tools/copies/archive/format.h"

namespace kembar::archive {

// A step as it was read. What is intact in a damaged step can still be used.
struct ArchiveStep {
  ArchiveStep() = default;
  ArchiveStep(ArchiveStep&&) noexcept = default;  // a copy would point into the original
  ArchiveStep& operator=(ArchiveStep&&) noexcept = default;

  StepName name;
  StepHead head;                         // its log is empty if the head cannot be read
  std::vector<std::string> contents;     // one for each block; empty: that block is lost
  std::vector<std::string_view> frames;  // they point into `contents`; none if any of them is lost
  Status damage;
};

class ArchiveReader {
 public:
  // Lists the heads of the log. The store and the key must outlive the result.
  static Result<ArchiveReader> Open(ObjectStore* store, const ArchiveKey* key,
                                    const std::string& log);
  // Lists the packs too. Call this before packs are read, or their versions are asked for.
  Status ListPacks();
  // From now on, an object for which the store gives any error counts as damaged.
  void GoPastErrors() { past_errors_ = true; }

  ObjectStore* store() const { return store_; }
  const ArchiveKey& key() const { return *key_; }
  const std::string& log() const { return log_; }
  const StepTree& tree() const { return tree_; }
  // When the store got the head of this step, by the store's own clock.
  int64_t StoredUs(const StepName& step) const;
  // The versions of the step's head, and those of its pack, without the rubbish of others.
  Result<std::array<std::vector<ObjectName>, 2>> OwnVersions(const StepName& step) const;
  // The number of the first step of the chain that lacks its head, or after ListPacks its pack; 0:
  // none does.
  uint64_t FirstIncomplete(const StepChain& chain) const;

  Result<StepHead> ReadHead(const StepName& step) const;
  // Damage is a part of the result, and no error. If `wanted` returns false, the pack is not read.
  using Wanted = std::function<bool(const StepHead&)>;
  Result<ArchiveStep> ReadStep(const StepName& name, const Wanted& wanted = {}) const;
  // Reads several steps at the same time, and passes them to `each` in order.
  Status ReadSteps(std::span<const StepName> names, const Wanted& wanted,
                   const std::function<Status(const ArchiveStep&)>& each) const;
  // The Merkle root of the first `records` records of a chain, which has at least so many.
  Result<Digest> RootAt(const StepChain& chain, uint64_t records) const;

 private:
  ArchiveReader(ObjectStore* store, const ArchiveKey* key, std::string log)
      : store_(store), key_(key), log_(std::move(log)) {}
  Status ListFolder(const std::string& prefix, const std::function<bool(const std::string&)>& take);
  // The oldest comes first, because a thief can only add newer ones.
  std::span<const ObjectInfo> VersionsOf(const std::string& object) const;
  // Passes the versions of an object to `use`, until it returns true. False: it never did.
  Result<bool> TryVersions(const std::string& object, uint64_t bytes_max,
                           const std::function<bool(std::string_view)>& use) const;

  ObjectStore* store_;
  const ArchiveKey* key_;
  std::string log_;
  StepTree tree_;
  std::map<std::string, std::vector<ObjectInfo>> versions_;
  bool packs_listed_ = false;
  bool past_errors_ = false;
};

// Gives each version of each head that was named with this key, of all logs.
Status ListHeads(ObjectStore* store, const ArchiveKey& key,
                 const std::function<Status(const StepName&, const ObjectInfo&)>& each);
// The names of all logs that were archived in this store with this key.
Result<std::vector<std::string>> FindLogs(ObjectStore* store, const ArchiveKey& key);

// Puts the number of the step before the message.
Status AtStep(uint64_t number, const Status& status);
// Adds a hint behind the one that the error has.
Status WithNextHint(const Status& error, const Msg& hint);

}  // namespace kembar::archive
