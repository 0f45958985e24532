// SPDX-License-Identifier: Apache-2.0
// revocations.h — the lines "revoked NAME SERIAL" in a CA file.
//
// People copy such a line from a mail, or type it from a letter. So letter case, blanks, line
// breaks, quotes and the colons of a serial number do not count.
//
// A line "# revoked-name NAME issued-until 2027-01-03T02:50:00Z" refuses every certificate of that
// name that was issued up to and including that second. Releases up to 0.7.0 take it for a comment.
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

struct Revocation {
  std::string who;              // a URI in small letters
  std::string serial;           // empty: the name is revoked
  int64_t issued_until_us = 0;  // of a revoked name
};

class Revocations {
 public:
  Revocations() = default;
  // `institutions` are those whose CAs are in the text.
  Revocations(std::string_view text, const std::set<std::string>& institutions);

  // `serial` is hexadecimal.
  bool Has(const Identity& who, std::string_view serial) const;
  bool HasName(const Identity& who, int64_t issued_us) const;
  // In the order of the file.
  const std::vector<Revocation>& list() const { return list_; }
  // The first line that seems meant to revoke, and may have no effect. The other lines count.
  const Status& mistake() const { return mistake_; }

 private:
  struct Entry {
    std::string institution, uri, serial;  // in small letters; the number has no leading zeros
  };
  void NoteMistake(size_t line, const Msg& what);

  std::vector<Entry> entries_;
  std::vector<Revocation> list_;
  Status mistake_;
};

}  // namespace kembar
