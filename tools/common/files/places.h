// SPDX-License-Identifier: Apache-2.0
// places.h — the metadata of a directory tree that the log keeps: owners, the modes of directories,
// and empty directories (items "place/SOURCE/PATH", docs/internals/formats.md).
//
// A file belongs to the owner of its directory, and a directory has the owner and the mode of its
// parent. Only the root, the exceptions to this rule, and empty directories have an item. So the
// usual upload costs no further record.
//
// Thread-safety: the functions may be called from many threads.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "kembar/v1/tender.pb.h"
#include "replicator/base/status.h"
#include "tools/common/files/owner.h"
#include "tools/common/history/log_reader.h"

namespace kembar::files {

struct Place {
  bool directory = false;
  uint32_t mode = 0;       // of a directory; a file has its mode in its own record
  std::string owner = {};  // as Owner::Text writes it; empty: not known
  bool operator==(const Place&) const = default;
};
using Places = std::map<std::string, Place>;  // by path; "" is the root

// All items of a source begin with this.
std::string PlacesPrefix(std::string_view source);
std::string PlaceItem(std::string_view source, const std::string& path);
std::string EncodePlace(const std::string& path, const Place& place);
// Returns the path and its place. nullopt: the payload cannot be read.
std::optional<std::pair<std::string, Place>> DecodePlace(std::string_view payload);

// Returns the place of any path, by the rule above.
Place PlaceOf(const Places& places, std::string path, bool directory);

// Reads the places of all sources. A record that cannot be read is skipped, so the rule applies.
Result<Places> ListPlaces(history::LogReader* log, const v1::AsOf& as_of);

// Finds an owner of the log among the accounts of this machine, by name. A group that is missing is
// replaced by the user's own. nullopt: there is no such user, or it is root.
std::optional<Owner> LocalOwner(const std::string& text);

// What a restore makes of the places.
struct OwnershipPlan {
  Places places = {};
  // The account for each owner of `places` that is to be applied.
  std::map<std::string, Owner> accounts = {};
  // Who gets everything else; unset: the user who restores.
  std::optional<Owner> others = {};

  std::optional<Owner> OwnerFor(const std::string& path, bool directory) const;
  // nullopt: the log does not know the mode of this directory.
  std::optional<uint32_t> ModeFor(const std::string& directory) const;
};
// Finds the accounts for all owners of `places`.
std::map<std::string, Owner> LocalAccounts(const Places& places);

}  // namespace kembar::files
