// SPDX-License-Identifier: Apache-2.0
#include "tools/agent/postgres/rows/unseen_deletions.h"

#include <algorithm>

#include "replicator/base/escape.h"
#include "replicator/base/join.h"
#include "replicator/base/json.h"
#include "replicator/log/record.h"
#include "tools/common/mapping/office.h"
#include "tools/common/sql/sql.h"

namespace kembar::agent {
UnseenDeletions SuspectTable::Among(
    const std::map<std::string, history::GoneRows::Count>& packages) const {
  UnseenDeletions found;
  for (const auto& [package, count] : packages) {
    if (count.gone == 0 || (package == kNoPackage && !outside)) continue;
    found.rows += count.gone;
    if (package == kNoPackage) {
      found.tables.insert(table.Display());
    } else {
      found.packages.insert(package);
    }
  }
  return found;
}

// A table may stay empty for long, while one large statement fills it.
int64_t UnseenWaitMs(const history::GoneRows& rows) {
  constexpr int64_t kFilledMs = 3'000, kEmptyMs = 60'000;
  if (rows.is_continued()) return 0;
  return rows.is_filled() ? kFilledMs : kEmptyMs;
}

void UnseenDeletions::Add(const UnseenDeletions& more) {
  rows += more.rows;
  packages.insert(more.packages.begin(), more.packages.end());
  tables.insert(more.tables.begin(), more.tables.end());
  reloaded.insert_range(more.reloaded);
}

std::string UnseenItem(const std::string& source) {
  return mapping::OfficeItem(source) + "/unseen-deletions";
}

std::string EncodeUnseen(const UnseenNote& note) {
  nlohmann::json json = {{"rows", note.deletions.rows},
                         {"packages", note.deletions.packages},
                         {"tables", note.deletions.tables},
                         {"index", note.index}};
  if (note.suspect) {
    json["suspect"] = {{"table", TableItem(note.suspect->table)},
                       {"heir", TableItem(note.suspect->heir)},
                       {"outside", note.suspect->outside},
                       {"counted", note.suspect->counted}};
  }
  return JsonLine(json);
}

UnseenNote DecodeUnseen(std::string_view payload) try {
  const nlohmann::json json = ParseJson(payload);
  UnseenNote note;
  json.at("rows").get_to(note.deletions.rows);
  json.at("packages").get_to(note.deletions.packages);
  json.at("tables").get_to(note.deletions.tables);
  json.at("index").get_to(note.index);
  if (!json.contains("suspect")) return note;
  const nlohmann::json& suspect = json.at("suspect");
  const TableName table = ParseItem(suspect.at("table").get<std::string>()).table;
  const TableName heir = ParseItem(suspect.at("heir").get<std::string>()).table;
  const bool outside = suspect.at("outside").get<bool>();
  const bool counted = suspect.at("counted").get<bool>();
  note.suspect = SuspectTable{table, heir, outside, counted};
  return note;
} catch (const nlohmann::json::exception&) {
  return {};
}

std::vector<Alarm> UnseenAlarms(const std::vector<UnseenNote>& notes, const std::string& dsn) {
  constexpr size_t kCommandsMax = 4;  // a report must stay short
  struct Summary {
    UnseenDeletions gone;
    std::vector<std::string> commands;
  };
  std::vector<Summary> summaries;
  for (const UnseenNote& note : notes) {
    const auto shares_table = [&note](const Summary& one) {
      return std::ranges::find_first_of(one.gone.reloaded, note.deletions.reloaded) !=
             one.gone.reloaded.end();
    };
    const auto same = std::ranges::find_if(summaries, shares_table);
    Summary& summary = same == summaries.end() ? summaries.emplace_back() : *same;
    // Each loss has its own recovery point, and a later one lacks the rows of an earlier loss.
    const std::string as_of = " --as-of " + std::to_string(note.index);
    if (const auto& packages = note.deletions.packages; !packages.empty()) {
      summary.commands.push_back("kembarctl restore package " + ShellWord(*packages.begin()) +
                                 as_of + " --keep-newer");
    }
    if (const auto& tables = note.deletions.tables; !tables.empty()) {
      summary.commands.push_back("kembarctl restore postgres --dsn " + ShellWord(dsn) +
                                 " --table " + ShellWord(*tables.begin()) + as_of);
    }
    summary.gone.Add(note.deletions);
  }
  std::vector<Alarm> alarms;
  for (auto& [gone, commands] : summaries) {
    std::vector<std::string> names(gone.packages.begin(), gone.packages.end());
    names.append_range(gone.tables);
    commands.resize(std::min(commands.size(), kCommandsMax));
    alarms.push_back({Condition::kDeletionsUnseen,
                      {std::to_string(gone.rows), sql::NamesText(names), Join(commands, "; ")}});
  }
  return alarms;
}

}  // namespace kembar::agent
