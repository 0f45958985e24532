// SPDX-License-Identifier: Apache-2.0
// publication_note.h — what the agent remembers in the comment of its publication. The comment
// outlives the agent and the guard, needs no link to the other site, and is not captured.
// docs/internals/formats.md has its lines.
//
// Thread-safety: functions use the given connection, on its thread. The others are pure.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>

#include "tools/common/postgres/connection.h"

namespace kembar::postgres {

struct PublicationNote {
  std::string given_up;  // when and why the guard gave up the slot; empty: it did not
  // The OID of each table to which the agent has given REPLICA IDENTITY FULL, with what the table
  // had before: "d" (DEFAULT), "n" (NOTHING), or "i" and the OID of an index.
  std::map<uint32_t, std::string> identities = {};
  std::string other_lines = {};  // of a person, or of a later release

  bool operator==(const PublicationNote&) const = default;
};

PublicationNote ParsePublicationNote(std::string_view comment);
std::string PublicationNoteText(const PublicationNote& note);

// Without the publication, the note is empty. The result also has the identities that an earlier
// release has set without a note, as far as the catalog proves them.
Result<PublicationNote> ReadPublicationNote(Connection* connection, const std::string& publication);
// The statement that stores the note.
std::string CommentStatement(const std::string& publication, const PublicationNote& note);

}  // namespace kembar::postgres
