// SPDX-License-Identifier: Apache-2.0
// owner.h — the user and the group to whom a restore gives its files.
//
// Thread-safety: the functions may be called from many threads.
#pragma once

#include <sys/types.h>

#include <optional>
#include <string>

#include "replicator/base/status.h"

namespace kembar::files {

struct Owner {
  uid_t user = 0;
  gid_t group = 0;

  // Gives the open file or directory to this owner.
  Status Take(int fd) const;
  // Returns "USER:GROUP", with a number where this machine has no name.
  std::string Text() const;
  bool operator==(const Owner&) const = default;
};

// Reads USER or USER:GROUP, as names or numbers. Without a group, it takes the user's own.
// kInvalid: this machine does not know one of the names.
Result<Owner> ParseOwner(const std::string& text);
// Returns the owner of a directory; nullopt: it does not exist.
std::optional<Owner> OwnerOf(const std::string& directory);

}  // namespace kembar::files
