// SPDX-License-Identifier: Apache-2.0
// protect_note.h — what `protect` has changed in a PostgreSQL server. It is kept in the comment of
// the role kembar, so it stays with that server, and `unprotect` can take back exactly that.
// docs/internals/formats.md has its form.
//
// Pure.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>

#include "replicator/base/status.h"

namespace kembar::office {

struct ProtectNote {
  // kUnknown: Kembar worked here before it kept this note.
  enum class Role : uint8_t { kUnknown, kMade, kFound };
  struct Setting {
    std::string value;
    std::optional<std::string> before = {};  // of ALTER SYSTEM; unset: it had none
    bool operator==(const Setting&) const = default;
  };

  Role role = Role::kUnknown;
  std::set<std::string> attributes = {};   // given to the role: LOGIN, REPLICATION
  std::set<std::string> memberships = {};  // the roles that it has joined
  std::map<std::string, std::set<std::string>> privileges = {};  // by database: CONNECT, CREATE
  std::map<std::string, Setting> settings = {};
  std::string own_comment = {};  // what a person has written there

  bool operator==(const ProtectNote&) const = default;
};

// A comment without a note gives an empty one. kInvalid: the note is damaged, or of a later
// release.
Result<ProtectNote> ParseProtectNote(const std::string& comment);
std::string ProtectNoteText(const ProtectNote& note);

}  // namespace kembar::office
