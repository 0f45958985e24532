// SPDX-License-Identifier: Apache-2.0
// rewrites.h — distinguishes real changes from records that only repeat a row or a file.
//
// The agent writes a row or a file again after a new mapping, a migration or a lost slot. Real
// changes may come in the same batch, so only the values decide. A put is a rewrite if the version
// before it, fitted to the new columns, has the same values. A deletion is one if its item goes on
// in another package or under another name. What cannot be read counts as a change.
//
// Thread-safety: none; an object serves one call.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "replicator/base/status.h"
#include "replicator/log/store.h"

namespace kembar {

// All versions that are passed must have their `payload_sha256`.
class Rewrites {
 public:
  // Sees the records up to `as_of`. `store` must outlive the object.
  Rewrites(const Store& store, std::string log, uint64_t as_of);
  ~Rewrites();

  // The earlier put that this one repeats; nothing: it is a change. `before` is the version before
  // it in its package, and saves a look-up. It may be null.
  Result<std::optional<ItemVersion>> OriginOf(const ItemVersion& put, const ItemVersion* before);
  // The put that has brought these values, through any number of rewrites.
  Result<ItemVersion> FirstOf(ItemVersion put);

  enum class Fate : uint8_t { kDeleted, kMovedAndChanged, kRewritten };
  Result<Fate> FateOf(const ItemVersion& deletion);

 private:
  class Reader;
  const std::unique_ptr<Reader> reader_;
};

}  // namespace kembar
