// SPDX-License-Identifier: Apache-2.0
#include "tools/agent/postgres/unseen_deletions.h"

#include <vector>

#include "replicator/base/escape.h"
#include "replicator/base/join.h"
#include "replicator/base/json.h"
#include "replicator/log/record.h"
#include "tools/common/mapping/office.h"
#include "tools/common/sql/sql.h"

namespace kembar::agent {

void UnseenDeletions::AddRow(const std::string& package, const std::string& table) {
  ++rows;
  if (package == kNoPackage) {
    tables.insert(table);
  } else {
    packages.insert(package);
  }
}

void UnseenDeletions::Add(const UnseenDeletions& more) {
  rows += more.rows;
  packages.insert(more.packages.begin(), more.packages.end());
  tables.insert(more.tables.begin(), more.tables.end());
}

std::string UnseenItem(const std::string& source) {
  return mapping::OfficeItem(source) + "/unseen-deletions";
}

std::string EncodeUnseen(const UnseenNote& note) {
  const nlohmann::json json = {{"rows", note.deletions.rows},
                               {"packages", note.deletions.packages},
                               {"tables", note.deletions.tables},
                               {"index", note.index}};
  return json.dump(-1, ' ', false, nlohmann::json::error_handler_t::replace);
}

UnseenNote DecodeUnseen(std::string_view payload) try {
  const nlohmann::json json = ParseJson(payload);
  UnseenNote note;
  json.at("rows").get_to(note.deletions.rows);
  json.at("packages").get_to(note.deletions.packages);
  json.at("tables").get_to(note.deletions.tables);
  json.at("index").get_to(note.index);
  return note;
} catch (const nlohmann::json::exception&) {
  return {};
}

Alarm UnseenAlarm(const UnseenNote& note, const std::string& dsn) {
  const UnseenDeletions& gone = note.deletions;
  std::vector<std::string> names(gone.packages.begin(), gone.packages.end());
  names.insert(names.end(), gone.tables.begin(), gone.tables.end());
  const std::string as_of = " --as-of " + std::to_string(note.index);
  std::vector<std::string> commands;
  if (!gone.packages.empty())
    commands.push_back("kembarctl restore package " + ShellWord(*gone.packages.begin()) + as_of +
                       " --keep-newer");
  if (!gone.tables.empty()) {
    commands.push_back("kembarctl restore postgres --dsn " + ShellWord(dsn) + " --table " +
                       ShellWord(*gone.tables.begin()) + as_of);
  }
  return {Condition::kDeletionsUnseen,
          {std::to_string(gone.rows), sql::NamesText(names), Join(commands, "; ")}};
}

}  // namespace kembar::agent
