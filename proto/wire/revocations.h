// SPDX-License-Identifier: Apache-2.0
// revocations.h — the lines "revoked NAME SERIAL" in a CA file.
//
// People copy such a line from a mail, or type it from a letter. So letter case, blanks, line
// breaks, quotes and the colons of a serial number do not count.
//
// A line "# revoked-name NAME issued-until 2027-01-03T02:50:00Z" refuses every certificate of that
// name that was issued up to and including that second. Releases up to 0.7.0 take it for a comment.
// With "issuer KEY-ID" behind it, a line covers only that CA's certificates.
// docs/internals/formats.md lists all lines.
//
// Pure.
#pragma once

#include <compare>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "replicator/base/status.h"
#include "replicator/schema/identity.h"

namespace kembar {

// A serial number of this length is random, so it names one certificate of its institution.
inline constexpr size_t kRandomSerialDigits = 16;
std::string WithoutLeadingZeros(const std::string& digits);
bool IsKeyId(std::string_view text);

struct Revocation {
  std::string who;              // a URI in small letters
  std::string serial;           // empty: the name is revoked
  int64_t issued_until_us = 0;  // of a revoked name
  std::string issuer = {};      // the key ID of a CA; empty: every CA
  bool also_by_name = false;    // the serial number only repeats a revoked name, for 0.7.0

  bool IsOf(std::string_view institution) const;
  std::string Time() const;  // as a line has it
  std::string Line() const;  // without a line break
  auto operator<=>(const Revocation&) const = default;
};

class Revocations {
 public:
  Revocations() = default;
  // `institutions` are those whose CAs are in the text.
  Revocations(std::string_view text, const std::set<std::string>& institutions);

  // `serial` is hexadecimal. `issuer` is the key ID of the certificate's CA.
  bool Has(const Identity& who, std::string_view serial, std::string_view issuer = {}) const;
  bool HasName(const Identity& who, int64_t issued_us, std::string_view issuer = {}) const;
  // Whether the lines refuse all that `one` does.
  bool Includes(const Revocation& one) const;
  // Whether a line "# ignore-received NAME TIME-OR-SERIAL" names this revocation of a peer.
  bool Ignores(const Revocation& one) const;
  // The key IDs in the lines "# distrusted KEY-ID".
  const std::set<std::string>& distrusted() const { return distrusted_; }
  // In the order of the file.
  const std::vector<Revocation>& list() const { return list_; }
  // The first line that seems meant to revoke, and may have no effect. The other lines count.
  const Status& mistake() const { return mistake_; }

 private:
  struct Entry {
    std::string institution, uri, serial;  // in small letters; the number has no leading zeros
    std::string issuer;
  };
  void NoteMistake(size_t line, const Msg& what);

  std::vector<Entry> entries_;
  std::vector<Revocation> list_;
  std::set<std::string> ignored_, distrusted_;
  Status mistake_;
};

}  // namespace kembar
