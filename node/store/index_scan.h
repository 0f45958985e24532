// SPDX-License-Identifier: Apache-2.0
// index_scan.h — what the writer and the readers of the index share: how its entries of items are
// walked, and the parts of their keys.
//
// Thread-safety: a scan belongs to one thread.
#pragma once

#include <string>
#include <string_view>

#include "node/store/rocks_database.h"
#include "node/store/rocks_store.h"

namespace kembar {

// The two parts of a version's key (keys::VersionKey).
inline std::string_view ItemKeyOf(std::string_view key) { return key.substr(0, key.size() - 8); }
inline uint64_t VersionIndex(std::string_view key) {
  return ~ReadBigEndian64(key.substr(key.size() - 8));
}

inline Status MalformedIndex(const std::string& log, const Msg& what) {
  return DamagedLog(Msg("log {}: the index holds {}", {log, what}));
}

// Walks the entries of items in order, whichever of two families holds them.
class ItemScan {
 public:
  // Scans the entries whose keys begin with `prefix`, starting at the first. For `cache`, see
  // PrefixScan.
  ItemScan(const DatabaseView& view, Family some, Family many, const std::string& prefix,
           bool cache = false)
      : some_(view, some, prefix, cache), many_(view, many, prefix, cache) {
    Seek(prefix);
  }
  void Seek(const std::string& target) {
    some_.Seek(target);
    many_.Seek(target);
    Choose();
  }

  void SkipTo(const std::string& target) {
    some_.SkipTo(target);
    many_.SkipTo(target);
    Choose();
  }

  void Next() {
    PrefixScan& other = at_ == &some_ ? many_ : some_;
    if (other.Valid() && other.key() == at_->key()) other.Next();
    at_->Next();
    Choose();
  }

  // If one family has failed, the other one alone would give outdated versions.
  bool failed() const { return some_.failed() || many_.failed(); }
  bool Valid() const { return at_->Valid() && !failed(); }
  std::string_view key() const { return at_->key(); }
  std::string_view value() const { return at_->value(); }
  Status status() const { return some_.status().ok() ? many_.status() : some_.status(); }

 private:
  // Both families may have an item's newest version. Then the higher index is right, which has the
  // lower value. After a crash, both may have the same version.
  void Choose() {
    at_ = &some_;
    if (!many_.Valid()) return;
    const int order = some_.Valid() ? many_.key().compare(some_.key()) : -1;
    if (order < 0 || (order == 0 && many_.value() < some_.value())) at_ = &many_;
  }

  PrefixScan some_;
  PrefixScan many_;
  PrefixScan* at_ = nullptr;
};

}  // namespace kembar
