// SPDX-License-Identifier: Apache-2.0
#include "tools/common/postgres/publication_note.h"

#include <sstream>

namespace kembar::postgres {
namespace {

constexpr std::string_view kGivenUpLine = "kembar-agent gave up its slot: ";
constexpr std::string_view kIdentitiesLine = "kembar-agent set REPLICA IDENTITY FULL (format 1):";

// At its first start, the agent makes the publication, sets the identities, and then adds the first
// table. So it has written each row of pg_class whose transaction lies between these two. A later
// change of the table or of the publication takes that proof away. A table without a key behaves
// the same with DEFAULT and with NOTHING.
constexpr char kSetAtFirstStart[] =
    "SELECT c.oid FROM pg_publication p JOIN pg_publication_rel ON prpubid = p.oid"
    " JOIN pg_class c ON c.oid = prrelid WHERE pubname = $1 AND relreplident = 'f'"
    " AND age(c.xmin) < age(p.xmin)"
    " AND age(c.xmin) > (SELECT max(age(r.xmin)) FROM pg_publication_rel r WHERE r.prpubid = p.oid)"
    " AND NOT EXISTS (SELECT FROM pg_index WHERE indrelid = c.oid AND indisprimary AND "
    "indimmediate)";

}  // namespace

PublicationNote ParsePublicationNote(std::string_view comment) {
  PublicationNote note;
  std::istringstream lines{std::string(comment)};
  for (std::string line; std::getline(lines, line);) {
    if (line.starts_with(kGivenUpLine)) {
      note.given_up = line.substr(kGivenUpLine.size());
    } else if (line.starts_with(kIdentitiesLine)) {
      std::istringstream words(line.substr(kIdentitiesLine.size()));
      for (std::string word; words >> word;) {
        const size_t sign = word.find('=');
        uint32_t table = 0;
        if (sign == word.npos || !ReadNumber(word.substr(0, sign), &table)) continue;
        note.identities[table] = word.substr(sign + 1);
      }
    } else {
      note.other_lines += line + "\n";
    }
  }
  return note;
}

// The line of the guard is the first, because an earlier release looks only there.
std::string PublicationNoteText(const PublicationNote& note) {
  std::string text;
  if (!note.given_up.empty()) text.append(kGivenUpLine).append(OneLine(note.given_up)) += "\n";
  if (!note.identities.empty()) {
    text += kIdentitiesLine;
    for (const auto& [table, before] : note.identities)
      text += " " + std::to_string(table) + "=" + before;
    text += "\n";
  }
  text += note.other_lines;
  if (text.ends_with('\n')) text.pop_back();
  return text;
}

Result<PublicationNote> ReadPublicationNote(Connection* connection,
                                            const std::string& publication) {
  ASSIGN_OR_RETURN(
      const Value comment,
      connection->QueryValue(
          "SELECT obj_description(oid, 'pg_publication') FROM pg_publication WHERE pubname = $1",
          {publication}));
  PublicationNote note = ParsePublicationNote(Text(comment));
  ASSIGN_OR_RETURN(const Rows proven, connection->Query(kSetAtFirstStart, {publication}));
  for (const auto& row : proven) note.identities.emplace(Number<uint32_t>(row[0]), "d");
  return note;
}

// An empty text removes a comment.
std::string CommentStatement(const std::string& publication, const PublicationNote& note) {
  return "COMMENT ON PUBLICATION " + QuoteIdent(publication) + " IS " +
         QuoteLiteral(PublicationNoteText(note));
}

}  // namespace kembar::postgres
