// SPDX-License-Identifier: Apache-2.0
// revocations.h — the lines "revoked NAME SERIAL" in a file of authorities.
//
// People copy such a line from a mail, or type it from a letter. So letter case, blanks, line
// breaks, quotes and the colons of a serial number do not count.
//
// Pure.
#pragma once

#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "replicator/base/status.h"
#include "replicator/schema/identity.h"

namespace kembar {

class Revocations {
 public:
  Revocations() = default;
  // `institutions` are those whose authorities are in the text.
  Revocations(std::string_view text, const std::set<std::string>& institutions);

  // `serial` is hexadecimal.
  bool Has(const Identity& who, std::string_view serial) const;
  // The first line that seems meant to revoke, and may have no effect. The other lines count.
  const Status& mistake() const { return mistake_; }

 private:
  struct Entry {
    std::string institution, uri, serial;  // in small letters; the number has no leading zeros
  };
  void NoteMistake(size_t line, const Msg& what);

  std::vector<Entry> entries_;
  Status mistake_;
};

}  // namespace kembar
